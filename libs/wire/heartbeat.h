// Probes and their answers between two Motet nodes: they measure the link, and ask for and grant leases.
//
// On the wire a heartbeat is a hold cancel of a ring that cannot exist, with more bytes behind it. Corosync drops it
// without a word.
#pragma once
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "libs/base/time.h"
#include "libs/wire/departure.h"
#include "libs/wire/file_rule.h"
#include "libs/wire/header.h"
#include "libs/wire/link_report.h"

namespace motet::wire {

// In Header::encapsulated of joins and merge detects: the sender takes part in heartbeats.
inline constexpr std::uint8_t kSendsHeartbeats = 0x48;

// The witnesses that a node knows, in its answers.
struct WitnessReport {
    struct Heard {
        std::uint64_t identity = 0, session = 0;
    };
    static constexpr std::size_t kHeardMax = 4;

    std::uint64_t chosen = 0;  // it takes a vote from no other, also after a restart; 0: it cannot promise that yet
    std::vector<Heard> heard;
};

struct Heartbeat {
    // What an answer repeats of its probe.
    struct Probe {
        std::uint64_t session = 0;  // of the node that asks
        std::uint64_t number = 0;   // counts the probes of that session to this peer, from 1
        Instant sent;               // by the clock of the node that asks
    };

    // A process that has said farewell.
    struct Ended {
        NodeId node = 0;
        std::uint64_t session = 0;
        bool operator==(const Ended&) const = default;
    };
    static constexpr std::size_t kEndedMax = 8;
    struct Wait {
        NodeId node = 0;  // 0: nobody is waited for
        std::uint32_t ms = 0;
    };

    Header header{.type = FrameType::hold_cancel};
    bool answer = false;
    bool wants_lease = false;  // of a probe
    bool released = false;     // the sender's quorum rests on no lease of the receiver, and its clients can read that
    bool admits = false;       // the sender's ring would merge with the receiver
    Departure departure = Departure::none;  // the sender has left the ring that it shared with the receiver
    std::uint64_t session = 0;              // tells the sender's process from those before and after it; never 0
    Probe probe;
    // Of an answer: granted for so long from Probe::sent; 0: not granted. Of a probe: the longest lease that the sender
    // would count.
    std::uint32_t lease_ms = 0;
    // The nodes to which the sender has a good link, ascending. Left out if the receiver has said that it has this list.
    std::optional<std::vector<NodeId>> reachable;
    std::uint32_t has_reachable = 0;  // digest() of the receiver's list as the sender knows it; 0: none
    bool quorate = false;             // the sender is
    // Of a quorate sender its own ring, while that stands and unless the receiver is quorate in it.
    // Of another sender, a ring that it hears.
    std::optional<QuorateRing> quorate_ring;
    // The ring sequence on the sender's disk. It is empty until the sender has looked at its disk.
    std::optional<std::uint64_t> stored;
    std::uint64_t probes_sent = 0;  // to the receiver so far; only beside `reachable`

    bool ended = false;  // the sender's process ends, and its clients can read that it has no quorum
    Wait wait;           // of a probe: a node outside the sender's ring may hold a lease from it for so long
    // Of the answer to such a probe: the last processes that have ended; and, unless it is empty, all nodes that can be
    // quorate, ascending.
    std::vector<Ended> ended_sessions;
    std::vector<NodeId> may_be_quorate;
    std::optional<WitnessReport> witness;
    // Of the answer to a probe that was overtaken: the highest number of that session that has come.
    std::uint64_t highest_probe = 0;
    // A node of 0.8 sends none.
    std::optional<LinkReports> links;
};

// Never 0, and the same on every machine.
std::uint32_t digest(std::span<const NodeId> nodes);

enum class FrameRole : std::uint8_t { totem, probe, answer };
FrameRole role_of(ByteView frame);
inline bool is_heartbeat(ByteView frame) { return role_of(frame) != FrameRole::totem; }
Decoded<Heartbeat> decode_heartbeat(ByteView frame);
// Appends.
void encode_heartbeat(const Heartbeat& heartbeat, Bytes& out);

}  // namespace motet::wire
