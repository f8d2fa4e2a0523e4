#include "workers/quorum/core/count.h"

#include "libs/base/assert.h"

namespace motet::quorum {
namespace {

namespace wire_vq = wire::votequorum;

// Members may come with different expectations: one was restarted, one was away when they were lowered. All have heard the
// same words, so all choose the same number. Those who are quorate know best; of several the highest is safe. With
// expected_votes_tracking each node goes by what it remembers. 0: nothing is chosen.
std::uint32_t agreed_votes(const Rule& rule, const Tally& tally) {
    if (tally.by_hand != 0 || rule.expected_votes_tracking) return tally.by_hand;
    return std::min(tally.by_quorate != 0 ? tally.by_quorate : tally.by_any, kVotesMax);
}

void expect(const Rule& rule, const Tally& tally, const Local& local, std::uint32_t expected_before, Count& next) {
    Voters& voters = next.voters;
    const std::uint32_t agreed = agreed_votes(rule, tally);
    if (agreed != 0) voters.all_expect(agreed);
    if (tally.by_hand != 0) next.floor = tally.by_hand;
    voters.own().expected_votes = std::max({next.expected(), voters.present(), tally.by_hand != 0 ? next.tracked : 0});
    if (rule.expected_votes_tracking) next.tracked = std::max({next.tracked, expected_before, next.expected()});
    if (tally.shrinks)
        voters.all_expect(static_cast<std::uint32_t>(voters.members().size()) + (voters.device_votes != 0 ? 1 : 0));
    const std::uint32_t highest =
        std::max(voters.highest_expected(), tally.shrinks && rule.allow_downscale ? next.floor : 0);
    next.needed = needed_by(rule, voters, local, highest, agreed != 0 || tally.lowers || tally.shrinks ? 0 : next.needed);
}

// All votes that were configured: what is left of a cluster that shrank may still be alive, even if that is one node.
bool still_waits(const Rule& rule, const Tally& tally, const Local& local, const Count& next) {
    if (!tally.waits || (tally.met_quorate && tally.current) || !(rule.wait_for_all || local.beside_last_man)) return false;
    // Such a member becomes quorate in this ring if the votes suffice.
    if (tally.met_unbound && !rule.last_man_standing && !local.beside_last_man) return false;
    const std::uint32_t here = next.voters.member_votes() + (rule.has_witness() ? 1 : local.device_votes(next.voters));
    return here < std::max({next.expected(), next.floor, 1U});
}

Reason lack_of_votes(const Rule& rule, const Local& local, const Count& next, std::uint32_t votes) {
    if (local.arbiter_votes(next.voters) == 0 && votes + std::uint64_t{rule.device_votes} >= next.needed)
        return Reason::no_arbiter_vote;
    return rule.breaks_ties() && std::uint64_t{votes} * 2 == next.expected() ? Reason::tie_lost : Reason::too_few_votes;
}

}  // namespace

Count count(const Rule& rule, const Count& last, const Tally& tally, const Local& local) {
    Count next = last;
    next.voters = tally.voters;
    next.members = tally.members;
    next.met_unbound = tally.met_unbound;
    const std::vector<NodeId> voting = next.voters.members();
    const std::uint32_t votes = next.voters.member_votes() + local.arbiter_votes(next.voters);
    if (rule.has_votes())
        expect(rule, tally, local, last.expected(), next);
    else
        next.needed = rule.threshold(std::max(rule.expected_votes, rule.provider == Provider::all ? votes : 0)).votes;

    // Only members that come from one quorate ring win a tie. Otherwise two halves that remember different rings could both
    // find their preferred node.
    const bool may_tie = tally.may_tie && last.members.size() < next.members.size() + next.needed;
    const bool enough =
        threshold_of(rule, next.needed, next.expected(), may_tie ? last.preferred : 0).met_by(votes, voting) ||
        master_wins(rule, next.voters, local);
    const bool waits = still_waits(rule, tally, local, next);
    next.reason = local.overruled ? Reason::other_file
                  : waits         ? Reason::waits_for_all
                  : enough        ? Reason::none
                                  : lack_of_votes(rule, local, next, votes);
    if (!waits && votes >= next.needed) {
        next.lowest = next.highest = next.voters.self;
        for (const NodeId node : voting)
            next.lowest = std::min(next.lowest, node), next.highest = std::max(next.highest, node);
    }
    if (!waits && enough) next.preferred = preferred_of(rule, next.lowest, next.highest, next.members);
    next.may_tie = tally.may_tie && next.quorate();  // who has lost quorum does not get it back by a reload
    // A word may be from before the last count, and under last_man_standing Order rests on the wait.
    next.excused =
        tally.met_quorate && !tally.current && !next.quorate() && !rule.last_man_standing && !local.beside_last_man;
    MOTET_ASSERT(!next.quorate() || votes + 1 >= next.needed || rule.has_device());
    return next;
}

std::uint32_t needed_by(const Rule& rule, const Voters& voters, const Local& local, std::uint32_t expected,
                        std::uint32_t at_least) {
    if (rule.two_node && voters.members().size() + (local.device_casts() ? 1 : 0) <= 2) return 1;
    const std::uint32_t present = voters.member_votes() + local.arbiter_votes(voters);
    return std::max(at_least, static_cast<std::uint32_t>(majority_of(std::max(expected, present))));
}

Threshold threshold_of(const Rule& rule, std::uint32_t needed, std::uint32_t expected, NodeId preferred) {
    return {needed, rule.breaks_ties() && std::uint64_t{needed} * 2 == std::uint64_t{expected} + 2 ? preferred : 0};
}

NodeId preferred_of(const Rule& rule, NodeId lowest, NodeId highest, NodeSpan members) {
    if (rule.preference != Preference::list) return rule.preference == Preference::lowest ? lowest : highest;
    const auto first = std::ranges::find_first_of(rule.preferred_nodes, members);
    return first == rule.preferred_nodes.end() ? 0 : *first;
}

bool master_wins(const Rule& rule, const Voters& voters, const Local& local) {
    constexpr std::uint32_t kBoth = wire_vq::kQdeviceMasterWins | wire_vq::kQdeviceCastVote;
    return rule.has_device() && local.has(wire_vq::kQdeviceMasterWins) &&
           std::ranges::any_of(voters.all, [&](const Voter& v) {
               return v.member() && ((v.id == voters.self ? local.device_flags : v.flags) & kBoth) == kBoth;
           });
}

bool last_man_stands(const Rule& rule, const Voters& voters) {
    return rule.last_man_standing && std::ranges::all_of(voters.all, [](const Voter& voter) { return voter.votes == 1; });
}

}  // namespace motet::quorum
