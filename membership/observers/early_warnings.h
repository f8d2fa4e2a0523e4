// What Health needs to warn before a node is lost. It only observes: no decision of the ring depends on it.
#pragma once
#include <map>
#include <span>

#include "libs/status/membership.h"
#include "membership/node/node.h"
#include "membership/observers/loss_meter.h"
#include "membership/observers/near_misses.h"
#include "membership/observers/slew_meter.h"
#include "membership/transport/transport.h"

namespace motet {

class EarlyWarnings {
public:
    NearMisses near_misses;

    // Several times a second. `timeout`: token + consensus.
    void look(const node::Node& node, std::span<const transport::LinkState> links, Duration timeout, Instant now);
    std::uint32_t loss_permille(NodeId peer, unsigned link) const;
    void fill(status::Membership& page, Instant now) const;

private:
    struct Watched {
        std::map<unsigned, LossMeter> links;
        std::map<unsigned, const char*> over;
        // What the meters count, and since when that process of the peer is known.
        bool by_heartbeats = false;
        Instant known_since;
        bool member = false, parted_for_links = false, lacks_quorum = false;
        std::uint64_t answers = 0;
        Instant answered_at, outside_since, inquorate_since = kNever;
    };
    struct Loss {
        NodeId node;
        unsigned link;
        std::uint32_t permille;
    };

    void measure(Watched& watched, NodeId id, const detector::Peer& peer, std::span<const transport::LinkState> links,
                 Instant now) const;
    std::vector<Loss> lasting_losses() const;
    void log_losses(Instant now);
    void look_at_clock();

    std::map<NodeId, Watched> peers_;  // those of the heartbeats
    SlewMeter slew_;
    Duration timeout_;
    Instant syncing_since_ = kNever, line_due_;
};

}  // namespace motet
