// The client connections of one service and the descriptors behind them, kept here because we do not crash when a worker
// does. No client byte is read.
#pragma once
#include <sys/types.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "libs/base/pools.h"
#include "libs/base/unique_fd.h"
#include "libs/config/roles.h"
#include "libs/config/snapshot.h"
#include "libs/control/control.h"
#include "supervisor/children/plan.h"

namespace motet::supervisor {

struct Connection {
    control::ConnEntry entry;
    UniqueFd socket, worker_segment, client_segment;
    std::string program = {}, login = {};   // for the record
    MOTET_FIELDS(entry.id, entry.pid, entry.uid, entry.gid, entry.role, entry.process, socket, worker_segment, client_segment, program, login)
};

// How many connections one service has, and how many of them are one ordinary user's.
struct ConnectionLimits {
    std::size_t all = kConnectionsMax, of_user = config::root::kConnectionsOfUser.by_default();
    static ConnectionLimits of(const config::Snapshot& configuration);
};

// Of so many connections: an eighth is root's alone, and another is closed to readers and members too.
inline std::size_t open_to(config::Role role, std::size_t all) {
    return role == config::Role::root ? all : role == config::Role::admin ? all - all / 8 : all * pools::kConnections.all_users / pools::kConnections.all;
}

// How many connections all services together can have with this limit of open files. The rest is kept for the children and their
// successors, for reloads and for the control socket.
std::size_t connections_within(std::uint64_t files, std::size_t children);

class FdStore {
public:
    FdStore() = default;
    FdStore(FdStore&&) noexcept = default;   // a vector of them may grow
    FdStore& operator=(FdStore&&) = default;
    std::size_t of_user(uid_t uid) const;
    // By this user, and by all whose roles are below `exempt`.
    pools::Use use(uid_t uid, config::Role exempt) const;
    const std::map<std::uint64_t, Connection>& all() const { return connections_; }
    std::size_t size() const { return connections_.size(); }

    void add(Connection connection);
    void drop(std::uint64_t id);
    // Cuts everybody off: each client sees its socket hang up.
    void clear();
    // Hands what the worker has not got yet to its control socket, as far as that takes it. False: some still wait.
    bool hand_over(int control_socket);
    bool waiting() const { return !unsent_.empty(); }
    // A new worker has nothing yet.
    void hand_over_again();
    const Connection* find(std::uint64_t id) const;
    // Gives each connection the role that this function names, and returns those that it leaves with none for the first time.
    std::vector<std::uint64_t> review(const std::function<config::Role(const control::ConnEntry&)>& role);
    // The client sees its socket hang up, whatever its worker does.
    void hang_up(std::uint64_t id) const;
    bool holds(std::uint64_t id) const { return connections_.contains(id); }

    MOTET_FIELDS(connections_, unsent_)
    bool on_loaded() {
        for (const auto& [id, connection] : connections_) ++per_user_[connection.entry.uid];
        return std::ranges::all_of(connections_, [](const auto& one) { return one.first == one.second.entry.id; });
    }

private:
    std::map<std::uint64_t, Connection> connections_;
    std::map<uid_t, std::size_t> per_user_;
    std::deque<std::uint64_t> unsent_;
};

}  // namespace motet::supervisor
