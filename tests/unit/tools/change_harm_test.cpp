// The verdict of a command: what counts as worse, what is taken back, and what is left to a person.
#include "tests/unit/tools/change_cases.h"
#include "tools/motetctl/change/soundness.h"

namespace motet::change::model {
namespace {

using Activity = Managed::Activity;
using Shows = std::function<void(Seen&)>;

Shows in_pacemaker(const std::function<void(Managed&)>& change) {
    return [change](Seen& seen) {
        if (seen.managed) change(*seen.managed);
    };
}

class ChangeHarm : public ChangeCases {
public:
    // All nodes show `harm` while a file of that version or a later one is in force.
    void start_with(const Shows& harm, std::uint64_t version = 2) {
        for (Host* one : {&a, &b, &c}) {
            one->halt();
            one->mark.clear();
            one->copy = true;
            one->shows = [=](Seen& seen) {
                seen.links[{seen.id % 3 + 1, 1}] = true;
                if (seen.loaded.version() >= version) harm(seen);
            };
        }
        a.primary = world.has_clone = true;
        start({&a, &b, &c});
    }

    Verdict apply(const Words& words = {"apply"}) {
        edit(a, [](Settings& file) { file.set("totem.token", "4000"); });
        return run(a, words);
    }

    void give_witness() {
        for (Host* one : {&a, &b, &c})
            for (Settings* settings : {&one->disk.file.emplace(one->loaded), &one->loaded, &one->in_force})
                settings->set("quorum.witness.host", "w");
    }

