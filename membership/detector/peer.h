// What this node knows of another one.
#pragma once
#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "libs/base/ids.h"
#include "libs/wire/heartbeat.h"
#include "membership/detector/link_monitor.h"

namespace motet::detector {

// What a peer said in its last heartbeat.
struct Report {
    Instant at;
    bool admits = false;
    wire::Departure departure = wire::Departure::none;
    std::vector<NodeId> reachable;  // ascending
    bool quorate = false;
    std::optional<wire::QuorateRing> quorate_ring;
    std::uint32_t digest = 0;    // of `reachable`; 0: it has sent no list yet
    std::uint32_t has_ours = 0;  // the digest of the list of this node that it has
    std::uint64_t stored = 0;
    Duration timeout{};  // its T; zero: it has not asked for a lease yet
    // For the log: a node that tries to return at once takes its reason back before the others have a ring without it.
    wire::Departure last_departure = wire::Departure::none;
    Instant departed_at{};
    // For the log too: the node whose lease keeps the peer from counting a ring.
    NodeId waits_for = 0;
    Instant waits_until{};

    // As in wire::LinkReports.
    bool by_totem = false, closed = false, suffers = false, holds_count = false, misses_witness = false;
    std::vector<wire::LinkReports::Down> down;
    std::uint32_t part = 0;
    std::uint64_t has_stamp = 0;

    bool reaches(NodeId node) const { return std::ranges::binary_search(reachable, node); }
};

struct Peer {
    explicit Peer(std::uint64_t probes_sent = 0) : link(probes_sent) {}

    // It belongs to the ring of this node, or to the one that is being formed, and is not given up.
    bool member = false;
    // Since when Totem has counted on it: as a member, or as one that it tries to form a ring with.
    Instant considered_since = kNever;
    Instant lost_at;  // when that last ended; zero: never
    bool considered() const { return considered_since != kNever; }
    std::uint32_t votes = 1;
    bool heartbeats = false;  // false for Corosync, and for nodes that have never been heard
    bool urgent = false;      // there is news for it: the next probe does not wait for its turn
    // Why this node has left a ring with it, if it has shared none with it since.
    wire::Departure left = wire::Departure::none;

    std::uint64_t session = 0;       // of its process, as confirmed by an answer; 0: none yet
    Instant session_since;           // when that answer came
    Instant restarted_at;            // the same, unless that was its first session
    std::uint64_t session_from = 0;  // only a probe of ours with a higher number can confirm another one
    std::uint64_t last_probe = 0;    // the highest number among the probes of that session

    LinkMonitor link;
    Duration round_trip;                      // of the last answer
    Duration least_round_trip = seconds(60);  // of the recent answers
    Instant awaited_since;                    // the last answer, or the first probe after it if none was under way
    Instant answered_at;
    Instant silence_ended_at, repeated_silence_ended_at;  // of a fifth of T or more
    Instant usable_since;                                 // when the link last became so
    Report report;

    // For LinkMap.
    bool sends_links = false;                     // false for 0.8, and for nodes that have never been heard
    bool in_part = false;                         // By the reports it belongs in one ring with this node.
    Instant outside_since = kNever;               // since when it has been considered, and in another part
    std::uint64_t told_stamp = 0, told_news = 0;  // what the last heartbeats to it had
    NodeId passed_on = 0;                         // whose report it has got last
    bool chooses() const { return heartbeats && sends_links && !report.by_totem; }

    bool at_work() const { return report.quorate && link.usable(); }
    // Where links are taken in turn, all of our probes may take the sound one and all of our answers the other.
    bool loses_heartbeats_of(NodeId self) const { return heartbeats && !(link.good() && report.reaches(self)); }
};

using Peers = std::map<NodeId, Peer>;  // at most kNodesMax

// Whether every member takes part in heartbeats.
inline bool all_members_report(const Peers& peers) {
    return std::ranges::all_of(peers, [](const auto& each) { return !each.second.member || each.second.heartbeats; });
}

}  // namespace motet::detector
