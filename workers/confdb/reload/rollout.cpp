#include "workers/confdb/reload/rollout.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::cfg {
namespace {

void keep_only(std::set<NodeId>& nodes, std::span<const NodeId> kept) {
    std::erase_if(nodes, [kept](NodeId node) { return std::ranges::count(kept, node) == 0; });
}

}  // namespace

Rollout::Rollout(State state) : state_(std::move(state)) { MOTET_ASSERT(state_.is_valid()); }

Rollout Rollout::decided(const std::set<NodeId>& members, bool new_key) {
    return Rollout({.new_key = new_key, .members = members, .deciders = members, .reported = {}, .failure = {}});
}

void Rollout::on_failure(const std::string& why) {
    if (state_.failure.empty()) state_.failure = why;
}

void Rollout::on_departures(std::span<const NodeId> continuing) { keep_only(state_.members, continuing); }

bool Rollout::on_ring(NodeId self, const std::set<NodeId>& members, std::span<const NodeId> continuing) {
    MOTET_ASSERT(state_.new_key);
    keep_only(state_.reported, continuing);
    if (is_switching() && state_.applied_here) return state_.reported.erase(self) != 0;
    // Newcomers may know the old key only, or be in the middle of the same change. Who used the new one now would lose
    // them.
    if (is_switching()) state_.reported.clear();
    state_.phase = Phase::applying;
    keep_only(state_.deciders, continuing);
    state_.members = members;
    return false;
}

void Rollout::decide_again() {
    MOTET_ASSERT(state_.new_key && !is_switching());
    state_.deciders = state_.members;
    state_.reported.clear();
    state_.applied_here = false;
}

void Rollout::keep_key(NodeId self, const std::set<NodeId>& members) {
    MOTET_ASSERT(state_.new_key && !is_switching());
    state_.members = members;
    state_.deciders = {self};
    state_.reported.clear();
}

void Rollout::begin_switch() {
    MOTET_ASSERT(state_.new_key && !is_switching());
    state_.phase = Phase::switching;
    state_.reported.clear();
}

void Rollout::await_switch_of(const std::set<NodeId>& members) {
    MOTET_ASSERT(is_switching());
    state_.members = members;
}

bool Rollout::has_newcomers() const {
    return state_.new_key && !is_switching() && state_.deciders.size() < state_.members.size();
}

std::set<NodeId> Rollout::awaited() const {
    std::set<NodeId> nodes = state_.members;
    for (const NodeId node : state_.reported) nodes.erase(node);
    return nodes;
}

}  // namespace motet::cfg
