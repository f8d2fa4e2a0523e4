// Everything that the clients of a node draw from and that can run out, with the share of each limited user, whose role is
// `read` or `member`, and of all such users together. The rest is a reserve for admins and root. Pure.
#pragma once
#include <cstddef>
#include <string_view>

namespace motet::pools {

struct Use {
    std::size_t user = 0, all_users = 0;
};

struct Pool {
    std::string_view name;  // as in docs/reference/roles.md
    std::size_t all = 0, all_users = 0, user = 0;

    constexpr bool has_room(Use use, std::size_t more = 1) const {
        return use.user + more <= user && use.all_users + more <= all_users;
    }
};

inline constexpr std::size_t kMiB = 1U << 20;

// ipc.connections_max and ipc.connections_per_user_max may change these; the proportion of the first two stays.
inline constexpr Pool kConnections{"connections to a service", 4096, 3072, 256};
// It bounds the time of one input. An event counts as kEventCost and the bytes that no other shares. Admins have no bound.
inline constexpr Pool kFanOut{"events that one message or change causes", 0, 256 * kMiB, 128 * kMiB};
inline constexpr std::size_t kEventCost = 1024;
inline constexpr std::size_t kFanOutAssured = 20 * kMiB;  // for each user, whatever the others have had
// The memory for the backlogs of one service. The supervisor only keeps it; ipc::Overflow divides it.
inline constexpr std::size_t kOverflowSize = 1280 * kMiB + kMiB / 4;
// Limited users give way when an admin's client needs the room.
inline constexpr Pool kBacklog{"events that wait for slow readers", 256 * kMiB, 256 * kMiB, 128 * kMiB};

// A connection has at most one, so the shares of connections are these too.
inline constexpr Pool kMemberships{"memberships of groups", 7000, 3072, 256};
static_assert(kMemberships.all_users == kConnections.all_users && kMemberships.user == kConnections.user);
inline constexpr Pool kLongMessages{"long messages being handed in", 256 * kMiB, 128 * kMiB, 32 * kMiB};
inline constexpr Pool kIterationEntries{"entries of cpg iterations", 1048576, 524288, 131072};

inline constexpr Pool kTracks{"tracks of cmap, and of libconfdb", 65536, 2048, 256};
// Each is told of every key that comes or goes with anybody's connection.
inline constexpr Pool kStatisticsPrefixes{"of those, on prefixes of the statistics", 65536, 32, 8};
// A key or an object counts as its bytes and kEntryCost. A member's are those below his prefixes, and no member may add to
// a store that holds more than `all_users`, whoever has filled it.
inline constexpr Pool kStore{"keys and objects", 64 * kMiB, 32 * kMiB, 4 * kMiB};
inline constexpr std::size_t kEntryCost = 1024;

// From here on admins have shares too, and the reserve is root's.
inline constexpr Pool kApplications{"applications of sam", 4096, 3072, 256};
inline constexpr Pool kApplicationData{"their stored data", 32 * kMiB, 16 * kMiB, 4 * kMiB};
inline constexpr Pool kEndedApplications{"failed applications that are remembered", 64, 48, 16};
inline constexpr Pool kMotetctl{"connections of motetctl", 64, 32, 8};
inline constexpr Pool kStrangers{"of those, by users without a role", 4, 4, 4};

}  // namespace motet::pools
