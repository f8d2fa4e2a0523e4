// Everything that the clients of a node draw from and that can run out, with the share of each user whose role is `read` or
// `member`, and of all such users together. The rest is a reserve for admins and root. Pure.
#pragma once
#include <array>
#include <cstddef>
#include <string_view>

namespace motet::pools {

struct Use {
    std::size_t user = 0, all_users = 0;
};

struct Pool {
    std::string_view name;  // as in docs/reference/roles.md
    std::size_t all = 0, all_users = 0, user = 0;

    constexpr bool has_room(Use use, std::size_t more = 1) const { return use.user + more <= user && use.all_users + more <= all_users; }
};

// These two count admins too.
inline constexpr Pool kMotetctl{"connections of motetctl", 64, 32, 8};
inline constexpr Pool kStrangers{"of those, by users without a role", 4, 4, 4};

}  // namespace motet::pools
