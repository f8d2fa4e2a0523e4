// The core's front, and its state as text for the status page.
#include "workers/cpg/core.h"

#include <algorithm>
#include <utility>

#include "libs/status/services.h"
#include "workers/cpg/core_state.h"

namespace motet::cpg {

std::string State::status_json(Instant now) const {
    status::Cpg page{.synchronised = synchronised_,
                     .ring = std::to_string(announced_ring_.rep) + "." + std::to_string(announced_ring_.seq),
                     .connections = connections_.size(),
                     .processes = processes_,
                     .dropped = dropped_,
                     .dropped_unjoined = dropped_unjoined_,
                     .group_count = groups_.size(),
                     .groups = {}};
    const std::vector<std::string> names = group_names();
    for (std::size_t i = 0; i < std::min(names.size(), kStatusGroupsMax); ++i) {
        const Group& group = groups_.find(names[i])->second;
        std::uint64_t digest = announced_ring_.seq;
        for (const Member& member : group.members) digest = digest * 1'000'003 + (std::uint64_t{member.node} << 32 | member.pid);
        if (std::exchange(group.shown, digest) != digest) group.shown_since = now;
        page.groups.push_back({names[i], (now - group.shown_since).ms(), group.members.size(), {}});
        for (std::size_t m = 0; m < std::min(group.members.size(), kStatusMembersMax); ++m)
            page.groups.back().members.push_back({group.members[m].node, group.members[m].pid});
    }
    return status::to_json(page);
}

Core::Core(NodeId self) : state_(std::make_unique<State>(self)) {}
Core::~Core() = default;

void Core::on_sync_started(Output&) { state_->on_sync_started(); }
void Core::on_init(Round round, RingId ring, std::span<const NodeId> members, std::span<const NodeId> continuing, Output&) {
    state_->on_init(round, ring, members, continuing);
}
void Core::on_process(Round round, Output& out) { state_->on_process(round, out); }
void Core::on_activate(Round round, Output& out) { state_->on_activate(round, out); }
void Core::on_abort(Round round, Output&) { state_->on_abort(round); }
void Core::on_complete(RingId, bool all_motet, Output&) { state_->on_complete(all_motet); }
void Core::on_message(NodeId from, ByteView body, bool foreign_order, Output& out, bool of_predecessor) {
    state_->on_message(from, body, foreign_order, of_predecessor, out);
}

// The pid of a member is the one it joins with: a forked child speaks for itself on the connection it inherited.
void Core::on_connect(ConnId conn, std::int32_t, std::uint32_t, std::uint32_t, Output& out) {
    state_->on_connect(conn, out);
}
void Core::on_request(ConnId conn, wire::cpg_client::Request type, std::uint64_t request, ByteView payload, Output& out) {
    state_->on_request(conn, type, request, payload, out);
}
void Core::on_disconnect(ConnId conn, Output& out) { state_->on_disconnect(conn, out); }

bool Core::synchronised() const { return state_->synchronised(); }
std::string Core::status_json(Instant now) const { return state_->status_json(now); }
Holdings Core::holdings(ConnId conn) const { return state_->holdings(conn); }
AllHoldings Core::holdings() const { return state_->holdings(); }
std::vector<ConnId> Core::lockspaces_losing_a_node() const { return state_->lockspaces_losing_a_node(); }
wire::Fencers Core::fencers() const { return state_->fencers(); }
std::size_t Core::processes() const { return state_->processes(); }
std::uint64_t Core::dropped() const { return state_->dropped(); }

}  // namespace motet::cpg
