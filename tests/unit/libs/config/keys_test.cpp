// What a reader gets for a key.
#include "libs/config/keys.h"

#include <gtest/gtest.h>

#include "libs/config/schema.h"
#include "libs/config/snapshot.h"

namespace motet::config {
namespace {

TEST(Keys, AnUnsetKeyHasItsDefaultAndCanBeToldFromIt) {
    Snapshot in;
    EXPECT_EQ(in.value("totem.join"_key), milliseconds(50));
    EXPECT_FALSE(in.written("totem.join"_key));
    in.set("totem.join", "50");
    EXPECT_TRUE(in.written("totem.join"_key));
    in.set("totem.join", "0");
    EXPECT_FALSE(in.written("totem.join"_key));
    in.set("totem.token_coefficient", "0");
    EXPECT_EQ(in.value("totem.token_coefficient"_key), Duration());
}

TEST(Keys, NoValueLeavesTheRangeOfItsRow) {
    Snapshot in;
    in.set("totem.interface.3.ttl", "70000");
    in.set("totem.knet_compression_level", "-99999999999");
    in.set("totem.window_size", "many");
    EXPECT_EQ(in.value("totem.interface.ttl"_key.of(3)), 255);
    EXPECT_EQ(in.value("totem.interface.ttl"_key.of(0)), 1);
    EXPECT_EQ(in.value("totem.knet_compression_level"_key), INT32_MIN);
    EXPECT_EQ(in.value("totem.window_size"_key), 50U);
}

TEST(Keys, TheRootProcessReadsTheKeysOfTheRows) {
    using namespace root;
    const auto has_row = [](const auto&... key) {
        return ((find_key(key.path()) != nullptr && find_key(key.path())->fallback == key.fallback) && ...);
    };
    EXPECT_TRUE(has_row(kToStderr, kToLogfile, kFileline, kFunctionName, kBlackbox, kDebug, kTimestamp, kFacility, kSchedRr,
                        kRootCgroup, kWatchdogDevice, kPriority, kWatchdogTimeout, kConnections, kConnectionsOfUser));
}

}  // namespace
}  // namespace motet::config
