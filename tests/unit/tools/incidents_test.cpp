// The diagnosis of what the search on real nodes cannot bring about.
#include "tools/motetctl/incidents/incidents.h"

#include <gtest/gtest.h>

#include <format>

#include "tools/motetctl/incidents/reading.h"

namespace motet::ctl::incidents {
namespace {

// Three nodes have been in one ring since the second 100, with a T of 8 s.
class Incidents : public testing::Test {
protected:
    using enum Cause;

    void SetUp() override {
        for (std::int64_t node = 1; node <= 3; ++node) all.push_back({.node = node, .place = "", .events = {}});
        ring({1, 2, 3}, 100);
    }
    void add(const Nodes& nodes, int second, const char* kind, const std::string& fields,
             const char* process = "membership") {
        Json event = Json::parse("{" + fields + "}");
        event["time_ms"] = second * 1000, event["process"] = process, event["kind"] = kind;
        for (const std::int64_t node : nodes) all.at(static_cast<std::size_t>(node - 1)).events.push_back(event);
    }
    void ring(const Nodes& nodes, int second) {
        add(nodes, second, "view",
            R"("timeout_ms":8000,"ring":")" + std::to_string(second) + R"(","members":)" + Json(nodes).dump());
    }
    void saw(const Nodes& nodes, int second, const std::string& fields) {
        add(nodes, second, "evidence", R"("saw":"network",)" + fields);
    }
    void others_miss_the_third() {
        saw({1, 2}, 995, R"("silent":[3])");
        add({1, 2}, 1000, "view", R"("left":[3])");
        ring({1, 2}, 1000);
    }
    void third_boots() {
        add({3}, 1300, "start", "", "motet");
        ring({1, 2, 3}, 1301);
    }
    Incident only() const {
        const std::vector<Incident> found = incidents_in(all, {{3, "gamma"}});
        EXPECT_EQ(found.size(), 1U);
        return found.at(0);
    }

