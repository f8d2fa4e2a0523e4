#include "membership/detector/parts.h"

#include <algorithm>
#include <bitset>
#include <tuple>

#include "libs/base/assert.h"

namespace motet::detector {
namespace {

using Content = wire::LinkReport::Content;
using Set = std::bitset<kNodesMax>;  // by the place in Choice::heard

// Each step leaves one node out of further steps, or two. So a search among 16 nodes has fewer than 2 * 1597 steps, and
// this is enough for the searches of all their parts, over good and over poor links.
// Among more nodes a step costs more, so there are fewer.
constexpr std::size_t kStepsMax = 20'000;

bool lists(const Content& report, NodeId node, bool poor_too) {
    return std::ranges::binary_search(report.good, node) || (poor_too && std::ranges::binary_search(report.poor, node));
}

// What the members of a ring have together.
class Ring {
public:
    void add(NodeId node, const Content& report) {
        same_tie_ring_ &= nodes_.empty() || tie_ring_ == report.tie_ring;
        tie_ring_ = report.tie_ring;
        all_reach_arbiter_ &= report.arbiter_votes != 0;
        votes_ += report.votes;
        nodes_.push_back(node);
    }
    bool satisfies(const Content& report) const {
        const quorum::Threshold needed{report.needed.votes, same_tie_ring_ ? report.needed.tie_breaker : 0};
        const bool has_arbiter = all_reach_arbiter_ || !report.all_need_arbiter;
        return needed.met_by(votes_ + (has_arbiter ? report.arbiter_votes : 0), nodes_);
    }
    std::uint64_t votes() const { return votes_; }
    const std::vector<NodeId>& nodes() const { return nodes_; }

private:
    std::vector<NodeId> nodes_;
    std::uint64_t votes_ = 0;
    std::uint32_t tie_ring_ = 0;
    bool same_tie_ring_ = true, all_reach_arbiter_ = true;
};

struct Part {
    // The nodes that would be quorate in it: those that were never cut off, those that are quorate now, and
    // all.
    std::size_t healthy = 0, staying = 0, quorate = 0;
    std::size_t awake = 0;  // of all its nodes, those that have not stood still
    Ring ring;
    Set set;

    // No set beats a larger one that contains it, so the search can use this as its bound too.
    bool beats(const Part& other) const {
        const std::size_t size = ring.nodes().size(), other_size = other.ring.nodes().size();
        return std::forward_as_tuple(healthy, staying, quorate, ring.votes(), size, awake, other.ring.nodes()) >
               std::forward_as_tuple(other.healthy, other.staying, other.quorate, other.ring.votes(), other_size,
                                     other.awake, ring.nodes());
    }
};

// Branch and bound. The steps are counted and not timed, so that all nodes stop at the same place.
class Search {
public:
    Search(const std::vector<NodeId>& nodes, const Reports& reports, bool poor_too, unsigned& steps)
        : nodes_(nodes), missing_(nodes.size()), steps_(steps) {
        for (const NodeId node : nodes) reports_.push_back(reports.at(node));
        for (std::size_t a = 0; a < nodes.size(); ++a)
            for (std::size_t b = 0; b < nodes.size(); ++b)
                if (a != b && !lists(*reports_[a], nodes[b], poor_too)) missing_[a][b] = missing_[b][a] = true;
    }

    Part best_of(const Set& set) {
        best_ = {};
        descend(set);
        return best_;
    }

    std::vector<std::pair<NodeId, NodeId>> missing_links() const {
        std::vector<std::pair<NodeId, NodeId>> links;
        for (std::size_t a = 0; a < nodes_.size(); ++a)
            for (std::size_t b = a + 1; b < nodes_.size() && links.size() < Choice::kBadLinksMax; ++b)
                if (missing_[a][b]) links.emplace_back(nodes_[a], nodes_[b]);
        return links;
    }

private:
    Part rate(const Set& set) const {
        Part part{.ring = {}, .set = set};
        for (std::size_t i = 0; i < nodes_.size(); ++i)
            if (set[i]) part.ring.add(nodes_[i], *reports_[i]);
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            part.awake += set[i] && !reports_[i]->stood_still ? 1 : 0;
            if (!set[i] || !part.ring.satisfies(*reports_[i])) continue;
            ++part.quorate;
            part.staying += reports_[i]->quorate ? 1 : 0;
            part.healthy += reports_[i]->quorate && !reports_[i]->was_cut_off ? 1 : 0;
        }
        return part;
    }

