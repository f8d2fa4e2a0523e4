#include "tests/sim/promises.h"

#include <algorithm>

namespace motet::sim {
namespace {

bool among(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }
long long ms(Instant at) { return static_cast<long long>(at.ns / 1'000'000); }

}  // namespace

bool Promises::kept(NodeId node, Instant now) const {
    if (plan_.keep_until_us != 0 && now >= Instant{} + microseconds(plan_.keep_until_us)) return false;
    return !healed_ && among(plan_.keep, node) && now >= Instant{} + microseconds(plan_.keep_from_us);
}

void Promises::notified(NodeId node, Notice notice, Instant now) {
    if (kept(node, now) && !notice.quorate)
        history_.violate("Patience", "node %u reads 'not quorate' at %lld ms", node, ms(now));
    if (!notice.quorate) ring_fails(node, now);
    if (among(steady_, node) || (among(lasting_, node) && !notice.quorate))
        history_.violate("Progress", "node %u reads of a change at %lld ms", node, ms(now));
    if (among(available_, node) && !notice.quorate)
        history_.violate("Availability", "node %u loses quorum at %lld ms", node, ms(now));
    for (NodeId id = 1; id < nodes_.size() && notice.quorate; ++id)
        if (!among(notice.members, id) && nodes_[id].excluded_by.seq < notice.ring.seq)
            nodes_[id].excluded_by = notice.ring;
    for (const NodeId id : notice.members) nodes_[id].was_in |= notice.quorate;
    // An outage has put it out also where one node has stayed quorate through it, by the vote of a device.
    if (!notice.quorate && notice.members.size() == 1 && now < steady_from_ - plan_.timeout() * 3 / 2)
        nodes_[node].was_in = false;
    nodes_[node].notice = std::move(notice);
    if (std::ranges::none_of(nodes_, [](const Node& each) { return each.notice.quorate; }))
        for (Node& each : nodes_) each.was_in = false;
    judge_order(now);
}

void Promises::available(std::vector<NodeId> nodes, Instant now) {
    available_ = std::move(nodes);
    lasting_.clear();
    for (const NodeId node : available_)
        if (!nodes_[node].notice.quorate)
            history_.violate("Availability", "node %u is not quorate at %lld ms, 2 T after the last fault", node, ms(now));
}

bool Promises::asks_for_order(Instant now) const {
    if (plan_.files.empty()) return plan_.two_node == 0;
    return plan_.met_us != 0 && now >= Instant{} + microseconds(plan_.met_us) && !healed_;
}

void Promises::judge_order(Instant now) {
    if (!asks_for_order(now)) return;
    if (!plan_.files.empty()) return judge_parts(now);
    if (plan_.device != 0 || plan_.witness_us != 0 || plan_.disk_ms != 0) return judge_overlap(now);
    for (NodeId id = 1; id < nodes_.size() && !disordered_; ++id) {
        const Node& node = nodes_[id];
        if (!node.notice.quorate || node.still || node.notice.ring.seq > node.excluded_by.seq) continue;
        history_.violate("Order", "at %lld ms node %u reads 'quorate' for ring %s, and ring %s without it is quorate",
                         ms(now), id, text(node.notice.ring).c_str(), text(node.excluded_by).c_str());
        disordered_ = true;
    }
}

// A device can give quorum to an older ring, and a boot can lose sequences. Only a merge lets two nodes differ for a
// moment.
void Promises::judge_overlap(Instant now) {
    for (NodeId out = 1; out < nodes_.size(); ++out) {
        for (NodeId in = 1; in < nodes_.size() && !disordered_; ++in) {
            const Notice &left_out = nodes_[out].notice, &ring = nodes_[in].notice;
            if (!left_out.quorate || !ring.quorate || nodes_[out].still || nodes_[in].still || among(ring.members, out))
                continue;
            if (left_out.ring.seq > ring.ring.seq && among(left_out.members, in)) continue;
            history_.violate("Order", "at %lld ms node %u reads 'quorate' for ring %s, and node %u for ring %s without it",
                             ms(now), out, text(left_out.ring).c_str(), in, text(ring.ring).c_str());
            disordered_ = true;
        }
    }
}

// Parts that were quorate by different files have ring sequences that say nothing of which came first.
void Promises::judge_parts(Instant now) {
    const auto at_work = [this](NodeId id) { return nodes_[id].notice.quorate && !nodes_[id].still; };
    for (NodeId a = 1; a < nodes_.size(); ++a) {
        for (NodeId b = 1; b < a && at_work(a) && !disordered_; ++b) {
            if (!at_work(b) || among(nodes_[a].notice.members, b) || among(nodes_[b].notice.members, a)) continue;
            history_.violate("Order", "at %lld ms nodes %u and %u are quorate without each other", ms(now), b, a);
            disordered_ = true;
        }
    }
}

void Promises::ring_entered(NodeId node, const std::vector<NodeId>& members, Instant now) {
    nodes_[node].entered_all = members.size() == plan_.nodes;
    if (!kept(node, now)) return;
    for (const NodeId other : plan_.keep)
        if (!among(members, other))
            history_.violate("Patience", "node %u enters a ring without node %u at %lld ms", node, other, ms(now));
}

// A ring of all may work for a while over bad links. The time of Progress counts from its end, once.
void Promises::ring_fails(NodeId node, Instant now) {
    if (!suffered_ && plan_.witness_us == 0 && nodes_[node].entered_all && steady_from_ != Instant{} &&
        now > steady_from_ - plan_.timeout() * 2) {
        suffered_ = true;
        due_ = false;
        steady_.clear();
        steady_from_ = now + plan_.timeout() * 2;
    }
}

void Promises::ring_left(NodeId node, Instant now) {
    ring_fails(node, now);
    if (among(steady_, node) || among(lasting_, node))
        history_.violate("Progress", "node %u leaves the quorate ring at %lld ms", node, ms(now));
}

void Promises::delivered(NodeId node, RingId ring, const std::vector<NodeId>& members) {
    const Notice& notice = nodes_[node].notice;
    if (!plan_.files.empty() || plan_.two_node + plan_.last_man + plan_.device != 0) return;
    if (!notice.quorate || notice.ring.seq >= ring.seq || plan_.votes_of(members) * 2 >= plan_.votes_in_all()) return;
    history_.violate("Order", "node %u gets a message of ring %s, a minority, and still reads 'quorate' for ring %s", node,
                     text(ring).c_str(), text(notice.ring).c_str());
}

void Promises::find_steady_ring() {
    for (const Node& node : nodes_) {
        const Notice& notice = node.notice;
        const auto agrees = [&](NodeId id) { return nodes_[id].notice.quorate && nodes_[id].notice.ring == notice.ring; };
        const auto came_late = [&](NodeId id) { return !among(notice.members, id) && !nodes_[id].was_in; };
        const auto excused = static_cast<std::size_t>(std::ranges::count_if(plan_.outside, came_late));
        const bool whole = notice.members.size() + std::max<std::size_t>(excused, 1) >= plan_.nodes;
        if (notice.quorate && (plan_.witness_us != 0 ? notice.members == plan_.keep : whole) &&
            std::ranges::all_of(notice.members, agrees))
            steady_ = notice.members;
    }
    if (steady_.empty())
        history_.violate("Progress", "no quorate ring of all nodes but one stands at %lld ms", ms(steady_from_));
}

void Promises::judge_costs(Instant now) {
    for (; costs_judged_ < plan_.costs.size(); ++costs_judged_) {
        const Cost& cost = plan_.costs[costs_judged_];
        const Instant from = Instant{} + microseconds(cost.from_us);
        if (now <= from + microseconds(cost.most_us)) return;
        for (const NodeId node : cost.nodes)
            if (nodes_[node].synchronised <= from || !nodes_[node].notice.quorate)
                history_.violate("Cost", "node %u has no new quorate ring %lld ms after the failure at %lld ms", node,
                                 static_cast<long long>(cost.most_us / 1000), ms(from));
    }
}

void Promises::count_time(Instant now) {
    if (now - counted_until_ < milliseconds(10)) return;
    const auto us = static_cast<std::uint64_t>((now - counted_until_).us());
    Figures::Judged& judged = history_.figures.judged;
    for (NodeId id = 1; id < nodes_.size(); ++id) {
        judged.all += us;
        if (asks_for_order(now) && !nodes_[id].still) judged.order += us;
        if (kept(id, now)) judged.patience += us;
        if (among(steady_, id) || among(lasting_, id)) judged.progress += us;
        if (among(available_, id)) judged.availability += us;
    }
    counted_until_ = now;
}

void Promises::judge(Instant now) {
    count_time(now);
    judge_order(now);
    if (healed_) return;
    judge_costs(now);
    if (!began_ && !plan_.keep.empty() && kept(plan_.keep.front(), now)) {
        began_ = true;
        for (const NodeId node : plan_.keep)
            if (!nodes_[node].notice.quorate) history_.violate("Patience", "node %u is not quorate to begin with", node);
    }
    if (!due_ && plan_.steady_from_us != 0 && now >= steady_from_) {
        due_ = true;
        find_steady_ring();
    }
}

void Promises::healed(Instant now) {
    judge(now);
    healed_ = true;
    steady_.clear();
}

}  // namespace motet::sim
