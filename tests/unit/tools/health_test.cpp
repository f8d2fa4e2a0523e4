// What Health makes of the pages of a node.
#include "libs/health/health.h"

#include <gtest/gtest.h>

namespace motet::health {
namespace {

Answer pages(const std::string& membership, const std::string& state = "joined") {
    return {{"quorum", {R"({"quorate":true,"why":"enough"})", 0}},
            {"membership",
             {R"({"state":"operational","links":[{"node":2,"connected":true,"changed_ms_ago":9000}],"timeout_ms":8030,)"
              R"("members":[{"id":2,"name":"beta","state":")" +
                  state + "\"}]" + membership + "}",
              0}}};
}

TEST(Health, ANodeThatHasJustStoppedIsAbsentThoughItsLinkIsStillUp) {
    const auto line = [](const char* more) { return diagnose(pages(more, "left")).line(); };
    EXPECT_TRUE(line(R"(,"peers_not_joining":[])").ends_with("[node-absent]"));
    EXPECT_NE(line(R"(,"peers_not_joining":[2])").find("motetctl apply"), std::string::npos);
    EXPECT_TRUE(line(R"(,"peers_not_joining":[2],"peers_with_bad_links":[2])").ends_with("links [node-not-joining]"));
}

TEST(Health, ALostNodeIsAbsentUntilItIsBack) {
    const char* const lost = R"(,"peers_not_joining":[],"lost":[{"node":2,"ms_ago":30000},{"node":7,"ms_ago":0}])";
    EXPECT_TRUE(diagnose(pages(lost, "left")).line().ends_with("[node-absent]"));
    EXPECT_EQ(diagnose(pages(lost)).line(),
              "WARNING: node 2 beta is back, but was lost unannounced 30 s ago; motetctl why [node-lost]");
}

TEST(Health, AClosedLinkIsNamedOnceWithItsCause) {
    const std::string link = R"("link":1,"connected":false,"closed":true,"cause":"mlx5_0 port 2 has no carrier"})";
    const std::string line = diagnose(pages(R"(,"links":[{"node":2,)" + link + R"(,{"node":3,)" + link + "]")).line();
    EXPECT_TRUE(line.ends_with(": link 1 is closed: mlx5_0 port 2 has no carrier [link-closed]")) << line;
}

TEST(Health, TheFallbackIsGoneOnlyIfKnetIsDownOnEveryLinkThatIsUp) {
    const std::string first = R"(,"links":[{"node":2,"connected":true,"transport":"udps","knet_down":"nothing heard"})";
    EXPECT_TRUE(diagnose(pages(first + "]")).line().ends_with("as knet is down: nothing heard [no-fallback]"));
    EXPECT_EQ(diagnose(pages(first + R"(,{"node":2,"link":1,"connected":true}])")).health, Health::good);
}

TEST(Health, AMemberWithoutQuorumIsNamedOnlyByANodeThatHasIt) {
    Answer answer = pages(R"(,"members_without_quorum":[2])");
    EXPECT_TRUE(diagnose(answer).line().starts_with("WARNING: node 2 beta is in the ring, but has no quorum"));
    answer["quorum"].body = R"({"quorate":false})";
    EXPECT_TRUE(diagnose(answer).line().ends_with("[not-quorate]"));
}

TEST(Health, AnUncleanNodeIsCriticalAndComesFirst) {
    Answer answer = pages("");
    answer["motetctl"] = {trouble_fields({{"no-fence-device", "a"}, {"node-unclean", "b"}}).dump(), 0};
    EXPECT_TRUE(diagnose(answer).line().starts_with("CRITICAL: b [node-unclean]"));
}

TEST(Health, WhatAViewCannotSeeIsSaidAndIsNoWarning) {
    Answer answer = pages("");
    EXPECT_EQ(diagnose(answer).line(), "OK: 1 node in the ring, enough");
    answer["cpg"] = {R"({"groups":[{"name":"crmd\u0000"}]})", 0};
    EXPECT_EQ(diagnose(answer).line(), "OK: 1 node in the ring, enough (not checked: Pacemaker)");
    answer["motetctl"] = {R"({"unseen":{}})", 0};
    EXPECT_TRUE(diagnose(answer).unseen.empty());
}

TEST(Health, AnUpgradeAsksForARestart) {
    Answer answer = pages("");
    answer["supervisor"] = {R"({"restart_needed_for":["the program motet-membership"]})", 0};
    EXPECT_TRUE(diagnose(answer).line().ends_with("motet-membership; run motetctl cluster restart [restart-needed]"));
    answer["membership"] = pages(R"(,"pause":{"ms":6000,"ms_ago":0})")["membership"];
    EXPECT_TRUE(diagnose(answer).line().starts_with("WARNING: this node stood still for 6.0 s"));
}

}  // namespace
}  // namespace motet::health