    // Of the nodes that miss links, the one that misses the fewest either stays without those nodes, or goes. The first
    // descent always ends in a part, however many steps are used up.
    void descend(const Set& set) {
        const bool has_one = best_.set.any();
        if (has_one && ++steps_ > kStepsMax * Choice::kExactUpTo / std::max(nodes_.size(), Choice::kExactUpTo)) return;
        Part part = rate(set);
        if (has_one && !part.beats(best_)) return;
        std::size_t chosen = nodes_.size(), fewest = kNodesMax;
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            const std::size_t count = set[i] ? (missing_[i] & set).count() : 0;
            if (count != 0 && count < fewest) chosen = i, fewest = count;
        }
        if (chosen == nodes_.size()) return void(best_ = std::move(part));
        descend(set & ~missing_[chosen]);
        descend(Set(set).reset(chosen));
    }

    const std::vector<NodeId>& nodes_;
    std::vector<const Content*> reports_;
    std::vector<Set> missing_;
    unsigned& steps_;
    Part best_;
};

std::vector<NodeId> heard_by(NodeId self, const Reports& reports) {
    std::vector<NodeId> heard{self}, rest;
    for (const auto& [node, report] : reports)
        if (node != self) rest.push_back(node);
    for (std::size_t i = 0; i < heard.size() && !rest.empty(); ++i) {
        const NodeId from = heard[i];
        std::erase_if(rest, [&](NodeId node) {
            const bool linked = lists(*reports.at(from), node, true) && lists(*reports.at(node), from, true);
            if (linked) heard.push_back(node);
            return linked;
        });
    }
    std::ranges::sort(heard);
    return heard;
}

}  // namespace

std::optional<Choice> choose_whole(NodeId self, const Reports& reports) {
    MOTET_ASSERT(reports.contains(self) && reports.size() <= kNodesMax);
    const std::vector<NodeId> heard = heard_by(self, reports);
    for (auto node = heard.begin(); node != heard.end(); ++node) {
        const std::vector<NodeId>& good = reports.at(*node)->good;
        if (!std::includes(good.begin(), good.end(), heard.begin(), node) ||
            !std::includes(good.begin(), good.end(), node + 1, heard.end()))
            return std::nullopt;
    }
    return Choice{heard, heard, heard, {}};
}

Choice choose_parts(NodeId self, const Reports& reports) {
    if (std::optional<Choice> whole = choose_whole(self, reports)) return *std::move(whole);
    Choice choice;
    choice.heard = heard_by(self, reports);
    unsigned steps = 0;
    Search good(choice.heard, reports, false, steps);
    choice.bad_links = good.missing_links();
    Search poor(choice.heard, reports, true, steps);
    for (Set rest = ~Set() >> (kNodesMax - choice.heard.size()); choice.own.empty();) {
        Part part = good.best_of(rest);
        // Poor links are better than no quorum. They are also better than a node alone: no third node has told whose fault
        // the losses are, and it would fence the others.
        if (part.quorate == 0 || part.set.count() == 1)
            if (Part larger = poor.best_of(rest); larger.quorate != 0) part = std::move(larger);
        if (choice.best.empty()) choice.best = part.ring.nodes();
        if (quorum::among(part.ring.nodes(), self)) choice.own = part.ring.nodes();
        rest &= ~part.set;
    }
    return choice;
}

bool is_quorate_in(NodeId node, std::span<const NodeId> ring, const Reports& reports) {
    Ring members;
    for (const NodeId member : ring) members.add(member, *reports.at(member));
    return members.satisfies(*reports.at(node));
}

}  // namespace motet::detector
