// When duplicates are taken for the packets of a restarted peer.
#include "membership/transport/knet/core/stale_numbers.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

Instant second(int count) { return Instant{} + seconds(count); }

TEST(StaleNumbers, EachSilenceRenewsTheLinkOnce) {
    StaleNumbers stale;
    EXPECT_FALSE(stale.on_duplicates(second(1)));
    for (const int start : {2, 9}) {
        stale.silent(second(start));
        EXPECT_TRUE(stale.on_duplicates(second(start + 5)));
        stale.trouble(second(start + 5));
        EXPECT_FALSE(stale.on_duplicates(second(start + 6)));
    }
}

TEST(StaleNumbers, ALinkThatWasDownHasNone) {
    StaleNumbers stale;
    stale.silent(second(1));
    stale.link_down();
    EXPECT_FALSE(stale.on_duplicates(second(2)));
}

}  // namespace
}  // namespace motet::transport::knet
