// What a node says of its links and of the quorum that it needs. Heartbeats carry its own report, and pass those of others
// on.
#pragma once
#include <cstdint>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/quorum/rule.h"
#include "libs/wire/header.h"

namespace motet::wire {

struct LinkReport {
    // All that the choice of the parts goes by.
    struct Content {
        std::uint32_t votes = 1;
        bool quorate = false;
        bool was_cut_off = false;  // For a while since its count it has missed most members, or it stutters.
        bool stood_still = false;  // within the last T
        quorum::Threshold needed;
        std::uint32_t tie_ring = 0;       // as in quorum::Need
        std::uint32_t arbiter_votes = 0;  // 0 if the node does not reach its quorum device or witness
        bool all_need_arbiter = false;    // A witness votes for a ring only if each member reaches it.
        // Ascending. A poor link carries something, but loses too much to be good.
        std::vector<NodeId> good, poor;
        bool operator==(const Content&) const = default;
    };

    NodeId node = 0;
    // The upper half tells the node's process from others, and the lower half counts its reports. Never 0.
    std::uint64_t stamp = 0;
    std::uint32_t age_ms = 0;  // since some node has last heard from `node` that it holds
    Content content;
};

// The end of a heartbeat.
struct LinkReports {
    static constexpr std::size_t kReportsMax = 16, kDownMax = 4;
    struct Down {
        NodeId node = 0;
        std::uint8_t link = 0;
    };

    // The sender's ring has a member that sends no reports, so Totem alone picks its members.
    bool by_totem = false;
    bool closed = false;          // The sender merges with nobody, so no link to it counts.
    bool suffers = false;         // Its ring does not work for the sender, which has a bad link to a member.
    bool holds_count = false;     // The count of its ring waits for one of its workers, its device or its witness.
    std::uint32_t part = 0;       // digest() of the part that the sender would merge into; 0: none
    std::uint64_t has_stamp = 0;  // of the receiver's report as the sender has it; 0: none
    std::vector<LinkReport> reports;

    // What the sender lacks for the next failure. Nothing is decided by it.
    bool misses_witness = false;
    std::vector<Down> down = {};  // its links to members; kDownMax of them stand for so many or more
};

std::size_t encoded_size(const LinkReport& report);
void write_link_reports(Writer& out, const LinkReports& links);
Malformed read_link_reports(Reader& in, LinkReports& links);

}  // namespace motet::wire
