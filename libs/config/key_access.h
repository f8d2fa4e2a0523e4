// Who may write which key of cmap. Pure.
#pragma once
#include <string_view>

#include "libs/config/roles.h"

namespace motet::config {

// No client may, not even root's.
bool is_read_only(std::string_view flat);

// Of a key that is not read-only: `member` for a key of an application. Of the node's own keys `admin` may write
// those with the trait kForAdmins; all others, and so every new one, need `root`.
Role role_to_write(std::string_view key);

// Whether a client's value may become part of the configuration in force, which the supervisor uses with its own rights.
bool may_take_effect_from_client(std::string_view key);

}  // namespace motet::config
