// The watchdog device, played by a file.
#include "supervisor/machine/watchdog.h"

#include <gtest/gtest.h>
#include <linux/watchdog.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>

namespace motet::supervisor {
namespace {

struct File {
    File() {
        const int fd = mkstemp(path);
        if (fd >= 0) close(fd);
    }
    ~File() { unlink(path); }
    std::string text() const {
        std::ifstream in(path);
        return {std::istreambuf_iterator<char>(in), {}};
    }
    char path[32] = "/tmp/motet-watchdog-XXXXXX";
};

Instant at(std::int64_t ms) { return Instant{} + milliseconds(ms); }

TEST(Watchdog, IsFedTwicePerTimeoutAndDisarmedWithTheMagicLetter) {
    File file;
    Watchdog watchdog;
    EXPECT_EQ(watchdog.deadline(), kNever);
    ASSERT_TRUE(watchdog.configure(file.path, seconds(6), at(0)));
    EXPECT_EQ(watchdog.deadline(), at(0));
    ASSERT_TRUE(watchdog.feed(true, at(0)));
    EXPECT_EQ(watchdog.deadline(), at(3000));
    ASSERT_TRUE(watchdog.feed(true, at(3000)));
    EXPECT_EQ(file.text(), "..");
    watchdog.disarm();
    EXPECT_EQ(file.text(), "..V");
    EXPECT_EQ(watchdog.deadline(), kNever);
}

TEST(Watchdog, StarvesWhileTheNodeIsNotHealthy) {
    File file;
    Watchdog watchdog;
    ASSERT_TRUE(watchdog.configure(file.path, seconds(2), at(0)));
    ASSERT_TRUE(watchdog.feed(false, at(0)));
    EXPECT_TRUE(watchdog.starving());
    EXPECT_EQ(file.text(), "");
    EXPECT_EQ(watchdog.deadline(), at(1000));
    ASSERT_TRUE(watchdog.feed(true, at(1000)));
    EXPECT_FALSE(watchdog.starving());
    EXPECT_EQ(file.text(), ".");
}

TEST(Watchdog, AProcessThatDiesWithoutDisarmingLeavesItArmed) {
    File file;
    {
        Watchdog watchdog;
        ASSERT_TRUE(watchdog.configure(file.path, seconds(2), at(0)));
        ASSERT_TRUE(watchdog.feed(true, at(0)));
    }
    EXPECT_EQ(file.text(), ".");
}

TEST(Watchdog, ADeviceThatIsNotThereIsSaidAndTheOldOneStays) {
    File file;
    Watchdog watchdog;
    ASSERT_TRUE(watchdog.configure(file.path, seconds(2), at(0)));
    const Status missing = watchdog.configure("/nonexistent/watchdog", seconds(2), at(0));
    ASSERT_FALSE(missing);
    EXPECT_NE(missing.error().text.find("/nonexistent/watchdog"), std::string::npos);
    EXPECT_TRUE(watchdog.armed());
    ASSERT_TRUE(watchdog.configure("off", seconds(2), at(0)));
    EXPECT_FALSE(watchdog.armed());
    EXPECT_EQ(file.text(), "V");
}

// A driver that knows no more than 30 s and no magic letter.
int short_driver(int, unsigned long request, void* argument) {
    if (request == WDIOC_GETSUPPORT) return static_cast<watchdog_info*>(argument)->options = WDIOF_SETTIMEOUT, 0;
    if (request == WDIOC_GETTIMEOUT) return *static_cast<int*>(argument) = 30, 0;
    return -1;
}

TEST(Watchdog, IsFedByTheTimeoutThatTheDriverReallyHas) {
    File file;
    Watchdog watchdog(short_driver);
    ASSERT_TRUE(watchdog.configure(file.path, seconds(120), at(0)));
    EXPECT_EQ(watchdog.timeout(), seconds(30));
    ASSERT_TRUE(watchdog.feed(true, at(0)));
    EXPECT_EQ(watchdog.deadline(), at(15'000));
    EXPECT_FALSE(watchdog.endless());
    EXPECT_TRUE(watchdog.stops_at_close());
}

// Rounded up: the wish still says how often.
int coarse_driver(int, unsigned long request, void* argument) {
    if (request == WDIOC_GETSUPPORT) return static_cast<watchdog_info*>(argument)->options = WDIOF_MAGICCLOSE, 0;
    return *static_cast<int*>(argument) = 60, 0;
}

TEST(Watchdog, ADriverWithCoarseStepsIsFedAsOftenAsWished) {
    File file;
    Watchdog watchdog(coarse_driver);
    ASSERT_TRUE(watchdog.configure(file.path, seconds(6), at(0)));
    EXPECT_EQ(watchdog.timeout(), seconds(60));
    ASSERT_TRUE(watchdog.feed(true, at(0)));
    EXPECT_EQ(watchdog.deadline(), at(3000));
    EXPECT_FALSE(watchdog.endless());
    EXPECT_FALSE(watchdog.stops_at_close());
}

}  // namespace
}  // namespace motet::supervisor
