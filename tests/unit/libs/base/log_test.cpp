#include "libs/base/log.h"

#include <gtest/gtest.h>

#include <string>

namespace motet::log {
namespace {

struct Log : testing::Test {
    Log() {
        set_level(Level::info);
        set_sink([this](Level, std::string_view line, const EventFields&) { last = line; });
    }
    ~Log() override {
        set_sink({});
        show_places(kNoPlace);
        set_level(Level::notice);
    }
    std::string last;
};

TEST_F(Log, ALineSaysWhereItWasWrittenOnlyWhereSomebodyAsks) {
    MOTET_LOG(info, "number %d", 7);
    EXPECT_EQ(last, "number 7");
    show_places(kFileAndLine | kFunction);
    MOTET_LOG(info, "number %d", 7);
    EXPECT_NE(last.find("log_test.cpp:" + std::to_string(__LINE__ - 1) + " TestBody() number 7"), std::string::npos)
        << last;
    show_places(kFunction);
    MOTET_LOG(info, "number %d", 7);
    EXPECT_EQ(last, "TestBody() number 7");
}

TEST_F(Log, LevelAndPlacesTravelInOneNumber) {
    take_packed(packed(Level::debug, kFunction));
    MOTET_LOG(debug, "heard");
    EXPECT_EQ(last, "TestBody() heard");
    take_packed(6);  // of a supervisor that knows levels only
    MOTET_LOG(debug, "not heard");
    EXPECT_EQ(last, "TestBody() heard");
    take_packed(UINT64_MAX);
    EXPECT_EQ(level(), Level::debug);
    take_packed(0);
    EXPECT_EQ(level(), Level::error);
}

}  // namespace
}  // namespace motet::log
