// What the members say for one count: all of them in the synchronisation of a ring, or one of them in between. It decides
// nothing, so a ring that breaks leaves no trace. count.h decides. docs/reference/quorum.md has the words, and a history
// for each rule under the name of its reason, such as "tie-lost".
#pragma once
#include "libs/wire/votequorum.h"
#include "workers/quorum/core/voters.h"

namespace motet::quorum {

// How the rule in a member's file compares with this node's. `unknown`: it has stated no file in this ring, being Corosync
// or a membership process without a worker.
enum class Sender : std::uint8_t { unknown, same_rule, other_rule };

// What is to be counted.
enum class Occasion : std::uint8_t {
    ring,  // a new ring, in which each member states its votes
    // Something new in a ring that has been counted: a member's message, the arbiter's vote, or a reload. A message may
    // have been on its way since an earlier ring, so its "I am quorate" may be true no longer.
    change,
    // The same after this node has repeated its votes in this ring (Voting::repeat), when no such message can be left.
    recent_change,
};

// How this node enters the count.
enum class Standing : std::uint8_t {
    quorate,  // it has quorum, and has kept it into this ring
    waiting,  // it has none, and under wait_for_all it needs all nodes to get it. Without that option this is as `excused`.
    excused,  // it has none, but enough votes will do
};

// Members that have said that they do not wait for all nodes. Then this node need not wait either.
struct NotWaiting {
    bool quorate = false;    // Such a member is quorate: it has seen all nodes, or a member that had.
    bool inquorate = false;  // Such a member has no quorum yet and the same rule. It gets quorum here if the votes suffice.
    MOTET_FIELDS(quorate, inquorate)
};

// What bears on the expected votes, and so on the votes that are needed. A number is 0 if nobody has named one.
struct Expectations {
    std::uint32_t by_hand = 0;     // set with corosync-quorumtool -e or by a reload
    std::uint32_t by_quorate = 0;  // the highest that a quorate member of a new ring has named
    std::uint32_t by_any = 0;      // the highest that any member of a new ring has named
    // Unless expected votes are named or shrink, the needed votes do not fall below those of the last count. This lets
    // them: a node's votes were set, or this node has met a quorate member while it has no quorum itself.
    bool may_need_fewer = false;
    // Only the members are expected from now on: a node leaves under allow_downscale, or the window of last_man_standing
    // is over.
    bool shrink = false;
    MOTET_FIELDS(by_hand, by_quorate, by_any, may_need_fewer, shrink)
};

// Voting::init() begins the tally of a ring, and decides there whether the quorum is kept and the tie is open.
struct Tally {
    Voters voters;                     // all nodes ever heard of, with what each has stated last
    std::vector<NodeId> members = {};  // of the ring
    Occasion occasion = Occasion::ring;
    Standing standing = Standing::excused;
    bool may_tie = false;  // all members were last quorate in the same ring, and so prefer the same node
    NotWaiting not_waiting = {};
    Expectations expectations = {};
    // The last quorate ring that this node has named to the members. No count reads it: Voting keeps it for the next ring.
    std::uint64_t named_ring = 0;

    MOTET_FIELDS(voters, members, occasion, standing, may_tie, not_waiting, expectations, named_ring)
    bool is_valid() const { return members.size() <= kNodesMax; }

    // Each returns whether there is something new to count.
    bool hear(const Rule& rule, wire::votequorum::NodeInfo info, Sender sender);
    bool hear(const wire::votequorum::Reconfigure& change);
    // A member has told how many votes the quorum device has, which is not whether it casts them.
    bool hear_device(NodeId from, std::uint32_t votes);
    // Raises the expected votes of this node to those that are present, and returns whether it has.
    bool expect_those_present();
};

}  // namespace motet::quorum
