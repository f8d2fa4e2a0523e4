#include "tools/motetctl/remote/logins.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>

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

std::vector<Login> further_logins() {
    std::vector<Login> logins;
    if (sudo_user() != nullptr) logins.push_back(Login::as_sudo_user);
    if (isatty(STDIN_FILENO) != 0 && isatty(STDERR_FILENO) != 0) logins.push_back(Login::with_prompt);
    return logins;
}

bool is_denial(const std::string& error) {
    return std::ranges::any_of(fixed::kSshDenials,
                               [&](std::string_view words) { return error.find(words) != std::string::npos; });
}

Program ssh_by(Login login, const std::string& host, const std::string& words) {
    Program program = over_ssh(host, words, login == Login::with_prompt);
    if (const passwd* user = login == Login::as_sudo_user ? sudo_user() : nullptr)
        program.words.insert(program.words.begin(), {"setpriv", "--reuid=" + std::to_string(user->pw_uid),
                                                     "--regid=" + std::to_string(user->pw_gid), "--init-groups"});
    return program;
}

}  // namespace motet::ctl
