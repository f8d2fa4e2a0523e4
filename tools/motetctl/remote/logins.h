// As whom ssh logs in, at a node or at the witness.
#pragma once
#include <cstdint>
#include <vector>

#include "libs/base/unique_fd.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {

enum class Login : std::uint8_t { plain, as_sudo_user, with_prompt };

inline constexpr int kSshFailed = 255;

bool has_terminal();
// Who has typed the command: the user of sudo, else this user, and for root the one who has logged in.
uid_t person();

// Those that are worth trying after a plain one was denied, in their order.
std::vector<Login> further_logins();
bool is_denial(const std::string& error);
Program ssh_by(Login login, const std::string& host, const std::string& words);
// Tries all of these at once, without a question, and waits a second for each connection. It fails unless one lets us in.
Status try_ssh(const std::vector<std::string>& hosts);
// Of another program than motetctl.
Program command_by(Login login, const std::string& host, const std::vector<std::string>& words);

// A program that is talked to.
struct Channel {
    pid_t pid = 0;
    UniqueFd socket, errors;  // its input and output; a file
};
Result<Channel> open_channel(const std::vector<std::string>& words);

}  // namespace motet::ctl
