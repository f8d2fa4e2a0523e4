// No ring id is made twice, however far the disk is behind when the power fails.
#include "membership/node/ring_reserve.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace motet::node {
namespace {

TEST(RingReserve, NoSequenceIsMadeTwice) {
    std::uint64_t beyond_disk = 0;
    for (unsigned seed = 0; seed < 200; ++seed) {
        std::mt19937_64 random(seed);
        std::set<std::uint64_t> made;
        std::uint64_t disk = 0;
        // Other nodes lead life after life to the same numbers.
        const std::uint64_t others = random() % (2 * RingReserve::kReach);
        for (int life = 0; life < 600; ++life) {
            RingReserve reserve(disk);
            if (random() % 10 != 0) reserve.on_stored(disk = reserve.wanted());
            std::uint64_t seen = reserve.first() + 1;
            ASSERT_FALSE(made.contains(seen)) << "seed " << seed;
            for (std::uint64_t rings = random() % 6; rings > 0; --rings) {
                if (random() % 2 == 0) seen = std::max(seen + random() % 3 * RingReserve::kAhead, others) + random() % 4;
                const std::uint64_t seq = reserve.choose(seen + 4);
                ASSERT_GE(seq, seen + 4);
                if (reserve.enter(seq)) {
                    ASSERT_TRUE(made.insert(seen = seq).second) << "seed " << seed;
                    beyond_disk += seq > disk ? 1 : 0;
                }
                if (seed % 2 == 0 && random() % 8 == 0) reserve.on_stored(disk = reserve.wanted());
            }
            if (random() % 4 == 0 && reserve.wanted() <= reserve.stored()) disk = reserve.reached();
        }
    }
    EXPECT_GT(beyond_disk, 10000U);
}

TEST(RingReserve, ASoundDiskLeavesCorosyncsNumbers) {
    RingReserve reserve(0);
    for (std::uint64_t seq = 5; seq < 3 * RingReserve::kAhead; seq += 4) {
        reserve.on_stored(reserve.wanted());
        ASSERT_EQ(reserve.choose(seq), seq);
        ASSERT_TRUE(reserve.enter(seq));
    }
}

}  // namespace
}  // namespace motet::node
