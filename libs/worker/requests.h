// Which request of which service needs which role, and which of them go into the record. Pure.
#pragma once
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "libs/base/bytes.h"
#include "libs/base/pools.h"
#include "libs/config/roles.h"
#include "libs/control/audit.h"

namespace motet::worker {

// What is looked at beside the role.
enum class Also : std::uint8_t {
    nothing,
    group,  // a member must have the group on his list
    key,    // config::role_to_write(); a member must have the key on his list
    share,  // a limited user must have room in his shares; also with `key`
    owner,  // the service refuses all but the application's user and root
};

struct Rule {  // NOLINT(clang-analyzer-optin.performance.Padding): in the order in which the table is read
    std::uint16_t type;
    std::string_view name;
    config::Role needs;
    Also also = Also::nothing;
    control::Action action = control::Action::other;  // from `setting` on it is recorded when it is allowed, too
    std::string (*subject)(ByteView payload) = nullptr;
};

// By the name of the worker; empty for the services of others, to which only admins connect.
std::span<const Rule> rules_of(std::string_view worker);

// What a request with Also::key would write.
struct Target {
    std::string key = {}, value = {};
    config::Role needs = config::Role::root;  // `none`: nobody may
    bool grows = false;                       // the store would hold more
};

// A limited user who wants to draw from a pool.
struct Asker {
    std::uint32_t uid = 0;
    const config::Rights& rights;
    const std::map<std::uint64_t, std::uint32_t>& limited;  // the users of all such connections

    // `holds` says how much a connection holds.
    template <class Holds>
    pools::Use use(Holds holds) const {
        pools::Use sum;
        for (const auto& [conn, user] : limited) {
            const std::size_t held = holds(conn);
            sum.all_users += held;
            if (user == uid) sum.user += held;
        }
        return sum;
    }
};

}  // namespace motet::worker
