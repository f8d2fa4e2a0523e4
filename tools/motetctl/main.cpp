// motetctl: the administrator's view of a running node. It reads what the processes have published, so it answers while
// they hang.
#include <getopt.h>
#include <sys/auxv.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "libs/base/text.h"
#include "libs/base/version.h"
#include "tools/motetctl/commands.h"
#include "tools/motetctl/request.h"
#include "tools/motetctl/sam/sam.h"

namespace {

using namespace motet::ctl;

constexpr int kOk = 0, kNoAnswer = 1, kUsage = 2;

std::string default_runtime_dir() {
    const char* given = getauxval(AT_SECURE) == 0 ? getenv("MOTET_RUNTIME_DIR") : nullptr;
    return given != nullptr && *given != '\0' ? given : MOTET_RUNDIR;
}

}  // namespace

int main(int argc, char** argv) {
    if (is_sam_command(argc, argv)) return sam_command(argc, argv);
    static const option known[] = {
        {"json", no_argument, nullptr, 'j'},          {"runtime-dir", required_argument, nullptr, 'r'},
        {"timeout", required_argument, nullptr, 't'}, {"version", no_argument, nullptr, 'v'},
        {"help", no_argument, nullptr, 'h'},          {nullptr, 0, nullptr, 0}};
    std::string runtime_dir = default_runtime_dir();
    bool json = false;
    int limit_ms = kConnectLimitMs;
    // In order, so that a command with words of its own is given the options that are not common to all.
    std::vector<std::string> words;
    const auto command = [&] { return words.empty() ? nullptr : find_command(words[0]); };
    opterr = 0;
    // lock reads all words behind it itself: its --timeout is another, and the options of its command are not ours.
    for (int c; (words.empty() || words[0] != "lock") && (c = getopt_long(argc, argv, "-h", known, nullptr)) != -1;) {
        switch (c) {
            case 1: words.emplace_back(optarg); break;
            case 'j': json = true; break;
            case 'r': runtime_dir = optarg; break;
            case 't': {
                char* end = nullptr;
                const double seconds = std::strtod(optarg, &end);
                if (*optarg == '\0' || *end != '\0' || !(seconds > 0 && seconds <= 3600)) {
                    std::fprintf(stderr, "motetctl: --timeout %s: a number of seconds from above 0 to 3600 is needed\n",
                                 optarg);
                    return kUsage;
                }
                limit_ms = static_cast<int>(seconds * 1000);
                break;
            }
            case 'v': return std::printf("motetctl %s\n", motet::version()) < 0 ? kNoAnswer : kOk;
            case 'h':
                if (command() == nullptr || !command()->helps)
                    return std::fputs(help().c_str(), stdout) < 0 ? kNoAnswer : kOk;
                words.emplace_back("--help");
                break;
            default:
                if (command() == nullptr) {
                    std::fprintf(stderr, "motetctl: %s: no such option, or its value is missing\n%s", argv[optind - 1],
                                 help().c_str());
                    return kUsage;
                }
                words.emplace_back(argv[optind - 1]);
        }
    }
    words.insert(words.end(), argv + optind, argv + argc);
    if (const Command* const chosen = command(); chosen != nullptr && chosen->run != nullptr)
        return chosen->run(
            {.words = {words.begin() + 1, words.end()}, .runtime_dir = runtime_dir, .json = json, .limit_ms = limit_ms});
    if (words.empty())
        std::fputs(help().c_str(), stderr);
    else
        std::fprintf(stderr, "motetctl: %s: no such command; see motetctl --help\n", motet::printable(words[0]).c_str());
    return kUsage;
}
