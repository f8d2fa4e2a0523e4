// The reports about links that this node has, its own included, and the part that follows from them. It decides which
// reports a heartbeat carries, and which peers have to hear from this node soon. Pure.
#pragma once
#include <map>
#include <span>
#include <vector>

#include "libs/wire/heartbeat.h"
#include "membership/detector/parts.h"
#include "membership/detector/peer.h"

namespace motet::detector {

class LinkMap {
public:
    struct Self {
        wire::LinkReport::Content report;  // without its links
        bool closed = false;               // It merges with nobody.
        bool ring_works = false;           // It is quorate in a ring that works.
        Duration timeout, round;
        bool has_arbiter = false;
    };

    LinkMap(NodeId self, std::uint64_t session);
    void begin_session(std::uint64_t session);

    // Of a fresh heartbeat. Returns whether update() is due.
    bool take(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now);
    void stamp(wire::Heartbeat& beat, Peer& peer, Instant now);
    // Follows the links and the reports. It marks the peers that are in the part, and those for which there is news.
    void update(const Self& self, Peers& peers, Instant now);
    // Beyond the rounds of probes, which it may go by.
    Instant deadline() const { return deadline_; }

    const Choice& choice() const { return choice_; }
    bool has_lasted(Instant since) const { return chosen_at_ <= since; }
    // False beside a member that sends no reports.
    bool chooses() const { return chooses_; }
    // The digest of the part that this node would merge into now; 0: none.
    std::uint32_t offer() const { return offer_; }
    // Whether that node is known to belong in another ring than this one.
    bool is_outside(NodeId node, const Peer& peer) const;
    // False too if some of them have sent no report.
    bool would_be_quorate_in(std::span<const NodeId> ring) const;

private:
    // What a heartbeat adds in reports stays below this, so that it fits the smallest packet. A longer report goes alone.
    static constexpr std::size_t kBytesMax = 256;

    struct Known {
        wire::LinkReport report;
        Instant heard_at;
    };

    wire::LinkReport& own() { return known_.at(self_).report; }
    bool take_report(const wire::LinkReport& report, bool first_hand, Instant heard_at);
    void list_links(wire::LinkReport::Content& report, const Self& self, const Peers& peers, Instant now);
    void choose(Duration round, Instant now);
    void tell(const Self& self, Peers& peers, bool offers, Instant now);
    Reports reports() const;

    NodeId self_;
    std::map<NodeId, Known> known_;  // at most kNodesMax
    Choice choice_;
    bool chooses_ = true, changed_ = true, links_untold_ = false, suffers_ = false;
    std::uint32_t offer_ = 0;
    std::uint64_t news_ = 0;  // counts the changes of all reports
    Instant chosen_at_, search_due_ = kNever, divided_since_ = kNever, deadline_ = kNever;
};

}  // namespace motet::detector
