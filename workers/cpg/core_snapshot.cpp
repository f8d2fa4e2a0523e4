// The state for a successor of this process is everything that a later output depends on. What is read is checked as if a
// stranger had written it, and the counters that follow from the rest are counted anew.
#include <algorithm>
#include <utility>

#include "libs/base/archive.h"
#include "workers/cpg/core_state.h"

namespace motet::cpg {

bool Group::is_valid() const {
    const auto out_of_order = [](const Member& a, const Member& b) { return std::pair(a.node, a.pid) >= std::pair(b.node, b.pid); };
    return !members.empty() && members.size() <= kGroupMembersMax && listeners.size() <= members.size() &&
           std::ranges::adjacent_find(members, out_of_order) == members.end();
}

bool Iteration::is_valid() const {
    return names.size() <= kIterationEntriesMax && next <= entries.size() &&
           std::ranges::all_of(entries, [this](const Entry& entry) { return entry.group < names.size(); });
}

bool State::is_valid() const {
    const auto connected = [this](ConnId conn) { return connections_.contains(conn); };
    for (const auto& [name, group] : groups_)
        if (name != group.name.text() || group.born > groups_born_ || !std::ranges::all_of(group.listeners, connected)) return false;
    for (const auto& [process, conn] : local_)
        if (conn != kNobody && !connected(conn)) return false;
    return connections_.size() <= kConnectionsMax && !connected(kNobody) && local_.size() <= kLocalProcessesMax + kConnectionsMax &&
           std::max(listed_.size(), left_.size()) <= kProcessesMax &&
           std::max({announced_members_.size(), members_.size(), departed_.size()}) <= kNodesMax &&
           std::ranges::is_sorted(members_) && std::ranges::is_sorted(departed_);
}

// Room for a long message is taken only while the sum is within its bound.
bool State::on_loaded() {
    for (auto& [name, group] : groups_) {
        processes_ += group.members.size();
        for (const Member& member : group.members) {
            if (!member.assembly) continue;
            assembling_ += member.assembly->total;
            if (assembling_ > kAssemblingMax) return false;
            member.assembly->bytes.reserve(member.assembly->total);
        }
    }
    for (auto& [id, conn] : connections_) {
        for (const auto& [number, iteration] : conn.iterations) iteration_entries_ += iteration.entries.size();
        if (!conn.collection.open) continue;
        collecting_ += conn.collection.total;
        if (collecting_ > kCollectingMax) return false;
        conn.collection.bytes.reserve(conn.collection.total);
    }
    return processes_ <= kProcessesMax && iteration_entries_ <= kIterationEntriesMax;
}

void Core::snapshot(Bytes& out) const { save(*state_, out); }

bool Core::restore(ByteView bytes) {
    auto next = std::make_unique<State>(state_->self());
    if (!load(bytes, *next) || next->self() != state_->self()) return false;
    state_ = std::move(next);
    return true;
}

// Those that only pass something on. One of the wrong shape takes its process out of the group at once; a successor that has
// not heard of it does the same when it finds the link cut.
bool Core::is_pure(ByteView message, bool foreign_order) const {
    const wire::ServiceHeader header{Reader(message, foreign_order).u32(), 0};
    return header.function() == static_cast<std::uint32_t>(wire::cpg::Function::mcast);
}
bool Core::is_pure(ConnId conn, wire::cpg_client::Request type) const {
    using wire::cpg_client::Request;
    return (type == Request::multicast || type == Request::membership || type == Request::local || type == Request::position) &&
           state_->introduced(conn);
}

}  // namespace motet::cpg
