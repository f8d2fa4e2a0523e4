// A reload is one decision of the whole ring.
#include "tests/unit/workers/confdb/cfg_ring.h"
#include "workers/confdb/cfg_settings.h"

namespace motet::test {
namespace {

using client::Request;
using Flags = std::vector<std::string>;

TEST(CfgReload, AllNodesSwitchAndTheAskerHearsOk) {
    CfgRing ring(3);
    ring[2].request(1, Request::reload);
    EXPECT_EQ(ring[2].code(1), Code{});
    ring.run();
    EXPECT_EQ(ring[2].code(1), Code::ok);
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_TRUE(ring[id].did(Operation::commit));
        EXPECT_EQ(ring[id].flags, (Flags{"begins", "ok"}));
        EXPECT_STREQ(ring[id].core.status_json().find("\"none\"") != std::string::npos ? "none" : "busy", "none");
    }
}

TEST(CfgReload, OneBadFileStopsAllAndItsReasonIsToldEverywhere) {
    CfgRing ring(3);
    ring[3].found = {.good = false, .rekeyed = false, .moved = false, .key_check = 0, .text = "motet.yaml:4:3: totem.token: too small", .nodes = {}};
    ring[1].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_FALSE(ring[id].did(Operation::commit));
        EXPECT_TRUE(ring[id].did(Operation::discard));
        EXPECT_TRUE(ring[id].said("node 3: motet.yaml:4:3"));
        EXPECT_EQ(ring[id].flags, (Flags{"begins", "refused"}));
    }
}

TEST(CfgReload, FilesThatDisagreeStopAllAndTheSettingIsNamed) {
    CfgRing ring(3);
    ring[2].found.text = "totem.token=5000\n";
    ring[1].request(1, Request::reload);
    ring.run();
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_FALSE(ring[id].did(Operation::commit));
        EXPECT_TRUE(ring[id].said("totem.token is 3000 on node 1 and 5000 on node 2")) << id;
    }
}

TEST(CfgReload, AMemberMissingInTheNewNodelistStopsIt) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.nodes = {1, 2};
    ring[1].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    EXPECT_TRUE(ring[2].said("node 3 is a member of the ring and not in the new nodelist; stop that node first"));
}

TEST(CfgReload, ANewKeyIsSentWithOnlyAfterAllHaveItAndTheOldForgottenAfterAllSendWithTheNew) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true;
    ring[1].request(1, Request::reload);
    // Step by step: nobody may switch while somebody has not applied, or forget while somebody has not switched.
    for (int i = 0; i < 100 && (!ring.bus.empty() || i < 50); ++i) {
        bool all_applied = true, all_switched = true;
        for (NodeId id = 1; id <= 3; ++id) {
            all_applied &= ring[id].did(Operation::commit);
            all_switched &= ring[id].did(Operation::switch_key);
        }
        for (NodeId id = 1; id <= 3; ++id) {
            if (ring[id].did(Operation::switch_key)) {
                EXPECT_TRUE(all_applied);
            }
            if (ring[id].did(Operation::forget_key)) {
                EXPECT_TRUE(all_switched);
            }
        }
        if (!ring.bus.empty()) {
            const auto [from, message] = std::move(ring.bus.front());
            ring.bus.pop_front();
            for (NodeId id = 1; id <= 3; ++id) ring[id].core.on_message(from, message, false, ring[id].out());
        } else {
            for (NodeId id = 1; id <= 3; ++id) {
                if (ring[id].pending.empty()) continue;
                const Operated o = ring[id].pending.front();
                ring[id].pending.pop_front();
                if (o.what == Operation::prepare) ring[id].core.on_prepared(o.number, ring[id].found, ring[id].out());
                if (o.what == Operation::commit) ring[id].core.on_applied(o.number, true, {}, ring[id].out());
                break;
            }
        }
    }
    for (NodeId id = 1; id <= 3; ++id) EXPECT_TRUE(ring[id].did(Operation::forget_key));
    EXPECT_EQ(ring[1].code(1), Code::ok);
}

