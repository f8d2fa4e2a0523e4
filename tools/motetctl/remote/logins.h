// As whom ssh logs in, at a node or at the witness.
#pragma once
#include <cstdint>
#include <vector>

#include "tools/motetctl/programs.h"

namespace motet::ctl {

enum class Login : std::uint8_t { plain, as_sudo_user, with_prompt };

// Those that are worth trying after a plain one was denied, in their order.
std::vector<Login> further_logins();
bool is_denial(const std::string& error);
Program ssh_by(Login login, const std::string& host, const std::string& words);

}  // namespace motet::ctl
