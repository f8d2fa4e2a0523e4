// When the names of links that are down are looked up.
#include "membership/addresses/lookups.h"

#include <gtest/gtest.h>

namespace motet {
namespace {

std::vector<int> seconds_due(Lookups& lookups, const Lookups::Links& down, int from, int until) {
    std::vector<int> out;
    for (int s = from; s < until; ++s)
        if (lookups.due(down, Instant{} + seconds(s))) out.push_back(s);
    return out;
}

TEST(Lookups, BackOffWhileALinkIsDownAndBeginAgainWithAnother) {
    Lookups lookups;
    EXPECT_EQ(seconds_due(lookups, {}, 0, 100), std::vector<int>());
    EXPECT_EQ(seconds_due(lookups, {{2, 0}}, 100, 200), (std::vector{102, 106, 114, 130, 160, 190}));
    EXPECT_EQ(seconds_due(lookups, {{2, 0}, {3, 0}}, 200, 210), (std::vector{202, 206}));
    EXPECT_EQ(seconds_due(lookups, {{3, 0}}, 210, 220), std::vector{214});
    EXPECT_EQ(seconds_due(lookups, {}, 220, 300), std::vector<int>());
}

}  // namespace
}  // namespace motet