// Goal: a key change ends in one direction. Method: after the decision one member never reports; the others have the new key in their files.
TEST(CfgReload, AMemberThatNeverConfirmsDoesNotLeaveAKeyChangeHalfDone) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true, ring[id].found.key_check = 5;
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    ASSERT_FALSE(ring[3].pending.empty());
    ring[3].core.on_prepared(ring[3].pending.front().number, ring[3].found, ring[3].out());
    ring[3].pending.clear();
    ring.run();   // all agree; what node 3's daemon says to `commit` is lost
    for (NodeId id = 1; id <= 3; ++id) EXPECT_FALSE(ring[id].did(Operation::switch_key)) << id;
    for (int i = 0; i < 40; ++i) ring.tick(1000), ring.run();
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_TRUE(ring[id].did(Operation::switch_key) && ring[id].did(Operation::forget_key)) << id;
        EXPECT_TRUE(ring[id].said("node 3 has not reported that it has the new key")) << id;
    }
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
    ring[3].daemon_answers = true;
    ring[3].pending.clear();
    ring[2].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[2].code(1), Code::ok) << "the next key change works";
}

TEST(CfgReload, AMemberThatWasAwayInTheMiddleOfAKeyChangeEndsItWhenItIsBack) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true, ring[id].found.key_check = 5;
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    ring[3].core.on_prepared(ring[3].pending.front().number, ring[3].found, ring[3].out());
    ring[3].pending.clear();
    ring.run();
    ring.form({1, 2});   // they end it without node 3, which is in no ring meanwhile
    ring.run();
    EXPECT_TRUE(ring[1].did(Operation::forget_key) && ring[2].did(Operation::forget_key));
    ring[3].daemon_answers = true;
    const std::vector<NodeId> all{1, 2, 3}, alone{3};
    ring.form(all);
    ring[3].core.on_ring(all, alone, ring[3].out());
    ring[3].core.on_complete(true, ring[3].out());
    const auto commit = std::find_if(ring[3].operations.begin(), ring[3].operations.end(), [](const auto& o) { return o.what == Operation::commit; });
    ASSERT_NE(commit, ring[3].operations.end());
    ring[3].core.on_applied(commit->number, true, {}, ring[3].out());
    ring.run();
    EXPECT_TRUE(ring[3].did(Operation::switch_key) && ring[3].did(Operation::forget_key)) << "without waiting for the others";
}

// Two rings have each decided on the new key and become one before their daemons have it. Nobody may use it alone.
TEST(CfgReload, RingsThatMergeInTheMiddleOfAKeyChangeEndItTogether) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true, ring[id].found.key_check = 5, ring[id].daemon_commits = false;
    ring.form({1, 2});
    ring[2].request(1, Request::reload);
    ring.run();
    ring.form({3});
    ring[3].request(1, Request::reload);
    ring.run();
    for (NodeId id = 1; id <= 3; ++id) ASSERT_TRUE(ring[id].did(Operation::commit)) << id;
    ring.merge({{1, 2}, {3}});
    for (const NodeId id : {3, 1, 2}) {
        ring.run();
        for (NodeId each = 1; each <= 3; ++each) EXPECT_FALSE(ring[each].did(Operation::switch_key)) << each << " before " << id << " has the key";
        ring[id].daemon_commits = true;
        ring[id].found.rekeyed = false;   // what the file has is in force from now on
    }
    ring.run();
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_EQ(ring[id].count(Operation::switch_key), 1) << id;
        EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
    }
    EXPECT_EQ(ring[2].code(1), Code::ok);
    EXPECT_EQ(ring[3].code(1), Code::ok);
}

// As above, but one of the newcomers has no new key in its file: the others wait for it, and then go on without it.
TEST(CfgReload, ANewcomerWithoutTheNewKeyDelaysItAndIsNamed) {
    CfgRing ring(3);
    for (const NodeId id : {1, 2}) ring[id].found.rekeyed = true, ring[id].found.key_check = 5, ring[id].daemon_commits = false;
    ring.form({1, 2});
    ring[1].request(1, Request::reload);
    ring.run();
    ring.merge({{1, 2}, {3}});
    for (const NodeId id : {1, 2}) ring[id].found.rekeyed = false, ring[id].daemon_commits = true;
    ring.run();
    EXPECT_TRUE(ring[3].said("only some nodes have a new key"));
    for (NodeId id = 1; id <= 3; ++id) EXPECT_FALSE(ring[id].did(Operation::switch_key)) << id;
    for (int i = 0; i < 40; ++i) ring.tick(1000), ring.run();
    for (const NodeId id : {1, 2}) {
        EXPECT_TRUE(ring[id].said("node 3 has not reported that it has the new key")) << id;
        EXPECT_EQ(ring[id].count(Operation::switch_key), 1) << id;
        EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
    }
    EXPECT_FALSE(ring[3].did(Operation::commit));
    EXPECT_EQ(ring[1].code(1), Code::failed_operation);
}

