#include "supervisor/ledger.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace motet::supervisor {
namespace {

std::string line(bool allowed, int uid, const std::string& action) {
    return std::string("{\"allowed\":") + (allowed ? "true" : "false") + ",\"uid\":" + std::to_string(uid) +
           ",\"action\":\"" + action + "\",\"role\":\"admin\"}";
}

TEST(Ledger, AFloodPushesOutOnlyItself) {
    Ledger ledger;
    const std::string precious[] = {line(true, 1, "kill"), line(true, 2, "setting"), line(false, 3, "kill")};
    for (const std::string& one : precious) ledger.add(one);
    for (int i = 0; i < 2000; ++i) {
        ledger.add(line(true, 1, "setting"));
        ledger.add(line(false, 4, "connect"));
    }
    for (const std::string& one : precious) EXPECT_EQ(std::ranges::count(ledger.lines(), one), 1) << one;
    EXPECT_EQ(ledger.lines().size(), Ledger::kAllowedMax + Ledger::kRefusedMax);
}

TEST(Ledger, RefusalsOfManyUsersPushOutNothingThatWasDone) {
    Ledger ledger;
    ledger.add(line(true, 1, "kill"));
    for (int uid = 0; uid < 2000; ++uid) ledger.add(line(false, uid, "connect"));
    ledger.add("rubbish");
    EXPECT_EQ(ledger.lines().front(), line(true, 1, "kill"));
    EXPECT_EQ(ledger.lines().back(), line(false, 1999, "connect"));
}

}  // namespace
}  // namespace motet::supervisor
