// The causes that motetctl why finds in what several nodes have recorded.
#include "tools/motetctl/view/why.h"

#include <gtest/gtest.h>

#include <regex>

#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

// As the releases 0.1 and 0.2 have stored it: without fields.
Json event(std::int64_t time_ms, const char* process, const char* kind, const char* text) {
    return events_of(Json{{"time_ms", time_ms}, {"process", process}, {"kind", kind}, {"text", text}}.dump() + "\n").at(0);
}

History here() {
    return {.node = 1,
            .place = "this node",
            .events = {event(1000, "motet", "start", "motet 0.1.0 starts as node 1, configuration f"),
                       event(400'000, "membership", "view", "ring 1.9: 3 members: 1 2 3; joined: 2 3"),
                       event(500'000, "membership", "view",
                             "1 left: 3 (last heard 1043 ms before); the token was last here 7 ms before"),
                       event(500'010, "membership", "view", "ring 1.d: 2 members: 1 2; joined: none"),
                       event(500'015, "quorum", "quorum", "quorate: 2 of 3 votes present, 2 needed")}};
}

std::string in_full(const std::vector<History>& all, const Names& names = {}, Present present = {}) {
    present.verbose = true;
    return explain(all, names, present);
}

// Wherever its lines are broken.
bool has(const std::string& where, const char* what) {
    const auto words = [](const std::string& text) { return std::regex_replace(text, std::regex("\\s+"), " "); };
    return words(where).find(words(what)) != std::string::npos;
}

TEST(MotetctlWhy, NamesWhoLeftAndWhatWasLastHeard) {
    const std::string text = in_full({here()});
    EXPECT_TRUE(has(text, "Ring 1.d has the members 1 2.")) << text;
    EXPECT_TRUE(has(text, "3 (last heard 1043 ms before)")) << text;
    EXPECT_TRUE(has(text, "The events of node 3 would tell more")) << text;
    EXPECT_TRUE(has(text, "has been quorate since")) << text;
    EXPECT_TRUE(has(text, "The decision followed the change of the ring above.")) << text;
    EXPECT_TRUE(has(text, "no disconnected client has been recorded")) << text;
}

TEST(MotetctlWhy, BeginsWithTheNewestIncidentAndTheQuickestCheck) {
    History history = here();
    history.has_pacemaker = true;
    history.events.push_back(event(600'000, "membership", "view", "ring 1.11: 3 members: 1 2 3; joined: 3"));
    history.events.push_back(event(900'000, "membership", "view", "1 left: 2 (last heard 1043 ms before)"));
    const std::string text = in_full({history, {.node = 2, .place = "b", .events = {}, .silent = true}});
    EXPECT_TRUE(has(text.substr(0, text.find('\n')), "node 2 was away")) << text;
    EXPECT_TRUE(has(text, "Cause not known yet") && !has(text, "carrier-lost")) << text;
    EXPECT_LT(text.find("`journalctl -u pacemaker -g 'will be fenced'`"), text.find("cannot be fetched")) << text;
    EXPECT_FALSE(has(in_full({here()}), "acemaker"));
}

TEST(MotetctlWhy, AdvisesAllOnlyForANodeThatItWouldAsk) {
    const std::string text = in_full({here()}, {{1, "alpha"}, {2, "beta"}});
    EXPECT_TRUE(has(text, "no longer in the nodelist")) << text;
    EXPECT_FALSE(has(text, "--all")) << text;
    EXPECT_TRUE(has(in_full({here()}, {{1, "alpha"}, {2, "beta"}, {3, ""}}), "with `--all` over ssh"));
}

TEST(MotetctlWhy, RestartsAndTheClosingLinesComeOnRequest) {
    History history = here();
    history.events[2]["announced"] = true;
    EXPECT_TRUE(has(explain({history}), "orderly-stop")) << "it is still away";
    history.events.push_back(event(600'000, "membership", "view", "ring 1.11: 3 members: 1 2 3; joined: 3"));
    const std::string text = explain({history});
    EXPECT_TRUE(has(text, "no member went missing, but for 1 orderly restart")) << text;
    EXPECT_FALSE(has(text, "orderly-stop") || has(text, "The ring") || has(text, "quorate") || has(text, "Clients"))
        << text;
    EXPECT_TRUE(has(in_full({history}), "orderly-stop"));
    history.fencings = {{{"time_ms", 501'000}, {"target", "gamma"}, {"done", true}}};
    EXPECT_TRUE(has(explain({history}, {{3, "gamma"}}), "The node was then fenced."));
    EXPECT_TRUE(has(explain({history}, {}, {.quorum = {{"quorate", false}, {"why", "too few"}}}), "Now: too few"));
}

TEST(MotetctlWhy, AdvisesASecondLinkOnlyToThoseWithOne) {
    const auto with_links = [](const Json& links, bool one_was_down = false) {
        std::vector<History> all;
        for (const int node : {1, 2, 3}) {
            const Json others = node == 3 ? Json{1, 2} : Json{3};
            all.push_back({.node = node, .place = "", .events = {}});
            all.back().events = {
                {{"time_ms", 1000}, {"kind", "view"}, {"ring", "1"}, {"members", {1, 2, 3}}, {"timeout_ms", 8000}},
                {{"time_ms", 90'000},
                 {"saw", "network"},
                 {"silent", others},
                 {"links", links},
                 {"no_carrier", node == 3 ? links : Json::array()}},
                {{"time_ms", 95'000}, {"kind", "view"}, {"left", others}}};
        }
        if (one_was_down) all.back().events[1]["down_before"] = {1};
        return explain(all);
    };
    EXPECT_TRUE(has(with_links(Json::array({0})), "A second link"));
    const std::string late = with_links(Json::array({0}), true);
    EXPECT_TRUE(has(late, "Another link had failed earlier") && !has(late, "second link")) << late;
    const std::string text = with_links({0, 1});
    EXPECT_TRUE(has(text, "carrier-lost") && has(text, "The 2 links have failed together") && !has(text, "second link"))
        << text;
}

TEST(MotetctlWhy, TellsADecisionBeforeTheRingFromOneAfterIt) {
    History history = here();
    history.events.push_back(event(501'000, "membership", "view", "ring 1.11: 3 members: 1 2 3; joined: 3"));
    const std::string text = in_full({history});
    EXPECT_TRUE(has(text, "The decision came shortly before the change of the ring above.")) << text;
}

TEST(MotetctlWhy, GoesByFieldsWhateverTheTextsSay) {
    const std::string text = in_full({{.node = 1, .place = "", .events = events_of(R"({"events":[
        {"time_ms":5,"kind":"view","text":"reworded","ring":"1.9","members":[1,2,3,4],"joined":[]},
        {"time_ms":10,"kind":"view","text":"ring 9.9: 1 members: 9; joined: 9","left":[3,4],"silent_ms":[70,-1],"announced":false},
        {"time_ms":20,"kind":"view","text":"reworded","ring":"1.d","members":[1,2],"joined":[2]},
        {"time_ms":30,"kind":"quorum","text":"quorate: reworded","quorate":false,"reason":"2 of 4 votes"}]})")}});
    for (const char* part : {"Ring 1.d has the members 1 2.", "nodes 3 and 4 were away", "New in it: node 2.",
                             "has NOT been quorate", ": 2 of 4 votes."})
        EXPECT_TRUE(has(text, part)) << part << " in " << text;
}

TEST(MotetctlWhy, FindsTheCauseOnTheNodeThatLeft) {
    const auto with = [](std::vector<Json> events) {
        events.insert(events.begin(), {event(100'000, "membership", "exit", "long ago"), here().events[1]});
        return in_full({here(), {.node = 3, .place = "c", .events = events}});
    };
    std::string text = with({event(499'000, "membership", "exit", "killed by signal 9")});
    EXPECT_TRUE(has(text, "Cause     engine-killed") && has(text, "membership: killed by signal 9")) << text;
    EXPECT_FALSE(has(text, "long ago")) << text;
    text = with({event(501'000, "membership", "log", "this process was not scheduled for 8329 ms, of the 3650 ms"),
                 event(501'100, "membership", "view", "2 left: 1 (never heard), 2 (never heard)")});
    EXPECT_TRUE(has(text, "Cause     machine-paused") && has(text, "not scheduled for 8.3 s")) << text;
    text = with({event(800'000, "motet", "start", "motet 0.1.0 starts as node 3, configuration f")});
    EXPECT_TRUE(has(text, "machine-down") && has(text, "Node 3 recorded no stop")) << text;
}

TEST(MotetctlWhy, NamesNodesAndThoseThatDoNotAnswer) {
    const std::string text = in_full({here(), {.node = 3, .place = "c", .events = {}, .silent = true}}, {{3, "gamma"}});
    EXPECT_TRUE(has(text, "node 3 (gamma) was away")) << text;
    EXPECT_TRUE(has(text, "cannot be fetched now")) << text;
    History w = here();
    w.events[2] =
        event(500'000, "membership", "view", "1 left: 3 (last heard 3 ms before); a leave was announced 2 ms before");
    EXPECT_TRUE(has(in_full({w}), "Cause     orderly-stop")) << in_full({w});
    w = here();
    w.events.insert(w.events.begin() + 2,
                    event(499'998, "membership", "view", "membership of node 3 has ended: its machine refuses its port"));
    EXPECT_TRUE(has(in_full({w}), "its machine refuses its port")) << in_full({w});
    w.events[2] = event(499'998, "membership", "view", "node 3 has stepped aside");
    EXPECT_TRUE(has(in_full({w}), "Node 3 stepped aside")) << in_full({w});
}

TEST(MotetctlWhy, NobodyWaitsForARemovedNode) {
    const std::string removed = in_full({here()}, {{1, "a"}, {2, "b"}});
    EXPECT_TRUE(has(removed, "node 3 left, and is no longer in the nodelist.\n")) << removed;
    EXPECT_FALSE(has(removed, "no end recorded")) << removed;
    EXPECT_TRUE(has(in_full({here()}, {{1, "a"}, {2, "b"}, {3, ""}}), "node 3 was away, with no end recorded"));
    EXPECT_TRUE(has(in_full({here()}), "node 3 was away, with no end recorded"));
}

TEST(MotetctlWhy, NamesWhoIsNewInTheRing) {
    History w = here();
    w.events.push_back(event(600'000, "membership", "view", "ring 1.11: 3 members: 1 2 3; joined: 3"));
    const std::string text = in_full({w});
    EXPECT_TRUE(has(text, "New in it: node 3.")) << text;
}

TEST(MotetctlWhy, TellsWhoWasAwayAfterAllAreBack) {
    History w = here();
    w.events.push_back(event(800'010, "membership", "view", "ring 1.11: 3 members: 1 2 3; joined: 3"));
    const std::string text = in_full({w}, {{3, "gamma"}});
    EXPECT_TRUE(has(text, "node 3 (gamma) was away for 5 min.\n")) << text;
    EXPECT_TRUE(has(in_full({w}, {}, {.time_ms = 8'000'000, .hours = 1}), "In the last 1 hour: no member went missing."));
}

TEST(MotetctlWhy, QuorumDatesFromItsChangeAndEndsWithTheRun) {
    History w = here();
    w.events.push_back(event(600'000, "quorum", "quorum", "quorate: repeated by a new worker"));
    EXPECT_FALSE(has(in_full({w}), "repeated"));
    EXPECT_FALSE(has(in_full({w}, {}, {.down = true}), "has been quorate"));
    w.events.push_back(event(700'000, "motet", "start", "motet 0.1.0 starts as node 1, configuration f"));
    EXPECT_TRUE(has(in_full({w}), "has NOT been quorate") && has(in_full({w}), "No stop was recorded")) << in_full({w});
}

TEST(MotetctlWhy, AWarningOfAStartIsNoSignOfACrash) {
    History w = here();
    w.events.clear();
    const auto start = [&](std::int64_t time_ms) {
        w.events.push_back(event(time_ms, "motet", "log", "not enforced here: namespaces"));
        w.events.push_back(event(time_ms, "motet", "start", "motet 0.4.0 starts as node 1, configuration f"));
    };
    start(100'000);
    EXPECT_FALSE(has(in_full({w}), "was down")) << in_full({w});
    w.events.push_back(event(200'000, "motet", "stop", "stopped, exit code 0"));
    start(230'000);
    EXPECT_TRUE(has(in_full({w}), "Motet was down here for 30 s")) << in_full({w});
}

TEST(MotetctlWhy, TellsOfADisconnectedClient) {
    History w = here();
    w.events.push_back(
        event(700'000, "cpg", "client", "connection 4 of process 77 is cut off: it does not read its events"));
    EXPECT_TRUE(has(in_full({w}), "connection 4 of process 77 is cut off"));
}

TEST(MotetctlWhy, NothingRecordedIsSaidSo) {
    EXPECT_TRUE(has(in_full({History{}}), "no change has been recorded here"));
    EXPECT_EQ(in_full({}), "");
}

TEST(MotetctlWhy, ReadsBothFormsOfEvents) {
    EXPECT_EQ(events_of("{\"kind\":\"a\"}\nrubbish\n[1]\n{\"kind\":\"b\"}\n").size(), 2U);
    EXPECT_EQ(events_of(R"({"schema":1,"events":[{"kind":"a"},7,{"kind":"b"}]})").size(), 2U);
    EXPECT_TRUE(events_of("\xff\xfe rubbish").empty());
}

TEST(MotetctlAskOthers, OnlyNamesAndAddressesReachSsh) {
    for (const char* good : {"192.0.2.1", "fd00::1", "fe80::1%eth0", "node-1.example.org"})
        EXPECT_TRUE(is_host(good)) << good;
    for (const char* bad : {"", "-oProxyCommand=x", "a b", "a;b", "$(a)", "a/b", "a\nb"}) EXPECT_FALSE(is_host(bad)) << bad;
    EXPECT_NE(over_ssh("-x", "agent", false).words[0], "ssh");
}

}  // namespace
}  // namespace motet::ctl
