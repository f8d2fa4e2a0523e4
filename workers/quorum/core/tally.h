// What the members say for one count: all of them in the synchronisation of a ring, or one of them in between. It decides
// nothing, so a ring that breaks leaves no trace.
#pragma once
#include "libs/wire/votequorum.h"
#include "workers/quorum/core/voters.h"

namespace motet::quorum {

// `unknown`: it has stated no file in this ring, being Corosync or a membership process without a worker. A member with
// another rule has the votes that the own rule gives it, and its expectation is ignored.
enum class Sender : std::uint8_t { unknown, same_rule, other_rule };

struct Tally {
    Voters voters;
    std::vector<NodeId> members = {};
    bool of_ring = false;
    bool current = false;      // no word of it can have waited since an earlier ring
    bool quorate = false;      // as this node has entered it
    bool waits = false;        // for all nodes
    bool may_tie = false;      // the last quorate ring of all members is the same
    bool met_quorate = false;  // a quorate member waits for nobody: it has seen all, or one who had
    bool met_unbound = false;  // a member with the same rule waits for nobody
    bool lowers = false;       // fewer votes may be needed than at the last count
    bool shrinks = false;      // as many votes are expected as there are members
    // The expected votes that were set by hand or by a reload, and the highest that quorate members and all have named.
    std::uint32_t by_hand = 0, by_quorate = 0, by_any = 0;
    std::uint64_t named_ring = 0;  // what this node has named as its last quorate ring

    // All return false if nothing has changed.
    bool hear(const Rule& rule, wire::votequorum::NodeInfo info, Sender sender);
    bool expect_those_present();
    bool hear_device(NodeId from, std::uint32_t votes);
    bool hear(const wire::votequorum::Reconfigure& change);
};

}  // namespace motet::quorum
