// What motetctl top draws: figures between two samples, the width of a terminal, processes that hang or say nonsense.
#include "tools/motetctl/view/top.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/tools/sections.h"

namespace motet::ctl {
namespace {

constexpr const char* kMembership =
    R"({"node":1,"cluster":"c","state":"operational","ring":{"rep":1,"seq":30},"transport":"knet","encrypted":true,"members":[)"
    R"({"id":1,"name":"alpha","address":"192.0.2.1","state":"joined"},{"id":2,"name":"beta","address":"192.0.2.2","state":"joined"}],)"
    R"("links":[{"node":2,"link":0,"address":"192.0.2.2","connected":true,"latency_ave":120,"loss_permille":15},)"
    R"({"node":2,"link":1,"address":"198.51.100.2","connected":false,"cause":"nothing heard of node 2 for 700 ms"}]})";
constexpr const char* kSupervisor =
    R"({"node":1,"node_name":"alpha","uptime_ms":5000,"children":[{"name":"cpg","pid":7,"state":"ready","restarts":3,"clients":2}]})";

Answer parsed(const std::string& text) {
    const Result<Answer> answer = parse_answer(text + "end\n");
    EXPECT_TRUE(answer);
    return answer ? *answer : Answer{};
}

Sample sample(std::int64_t at_ms, int tokens, int backlog, int membership_age_ms = 100) {
    Sample s;
    s.at_ms = at_ms;
    s.status = parsed(
        section_text("supervisor", kSupervisor) + section_text("membership", kMembership, membership_age_ms) +
        section_text("quorum", R"({"quorate":false,"why":"1 of 3 votes present, 2 needed"})") +
        section_text(
            "cpg",
            R"({"group_count":1,"groups":[{"name":"g","member_count":2,"members":[{"node":1,"pid":4},{"node":1,"pid":5}]}]})"));
    s.values = parsed(section_text("membership", "8 stats.srp.orf_token_rx " + std::to_string(tokens) + "\nrubbish\n") +
                      section_text("cpg", "8 stats.worker.cpg.backlog_bytes " + std::to_string(backlog) + "\n"));
    s.events = parsed(section_text("events", R"({"time_ms":1,"process":"cpg","kind":"exit","text":"older"})"
                                             "\ndamaged\n"
                                             R"({"time_ms":2,"process":"cpg","kind":"start","text":"newer"})"
                                             "\n"));
    return s;
}

std::string text(const Top& top, std::size_t width = 80, std::size_t height = 0) {
    std::string out;
    for (const std::string& line : top.draw(width, height)) out += line + "\n";
    return out;
}

bool has(const std::string& where, const char* what) { return where.find(what) != std::string::npos; }

TEST(MotetctlTop, ShowsWhatAnOperatorAsksFirst) {
    Top top;
    top.take(sample(1000, 100, 0));
    top.take(sample(3000, 2100, 2048));
    const std::string shown = text(top);
    for (const char* what : {"Node 1 alpha, cluster c", "NOT QUORATE: 1 of 3 votes present, 2 needed",
                             "Ring 1.1e, operational, 2 of 2 nodes", "Token 1000/s (every 1000 us)",
                             "1/2      120 us   1.5 %", "! link 1 (198.51.100.2): nothing heard of node 2 for 700 ms",
                             "2.0 KiB", "g                                      2  1"})
        EXPECT_TRUE(has(shown, what)) << what << "\n" << shown;
    EXPECT_LT(shown.find("newer"), shown.find("older"));
}

TEST(MotetctlTop, OneSampleHasNoRates) {
    Top top;
    top.take(sample(1000, 100, 0));
    EXPECT_TRUE(has(text(top), "Token -/s"));
}

TEST(MotetctlTop, AReplacedProcessCountsFromNothing) {
    Top top;
    top.take(sample(1000, 5000, 0));
    top.take(sample(2000, 10, 0));
    EXPECT_TRUE(has(text(top), "Token rests"));
}

TEST(MotetctlTop, KeepsToTheTerminal) {
    Top top;
    top.take(sample(1000, 100, 0));
    for (const auto view :
         {Top::View::overview, Top::View::members, Top::View::services, Top::View::groups, Top::View::events}) {
        top.show(view);
        for (const std::size_t height : {5U, 24U, 50U}) {
            const std::vector<std::string> lines = top.draw(40, height);
            EXPECT_LE(lines.size(), height);
            EXPECT_TRUE(std::all_of(lines.begin(), lines.end(), [](const std::string& l) { return l.size() <= 40; }));
        }
    }
}

TEST(MotetctlTop, SaysWhoHangs) {
    Top top;
    top.take(sample(1000, 100, 0, 60'000));
    EXPECT_TRUE(has(text(top), "! motet-membership has not answered for 60 s"));
}

TEST(MotetctlTop, KeepsTheLastAnswerWhenTheDaemonIsSilent) {
    Top top;
    top.take(sample(1000, 100, 0));
    Sample silent;
    silent.problem = "motet does not run here";
    top.take(silent);
    const std::string shown = text(top);
    EXPECT_TRUE(has(shown, "! motet does not run here"));
    EXPECT_TRUE(has(shown, "Ring 1.1e"));
}

}  // namespace
}  // namespace motet::ctl
