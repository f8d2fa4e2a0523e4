// The process of motetctl agent: its privileges and its connection.
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "tools/motetctl/files.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/remote/audit_trail.h"
#include "tools/motetctl/remote/messages.h"

namespace motet::ctl {
namespace {

using namespace change;

constexpr std::size_t kOrderMax = 8 * kFileBytesMax;

// Returns if sudo does not allow that without a question; the command may then come again with a password.
// False: this user can change nothing here.
bool become_root(const Invocation& invocation) {
    std::error_code ignored;
    const std::string self = std::filesystem::read_symlink("/proc/self/exe", ignored);
    if (geteuid() == 0 || invocation.runtime_dir != MOTET_RUNDIR) return true;
    if (run_one({{"sudo", "-n", self, "--version"}}, std::chrono::seconds(10)).status == 0)
        execlp("sudo", "sudo", "-n", self.c_str(), "agent", nullptr);
    // The user that motet runs as needs no more rights.
    return access(MOTET_RUNDIR, W_OK) == 0;
}

}  // namespace

int run_agent(const Invocation& invocation) {
    const Words& words = invocation.given.operands;
    if ((!words.empty() && words != Words{"session"}) || isatty(STDIN_FILENO) != 0) {
        std::fputs("motetctl: agent is run by motetctl on another node, not by hand\n", stderr);
        return 2;
    }
    const bool able = become_root(invocation);
    if (!able) std::printf("\n%s", std::string(fixed::kLacksRoot).c_str());
    // An order that has begun is finished, whatever becomes of the command.
    for (const int ignored : {SIGINT, SIGHUP}) std::signal(ignored, [](int) {});
    auto serve = make_agent(invocation);
    // To ask the engine all the same would leave a refusal in its audit log at every change.
    if (!able && !words.empty())
        serve = [](const Action&) { return Reply{.error = "a change needs root, or a user whom sudo lets run motetctl"}; };
    AuditTrail trail(invocation);
    for (bool more = true; more;) {
        alarm(static_cast<unsigned>(kAgentIdleLimit.count()));
        std::string line;
        int c = 0;
        while (line.size() < kOrderMax && (c = std::getchar()) != EOF && c != '\n') line += static_cast<char>(c);
        alarm(0);
        more = c == '\n';
        if (line.empty()) continue;
        const std::optional<Action> order = action_in(line);
        const Reply reply =
            order ? serve(*order) : Reply{.error = "its motetctl is of another release; upgrade all nodes first"};
        if (order) trail.served(*order, reply);
        if (std::fputs(line_of(reply).c_str(), stdout) < 0 || std::fflush(stdout) != 0) return 1;
    }
    return 0;
}

}  // namespace motet::ctl
