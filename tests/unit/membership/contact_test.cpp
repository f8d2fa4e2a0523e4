// How a node describes its heartbeats with a peer, over the real judge of a link.
#include "membership/observers/evidence/contact.h"

#include <gtest/gtest.h>

#include "libs/base/budget.h"
#include "membership/detector/link_monitor.h"

namespace motet::evidence {
namespace {

class ContactTest : public testing::Test {
protected:
    using State = Contact::State;

    // A probe leaves every 50 ms, and one of so many is answered; 0: none.
    State pass(int ms, int answered_of, bool heard) {
        for (int step = 1; step <= ms / 50; ++step) {
            now = now + milliseconds(50);
            const std::uint64_t probe = link.probe(now);
            look.awaited_since = std::min(look.awaited_since, now);
            if (heard) look.heard_at = now;
            if (answered_of != 0 && step % answered_of == 0)
                link.answered(probe), look.answered_at = now, look.awaited_since = kNever;
            if (step % 5 != 0) continue;
            look.probes = link.sent(), look.answers = link.answers(), look.good = link.good(),
            look.has_lost = link.has_lost();
            silence = std::max(silence, contact.on_look(look, seconds(8), now).value_or(Duration{}));
        }
        return contact.state();
    }
    void SetUp() override { ASSERT_EQ(pass(10'000, 1, true), State::answering); }

    Contact contact;
    Contact::Look look{.session = 1};
    detector::LinkMonitor link;
    Instant now{seconds(100).ns};
    Duration silence;
};

TEST_F(ContactTest, ASilenceIsKnownLongBeforeTheRingChangesAndIsMeasuredAtItsEnd) {
    EXPECT_EQ(pass(2000, 0, false), State::answering);
    EXPECT_EQ(pass(1000, 0, false), State::silent);
    EXPECT_EQ(pass(5000, 0, false), State::silent);
    EXPECT_EQ(pass(1000, 4, true), State::silent) << "a network that comes back is no lossy one";
    EXPECT_EQ(pass(2000, 1, true), State::answering);
    EXPECT_EQ(silence, milliseconds(8200));
}

TEST_F(ContactTest, ANewProcessEndsNoSilenceAndIsNotLossy) {
    pass(8000, 0, false);
    look.session = 2;
    EXPECT_EQ(pass(750, 2, true), State::answering);
    EXPECT_LT(silence, seconds(1));
}

TEST_F(ContactTest, OneDirectionIsToldFromLoss) {
    EXPECT_EQ(pass(8000, 0, true), State::unanswering);
    pass(10'000, 1, true);
    EXPECT_EQ(pass(8000, 10, true), State::lossy);
    EXPECT_NEAR(static_cast<double>(contact.loss_permille()), 900, 10);
    EXPECT_EQ(pass(8000, 0, false), State::silent);
}

TEST_F(ContactTest, ALinkThatDiesAfterLossesIsDeadSoonerThanHeavyLossExplains) {
    EXPECT_EQ(pass(5000, 2, true), State::lossy);
    EXPECT_EQ(pass(1250, 0, true), State::unanswering);
    EXPECT_TRUE(contact.faded());
    EXPECT_EQ(pass(6000, 0, true), State::unanswering);
    EXPECT_FALSE(contact.faded()) << "it has been dead for long enough to cost the ring by itself";
    pass(10'000, 1, true);
    EXPECT_EQ(pass(5000, 10, true), State::lossy);
    EXPECT_EQ(pass(1250, 0, true), State::lossy);
}

TEST_F(ContactTest, ABadLinkIsToldAtAnEarlyDeparture) {
    contact.on_departure(now);
    EXPECT_EQ(contact.state(), State::answering);
    EXPECT_EQ(pass(1000, 0, false), State::answering);
    contact.on_departure(now);
    EXPECT_EQ(contact.state(), State::silent);
}

TEST(Budget, AllowsABurstAndThenOneInEachInterval) {
    Budget budget(3, seconds(10));
    int taken = 0;
    for (int second = 0; second <= 100; ++second) taken += budget.take(Instant{} + seconds(second)) ? 1 : 0;
    EXPECT_EQ(taken, 13);
}

}  // namespace
}  // namespace motet::evidence
