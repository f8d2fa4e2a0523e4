// How motet-upgrade tells whether the running membership may stay in an upgrade.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>

namespace motet {
namespace {

using namespace std::string_literals;

// Automake tells where the sources and the programs are.
std::string content(const char* variable, const std::string& path) {
    const char* const folder = std::getenv(variable);
    std::ostringstream text;
    text << std::ifstream((folder != nullptr ? folder : ".") + ("/" + path)).rdbuf();
    return text.str();
}

// Runs the script's own function on a program with these bytes.
bool finds_leases(const std::string& program) {
    std::istringstream lines(content("srcdir", "etc/packaging/motet-upgrade.in"));
    std::string command;
    for (std::string line; std::getline(lines, line);)
        if (line.starts_with("leases_")) command += line + "\n";
    command += "leases_in /dev/stdin; found=$?; cat >/dev/null; exit $found";
    std::FILE* const shell = popen(command.c_str(), "w");  // NOLINT(bugprone-command-processor): it is a shell script
    if (shell == nullptr) return false;
    const bool written = std::fwrite(program.data(), 1, program.size(), shell) == program.size();
    return pclose(shell) == 0 && written;
}

TEST(LeasesMark, ThePackagesKnowEachRelease) {
    EXPECT_TRUE(finds_leases("\0MOTET_MARK_HAS_LEASES\0"s));
    EXPECT_TRUE(finds_leases("\0it stays alone for \0"s)) << "0.4 and 0.5";
    EXPECT_TRUE(finds_leases("\0consensus: this node stays alone for \0"s)) << "0.3";
    EXPECT_FALSE(finds_leases("\0motet-membership\0"s)) << "0.1 and 0.2";
}

TEST(LeasesMark, TheProgramBearsItForThesePackagesAndForThoseOf05) {
    EXPECT_TRUE(content("MOTET_BUILD", "motet-membership").find("MOTET_MARK_HAS_LEASES stays alone") != std::string::npos);
}

}  // namespace
}  // namespace motet
