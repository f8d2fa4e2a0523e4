// Which events outlast a flood of others, and the change of files.
#include "admin/kept_events.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "libs/base/event_files.h"

namespace motet::admin {
namespace {

std::string kept_line(int time, const std::string& kind, const std::string& fields = "") {
    return R"({"time_ms":)" + std::to_string(time) + R"(,"process":"membership","kind":")" + kind + "\"" + fields + "}";
}

// A link flaps, and now and then the ring is formed anew with the same members.
void flap(KeptEvents& kept, int from) {
    for (int time = from; time < from + 1500; time += 3) {
        kept.add(kept_line(time, "log", R"(,"text":"\"kind\":\"view\",\"left\":")"));
        kept.add(kept_line(time + 1, "evidence"));
        kept.add(kept_line(time + 2, "view", R"(,"ring":"1.9","joined":[])"));
    }
}

TEST(KeptEvents, AnAbsenceOutlastsAnyFloodWithItsRingAndItsEvidence) {
    const std::vector<std::string> absence{kept_line(1, "view", R"(,"ring":"1.5","joined":[])"),
                                           kept_line(2000, "evidence"), kept_line(2001, "view", R"(,"left":[3])")};
    KeptEvents kept;
    kept.add(absence[0]);
    for (int time = 2; time < 2000; ++time) kept.add(kept_line(time, "log"));
    kept.add(absence[1]);
    kept.add(absence[2]);
    flap(kept, 3000);
    for (const std::string& line : absence) {
        EXPECT_EQ(std::ranges::count(kept.all(), line), 1) << line;
        EXPECT_NE(kept.lasting().find(line), std::string::npos) << line;
    }
    EXPECT_LT(kept.all().size(), KeptEvents::kNewestMax + 20);
}

TEST(KeptEvents, OnlyLaterAbsencesPushOneOut) {
    KeptEvents kept;
    const std::string fields = R"(,"left":[3],"text":")" + std::string(300, 'x') + "\"";
    for (int time = 0; time < 1500; ++time) kept.add(kept_line(time, "view", fields));
    EXPECT_LE(kept.lasting().size(), KeptEvents::kLastingBytesMax + kept.all().size());
    EXPECT_GT(kept.all().size(), KeptEvents::kNewestMax);
    EXPECT_EQ(kept.all().back(), kept_line(1499, "view", fields));
}

TEST(EventFiles, OnlyTheCopiesAtTheBeginningAreSkipped) {
    EXPECT_EQ(without_copies("{a}\n{c}\n{d}\n{a}\n", "{a}\n{b}\n{c}\n"), "{d}\n{a}\n");
    EXPECT_EQ(without_copies("{d}\n{half", "{a}\n"), "{d}\n{half");
    EXPECT_EQ(without_copies("{a}\n", ""), "{a}\n");
}

}  // namespace
}  // namespace motet::admin