    const std::map<std::string, Shows> to_ring{{"has lost quorum", [](Seen& seen) { seen.quorate = false; }},
                                               {"has lost link 1", [](Seen& seen) { seen.links.begin()->second = false; }}};
    const std::map<std::string, Shows> to_services{
        {"has lost n2", in_pacemaker([](Managed& is) { is.online.erase(2); })},
        {"until far is fenced", in_pacemaker([](Managed& is) { is.unclean = {"far"}; })},
        {"does not come to rest", in_pacemaker([](Managed& is) { is.activity = Activity::looping; })},
        {"does not end its election", in_pacemaker([](Managed& is) { is.activity = Activity::electing; })},
        {"web runs on fewer nodes", in_pacemaker([](Managed& is) { is.instances["web"] = {1}; })},
        {"the primary of db runs nowhere", in_pacemaker([](Managed& is) { is.instances.erase("the primary of db"); })}};
};

TEST_F(ChangeHarm, SettingsThatHarmTheRingAreTakenBack) {
    for (const auto& [text, harm] : to_ring) {
        start_with(harm);
        const Verdict verdict = apply();
        EXPECT_EQ(verdict.kind, Kind::undone) << text;
        EXPECT_NE(verdict.error.find(text), std::string::npos) << verdict.error;
        EXPECT_EQ(b.loaded.get("totem.token"), "");
    }
}

TEST_F(ChangeHarm, HarmToServicesIsNamedAndNothingIsTakenBack) {
    for (const auto& [text, harm] : to_services) {
        start_with(harm);
        const Verdict verdict = apply();
        EXPECT_EQ(verdict.kind, Kind::unfinished) << text;
        EXPECT_NE(joined(verdict.worse).find(text), std::string::npos) << verdict.error;
        EXPECT_EQ(b.loaded.get("totem.token"), "4000");
    }
}

TEST_F(ChangeHarm, RunningTheCommandAgainDoesNotExcuseItsLoop) {
    start_with(to_services.at("does not come to rest"));
    EXPECT_EQ(apply().kind, Kind::unfinished);
    EXPECT_EQ(apply().kind, Kind::unfinished);
}

TEST_F(ChangeHarm, WhatWasWrongBeforeStopsNothing) {
    for (const auto* kinds : {&to_ring, &to_services})
        for (const auto& [text, harm] : *kinds) {
            start_with(harm, 1);
            EXPECT_EQ(apply().kind, Kind::done) << text;
        }
}

TEST(Soundness, OnlyAQuorateNodeTellsOfAnUncleanOneAndAdvisesNothing) {
    Seen seen;
    seen.running = seen.pacemaker.active = true;
    seen.managed.emplace().unclean = {"far"};
    const auto tells = [](const Flaw& flaw) { return flaw.text.ends_with("until far is fenced"); };
    for (const bool quorate : {true, false}) {
        seen.quorate = quorate;
        EXPECT_EQ(std::ranges::any_of(flaws_of(seen, {&seen}), tells), quorate);
    }
}

TEST_F(ChangeHarm, AKeyInForceStays) {
    start_with(to_ring.at("has lost quorum"));
    EXPECT_EQ(run(a, {"key", "rotate"}).kind, Kind::unfinished);
    EXPECT_NE(b.key, "the key");
    start_with([](Seen&) {});
    world.host("n4").blocked = true;
    EXPECT_EQ(run(a, {"node", "replace", c.name, "n4"}).kind, Kind::unfinished);
    EXPECT_NE(b.key, "the key");
}

TEST_F(ChangeHarm, AnOptionAllowsOnlyItsOwnHarm) {
    start_with(to_services.at("web runs on fewer nodes"));
    EXPECT_EQ(apply({"apply", "--lose-quorum"}).kind, Kind::unfinished);
    start_with(to_services.at("web runs on fewer nodes"));
    EXPECT_EQ(apply({"apply", "--drop-resources"}).kind, Kind::unfinished) << "no refusal has named web";
    start_with(to_ring.at("has lost quorum"));
    EXPECT_EQ(apply({"apply", "--lose-quorum"}).kind, Kind::done);
}

TEST_F(ChangeHarm, NoNodeIsRestartedUnderAnotherNameThanPacemakerHas) {
    start_with([](Seen& seen) { seen.cib_nodes[2] = "old"; }, 1);
    expect_refusal(a, {"cluster", "restart"}, "--drop-resources");
}

TEST_F(ChangeHarm, ALinkMayBeDownWhileItsEndsRestartOneByOne) {
    start_with(
        [this](Seen& seen) { seen.links.begin()->second = agree(seen.in_force, world.hosts[seen.id % 3].in_force); });
    edit(a, [](Settings& file) { file.set("totem.netmtu", "1400"); });
    EXPECT_EQ(run(a, {"apply", "--restart"}).kind, Kind::done) << said;
}

TEST_F(ChangeHarm, ANodeThatLeavesTakesItsCopyAlong) {
    start_with([](Seen&) {});
    EXPECT_EQ(run(a, {"node", "remove", c.name}).kind, Kind::done) << said;
}

TEST_F(ChangeHarm, TheRemovalOfAnUncleanNodeIsLeftUnfinishedButNotTheNextCommand) {
    start_with([](Seen& seen) { seen.cib_nodes[3] = "n3"; }, 1);
    c.halt();
    c.up = false;
    world.unclean = {c.name};
    const Verdict verdict = run(a, {"node", "remove", c.name});
    ASSERT_EQ(verdict.kind, Kind::unfinished);
    EXPECT_EQ(a.loaded.nodes().size(), 2U);
    EXPECT_EQ(run(a, {"key", "rotate"}).kind, Kind::done);
    world.unclean.clear();
    EXPECT_EQ(run(a, verdict.advice.at(0).words).kind, Kind::done);
}

TEST_F(ChangeHarm, ARemovalThatIsRunAgainTellsPacemakerAlthoughTheCibLacksTheNode) {
    start({&a, &b, &c});
    ASSERT_EQ(run(a, {"node", "remove", c.name}).kind, Kind::done);
    said.clear();
    EXPECT_EQ(run(a, {"node", "remove", c.name}).kind, Kind::done);
    EXPECT_NE(said.find("Pacemaker has forgotten n3"), std::string::npos) << said;
}

TEST_F(ChangeHarm, WithoutSshAStopOfAllIsPredictedOnThisMachine) {
    start({&a, &b, &c});
    a.up = c.up = false;
    edit(b, [](Settings& file) { file.set("totem.transport", "knet"); });
    expect_refusal(b, {"apply", "--restart"}, "--stop-members");
}

TEST_F(ChangeHarm, AnotherQuorumProviderNeedsAStopOfAll) {
    start({&a, &b, &c});
    edit(a, [](Settings& file) { file.set("quorum.provider", "majority"); });
    expect_refusal(a, {"apply"}, "--stop-members");
    expect_refusal(a, {"apply", "--restart"}, "--stop-members");
}

TEST_F(ChangeHarm, TheWitnessIsReachedFirstUnlessADeadNodeIsReplaced) {
    start({&a, &b, &c});
    give_witness();
    world.witness_has_ssh = false;
    expect_refusal(a, {"key", "rotate"}, "--carry-key");
    EXPECT_EQ(b.disk.key, "the key");
    EXPECT_EQ(run(a, {"key", "rotate", "--carry-key"}).kind, Kind::unfinished);
    c.halt();
    c.up = false;
    EXPECT_EQ(run(a, {"node", "replace", c.name, "n4"}).kind, Kind::unfinished);
    EXPECT_TRUE(world.host("n4").pacemaker);
}

TEST_F(ChangeHarm, HealthNamesWhatStallsPacemakerButNoOrdinaryStart) {
    for (const auto& [text, at_once] : {std::pair("has lost n2", false),
                                        {"does not end its election", false},
                                        {"until far is fenced", true},
                                        {"does not come to rest", true}}) {
        start_with([](Seen&) {});
        Seen seen = world.look(a);
        EXPECT_TRUE(flaws_of(seen, {&seen}).empty());
        to_services.at(text)(seen);
        EXPECT_EQ(flaws_of(seen, {&seen}).size(), 1U) << text;
        in_pacemaker([](Managed& is) { is.starting = true; })(seen);
        EXPECT_EQ(flaws_of(seen, {&seen}).size(), at_once ? 1U : 0U) << text;
    }
}

}  // namespace
}  // namespace motet::change::model
