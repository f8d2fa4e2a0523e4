// A reload that the ring does not deliver ends in time, and does nothing later that its answer has not said.
#include "tests/unit/workers/confdb/cfg_ring.h"

namespace motet::test {
namespace {

using client::Request;

constexpr std::int64_t kDeliveryMs = cfg::Reload::kDeliveryMax.ms();

// Time passes, and nothing is delivered.
void stand_still(CfgRing& ring, std::int64_t ms) {
    for (ring.tick(0); ms > 0; ms -= 250) ring.tick(250);
}

auto commits(CfgRing& ring) {
    return ring[1].count(Operation::commit) + ring[2].count(Operation::commit) + ring[3].count(Operation::commit);
}

void ask_in_vain(CfgRing& ring) {
    ring[1].request(1, Request::reload);
    stand_still(ring, kDeliveryMs - 250);
    EXPECT_EQ(ring[1].code(1), Code{});
    stand_still(ring, 250);
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
    EXPECT_EQ(ring[1].core.deadline(), kNever);
}

TEST(ReloadPatience, ARequestThatIsDeliveredTooLateChangesNothing) {
    for (const bool new_ring : {false, true}) {
        CfgRing ring(3);
        ask_in_vain(ring);
        EXPECT_TRUE(ring[1].said("changes nothing"));
        if (new_ring) ring.form({1, 2, 3});
        ring.pass(60'000);
        EXPECT_EQ(commits(ring), 0);
        ring[1].request(1, Request::reload);
        ring.run();
        EXPECT_EQ(ring[1].code(1), Code::ok);
    }
}

TEST(ReloadPatience, NorIsItRepeatedWhenTheRingChangesDuringItsVotes) {
    CfgRing ring(3);
    ask_in_vain(ring);
    ring.run([&] { return ring[1].did(Operation::prepare); });
    ring.form({1, 2, 3});
    ring.pass(60'000);
    EXPECT_EQ(commits(ring), 0);
}

TEST(ReloadPatience, AnotherNodesRequestIsServedAllTheSame) {
    CfgRing ring(3);
    ask_in_vain(ring);
    ring[2].request(1, Request::reload);
    ring.pass(10'000);
    EXPECT_EQ(ring[2].code(1), Code::ok);
}

TEST(ReloadPatience, ARingThatNeverSettlesEndsItToo) {
    CfgRing ring(3);
    ring[1].request(1, Request::reload);
    ring.bus.clear();
    for (int i = 0; i < 3; ++i) {
        ring[1].core.on_ring(std::vector<NodeId>{1, 2}, ring[1].out());
        stand_still(ring, kDeliveryMs / 3);
    }
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
    ring.form({1, 2, 3});
    ring.pass(10'000);
    EXPECT_EQ(commits(ring), 0);
}

TEST(ReloadPatience, TheRequestOfACallerThatHasGoneDoesNotWaitLonger) {
    CfgRing ring(3);
    ring[1].core.on_connect(1);
    ring[1].request(1, Request::reload);
    ring[1].core.on_disconnect(1, ring[1].out());
    stand_still(ring, kDeliveryMs);
    ring.pass(10'000);
    EXPECT_EQ(commits(ring), 0);
}

TEST(ReloadPatience, AVoteCannotBeTakenBackAndTheAnswerSaysSo) {
    CfgRing ring(3);
    ring[1].request(1, Request::reload);
    ring.run([&] { return ring.bus.size() == 3; });
    stand_still(ring, kDeliveryMs);
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
    EXPECT_TRUE(ring[1].said("may still take effect"));
}

TEST(ReloadPatience, TheWaitForAnotherNodesVoteEndsWithoutTheRingToo) {
    CfgRing ring(3);
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    stand_still(ring, cfg::Reload::kReadMax.ms() + kDeliveryMs + 250);
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
    EXPECT_TRUE(ring[1].said("may still take effect"));
}

TEST(ReloadPatience, NorCanCorosyncsMessage) {
    CfgRing ring(3, false);
    ask_in_vain(ring);
    EXPECT_TRUE(ring[1].said("may still take effect"));
}

}  // namespace
}  // namespace motet::test