// The worker is replaced while its ring is asked again and its daemon still carries out the first decision.
TEST(CfgReload, ASuccessorKnowsThatAKeyWasDecidedOn) {
    CfgRing ring(2);
    for (const NodeId id : {1, 2}) {
        ring[id].found.rekeyed = true, ring[id].found.key_check = 5, ring[id].daemon_commits = false;
        ring.form({id});
        ring[id].request(1, Request::reload);
        ring.run();
    }
    ring.merge({{1}, {2}});
    ring.run();
    const Bytes state = saved(ring[1].core);
    config::TotemSettings settings;
    for (NodeId id = 1; id <= 2; ++id) settings.nodes.push_back({.id = id, .name = "", .addresses = {"127.0.0." + std::to_string(id)}, .votes = 1});
    std::deque<std::pair<NodeId, Bytes>> bus;
    CfgNode successor(1, settings, bus);
    ASSERT_TRUE(load(state, successor.core));
    successor.core.on_applied(ring[1].pending.front().number, true, {}, successor.out());
    ASSERT_EQ(successor.operations.size(), 1u);
    ASSERT_EQ(successor.operations[0].what, Operation::prepare);
    successor.found = {.good = true, .rekeyed = false, .moved = false, .key_check = 9, .text = {}, .nodes = {1, 2}};
    successor.core.on_prepared(successor.operations[0].number, successor.found, successor.out());
    ASSERT_EQ(bus.size(), 1u);
    const auto vote = wire::cfg::decode_reload_message(bus[0].second, false);
    ASSERT_TRUE(vote);
    EXPECT_TRUE(vote->good && vote->rekeyed);
    EXPECT_EQ(vote->key_check, 5u);
}

// Two nodes ask at once. When the ring changes, one question is open and the other is lost.
TEST(CfgReload, AQuestionThatIsLostWithTheRingIsAskedAgain) {
    CfgRing ring(3);
    ring[2].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring[3].request(1, Request::reload);
    ASSERT_EQ(ring.bus.size(), 2u);
    ring.bus.pop_back();
    ring.run();
    ring[2].daemon_answers = true;
    ring.form({2, 3});
    ring.run();
    EXPECT_EQ(ring[3].code(1), Code::ok);
}

// One part uses the new key already, the other only accepts it: that one follows, and what it had asked for is not needed any more.
TEST(CfgReload, WhoMeetsNodesThatUseTheNewKeyUsesItToo) {
    for (const bool last : {false, true}) {
        CfgRing ring(3);
        for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true, ring[id].found.key_check = 5;
        ring.form({3});
        ring[3].daemon_commits = false;
        ring[3].request(1, Request::reload);
        ring.run();
        ring.form({1, 2});
        ring[1].request(1, Request::reload);
        ring.run([&] { return ring[2].did(Operation::switch_key); });
        ASSERT_EQ(ring.bus.size(), 2u);
        const auto late = ring.bus.back();
        ring.bus.pop_back();
        ring.run();   // node 2 waits for its own word, node 1 for that of node 2
        ring.merge({{1, 2}, {3}});
        ring[3].core.on_applied(ring[3].pending.front().number, true, {}, ring[3].out());
        ring[3].pending.clear();
        ring[3].daemon_commits = true;
        for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = false;
        last ? ring.bus.push_back(late) : ring.bus.push_front(late);
        if (last) {
            ring.run([&] { return ring[1].did(Operation::forget_key) || ring[2].did(Operation::forget_key); });
            EXPECT_TRUE(ring[3].did(Operation::switch_key));
        }
        ring.run();
        for (NodeId id = 1; id <= 3; ++id) {
            EXPECT_EQ(ring[id].count(Operation::switch_key), 1) << id;
            EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
            EXPECT_FALSE(ring[id].said("refused")) << id;
            EXPECT_STREQ(ring[id].core.status_json().find("\"none\"") != std::string::npos ? "none" : "busy", "none") << id;
        }
        EXPECT_EQ(ring[3].code(1), Code::ok);
        ring[2].request(2, Request::reload);
        ring.run();
        EXPECT_EQ(ring[2].code(2), Code::ok) << "the next one works";
    }
}

