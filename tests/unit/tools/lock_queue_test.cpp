// When a contender for a lock may take it.
#include <gtest/gtest.h>

#include "tools/motetctl/lock/names.h"
#include "tools/motetctl/lock/queue.h"

namespace motet::ctl::lock {
namespace {

constexpr Process kSelf{2, 20}, kEarlier{3, 30}, kLater{1, 10};
constexpr Instant kNow = Instant{} + seconds(100);
constexpr Lease kGood{.quorate = true, .ring = 8, .since = kNow - seconds(50), .until = kNow + seconds(6)};

Queue joined_behind(std::vector<Process> members, Instant abandoned = {}) {
    members.push_back(kSelf);
    Queue queue(kSelf);
    queue.on_view({members, {}, {{kSelf, true}}});
    queue.on_ring(kGood.ring);
    if (queue.needs_abandoned()) queue.on_abandoned(abandoned);
    return queue;
}

TEST(LockQueue, NothingIsTakenBeforeTheOwnJoin) {
    Queue queue(kSelf);
    queue.on_ring(kGood.ring);
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::settling);
}

TEST(LockQueue, OnlyEarlierMembersComeFirst) {
    Queue queue = joined_behind({kEarlier});
    queue.on_view({{kLater, kSelf, kEarlier}, {}, {{kLater, true}}});
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::taken);
    queue.on_view({{kLater, kSelf}, {{kEarlier, true}}, {}});
    queue.on_abandoned({});
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::ours);
}

TEST(LockQueue, AnEarlierMemberThatVanishesGetsTimeToEndItsCommand) {
    Queue queue = joined_behind({kEarlier});
    EXPECT_FALSE(queue.needs_abandoned());
    queue.on_view({{kSelf}, {{kEarlier, false}}, {}});
    EXPECT_EQ(queue.turn(kGood, kNow + kGrace), Turn::settling);
    ASSERT_TRUE(queue.needs_abandoned());
    queue.on_abandoned(kNow);
    EXPECT_EQ(queue.turn(kGood, kNow + kEnding), Turn::settling);
    EXPECT_EQ(queue.turn(kGood, kNow + kGrace), Turn::ours);
}

TEST(LockQueue, ANewcomerWaitsForAMemberThatVanishedBeforeItCame) {
    const Queue queue = joined_behind({}, kNow - kEnding);
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::settling);
    EXPECT_EQ(queue.turn(kGood, kNow - kEnding + kGrace), Turn::ours);
}

TEST(LockQueue, AMemberThatVanishesBehindTheFirstCostsNothing) {
    Queue queue = joined_behind({});
    queue.on_view({{kLater, kSelf}, {}, {{kLater, true}}});
    queue.on_view({{kSelf}, {{kLater, false}}, {}});
    EXPECT_FALSE(queue.needs_abandoned());
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::ours);
}

TEST(LockQueue, AMemberFromAnotherRingMayHoldTheLock) {
    Queue queue = joined_behind({});
    queue.on_view({{kLater, kSelf}, {}, {{kLater, false}}});
    EXPECT_EQ(queue.turn(kGood, kNow), Turn::join_anew);
}

TEST(LockQueue, TheLeaseMustBeGood) {
    const Queue queue = joined_behind({});
    const auto with = [&](auto change) {
        Lease lease = kGood;
        change(lease);
        return queue.turn(lease, kNow);
    };
    EXPECT_EQ(with([](Lease&) {}), Turn::ours);
    EXPECT_EQ(with([](Lease& lease) { lease.quorate = false; }), Turn::no_quorum);
    EXPECT_EQ(with([](Lease& lease) { lease.ring += 4; }), Turn::settling);
    EXPECT_EQ(with([](Lease& lease) { lease.since = kNow - kEnding; }), Turn::settling);
    EXPECT_EQ(with([](Lease& lease) { lease.until = kNow; }), Turn::settling);
}

TEST(LockQueue, NothingIsGrantedWhileThePeerMayHoldIt) {
    Lease lease = kGood;
    lease.peer_in_doubt = true;
    EXPECT_EQ(joined_behind({}).turn(lease, kNow), Turn::peer_in_doubt);
    EXPECT_EQ(joined_behind({kEarlier}).turn(lease, kNow), Turn::peer_in_doubt);
    lease.since = kNow - kEnding;
    EXPECT_EQ(joined_behind({}).turn(lease, kNow), Turn::settling) << "its farewell may still come";
}

TEST(LockNames, LongOnesFitAGroupAndStayApart) {
    const auto group = [](const std::string& name) { return group_of(wire::cpg_client::kLockQueues, name); };
    const std::string start(kNameMax - 1, 'x');
    EXPECT_EQ(group("backup"), "motet-locks/queue/backup");
    EXPECT_LE(group(start + "a").size(), wire::cpg_client::kNameMax);
    EXPECT_NE(group(start + "a"), group(start + "b"));
}

}  // namespace
}  // namespace motet::ctl::lock
