#include "supervisor/children/permissions.h"

#include <algorithm>
#include <iterator>

namespace motet::supervisor {
namespace {

enum class Who : std::uint8_t {
    nobody,
    anybody,
    membership,
    with_clients,
    administrator,
    vote_counter,
    admin,
    confdb_or_admin
};

struct Row {
    control::Type type;
    Who who;
};

using control::Type;
constexpr Row kRows[] = {
    // Its own life and its log lines.
    {Type::hello, Who::anybody},
    {Type::ready, Who::anybody},
    {Type::log, Who::anybody},
    {Type::fatal, Who::anybody},
    // A connection of its own has ended, or has asked for something.
    {Type::drop, Who::with_clients},
    {Type::audit, Who::with_clients},
    // The ring, and what its nodes have agreed upon.
    {Type::event, Who::membership},
    {Type::link_broken, Who::membership},
    {Type::operation, Who::membership},
    {Type::config_taken, Who::membership},
    {Type::buffers, Who::membership},
    {Type::look_up, Who::membership},
    // What clients have set through cmap.
    {Type::change, Who::administrator},
    {Type::access, Who::administrator},
    {Type::cancel_wait_for_all, Who::administrator},
    {Type::shutdown, Who::administrator},
    {Type::flight_data, Who::confdb_or_admin},
    {Type::expected_votes, Who::vote_counter},
    // What motet-admin may not do by itself.
    {Type::open_file, Who::admin},
    {Type::system_log, Who::admin},
    // Only ever from the supervisor to a child.
    {Type::start, Who::nobody},
    {Type::conns, Who::nobody},
    {Type::go, Who::nobody},
    {Type::stop, Who::nobody},
    {Type::dump, Who::nobody},
    {Type::link, Who::nobody},
    {Type::key, Who::nobody},
    {Type::prepared, Who::nobody},
    {Type::applied, Who::nobody},
    {Type::config, Who::nobody},
    {Type::reload, Who::nobody},
    {Type::pages, Who::nobody},
    {Type::quarantine, Who::nobody},
    {Type::revoke, Who::nobody},
    {Type::grants, Who::nobody},
    {Type::start_admin, Who::nobody},
    {Type::opened_file, Who::nobody},
    {Type::outcome, Who::nobody},
    {Type::flight_data_saved, Who::nobody},
    {Type::inquiry_line, Who::nobody},
};

}  // namespace

Permission permission(const ChildPlan& child, bool membership, control::Type type) {
    const auto row = std::find_if(std::begin(kRows), std::end(kRows), [type](const Row& r) { return r.type == type; });
    if (row == std::end(kRows)) return Permission::unknown;
    const auto granted = [&] {
        switch (row->who) {
            case Who::nobody: return false;
            case Who::anybody: return true;
            case Who::membership: return membership;
            case Who::with_clients: return !membership && child.socket != nullptr;
            case Who::administrator: return child.administers;
            case Who::vote_counter: return contains(child.services, kVotesService);
            case Who::admin: return child.is_admin;
            case Who::confdb_or_admin: return child.administers || child.is_admin;
        }
        return false;
    };
    return granted() ? Permission::granted : Permission::refused;
}

EventKind event_kind(const ChildPlan& child, bool membership, std::uint64_t number) {
    const auto is = [number](EventKind kind) { return number == static_cast<std::uint64_t>(kind); };
    if (is(EventKind::view) && membership) return EventKind::view;
    if (is(EventKind::quorum) && contains(child.services, kVotesService)) return EventKind::quorum;
    if (is(EventKind::client) && child.socket != nullptr && !child.is_admin) return EventKind::client;
    return EventKind::none;
}

}  // namespace motet::supervisor
