// What motetctl timing advises from what a node has measured.
#include "tools/motetctl/view/timing.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/unit/tools/sections.h"

namespace motet::ctl {
namespace {

using Verdict = Advice::Verdict;

Measured measured(std::int64_t longest_us, std::int64_t token_ms) {
    return {.for_ms = 200'000'000,
            .token = {.count = 50'000, .usual = 200, .rare = 900, .longest = longest_us},
            .processor = {.count = 60'000, .usual = 50, .rare = 100, .longest = longest_us / 2},
            .token_ms = token_ms,
            .consensus_ms = token_ms * 12 / 10,
            .all_motet = true};
}

TEST(Timing, AShortWaitIsCoveredThreeTimes) {
    EXPECT_EQ(advise(measured(333'000, 1000)).verdict, Verdict::fits);
    EXPECT_EQ(advise(measured(400'000, 1000)).verdict, Verdict::short_);
    EXPECT_EQ(advise(measured(400'000, 1000)).smallest_ms, 1200);
}

TEST(Timing, TheAdviceIsNeverShorterAndNeverTooLongForProxmox) {
    for (std::int64_t token = 100; token < 30'000; token += 1700)
        for (std::int64_t silence = 0; silence < 60'000; silence += 450) {
            Measured m = measured(2'000, token);
            m.silence_ms = silence;
            EXPECT_GE(advise(m).smallest_ms, std::max(token, silence));
            m.pmxcfs = true;
            EXPECT_GE(advise(m).smallest_ms, token);
            EXPECT_TRUE(advise(m).smallest_ms == token || advise(m).smallest_cut_off_ms < 45'000);
            EXPECT_TRUE(silence < token || advise(m).verdict == Verdict::short_);
        }
}

TEST(Timing, APauseThatBrokeTheRingCountsAndAnOutageDoesNot) {
    Measured m = measured(2'000, 3650);
    m.token.count = 1;
    m.coefficient_ms = 650;
    add_silences(m, {{"events", {"{\"time_ms\":0,\"lasted_ms\":6000}\n{\"time_ms\":0,\"lasted_ms\":600000}\n", 0}}}, 1000);
    const std::string text = print_timing(m, false).text;
    for (const char* what :
         {"silent for 6.0 s", "10 min is not counted", "totem.token to 7850", "SBD_DELAY_START above 18.7 s"})
        EXPECT_NE(text.find(what), std::string::npos) << what << "\n" << text;
}

TEST(Timing, FromFewWaitsNothingFollows) {
    Measured few = measured(40'000, 1000);
    few.token.count = 99;
    EXPECT_EQ(advise(few).verdict, Verdict::unknown);
    EXPECT_EQ(advise(few).smallest_ms, 0);
    EXPECT_NE(print_timing(few, false).text.find("Nothing follows yet"), std::string::npos);
}

TEST(Timing, TheCostIsHowLongTheOthersStandStill) {
    Measured m = measured(2'000, 1000);
    EXPECT_EQ(advise(m).cut_off_ms, 2200);
    EXPECT_EQ(advise(m).cut_off_max_ms, 2454);
}

Answer answer(const std::string& text) {
    const Result<Answer> parsed = parse_answer(text + "end\n");
    EXPECT_TRUE(parsed);
    return parsed ? *parsed : Answer{};
}

TEST(Timing, ReadsWhatMembershipPublishes) {
    const Answer status = answer(section_text("supervisor", R"({"children":[{"name":"membership","uptime_ms":7300000}]})"));
    const Answer values = answer(section_text(
        "membership",
        "8 stats.srp.token_waits 5000\n6 stats.srp.token_wait_usual 210\n6 stats.srp.token_wait_rare 900\n6 "
        "stats.srp.token_wait_max 45000\n6 stats.srp.token_timeout 1000\n6 stats.srp.consensus_timeout 1200\n2 "
        "stats.srp.motet_ring 1\n8 stats.srp.operational_token_lost 1\n6 stats.knet.node2.link0.latency_max 700\n6 "
        "stats.knet.node2.link0.latency_ave 100\n6 stats.knet.node3.link0.latency_max 9000\n6 "
        "stats.knet.node3.link0.latency_ave 300\nrubbish\n"));
    const Measured m = measured_of(status, values);
    const std::string text = print_timing(m, false).text;
    for (const char* what :
         {"for 2 h", "0.2 ms     0.9 ms     45.0 ms", "0.3 ms                9.0 ms", "lost once", "token 1000 ms",
          "up to 1.0 s costs no member", "2.2 s to 2.5 s", "This fits", "less than a day"})
        EXPECT_NE(text.find(what), std::string::npos) << what << "\n" << text;
    const auto json = nlohmann::json::parse(print_timing(m, true).text);
    EXPECT_EQ(json["smallest_token_ms"], 1000);
    EXPECT_EQ(json["token_wait_us"]["longest"], 45000);
    EXPECT_EQ(json["verdict"], "fits");
}

TEST(Timing, AProcessThatPublishesNoneIsNamed) {
    const Printed printed = print_timing(measured_of({}, {}), true);
    EXPECT_FALSE(printed.ok);
    EXPECT_NE(printed.text.find("motet-membership has published no times"), std::string::npos);
}

}  // namespace
}  // namespace motet::ctl
