// A file with which a release has started is taken by every later one. A new check may warn about it, and no more.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "reader/compile.h"

namespace motet::reader {
namespace {

std::filesystem::path released() {
    const char* vectors = std::getenv("MOTET_TEST_VECTORS");
    return std::filesystem::path(vectors != nullptr ? vectors : "tests/vectors") / "released";
}

class AnyNames final : public Names {
public:
    std::optional<std::string> address(std::string_view, config::IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view) override { return 1; }
    std::optional<std::uint32_t> group(std::string_view) override { return 1; }
};

Problems problems_of(const std::string& name, const std::string& text) {
    Input input;
    input.main = {name, text};
    input.node_wanted = "1";
    AnyNames names;
    Problems problems;
    (void)compile(input, names, problems);
    return problems;
}

std::vector<std::string> split(const std::string& text, char at) {
    std::vector<std::string> parts;
    std::istringstream in(text);
    for (std::string part; std::getline(in, part, at);) parts.push_back(part);
    return parts;
}

std::string file_with(const std::string& transport, const std::string& key, const std::string& value) {
    std::string text = "totem {\nversion: 2\ncluster_name: c\ntransport: " + transport +
                       "\n}\nquorum {\nprovider: corosync_votequorum\n}\nnodelist {\n"
                       "node {\nnodeid: 1\nring0_addr: 127.0.0.1\n}\nnode {\nnodeid: 2\nring0_addr: 127.0.0.2\n}\n}\n";
    std::string closing;
    for (const std::string& section : split(key.substr(0, key.rfind('.') + 1), '.')) {
        text += section + " {\n" + (section == "logger_subsys" ? "subsys: CPG\n" : "");
        closing += "}\n";
    }
    return text + key.substr(key.rfind('.') + 1) + ": " + value + "\n" + closing;
}

TEST(Released, EverySettingThatWasAcceptedIs) {
    std::ifstream table(released() / "settings.txt");
    unsigned tried = 0;
    for (std::string key, transports, values; table >> key >> transports && std::getline(table >> std::ws, values);) {
        if (key == "#") continue;
        for (const std::string& transport : split(transports, ','))
            for (const std::string& value : split(values, '|')) {
                const Problems problems = problems_of("corosync.conf", file_with(transport, key, value));
                EXPECT_TRUE(problems.ok())
                    << transport << ", " << value << ": " << testing::PrintToString(problems.lines());
                ++tried;
            }
    }
    EXPECT_GT(tried, 800U);
}

TEST(Released, RdmaIsInClearOnlyWhereTheFileSaysSo) {
    const auto in_clear = [](const std::string& key, const std::string& value) {
        return testing::PrintToString(problems_of("corosync.conf", file_with("rdma", key, value)).lines())
                   .find("UNENCRYPTED") != std::string::npos;
    };
    EXPECT_FALSE(in_clear("totem.keyfile", "/x"));
    EXPECT_FALSE(in_clear("totem.token", "3000"));
    EXPECT_TRUE(in_clear("totem.crypto_cipher", "none"));
    EXPECT_TRUE(in_clear("allow_unencrypted", "yes"));
}

TEST(Released, DoubtfulFilesAreTakenWithAWarning) {
    unsigned tried = 0;
    for (const auto& entry : std::filesystem::directory_iterator(released())) {
        if (entry.path().extension() == ".txt") continue;
        std::ostringstream text;
        text << std::ifstream(entry.path()).rdbuf();
        const Problems problems = problems_of(entry.path().filename(), text.str());
        EXPECT_TRUE(problems.ok()) << testing::PrintToString(problems.lines());
        EXPECT_FALSE(problems.lines().empty()) << entry.path();
        ++tried;
    }
    EXPECT_GE(tried, 3U);
}

}  // namespace
}  // namespace motet::reader
