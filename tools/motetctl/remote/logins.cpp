#include "tools/motetctl/remote/logins.h"

#include <pwd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <fstream>

#include "libs/base/format.h"
#include "tools/motetctl/fixed_words.h"

namespace motet::ctl {
namespace {

// Who has started this command by sudo; else null.
const passwd* sudo_user() {
    const char* const name = geteuid() == 0 ? secure_getenv("SUDO_USER") : nullptr;
    const passwd* const user = name == nullptr ? nullptr : getpwnam(name);
    return user != nullptr && user->pw_uid != 0 ? user : nullptr;
}

}  // namespace

bool has_terminal() { return isatty(STDIN_FILENO) != 0 && isatty(STDERR_FILENO) != 0; }

uid_t person() {
    if (const passwd* user = sudo_user()) return user->pw_uid;
    uid_t login = 0;
    std::ifstream("/proc/self/loginuid") >> login;
    return getuid() != 0 || login == static_cast<uid_t>(-1) ? getuid() : login;
}

std::vector<Login> further_logins() {
    std::vector<Login> logins;
    if (sudo_user() != nullptr) logins.push_back(Login::as_sudo_user);
    if (has_terminal()) logins.push_back(Login::with_prompt);
    return logins;
}

bool is_denial(const std::string& error) {
    return std::ranges::any_of(fixed::kSshDenials,
                               [&](std::string_view words) { return error.find(words) != std::string::npos; });
}

Program ssh_by(Login login, const std::string& host, const std::string& words) {
    Program program = over_ssh(host, words, login == Login::with_prompt);
    if (const passwd* user = login == Login::as_sudo_user ? sudo_user() : nullptr)
        program.words.insert(program.words.begin(), {"setpriv", formatted("--reuid={}", user->pw_uid),
                                                     formatted("--regid={}", user->pw_gid), "--init-groups"});
    return program;
}

Status try_ssh(const std::vector<std::string>& hosts) {
    std::vector<Program> tries;
    for (const Login login : {Login::plain, Login::as_sudo_user}) {
        for (const std::string& host : hosts) {
            if (!is_host(host) || (login == Login::as_sudo_user && sudo_user() == nullptr)) continue;
            Program& ssh = tries.emplace_back(ssh_by(login, host, "--version"));
            std::ranges::replace(ssh.words, kSshConnectLimit, "ConnectTimeout=1");
        }
    }
    const std::vector<Outcome> outcomes = run_all(tries, std::chrono::seconds(10));
    if (std::ranges::any_of(outcomes, [](const Outcome& one) { return one.status >= 0 && one.status != kSshFailed; }))
        return Done{};
    return Error{outcomes.empty() ? "no member has a name for ssh" : outcomes.front().complaint()};
}

Program command_by(Login login, const std::string& host, const std::vector<std::string>& words) {
    Program ssh = ssh_by(login, host, "");
    std::string line;
    for (const std::string& word : words) line += (line.empty() ? "" : " ") + ctl::quoted(word);
    if (is_host(host)) ssh.words.back() = line;
    return ssh;
}

Result<Channel> open_channel(const std::vector<std::string>& words) {
    std::array<int, 2> ends{-1, -1};
    UniqueFd errors(memfd_create("errors", MFD_CLOEXEC));
    if (!errors || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
        return Error{std::string("no connection: ") + std::strerror(errno)};
    UniqueFd ours(ends[0]);
    const UniqueFd theirs(ends[1]);
    const Result<pid_t> pid = spawn(words, theirs.get(), theirs.get(), errors.get());
    if (!pid) return pid.error();
    return Channel{*pid, std::move(ours), std::move(errors)};
}

}  // namespace motet::ctl