    std::vector<History> all;
};

TEST_F(Incidents, ARecordThatBreaksOffExcludesNothingWhateverItEndsWith) {
    const std::vector<History> before = all;
    for (const char* last : {R"("saw":"network","lossy":[1,2],"text":"40 % loss")", R"("saw":"pause","lasted_ms":6500)",
                             R"("saw":"network","silent":[1,2],"no_carrier":[0])", R"("saw":"network","links":[0])"}) {
        all = before;
        add({3}, 967, "evidence", last);
        saw({1, 2}, 995, R"("lossy":[3])");
        add({1, 2}, 1000, "view", R"("left":[3])");
        EXPECT_EQ(only().causes, any_cause()) << last;
        third_boots();
        EXPECT_EQ(only().causes, any_cause()) << last;
        EXPECT_EQ(only().until_ms, 1'301'000);
        if (std::string_view(last).ends_with("loss\"")) {
            EXPECT_EQ(only().evidence.at(0),
                      "Node 3 (gamma) recorded no stop. Its last trouble, 33.0 s before: 40 % loss.");
        }
    }
}

TEST_F(Incidents, ARoomThatIsFencedInItsOwnRingWasLostByTheCut) {
    all = {};
    for (std::int64_t node = 1; node <= 4; ++node) all.push_back({.node = node, .place = "", .events = {}});
    ring({1, 2, 3, 4}, 100);
    for (const auto& [room, other] : {std::pair(Nodes{1, 2}, "[3,4]"), {Nodes{3, 4}, "[1,2]"}}) {
        saw(room, 995, std::string(R"("silent":)") + other);
        add(room, 1000, "view", std::string(R"("left":)") + other);
        ring(room, 1000);
    }
    add({3, 4}, 1001, "quorum", R"("quorate":false,"reason_name":"leases-ended")", "quorum");
    add({3, 4}, 1300, "start", "", "motet");
    ring({1, 2, 3, 4}, 1301);
    EXPECT_EQ(only().nodes, (Nodes{3, 4}));
    EXPECT_EQ(only().causes, (Causes{switch_down, firewall}));
    all.pop_back();
    EXPECT_EQ(only().causes, (Causes{switch_down, firewall})) << "one machine of that room tells enough";
}

TEST_F(Incidents, LossesHideNeitherADeadLinkNorLongPackets) {
    saw({3}, 995, R"("unanswering":[1,2],"faded":[1])");
    add({3}, 1000, "view", R"("left":[1,2])");
    others_miss_the_third();
    EXPECT_EQ(only().causes, (Causes{one_way_link, link_lossy}));
    all[2].events[1].update({{"lossy", {1, 2}}, {"message_missed", true}});
    EXPECT_EQ(only().causes, (Causes{link_lossy, long_packets_lost}));
}

TEST_F(Incidents, AHangIsNamedOnlyByThoseWhoSawIt) {
    add({3}, 999, "quorum", R"("quorate":false,"reason_name":"leases-ended")", "quorum");
    others_miss_the_third();
    all[2].down = true;
    EXPECT_EQ(only().causes, any_cause());
    all[2].events.back()["membership_hangs"] = true;
    EXPECT_EQ(only().causes, Causes{engine_hung});
}

TEST_F(Incidents, AFencingThatWasOrderedBeforeTheLossIsItsCause) {
    others_miss_the_third();
    third_boots();
    const auto fenced = [&](int second, const char* status, const char* client, const char* delegate = "beta") {
        all[0].fencings = *fencings_of(
            std::format(R"(<pacemaker-result><fence_event target="gamma" status="{}" client="{}.1" delegate="{}" )"
                        R"(completed="1970-01-01 00:16:{}Z"/></pacemaker-result>)",
                        status, client, delegate, second - 960));
        return only().causes;
    };
    EXPECT_EQ(fenced(1000, "success", "stonith_admin"), any_cause());
    EXPECT_EQ(fenced(1000, "success", "pacemaker-controld"), any_cause());
    all[1].warnings = {{{"time_ms", 995'000}, {"target", "gamma"}, {"text", "ordered in its silence"}}};
    EXPECT_EQ(only().causes, any_cause());
    all[1].warnings = {{{"time_ms", 990'000}, {"target", "gamma"}, {"text", "db failed there"}}};
    EXPECT_EQ(fenced(1015, "success", "pacemaker-controld"), Causes{fenced_as_member});
    EXPECT_EQ(fenced(991, "failed", "pacemaker-controld"), any_cause());
    EXPECT_EQ(fenced(1000, "success", "stonith_admin", "a human"), any_cause());
    all[1].warnings[0]["by_hand"] = true;
    EXPECT_EQ(fenced(1001, "success", "pacemaker-controld"), any_cause()) << "that order has left no entry";
    EXPECT_EQ(fenced(1001, "success", "stonith_admin"), Causes{fenced_as_member});
    all[1].warnings.push_back({{"time_ms", 1'000'500}, {"target", "gamma"}, {"text", "again"}, {"by_hand", true}});
    EXPECT_EQ(only().causes, any_cause());
    all[1].warnings.pop_back();
    all[0].fencings.clear();
    EXPECT_EQ(only().causes, any_cause());
}

TEST_F(Incidents, APowerCutSoonAfterAFencingIsAnIncidentOfItsOwn) {
    others_miss_the_third();
    add({3}, 1010, "start", "", "motet");
    ring({1, 2, 3}, 1011);
    add({1, 2}, 1030, "view", R"("left":[3])");
    ring({1, 2}, 1030);
    third_boots();
    all[0].fencings = {{{"time_ms", 999'500}, {"target", "gamma"}, {"done", true}},
                       {{"time_ms", 1'031'000}, {"target", "gamma"}, {"done", true}}};
    const Incident last = incidents_in(all, {{3, "gamma"}}).back();
    EXPECT_TRUE(last.causes.contains(machine_down));
    EXPECT_EQ(last.follows_ms, -1);
}

TEST_F(Incidents, EventsThatWereFetchedBeforeTheLossHaveNotBrokenOff) {
    others_miss_the_third();
    EXPECT_EQ(only().unheard, Nodes{3});
    all[2].down = true;
    EXPECT_EQ(only().broken_off, Nodes{3});
}

TEST_F(Incidents, APauseThatHasCostNothingHidesNeitherAKillNorAStop) {
    add({3}, 990, "evidence", R"("saw":"pause","lasted_ms":6500)");
    add({3}, 992, "exit", R"("signal":9)");
    others_miss_the_third();
    EXPECT_TRUE(only().causes.contains(engine_killed));
    all[2].events.back().erase("signal");
    EXPECT_EQ(only().causes, Causes{orderly_stop});
}

TEST_F(Incidents, TheJournalsAreQuotedForTheirOwnIncidentByEachNodesClock) {
    others_miss_the_third();
    third_boots();
    const auto kernel = [&](int boot, int second, int priority, const char* text) {
        all[2].warnings.push_back(
            {{"time_ms", second * 1000}, {"boot_ms", boot * 1000}, {"priority", priority}, {"text", text}});
    };
    kernel(0, 300, 2, "long before");
    kernel(0, 980, 3, "out of memory");
    for (const char* text : {"trace 1", "trace 2", "trace 3"}) kernel(0, 981, 4, text);
    kernel(1280, 1281, 3, "of the next boot");
    for (const auto& [second, target, text] : {std::tuple(970, "gamma", "db failed there"),
                                               {971, "gamma", "db failed there"},
                                               {969, "guest", "a node in no ring"},
                                               {972, "beta", "another node"},
                                               {1400, "gamma", "a later time"}})
        all[1].warnings.push_back({{"time_ms", second * 1000}, {"target", target}, {"text", text}});
    for (auto* list : {&all[1].events, &all[1].warnings})
        for (Json& one : *list) one["time_ms"] = ms_of(one) + 3'600'000;
    const Incident one = incidents_in(all, {{2, "beta"}, {3, "gamma"}}).at(0);
    std::string texts;
    for (const Quote& quote : one.quotes) texts += quote.text + ";";
    EXPECT_EQ(texts, "db failed there;out of memory;trace 2;trace 3;");
    EXPECT_EQ(one.quotes.at(0).time_ms, 970'000);
    EXPECT_EQ(one.causes, any_cause());
}

TEST_F(Incidents, APauseWithTheClockStoppedIsAPause) {
    others_miss_the_third();
    add({3}, 992, "view", R"("left":[1,2])");
    EXPECT_EQ(only().causes, Causes{machine_paused});
}

TEST_F(Incidents, OneLinkOfTwoWithoutItsCarrierIsNotTheWholeCause) {
    saw({3}, 995, R"("silent":[1,2],"links":[0,1],"no_carrier":[1])");
    add({3}, 1000, "view", R"("left":[1,2])");
    others_miss_the_third();
    third_boots();
    EXPECT_EQ(only().causes, (Causes{carrier_lost, switch_down, firewall}));
}

TEST_F(Incidents, TheTimelineHasAFencingInPacemakersTimeZone) {
    others_miss_the_third();
    third_boots();
    const auto fenced_at = [&](const std::string& time) {
        const std::string event = R"(<fence_event action="off" target="gamma" status="success" completed=")" + time;
        all[1].fencings = *fencings_of("<pacemaker-result>" + event + "\"/></pacemaker-result>");
        return only();
    };
    EXPECT_EQ(std::ranges::count(fenced_at("1970-01-01 01:16:40.250 +01:00").timeline, 1'000'250, &Moment::time_ms), 1);
    EXPECT_EQ(std::ranges::count(fenced_at("1970-01-01 00:18:22Z").timeline, 1'102'000, &Moment::time_ms), 1);
}

TEST_F(Incidents, TheFencingOfANodeThatIsBackMayBeForItsAbsence) {
    others_miss_the_third();
    add({3}, 1001, "evidence", R"("saw":"pause","lasted_ms":9000)");
    add({3}, 1001, "view", R"("left":[1,2])");
    ring({1, 2, 3}, 1001);
    add({1, 2}, 1011, "view", R"("left":[3])");
    ring({1, 2}, 1011);
    third_boots();
    all[0].fencings = {{{"time_ms", 1'011'000}, {"target", "gamma"}, {"done", true}}};
    const std::vector<Incident> found = incidents_in(all, {{3, "gamma"}});
    ASSERT_EQ(found.size(), 2U);
    EXPECT_TRUE(found[0].causes == Causes{machine_paused} && !found[0].fencing);
    EXPECT_TRUE(found[1].causes == any_cause() && found[1].follows_ms == found[0].last_ms);
    all[0].fencings[0]["by_hand"] = true;
    EXPECT_EQ(incidents_in(all, {{3, "gamma"}}).at(1).follows_ms, -1);
}

TEST_F(Incidents, ANodeThatWakesBlamesNoPeerWhoseAnswerIsLate) {
    others_miss_the_third();
    add({3}, 1001, "evidence", R"("saw":"pause","lasted_ms":9000)");
    saw({3}, 1001, R"("unanswering":[1])");
    add({3}, 1001, "view", R"("left":[1,2])");
    ring({1, 2, 3}, 1001);
    EXPECT_EQ(only().nodes, Nodes{3});
    EXPECT_EQ(only().causes, Causes{machine_paused});
}

TEST_F(Incidents, TheWinnerOfAPairHasNotComeBackWhenItIsFencedSoonAfter) {
    all = {{.node = 1, .place = "", .events = {}}, {.node = 2, .place = "", .events = {}}};
    ring({1, 2}, 100);
    saw({1}, 995, R"("silent":[2])");
    saw({2}, 995, R"("silent":[1],"no_carrier":[0])");
    for (const std::int64_t node : {1, 2}) add({node}, 1000, "view", R"("left":[)" + std::to_string(3 - node) + "]");
    ring({1, 2}, 1020);
    add({2}, 1050, "view", R"("left":[1])");
    add({1}, 1070, "start", "", "motet");
    all[1].fencings = {{{"time_ms", 1'004'000}, {"target", "beta"}, {"done", true}},
                       {{"time_ms", 1'051'000}, {"target", "alpha"}, {"done", true}}};
    const std::vector<Incident> found = incidents_in(all, {{1, "alpha"}, {2, "beta"}});
    ASSERT_EQ(found.size(), 2U);
    EXPECT_TRUE(found[1].causes.contains(fenced_as_member));
}

TEST_F(Incidents, ThePauseOfAnotherNodeHidesNoPowerCut) {
    saw({3}, 991, R"("silent":[1])");
    add({1}, 992, "evidence", R"("saw":"pause","lasted_ms":6500)");
    others_miss_the_third();
    third_boots();
    EXPECT_TRUE(only().causes.contains(machine_down));
}

TEST_F(Incidents, AStopBesideAFailureIsStillAStop) {
    all.resize(1);
    saw({1}, 995, R"("silent":[2,3])");
    add({1}, 1000, "evidence", R"("saw":"stop","peers":[2])");
    add({1}, 1000, "view", R"("left":[2,3])");
    EXPECT_EQ(incidents_in(all, {}).at(0).causes, Causes{orderly_stop});
}

TEST_F(Incidents, NeitherAnEarlierPauseNorTheSpareLinkOfAnotherNodeHidesALostCarrier) {
    add({3}, 991, "evidence", R"("saw":"pause","lasted_ms":6500)");
    saw({3}, 995, R"("silent":[1,2],"links":[0,1],"no_carrier":[0,1])");
    saw({1}, 995, R"("silent":[3],"links":[0,1],"no_carrier":[1])");
    add({1, 2}, 1000, "view", R"("left":[3])");
    add({3}, 1000, "view", R"("left":[1,2])");
    third_boots();
    EXPECT_EQ(only().causes, (Causes{machine_paused, carrier_lost}));
}

TEST_F(Incidents, TwoNodesWithTwoCausesAreTwoIncidents) {
    add({2}, 999, "exit", R"("signal":9)");
    add({3}, 1001, "evidence", R"("saw":"pause","lasted_ms":9000)");
    add({3}, 1001, "view", R"("left":[1,2])");
    add({1}, 1000, "view", R"("left":[2,3])");
    const std::vector<Incident> found = incidents_in(all, {});
    ASSERT_EQ(found.size(), 2U);
    EXPECT_EQ(found[0].causes, Causes{engine_killed});
    EXPECT_EQ(found[1].causes, Causes{machine_paused});
}

TEST_F(Incidents, NoFieldOfAnyTypeOrSizeEndsTheProgram) {
    saw({3}, 995, R"("silent":[1,2],"late_ms":1)");
    others_miss_the_third();
    third_boots();
    const Json odd = Json::parse(R"([null,"x",-1,9223372036854775807,[],[0,"x"],{}])");
    for (History& history : all)
        for (Json& event : history.events)
            for (Json& field : event) {
                const Json before = field;
                for (const Json& value : odd) {
                    field = value;
                    for (const Incident& one : incidents_in(all, {})) EXPECT_FALSE(one.causes.empty() || one.nodes.empty());
                }
                field = before;
            }
}

}  // namespace
}  // namespace motet::ctl::incidents