// Node 4 was alone for a moment and uses the new key already. When it is back, node 2 still sends with the old one.
TEST(CfgReload, TheOldKeyIsKeptUntilTheLastNodeOfTheRingSendsWithTheNew) {
    CfgRing ring(4);
    for (NodeId id = 1; id <= 4; ++id) {
        ring[id].found = {.good = true, .rekeyed = true, .moved = false, .key_check = 5, .text = {}, .nodes = {1, 2, 3, 4}};
        ring[id].daemon_commits = false;
    }
    ring[4].request(1, Request::reload);
    ring.run();
    const auto commits = [&ring](NodeId id) { ring[id].daemon_commits = true, ring[id].found.rekeyed = false; };
    ring.form({1, 2, 3});
    ring.form({4});
    commits(4);
    ring.run([&] { return ring[4].did(Operation::switch_key); });
    ring.merge({{1, 2, 3}, {4}});
    commits(1);
    commits(3);
    ring.run();
    EXPECT_TRUE(ring[1].did(Operation::switch_key) && ring[3].did(Operation::switch_key)) << "all accept it";
    for (NodeId id = 1; id <= 4; ++id) EXPECT_FALSE(ring[id].did(Operation::forget_key)) << id;
    commits(2);
    ring.run();
    for (NodeId id = 1; id <= 4; ++id) {
        EXPECT_EQ(ring[id].count(Operation::switch_key), 1) << id;
        EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
    }
    EXPECT_EQ(ring[4].code(1), Code::ok);
}

// In the next ring there may be nodes that do not have the new key.
TEST(CfgReload, AWordFromTheEndOfARingBringsNoKeyIntoUse) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = true, ring[id].found.key_check = 5, ring[id].daemon_commits = false;
    ring[1].request(1, Request::reload);
    ring.run();
    Bytes switched;
    wire::cfg::encode_reload_message({.step = wire::cfg::ReloadStep::switched, .asker = 1, .number = 1, .good = true, .key_check = 5, .text = {}}, switched);
    ring[1].core.on_sync_started();
    ring[1].core.on_message(3, switched, false, ring[1].out());
    ring[1].daemon_commits = true;
    ring.run();
    EXPECT_TRUE(ring[1].pending.empty());
    EXPECT_FALSE(ring[1].did(Operation::switch_key));
}

TEST(CfgReload, NobodyWaitsForCorosyncNodesThatJoinBeforeTheOldKeyIsForgotten) {
    CfgRing ring(3);
    for (const NodeId id : {1, 2}) ring[id].found = {.good = true, .rekeyed = true, .moved = false, .key_check = 5, .text = {}, .nodes = {1, 2}};
    ring.form({1, 2});
    ring[1].request(1, Request::reload);
    ring.run([&] { return ring[1].did(Operation::switch_key) && ring[2].did(Operation::switch_key); });
    const std::vector<NodeId> all{1, 2, 3}, continuing{1, 2};
    for (const NodeId id : continuing) {
        ring[id].core.on_sync_started();
        ring[id].core.on_ring(all, continuing, ring[id].out());
    }
    for (const NodeId id : continuing) ring[id].core.on_complete(false, ring[id].out());
    ring.run();
    for (const NodeId id : continuing) EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
}

TEST(CfgReload, ANodeThatIsBusyWithAnotherSaysSoAtOnce) {
    CfgRing ring(3);
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    Bytes prepare;
    wire::cfg::encode_reload_message({.step = wire::cfg::ReloadStep::prepare, .asker = 2, .number = 77, .text = {}}, prepare);
    ring[3].core.on_message(2, prepare, false, ring[3].out());
    ASSERT_EQ(ring.bus.size(), 1u);
    const auto vote = wire::cfg::decode_reload_message(ring.bus.front().second, false);
    ASSERT_TRUE(vote);
    EXPECT_EQ(vote->step, wire::cfg::ReloadStep::vote);
    EXPECT_EQ(vote->number, 77u);
    EXPECT_FALSE(vote->good);
    EXPECT_EQ(vote->text, "another reload is under way there; reload again when that reload has ended") << "other nodes know it by these words";
}

