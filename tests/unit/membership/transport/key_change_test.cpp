#include "membership/transport/key_change.h"

#include <gtest/gtest.h>

#include "tests/sim/key_slots.h"

namespace motet::transport {
namespace {

constexpr Duration kTimeout = seconds(22);

// Goal: whatever the worker, the timer and further reloads ask for, the node never goes back to an earlier key, and ends
// with the last one alone. Method: every sequence of eight requests.
TEST(KeyChange, EndsWithTheLastKeyAloneInEveryOrderOfRequests) {
    constexpr unsigned kKinds = 5, kLength = 8, kSequences = 390'625;
    const log::Level level = log::level();
    log::set_level(log::Level::error);
    for (unsigned sequence = 0; sequence < kSequences; ++sequence) {
        std::uint32_t last = 1;
        sim::KeySlots slots(last);
        KeyChange change(slots);
        Instant now;
        for (unsigned i = 0, rest = sequence; i < kLength; ++i, rest /= kKinds) {
            const std::uint32_t sent_with = slots.sends();
            switch (rest % kKinds) {
                case 0: ASSERT_TRUE(change.install({}, static_cast<int>(++last), now, kTimeout)); break;
                case 1: change.use_new_key(now); break;
                case 2: change.forget_old_key(now); break;
                case 3: change.on_time(now = now + kTimeout); break;
                default: change.on_time(now = now + kTimeout * 3);
            }
            ASSERT_TRUE(slots.sends() >= sent_with && slots.accepts(last) && change.deadline() > now) << sequence;
        }
        for (int step = 0; step < 2; ++step) change.on_time(now = now + kTimeout * 3);
        ASSERT_TRUE(slots.holds_only(last) && slots.refusals() == 0 && change.deadline() == kNever) << sequence;
    }
    log::set_level(level);
}

TEST(KeyChange, TheTimerWaitsForTAndThenThreeTimesAsLong) {
    sim::KeySlots slots(1);
    KeyChange change(slots);
    const Instant begin, switched = begin + kTimeout;
    ASSERT_TRUE(change.install({}, 2, begin, kTimeout));
    change.on_time(switched - milliseconds(1));
    EXPECT_EQ(slots.sends(), 1U);
    change.on_time(switched);
    EXPECT_EQ(slots.sends(), 2U);
    change.use_new_key(switched + seconds(1));
    EXPECT_EQ(change.deadline(), switched + kTimeout * 3) << "the worker's request changes nothing";
    EXPECT_TRUE(slots.accepts(1));
}

TEST(KeyChange, AKeyThatIsTakenBackIsNeverUsed) {
    sim::KeySlots slots(1);
    KeyChange change(slots);
    ASSERT_TRUE(change.install({}, 2, {}, kTimeout));
    change.take_back();
    change.use_new_key({});
    change.on_time(Instant{} + kTimeout * 4);
    EXPECT_TRUE(slots.holds_only(1));
}

TEST(KeyChange, ASwitchThatFailsKeepsTheNewKeyAndIsTriedAgain) {
    struct Failing final : KeyHolder {
        Status install_key(const Crypto& crypto, int key) override { return slots.install_key(crypto, key); }
        Status use_installed_key() override { return fails ? Status(error("no")) : slots.use_installed_key(); }
        Status forget_old_key() override { return slots.forget_old_key(); }
        sim::KeySlots slots{1};
        bool fails = true;
    } keys;
    KeyChange change(keys);
    ASSERT_TRUE(change.install({}, 2, {}, kTimeout));
    change.forget_old_key({});
    EXPECT_TRUE(keys.slots.accepts(2));
    keys.fails = false;
    change.on_time(change.deadline());
    EXPECT_EQ(keys.slots.sends(), 2U);
}

}  // namespace
}  // namespace motet::transport
