// Why a node has no quorum. Status, log and metrics all take their words from here.
#pragma once
#include <array>
#include <cstdint>
#include <string_view>

namespace motet::quorum {

// The order is that of kReasons. Programs read the names there.
enum class Reason : std::uint8_t {
    none,
    too_few_votes,
    waits_for_all,
    tie_lost,
    no_arbiter_vote,
    other_file,
    bad_link,
    leases_ended,
    no_ring,
};

struct ReasonText {
    std::string_view name;
    std::string_view sentence;  // NODES stands for the nodes concerned
    std::string_view remedy;
};

inline constexpr std::array kReasons{
    ReasonText{"none", "", ""},
    ReasonText{"too-few-votes", "the ring has too few votes without NODES", "start or reconnect the missing nodes"},
    ReasonText{"waits-for-all", "this node has started or has lost quorum, and waits for NODES",
               "start or reconnect what is missing, or a node that is quorate"},
    ReasonText{"tie-lost", "the ring has half of the votes without NODES, and loses the tie",
               "start or reconnect one of the missing nodes"},
    ReasonText{"no-arbiter-vote", "the ring needs the vote of the witness or quorum device in place of NODES, and lacks it",
               "see whether the other nodes have got that vote; if not, repair the arbiter or start the missing nodes"},
    ReasonText{"other-file", "the ring has too few votes under the file that it has met on NODES",
               "start more nodes, or run motetctl apply with the right file and a higher totem.config_version"},
    ReasonText{"bad-link", "a quorate ring does not admit this node, because the link to NODES is bad",
               "look at motetctl links, at the firewalls, and whether both node lists name both nodes"},
    ReasonText{"leases-ended", "the leases from NODES have ended, so other nodes may have gone on without this one",
               "wait for the next ring; if this happens again, look at the network and at the load of the machines"},
    ReasonText{"no-ring", "the membership process of NODES is starting, has failed, does not answer or has left its ring",
               "wait for the next ring; if none comes, look at motetctl status and at the log"},
};

constexpr const ReasonText& text_of(Reason reason) { return kReasons.at(static_cast<std::size_t>(reason)); }

}  // namespace motet::quorum
