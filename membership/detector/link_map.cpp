#include "membership/detector/link_map.h"

#include <algorithm>
#include <utility>

namespace motet::detector {
namespace {

// A link that returns proves itself within this time, unless it is poor.
constexpr Duration kProving = milliseconds(250);
constexpr std::size_t kNodesToWaitLongest = 32;

bool has(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::binary_search(nodes, node); }
std::uint32_t process_of(std::uint64_t stamp) { return static_cast<std::uint32_t>(stamp >> 32); }

}  // namespace

LinkMap::LinkMap(NodeId self, std::uint64_t session) : self_(self), choice_{{self}, {self}, {self}, {}} {
    begin_session(session);
}

void LinkMap::begin_session(std::uint64_t session) {
    known_.clear();
    known_[self_].report = {.node = self_, .stamp = (session ^ session >> 32) << 32 | 1, .content = {}};
    changed_ = true;
}

bool LinkMap::take(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now) {
    const bool chose = peer.chooses(), was_closed = peer.report.closed, suffered = peer.report.suffers;
    peer.sends_links = beat.links.has_value();
    peer.report.by_totem = beat.links && beat.links->by_totem;
    peer.report.closed = beat.links && beat.links->closed;
    peer.report.suffers = beat.links && beat.links->suffers;
    peer.report.holds_count = beat.links && beat.links->holds_count;
    peer.report.part = beat.links ? beat.links->part : 0;
    if (!beat.links) return chose;
    peer.report.misses_witness = beat.links->misses_witness;
    peer.report.down = beat.links->down;
    peer.report.has_stamp = beat.links->has_stamp;
    bool news = chose != peer.chooses() || was_closed != peer.report.closed || suffered != peer.report.suffers;
    // A node leaves its report out only if this one has it.
    if (const auto known = known_.find(from); known != known_.end()) known->second.heard_at = now;
    for (const wire::LinkReport& report : beat.links->reports) {
        // The way here counts too, or a report that two nodes hand to and fro would never grow old.
        const bool first_hand = report.node == from;
        news |= take_report(report, first_hand, first_hand ? now : now - milliseconds(report.age_ms) - peer.round_trip);
    }
    return news;
}

bool LinkMap::take_report(const wire::LinkReport& report, bool first_hand, Instant heard_at) {
    if (report.node == self_) return false;
    auto found = known_.find(report.node);
    if (found == known_.end()) {
        if (known_.size() >= kNodesMax) return false;
        found = known_.emplace(report.node, Known{}).first;
    } else if (Known& known = found->second; process_of(report.stamp) == process_of(known.report.stamp)) {
        known.heard_at = std::max(known.heard_at, heard_at);
        if (report.stamp <= known.report.stamp) return false;
    } else if (!first_hand && heard_at <= known.heard_at) {
        return false;  // It comes from an earlier process of that node.
    }
    found->second = {report, std::max(found->second.heard_at, heard_at)};
    ++news_;
    return changed_ = true;
}

void LinkMap::stamp(wire::Heartbeat& beat, Peer& peer, Instant now) {
    const NodeId to = beat.header.target;
    const auto theirs = known_.find(to);
    wire::LinkReports& links =
        beat.links.emplace(wire::LinkReports{.by_totem = !chooses_,
                                             .suffers = suffers_,
                                             .part = offer_,
                                             .has_stamp = theirs != known_.end() ? theirs->second.report.stamp : 0,
                                             .reports = {}});
    peer.told_stamp = own().stamp;
    std::size_t bytes = 0;
    if (peer.sends_links && peer.report.has_stamp != own().stamp) {
        links.reports.push_back(own());
        bytes = wire::encoded_size(own());
    }
    if (!peer.link.good() || !peer.sends_links || choice_.bad_links.empty()) return;

    // A peer gets the reports of the nodes that it does not reach itself, in turn if they are many.
    const std::vector<NodeId>& heard = choice_.heard;
    const auto first = static_cast<std::size_t>(std::ranges::upper_bound(heard, peer.passed_on) - heard.begin());
    for (std::size_t i = 0; i < heard.size(); ++i) {
        const NodeId node = heard[(first + i) % heard.size()];
        const auto known = known_.find(node);
        if (node == self_ || node == to || peer.report.reaches(node) || known == known_.end()) continue;
        bytes += wire::encoded_size(known->second.report);
        if (!links.reports.empty() && (bytes > kBytesMax || links.reports.size() == wire::LinkReports::kReportsMax)) return;
        links.reports.push_back(known->second.report);
        links.reports.back().age_ms =
            static_cast<std::uint32_t>(std::clamp<std::int64_t>((now - known->second.heard_at).ms(), 0, UINT32_MAX));
        peer.passed_on = node;
    }
    peer.told_news = news_;
}

// A link to a considered node stays for half of T, which no outage reaches that Patience covers. A quorate node takes
// nobody in over a poor link.
void LinkMap::list_links(wire::LinkReport::Content& report, const Self& self, const Peers& peers, Instant now) {
    if (self.closed || !chooses_) return;
    const wire::LinkReport::Content& last = own().content;
    // If only the node that suffers told the truth, its link would seem to be the only bad one.
    const bool works = self.ring_works && std::ranges::none_of(peers, [](const auto& each) {
                           return each.second.member && each.second.link.good() && each.second.report.suffers;
                       });
    for (const auto& [node, peer] : peers) {
        if (!peer.heartbeats || !peer.sends_links || peer.report.closed) continue;
        // The silence between two processes says nothing of the link.
        const auto is_recent = [&](Instant since) { return std::max(since, peer.session_since) > now - self.timeout / 2; };
        const bool was_listed = has(last.good, node) || has(last.poor, node);
        if (peer.link.good() || (peer.member && works) ||
            (peer.considered() && has(last.good, node) && is_recent(peer.link.bad_since())))
            report.good.push_back(node);
        else if ((peer.considered() || !report.quorate) &&
                 (peer.link.usable() || (was_listed && is_recent(peer.link.unusable_since()))))
            report.poor.push_back(node);
    }
}

Reports LinkMap::reports() const {
    Reports all;
    for (const auto& [node, known] : known_) all.emplace_hint(all.end(), node, &known.report.content);
    return all;
}

// While a large cluster splits or heals, links are missing for a moment, and each report is news. So a search waits, and
// serves for all the news until then.
void LinkMap::choose(Duration round, Instant now) {
    const Reports all = reports();
    std::optional<Choice> found = std::exchange(changed_, false) ? choose_whole(self_, all) : std::nullopt;
    const auto nodes = static_cast<std::int64_t>(std::min(all.size(), kNodesToWaitLongest));
    search_due_ = std::min(search_due_, now + round / 2 * nodes / static_cast<std::int64_t>(kNodesToWaitLongest));
    if (!found && search_due_ > now) return;
    search_due_ = kNever;
    Choice choice = found ? *std::move(found) : choose_parts(self_, all);
    if (choice.own != choice_.own) chosen_at_ = now;
    divided_since_ = choice.bad_links.empty() ? kNever : std::min(divided_since_, now);
    choice_ = std::move(choice);
}

void LinkMap::update(const Self& self, Peers& peers, Instant now) {
    chooses_ = std::ranges::all_of(
        peers, [](const auto& each) { return !each.second.member || (each.second.heartbeats && each.second.sends_links); });
    wire::LinkReport::Content report = self.report;
    list_links(report, self, peers, now);
    suffers_ = !self.ring_works && std::ranges::any_of(peers, [&](const auto& each) {
        return each.second.member && !has(report.good, each.first);
    });
    if (wire::LinkReport& last = own(); report != last.content) {
        links_untold_ |= report.good != last.content.good || report.poor != last.content.poor;
        last.content = std::move(report);
        ++last.stamp;
        changed_ = true;
    }
    // A dead node's report goes before its links do. They go one by one, and those who had noticed first would seem to have
    // bad links.
    const auto is_old = [&](const auto& each) {
        return each.first != self_ && each.second.heard_at <= now - self.timeout * 7 / 16;
    };
    changed_ |= std::erase_if(known_, is_old) != 0;
    if (changed_ || search_due_ <= now) choose(self.round, now);

    // Links come up one by one, and a quorate ring stays as it is. So a part that leaves nodes out has to last for a round.
    const Instant lasted_at = choice_.own == choice_.heard ? Instant{} : chosen_at_ + self.round;
    deadline_ = std::min(lasted_at > now ? lasted_at : kNever, search_due_);
    bool ready = chooses_ && lasted_at <= now && (search_due_ == kNever || !choice_.bad_links.empty());
    // A witness or a device's server might give its vote to another part that has grown.
    ready &= !self.has_arbiter || choice_.own == choice_.best;
    for (auto& [node, peer] : peers) {
        peer.in_part = has(choice_.own, node);
        const bool has_to_go = peer.considered() && !self.ring_works && is_outside(node, peer);
        peer.outside_since = has_to_go ? std::min(peer.outside_since, now) : kNever;
        ready &= !peer.considered() || !is_outside(node, peer);
    }
    const std::uint32_t offer = ready ? wire::digest(choice_.own) : 0;
    tell(self, peers, std::exchange(offer_, offer) != offer && offer != 0, now);
}

// Where all links are good, only news of links is in a hurry. After a split many come back together, and the last of them
// brings the news of all.
void LinkMap::tell(const Self& self, Peers& peers, bool offers, Instant now) {
    Instant quiet_at{};
    for (const auto& [node, peer] : peers)
        if (peer.link.usable() && !peer.link.good())
            quiet_at = std::max(quiet_at, peer.usable_since + std::min(kProving, self.round));
    const Instant divided_at = divided_since_ == kNever ? kNever : divided_since_ + self.round / 4;
    if (links_untold_ && quiet_at > now) deadline_ = std::min(deadline_, quiet_at);
    if (divided_at > now) deadline_ = std::min(deadline_, divided_at);
    const bool divided = divided_at <= now, links = quiet_at <= now && std::exchange(links_untold_, false);
    for (auto& [node, peer] : peers) {
        if (!peer.link.usable() || !peer.sends_links) continue;
        const bool misses_some = peer.link.good() && peer.report.reachable.size() + 1 < choice_.heard.size();
        peer.urgent |= ((links || divided) && peer.told_stamp != own().stamp) ||
                       (divided && misses_some && peer.told_news != news_) || (offers && peer.in_part && !peer.member);
    }
}

bool LinkMap::is_outside(NodeId node, const Peer& peer) const {
    if (!chooses_ || peer.in_part) return false;
    if (!peer.heartbeats) return has(choice_.heard, node);
    const wire::LinkReport::Content& report = known_.at(self_).report.content;
    return peer.chooses() && (known_.contains(node) || !(has(report.good, node) || has(report.poor, node)));
}

bool LinkMap::would_be_quorate_in(std::span<const NodeId> ring) const {
    const auto is_known = [this](NodeId node) { return known_.contains(node); };
    return std::ranges::all_of(ring, is_known) && is_quorate_in(self_, ring, reports());
}

}  // namespace motet::detector