TEST(CfgReload, IsRepeatedIfANodeWasBusy) {
    const char* busy = "another reload is under way there; reload again when that reload has ended";
    CfgRing ring(3);
    const cfg::Prepared good = std::exchange(ring[3].found, {.good = false, .text = busy, .nodes = {}});
    ring[1].request(1, Request::reload);
    ring.run();
    ring[3].found = good;
    ring.pass(4000);
    EXPECT_EQ(ring[1].code(1), Code::ok);
}

TEST(CfgReload, AKeyThatOnlySomeHaveStopsAll) {
    CfgRing ring(2);
    ring[1].found.rekeyed = true;
    ring[1].request(1, Request::reload);
    ring.pass(4000);
    EXPECT_FALSE(ring[1].did(Operation::commit) || ring[2].did(Operation::commit));
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
}

// All have a new key, but not all the same one: the ring would fall apart at the switch.
TEST(CfgReload, KeysThatDifferStopAllAndWhoHasWhichIsTold) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) {
        ring[id].found.rekeyed = true;
        ring[id].found.key_check = id == 3 ? 77 : 5;
    }
    ring[1].request(1, Request::reload);
    ring.pass(4000);
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_FALSE(ring[id].did(Operation::commit));
        EXPECT_TRUE(ring[id].said("the new key is not the same everywhere: node 1, 2 has one, node 3 another")) << id;
    }
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.key_check = id;
    ring[1].request(1, Request::reload);
    ring.pass(4000);
    EXPECT_TRUE(ring[2].said("node 1 has one, node 2 another, node 3 another; put")) << "none like another";
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.key_check = 5;
    ring[1].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::ok);
    for (NodeId id = 1; id <= 3; ++id) EXPECT_TRUE(ring[id].did(Operation::forget_key)) << id;
}

TEST(CfgReload, ARingChangeBeforeTheDecisionDiscardsAndAsksAgain) {
    CfgRing ring(3);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.nodes = {1, 2, 3};
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    EXPECT_FALSE(ring[1].did(Operation::commit));
    ring.form({1, 2});
    ring.run();
    EXPECT_TRUE(ring[1].did(Operation::commit) && ring[2].did(Operation::commit));
    EXPECT_EQ(ring[1].code(1), Code::ok);
}

TEST(CfgReload, ANodeThatDoesNotAnswerEndsItForAllAfterTheTimeLimit) {
    CfgRing ring(3);
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    ring.tick(0);
    ring.tick(70'001);
    ring.run();
    for (NodeId id = 1; id <= 3; ++id) EXPECT_TRUE(ring[id].said("no answer in time from node 3")) << id;
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    // Its late answer changes nothing, and the next reload works.
    ring[3].daemon_answers = true;
    ring.run();
    ring[2].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[2].code(1), Code::ok);
}

TEST(CfgReload, AmongCorosyncNodesEachReloadsForItselfAndSpeaksItsMessagesOnly) {
    CfgRing ring(2, false);
    ring[2].found = {.good = false, .rekeyed = false, .moved = false, .key_check = 0, .text = "broken", .nodes = {}};
    ring[1].request(1, Request::reload);
    ASSERT_EQ(ring.bus.size(), 1u);
    EXPECT_TRUE(wire::cfg::decode_reload(ring.bus[0].second, false));
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::ok);
    EXPECT_TRUE(ring[1].did(Operation::commit));
    EXPECT_FALSE(ring[2].did(Operation::commit));
    EXPECT_EQ(ring[2].flags, (Flags{"begins", "refused"}));
}

TEST(CfgReload, AmongCorosyncNodesANewKeyGoesThroughBothPhasesOfOurOwn) {
    CfgRing ring(2, false);
    ring[1].found.rekeyed = true;
    Bytes reload;
    wire::cfg::encode_reload({{9, 0}}, reload);
    ring.bus.emplace_back(2, reload);
    ring.run();
    EXPECT_TRUE(ring[1].did(Operation::switch_key) && ring[1].did(Operation::forget_key));
    EXPECT_FALSE(ring[2].did(Operation::switch_key));
}

