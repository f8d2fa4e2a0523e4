#include "workers/quorum/core/tally.h"

#include <utility>

namespace motet::quorum {

namespace wire_vq = wire::votequorum;

bool Tally::hear(const Rule& rule, wire_vq::NodeInfo info, Sender sender) {
    const bool is_quorate = (info.flags & wire_vq::kQuorate) != 0, leaves = (info.flags & wire_vq::kLeaving) != 0;
    if (sender == Sender::other_rule) {
        // Each node counts a member's votes as its own file has them, and ignores what that member expects.
        if (const Rule::Node* listed = rule.find(info.nodeid)) info.votes = listed->votes;
        info.expected_votes = voters.own().expected_votes;
    } else if (occasion == Occasion::ring) {
        expectations.by_any = std::max(expectations.by_any, info.expected_votes);
        expectations.by_quorate = std::max(expectations.by_quorate, is_quorate ? info.expected_votes : 0);
    }
    // A node that returns learns the expected votes from those who have gone on, and may have lowered them meanwhile.
    if (is_quorate && standing != Standing::quorate) {
        expectations.may_need_fewer = true;
        voters.own().expected_votes = info.expected_votes;
    }
    const std::uint32_t expected =
        is_quorate || rule.expected_votes_tracking ? info.expected_votes : voters.own().expected_votes;
    const Voter said{info.nodeid, leaves ? NodeState::leaving : NodeState::member, info.votes, expected, info.flags};
    expectations.shrink = expectations.shrink || leaves;
    // Another member without quorum may remember another ring. Voting::allow_tie() opens the tie again if all name the
    // same.
    may_tie = may_tie && (is_quorate || info.nodeid == voters.self);
    // The flag says that the member waits now, not that its file has the option.
    if (!leaves && (info.flags & wire_vq::kWaitForAll) == 0) {
        not_waiting.quorate |= is_quorate;
        not_waiting.inquorate |= !is_quorate && occasion == Occasion::ring && sender == Sender::same_rule;
    }
    return std::exchange(voters.entry(said.id), said) != said || said.id == voters.self || expectations.may_need_fewer;
}

bool Tally::expect_those_present() {
    const std::uint32_t present = voters.present();
    return std::exchange(voters.own().expected_votes, std::max(present, voters.own().expected_votes)) < present;
}

bool Tally::hear_device(NodeId from, std::uint32_t votes) {
    const bool knows_better = standing != Standing::quorate && (voters.entry(from).flags & wire_vq::kQuorate) != 0;
    if (!knows_better) votes = std::max(votes, voters.device_votes);
    return std::exchange(voters.device_votes, votes) != votes;
}

bool Tally::hear(const wire_vq::Reconfigure& change) {
    switch (static_cast<wire_vq::Parameter>(change.parameter)) {
        case wire_vq::Parameter::expected_votes:
            if (change.value == 0) return false;
            voters.all_expect(expectations.by_hand = change.value);
            return true;
        case wire_vq::Parameter::node_votes:
            if (voters.find(change.nodeid) == nullptr) return false;
            voters.entry(change.nodeid).votes = change.value;
            return expectations.may_need_fewer = true;
        case wire_vq::Parameter::cancel_wait_for_all:
            if (standing == Standing::waiting) standing = Standing::excused;
            return true;
        default: return false;
    }
}

}  // namespace motet::quorum
