#include "admin/ledger.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace motet::admin {
namespace {

std::string line(bool allowed, int uid, const std::string& action, const std::string& subject = "") {
    return std::string("{\"allowed\":") + (allowed ? "true" : "false") + ",\"uid\":" + std::to_string(uid) +
           ",\"action\":\"" + action + "\",\"subject\":\"" + subject + "\"}";
}

TEST(Ledger, AFloodPushesOutOnlyItself) {
    Ledger ledger;
    const std::string precious[] = {line(true, 1, "kill"), line(true, 2, "setting"), line(false, 3, "kill")};
    for (const std::string& one : precious) ledger.add(one);
    for (int i = 0; i < 2000; ++i) {
        ledger.add(line(true, 1, "setting"));
        ledger.add(line(false, 4, "connect"));
    }
    for (const std::string& one : precious)
        EXPECT_EQ(std::ranges::count(ledger.entries(), one, &Ledger::Entry::line), 1) << one;
    EXPECT_EQ(ledger.entries().size(), Ledger::kAllowedMax + Ledger::kRefusedMax);
}

TEST(Ledger, RepeatsGoFirst) {
    Ledger ledger;
    ledger.add(line(true, 1, "grant", "real"));
    for (int i = 0; i < 2000; ++i) ledger.add(line(true, 1, "grant", "idle"));
    EXPECT_EQ(ledger.entries().front().line, line(true, 1, "grant", "real"));
}

TEST(Ledger, RefusalsOfManyUsersPushOutNothingThatWasDone) {
    Ledger ledger;
    ledger.add(line(true, 1, "kill"));
    for (int uid = 0; uid < 2000; ++uid) ledger.add(line(false, uid, "connect"));
    ledger.add("rubbish");
    EXPECT_EQ(ledger.entries().front().line, line(true, 1, "kill"));
    EXPECT_EQ(ledger.entries().back().line, line(false, 1999, "connect"));
}

}  // namespace
}  // namespace motet::admin
