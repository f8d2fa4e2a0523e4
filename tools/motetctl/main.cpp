// motetctl: the administrator's view of a running node. It reads what the processes have published, so it answers while
// they hang.
#include <sys/auxv.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

#include "libs/base/format.h"
#include "libs/base/version.h"
#include "tools/motetctl/commands.h"
#include "tools/motetctl/help.h"
#include "tools/motetctl/request.h"

namespace {

using namespace motet::ctl;

constexpr int kOk = 0, kNoAnswer = 1, kUsage = 2;

std::string default_runtime_dir() {
    const char* given = getauxval(AT_SECURE) == 0 ? getenv("MOTET_RUNTIME_DIR") : nullptr;
    return given != nullptr && *given != '\0' ? given : MOTET_RUNDIR;
}

bool is_among(const std::vector<Option>& options, const std::string& name) {
    return std::ranges::any_of(options, [&](const Option& one) { return one.name == name; });
}

std::string misfit_of(const Command& command, const Arguments& given) {
    if (!given.refused.empty()) return given.refused[0] + ": no such option, or its value is missing";
    if (command.run == nullptr) return given.operands[0] + ": no such verb";
    for (const auto& [name, value] : given.options)
        if (!is_among(command.options, name) && !is_among(common_options(), name))
            return motet::formatted("--{} is an option of another verb", name);
    if (command.counts_operands) return "";
    std::size_t most = 0;
    std::istringstream names(command.operands);
    for (std::string name; names >> name;) {
        if (name == "--") continue;
        if (++most > given.operands.size() && name[0] != '[') return name.substr(0, name.find('.')) + " is missing";
        if (name.ends_with("...")) return "";
    }
    return given.operands.size() > most ? given.operands[most] + ": this argument is one too many" : "";
}

}  // namespace

int main(int argc, char** argv) {
    const auto [command, before, given] = read_command_line({argv + std::min(argc, 1), argv + argc});
    // A command may have an option of its own under the name of a common one, as lock has its --timeout.
    Arguments common = before;
    for (const auto& [name, value] : given.options)
        if (!is_among(command->options, name)) common.options[name] = value;
    // One that the command only accepts, as sam does --timeout, may have any value before the command's name too.
    if (command != nullptr)
        for (const Option& one : command->options)
            if (one.about.empty()) common.options.erase(one.name);
    Invocation invocation{.command = command == nullptr ? "" : command->name,
                          .given = given,
                          .runtime_dir = common.value("runtime-dir", default_runtime_dir()),
                          .json = common.has("json"),
                          .limit_ms = kConnectLimitMs};
    if (!before.refused.empty())
        return bad_usage(invocation, before.refused[0] + ": no such option, or its value is missing");
    if (common.has("timeout")) {
        const std::string text = common.value("timeout");
        char* end = nullptr;
        const double seconds = std::strtod(text.c_str(), &end);
        if (*end != '\0' || !(seconds > 0 && seconds <= 3600))
            return bad_usage(invocation,
                             motet::formatted("--timeout {}: a number of seconds from above 0 to 3600 is needed", text));
        invocation.limit_ms = static_cast<int>(seconds * 1000);
    }
    if (common.has("version")) return std::printf("motetctl %s\n", motet::version()) < 0 ? kNoAnswer : kOk;
    if (common.has("help")) return std::fputs(help_page(command).c_str(), stdout) < 0 ? kNoAnswer : kOk;
    if (command == nullptr && !before.operands.empty())
        return bad_usage(invocation, before.operands[0] + ": no such command");
    if (command == nullptr || (command->run == nullptr && given.operands.empty() && given.refused.empty()))
        return std::fputs(help_page(command).c_str(), stderr), kUsage;
    if (const std::string why = misfit_of(*command, given); !why.empty())
        return bad_usage(invocation, why), command->usage_status;
    return command->run(invocation);
}
