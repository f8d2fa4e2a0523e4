#include "workers/quorum/core/count.h"

#include "libs/base/assert.h"

namespace motet::quorum {
namespace {

namespace wire_vq = wire::votequorum;

// The expected votes that all members take from this count on; 0: each keeps its own. They may come with different ones, as
// when one was away while the others lowered them. All have heard the same messages, so all choose the same number. Those
// who are quorate know best, and of several the highest is safe. With expected_votes_tracking each node goes by what it
// remembers.
std::uint32_t agreed_votes(const Rule& rule, const Expectations& said) {
    if (said.by_hand != 0 || rule.expected_votes_tracking) return said.by_hand;
    return std::min(said.by_quorate != 0 ? said.by_quorate : said.by_any, kVotesMax);
}

// Sets the expected and the needed votes of `next`.
void expect(const Rule& rule, const Expectations& said, const Local& local, std::uint32_t expected_before, Count& next) {
    Voters& voters = next.voters;
    const std::uint32_t agreed = agreed_votes(rule, said);
    if (agreed != 0) voters.all_expect(agreed);
    if (said.by_hand != 0) next.floor = said.by_hand;
    // Never fewer are expected than are present, and by hand no fewer than are tracked.
    voters.own().expected_votes = std::max({next.expected(), voters.present(), said.by_hand != 0 ? next.tracked : 0});
    if (rule.expected_votes_tracking) next.tracked = std::max({next.tracked, expected_before, next.expected()});
    if (said.shrink)
        voters.all_expect(static_cast<std::uint32_t>(voters.members().size()) + (voters.device_votes != 0 ? 1 : 0));
    const std::uint32_t highest = std::max(voters.highest_expected(), said.shrink && rule.allow_downscale ? next.floor : 0);
    const bool may_fall = agreed != 0 || said.may_need_fewer || said.shrink;
    next.needed = needed_by(rule, voters, local, highest, may_fall ? 0 : next.needed);
}

// "waits-for-all": gamma, delta and epsilon boot with three of five votes, while alpha and beta may be quorate with lowered
// expected votes. So the wait is for all votes that were configured, however few are expected now.
bool still_waits(const Rule& rule, const Tally& tally, const Local& local, const Count& next) {
    if (tally.standing != Standing::waiting || !(rule.wait_for_all || local.beside_last_man)) return false;
    if (tally.not_waiting.quorate && tally.occasion != Occasion::change) return false;
    // Under last_man_standing the wait is what keeps two parts from being quorate, so an inquorate member does not end it.
    if (tally.not_waiting.inquorate && !rule.last_man_standing && !local.beside_last_man) return false;
    // Nobody waits for a witness, but a quorum device must cast its vote.
    const std::uint32_t here = next.voters.member_votes() + (rule.has_witness() ? 1 : local.device_votes(next.voters));
    return here < std::max({next.expected(), next.floor, 1U});
}

// "no-arbiter-vote" where the vote of a witness or a quorum device would make up for what is missing.
Reason lack_of_votes(const Rule& rule, const Local& local, const Count& next, std::uint32_t votes) {
    if (local.arbiter_votes(next.voters) == 0 && votes + std::uint64_t{rule.device_votes} >= next.needed)
        return Reason::no_arbiter_vote;
    return rule.breaks_ties() && std::uint64_t{votes} * 2 == next.expected() ? Reason::tie_lost : Reason::too_few_votes;
}

// What holds after every count, whatever the members have said.
const char* broken_invariant(const Rule& rule, const Tally& tally, const Local& local, const Count& next) {
    const std::uint64_t votes = std::uint64_t{next.voters.member_votes()} + local.arbiter_votes(next.voters);
    if (rule.has_votes() && !rule.two_node && std::uint64_t{next.needed} * 2 <= votes)
        return "the members could split into two quorums";
    if (!next.quorate()) return next.may_tie ? "a node without quorum would win a tie in its ring" : nullptr;
    if (local.overruled) return "quorum against a binding file";
    if (next.excused) return "a quorate node would not wait for all after its next loss of quorum";
    if (votes >= next.needed || master_wins(rule, next.voters, local)) return nullptr;
    if (votes + 1 < next.needed || !rule.breaks_ties()) return "quorum with too few votes";
    return tally.may_tie ? nullptr : "a tie is won by members of different rings";
}

}  // namespace

Count count(const Rule& rule, const Count& last, const Tally& tally, const Local& local) {
    Count next = last;
    next.voters = tally.voters;
    next.members = tally.members;
    next.inquorate_not_waiting = tally.not_waiting.inquorate;
    const std::vector<NodeId> voting = next.voters.members();
    const std::uint32_t votes = next.voters.member_votes() + local.arbiter_votes(next.voters);
    if (rule.has_votes())
        expect(rule, tally.expectations, local, last.expected(), next);
    else
        next.needed = rule.threshold(std::max(rule.expected_votes, rule.provider == Provider::all ? votes : 0)).votes;

    // "tie-lost": alpha and delta remember different quorate rings, and would win by alpha's while beta and gamma win by
    // theirs. So a tie goes by the preferred node of the last count, and only among members of one quorate ring. Nor is
    // there a tie if the ring has shrunk by as many nodes as votes are needed, since those could be a quorum.
    const bool tie_is_open = tally.may_tie && last.members.size() < next.members.size() + next.needed;
    const bool enough =
        threshold_of(rule, next.needed, next.expected(), tie_is_open ? last.preferred : 0).met_by(votes, voting) ||
        master_wins(rule, next.voters, local);
    const bool waits = still_waits(rule, tally, local, next);
    // "other-file": gamma's own file gives it enough votes, but the file of alpha and beta binds it.
    next.reason = local.overruled ? Reason::other_file
                  : waits         ? Reason::waits_for_all
                  : enough        ? Reason::none
                                  : lack_of_votes(rule, local, next, votes);

    // The rest is for later counts. The winner of a tie keeps the lowest and highest node of the ring before.
    if (!waits && votes >= next.needed) {
        next.lowest = next.highest = next.voters.self;
        for (const NodeId node : voting)
            next.lowest = std::min(next.lowest, node), next.highest = std::max(next.highest, node);
    }
    if (!waits && enough) next.preferred = preferred_of(rule, next.lowest, next.highest, next.members);
    next.may_tie = tally.may_tie && next.quorate();  // who has lost quorum wins no later tie in this ring
    // A quorate member's message that may be outdated has not ended the wait in this count. It does so for the next one,
    // because even an old one shows that all nodes have met since the start. Under last_man_standing that is not enough.
    next.excused = tally.not_waiting.quorate && tally.occasion == Occasion::change && !next.quorate() &&
                   !rule.last_man_standing && !local.beside_last_man;
    const char* const broken = broken_invariant(rule, tally, local, next);
    MOTET_ASSERT(broken == nullptr, "%s", broken);
    return next;
}

std::uint32_t needed_by(const Rule& rule, const Voters& voters, const Local& local, std::uint32_t expected,
                        std::uint32_t at_least) {
    if (rule.two_node && voters.members().size() + (local.device_casts() ? 1 : 0) <= 2) return 1;
    const std::uint32_t present = voters.member_votes() + local.arbiter_votes(voters);
    return std::max(at_least, static_cast<std::uint32_t>(majority_of(std::max(expected, present))));
}

// "too-few-votes": with an odd sum there is no tie, or alpha with two of five votes would win beside the other three.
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
