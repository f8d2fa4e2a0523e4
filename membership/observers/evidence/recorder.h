// Turns what this node sees around the loss of a member into events, from which `motetctl why` tells the cause. The first
// one is written long before the ring changes, as the node may be switched off then. A sound node writes none.
#pragma once
#include <array>
#include <deque>
#include <map>

#include "libs/base/budget.h"
#include "libs/base/event_fields.h"
#include "libs/config/totem_settings.h"
#include "membership/node/node.h"
#include "membership/observers/evidence/contact.h"
#include "membership/observers/evidence/interfaces.h"
#include "membership/observers/heard.h"
#include "membership/transport/transport.h"

namespace motet::evidence {

// The fields of an event of the kind "evidence". To the supervisor it is one more event of the ring.
inline EventFields saw(const char* what) { return EventFields(EventKind::view).text("saw", what); }

class Recorder {
public:
    Recorder(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport,
             const Heard& heard, Interfaces& interfaces);

    void on_late_wakeup(Duration late, Instant now);
    void on_configuration();
    // Several times a second.
    void look(Instant now);
    // Before the event that names who has left.
    void on_departure(bool announced, Instant now);
    // Returns the fields that the event of the new ring begins with.
    EventFields on_ring(const std::vector<NodeId>& members);

private:
    struct Peer {
        Contact contact;
        std::uint64_t packets = 0, send_errors = 0;
        Instant packet_at, send_failed_at;
        int send_errno = 0;
        bool refused = false;
    };
    struct Link {
        Interfaces::Link now;
        Instant up_at, no_carrier_at, no_address_at;
    };
    // A change of any of these is news.
    struct Findings {
        std::vector<NodeId> silent, unanswering, lossy, faded, refused;
        std::vector<std::uint32_t> no_carrier, no_address;
        int send_errno = 0;
        bool no_witness = false;
        bool no_token = false;  // among members without heartbeats, this is the only sign of trouble
        bool operator==(const Findings&) const = default;
    };

    Duration timeout() const { return settings_.token + settings_.consensus; }
    bool is_recent(Instant at, Instant now) const { return at != Instant{} && now - at < timeout() * 3 / 2; }
    void look_at_peers(Instant now);
    void look_at_interfaces(Instant now);
    std::vector<NodeId> unwatched() const;
    Findings findings(Instant now) const;
    void tell(const Findings& found, Instant now);

    const config::TotemSettings& settings_;
    const node::Node& node_;
    const transport::Transport& transport_;
    const Heard& heard_;
    Interfaces& interfaces_;

    std::map<NodeId, Peer> peers_;  // those of the heartbeats
    std::array<Link, config::kLinksMax> links_;
    std::vector<NodeId> members_;
    std::deque<std::pair<Instant, Duration>> delays_;  // of this process, the recent ones
    std::uint32_t digest_;
    Findings told_;
    std::uint64_t stalls_ = 0;
    Instant told_at_, asked_at_, stalled_at_;
    // A link that flaps must not wear the disk. The first of these limits what is told while the ring works.
    Budget budget_{20, seconds(600)}, silences_{20, seconds(600)};
};

}  // namespace motet::evidence
