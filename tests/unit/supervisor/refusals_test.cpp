#include "supervisor/clients/refusals.h"

#include <gtest/gtest.h>

namespace motet::supervisor {
namespace {

spool::Record refusal(uid_t uid, int number) {
    return {.is = {.kind = spool::Kind::audit, .uid = uid}, .text = std::to_string(number)};
}

TEST(Refusals, AFloodIsCountedAndLeavesRoomForOthers) {
    Refusals refusals;
    const Instant now = Instant{} + seconds(1000);
    std::uint64_t written = 0;
    for (int i = 0; i < 1000; ++i) written += refusals.admit(refusal(7, i), now) ? 1 : 0;
    EXPECT_EQ(written, Refusals::kAtOnce);
    EXPECT_TRUE(refusals.admit(refusal(8, 0), now));
    const std::vector<spool::Record> counted = refusals.due(now);
    ASSERT_EQ(counted.size(), 1U);
    EXPECT_EQ(counted[0].is.count + written, 1000U);
}

}  // namespace
}  // namespace motet::supervisor