// They read their file in the order of messages and have forgotten the old key when ours has been read.
TEST(CfgReload, AmongCorosyncNodesANewKeyIsSentWithAsSoonAsItIsThere) {
    CfgRing ring(2, false);
    CfgNode& ours = ring[1];
    ours.found.rekeyed = true;
    ours.daemon_answers = false;
    Bytes reload;
    wire::cfg::encode_reload({{9, 0}}, reload);
    ring.bus.emplace_back(2, reload);
    ring.run();
    ASSERT_FALSE(ours.operations.empty());
    const std::uint64_t number = ours.operations.back().number;
    ours.core.on_prepared(number, ours.found, ours.out());
    EXPECT_FALSE(ours.did(Operation::switch_key)) << "it is not there yet";
    ours.core.on_applied(number, true, {}, ours.out());
    EXPECT_TRUE(ours.did(Operation::switch_key)) << "before any message has come back";
    EXPECT_FALSE(ours.did(Operation::forget_key));
    ring.run();
    EXPECT_TRUE(ours.did(Operation::forget_key));
}

TEST(CfgReload, AmongCorosyncNodesAMovedAddressIsRefusedAsTheyDo) {
    CfgRing ring(2, false);
    ring[1].found.moved = true;
    ring[1].request(1, Request::reload);
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    EXPECT_FALSE(ring[1].did(Operation::commit));
}

TEST(CfgReload, ASignalReloadsAsAClientDoes) {
    CfgRing ring(2);
    ring[1].core.on_reload_wanted(ring[1].out());
    ring.run();
    EXPECT_TRUE(ring[1].did(Operation::commit) && ring[2].did(Operation::commit));
}

TEST(CfgReload, VotesOfOutsidersAndForOtherQuestionsCountNothing) {
    CfgRing ring(3);
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring.run();
    for (const NodeId from : {NodeId{3}, NodeId{77}}) {
        Bytes vote;
        wire::cfg::encode_reload_message({.step = wire::cfg::ReloadStep::vote, .asker = from == 3 ? NodeId{2} : NodeId{1}, .number = 4711, .good = true, .text = {}}, vote);
        ring.bus.emplace_back(from, vote);
    }
    ring.run();
    EXPECT_FALSE(ring[1].did(Operation::commit));
}

// Goal: a successor goes on where a worker died. Method: in the middle of a question and of a shutdown, the state moves to a
// fresh core, which ends both.
TEST(CfgReload, ASuccessorFinishesWhatWasUnderWay) {
    CfgRing ring(3);
    ring[1].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring[1].request(7, Request::track_start);
    ring[1].request_with(2, Request::try_shutdown, std::uint32_t{0});
    ring.run();
    const Bytes state = saved(ring[1].core);
    config::TotemSettings settings;
    for (NodeId id = 1; id <= 3; ++id) settings.nodes.push_back({.id = id, .name = "", .addresses = {"127.0.0." + std::to_string(id)}, .votes = 1});
    std::deque<std::pair<NodeId, Bytes>> bus;
    CfgNode successor(1, settings, bus);
    ASSERT_TRUE(load(state, successor.core));
    EXPECT_EQ(saved(successor.core), state);
    successor.core.on_prepared(1, successor.found, successor.out());
    ASSERT_EQ(bus.size(), 1u);
    EXPECT_TRUE(wire::cfg::decode_reload_message(bus[0].second, false)->good);
    successor.request_with(7, Request::reply_shutdown, std::uint32_t{1});
    EXPECT_EQ(successor.code(2), Code::ok);
    for (std::size_t cut = 0; cut < state.size(); ++cut) {
        CfgNode broken(1, settings, bus);
        EXPECT_FALSE(load(ByteView(state).first(cut), broken.core)) << cut;
    }
}

TEST(CfgReload, DifferencesAreNamedWhereverTheyAre) {
    EXPECT_EQ(cfg::difference(1, "a=1\nb=2\n", 2, "a=1\nb=2\n"), "");
    EXPECT_EQ(cfg::difference(1, "a=1\nb=2\n", 2, "a=1\nb=3\n"), "b is 2 on node 1 and 3 on node 2");
    EXPECT_EQ(cfg::difference(1, "a=1\nb=2\n", 2, "b=2\n"), "a is set on node 1 and not on node 2");
    EXPECT_EQ(cfg::difference(1, "a=1\n", 2, "a=1\nb=2\n"), "b is set on node 2 and not on node 1");
    EXPECT_EQ(cfg::difference(1, "", 2, "b=2\n"), "b is set on node 2 and not on node 1");
}

}  // namespace
}  // namespace motet::test
