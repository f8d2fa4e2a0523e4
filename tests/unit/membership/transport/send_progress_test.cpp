#include "membership/transport/knet/send_progress.h"

#include <gtest/gtest.h>

#include <thread>

namespace motet::transport {
namespace {

TEST(SendProgress, AWaitEndsWhenTheOtherThreadHasTakenAllFrames) {
    SendProgress progress;
    const std::jthread sending([&] {
        for (int frame = 0; frame < 3; ++frame) {
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
            progress.count_one();
        }
    });
    EXPECT_TRUE(progress.reaches(3, seconds(3600)));
    EXPECT_TRUE(progress.reaches(3, {}));
}

TEST(SendProgress, AThreadThatHangsIsNotWaitedForLongerThanAsked) {
    SendProgress progress;
    progress.count_one();
    EXPECT_FALSE(progress.reaches(2, {}));
    EXPECT_FALSE(progress.reaches(2, milliseconds(1)));
}

}  // namespace
}  // namespace motet::transport
