// What Totem and the heartbeats know of losses is passed on to the transport, which may have another way for the frames.
// The heartbeats learn which of its links are down.
#pragma once
#include <utility>

#include "membership/node/node.h"
#include "membership/process/standstill.h"
#include "membership/transport/transport.h"

namespace motet {

class TransportHints {
public:
    static constexpr Duration kLookEvery = milliseconds(250);

    // After each step of the node, and at the deadline.
    void follow_token(node::Node& node, transport::Transport& transport, Instant now) {
        if (standstill_.due(node.totem().counters(), now)) transport.stands_still(now);
        if (transport.take_rerouted()) node.repeat_token(now);
    }
    Instant deadline() const { return standstill_.deadline(); }

    // Lets the transport look after its links: every kLookEvery, and when it has news.
    void look(node::Node& node, transport::Transport& transport, Instant now) {
        if (const std::uint64_t stalls = node.totem().stalls(); stalls != std::exchange(stalls_, stalls))
            transport.stalled();
        // A commit token can be too long for a path too.
        const totem::Counters& counters = node.totem().counters();
        if (const std::uint64_t losses = counters.lossy_visits + counters.tokens_retransmitted;
            losses != std::exchange(losses_, losses))
            transport.missed();
        for (const auto& [id, peer] : node.heartbeats().peers()) {
            const bool loses = peer.loses_heartbeats_of(node.config().totem.self);
            if (loses) transport.doubt(id, now, peer.session_since);
            transport.vouch(id, loses || peer.link.suspected() ? Instant{} : peer.answered_at, peer.session_since);
        }
        transport.on_time(now);
        std::vector<wire::LinkReports::Down> down;
        for (const transport::LinkState& link : transport.links())
            if (!link.connected && down.size() < wire::LinkReports::kDownMax &&
                std::ranges::contains(node.totem().members(), link.peer))
                down.push_back({link.peer, static_cast<std::uint8_t>(link.link)});
        node.set_links_down(std::move(down));
    }

private:
    Standstill standstill_;
    std::uint64_t stalls_ = 0, losses_ = 0;
};

}  // namespace motet
