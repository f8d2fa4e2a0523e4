// The commands that change a cluster, in states of the model that its random histories seldom reach.
#include "tests/unit/tools/change_cases.h"

namespace motet::change::model {
namespace {

// Pacemaker fences the nodes that it has not seen when it first has quorum.
TEST_F(ChangeCases, ARestartWithoutQuorumHasAllEnginesUpBeforePacemakerDecides) {
    start({&a, &b, &c});
    b.halt();
    c.halt();
    served = [&](const Host&, const Action&) { EXPECT_TRUE(!world.manages() || world.ring_of(a).size() == 3); };
    EXPECT_EQ(run(a, {"cluster", "restart"}).kind, Kind::done);
    EXPECT_TRUE(a.pacemaker && b.pacemaker && c.pacemaker);
}

TEST_F(ChangeCases, ARestartWaitsUntilAReplicaCanBePromoted) {
    start({&a, &b, &c});
    c.primary = true;
    world.lag_after_stop = 6;
    EXPECT_EQ(run(a, {"cluster", "restart"}).kind, Kind::done);
    EXPECT_TRUE(a.primary);
}

TEST_F(ChangeCases, ThePrimaryIsNotStoppedWhileNoReplicaCatchesUp) {
    start({&a, &b, &c});
    c.primary = true;
    world.lag_after_stop = 1000;
    EXPECT_TRUE(run(a, {"cluster", "restart"}).error.ends_with("the primary of db"));
    expect_refusal(a, {"cluster", "restart"}, "--drop-resources");
    expect_refusal(a, {"node", "remove", "n3"}, "--drop-resources");
    EXPECT_TRUE(c.primary);
    EXPECT_EQ(run(a, {"cluster", "restart", "--drop-resources"}).kind, Kind::done);
}

TEST_F(ChangeCases, ANodeStaysEnabledUntilTheRingHasTakenItOffTheList) {
    start({&a, &b, &c});
    served = [&](const Host&, const Action&) { EXPECT_TRUE(c.enabled || c.id_in(a.loaded) == 0); };
    EXPECT_EQ(run(a, {"node", "remove", "n3"}).kind, Kind::done);
    EXPECT_FALSE(c.enabled);
}

TEST_F(ChangeCases, WhatStoppedWithTheEngineStartsWhenTheRingIsWhole) {
    start({&a, &b, &c});
    b.halt();
    Words started;
    served = [&](const Host& host, const Action& action) {
        if (is<act::StartDependents>(action) && world.ring_of(host).size() == 3) started.push_back(host.name);
    };
    EXPECT_EQ(run(a, {"cluster", "start"}).kind, Kind::done);
    EXPECT_EQ(started, Words{"n2"});
}

TEST_F(ChangeCases, NodesDoNotRaceToJoinAPacemakerThatWaitsForQuorum) {
    start({&a, &b, &c});
    b.halt();
    c.halt();
    const Verdict verdict = run(a, {"cluster", "start"});
    ASSERT_EQ(verdict.kind, Kind::refused);
    EXPECT_EQ(verdict.advice.at(0).words, (Words{"cluster", "restart"}));
    EXPECT_FALSE(b.running || c.running);
}

TEST_F(ChangeCases, QuorumIsNotGivenUnaskedToAPacemakerThatWouldFence) {
    start({&a, &b, &c});
    b.halt();
    c.halt();
    c.up = false;
    expect_refusal(a, {"cluster", "start"}, "--allow-fencing");
    expect_refusal(a, {"cluster", "restart"}, "--allow-fencing");
}

TEST_F(ChangeCases, ANodeOfAPairIsNotLeftAloneWithAnSbdThatWouldResetIt) {
    start({&a, &b, &c});
    a.diskless_sbd = b.diskless_sbd = c.diskless_sbd = true;
    ASSERT_EQ(run(a, {"node", "remove", c.name}).kind, Kind::done);
    EXPECT_NE(said.find("give the pair a witness, or an arbiter"), std::string::npos) << said;
    expect_refusal(a, {"cluster", "restart"}, "--allow-fencing");
    expect_refusal(a, {"node", "remove", b.name}, "--allow-fencing");
    EXPECT_EQ(run(a, {"cluster", "stop"}).kind, Kind::done);
    EXPECT_EQ(run(a, {"node", "remove", b.name}).kind, Kind::done);
}

TEST_F(ChangeCases, NoEngineStopsUnderALockspace) {
    start({&a, &b, &c});
    bool maintenance = true, stays = false;
    b.shows = [&](Seen& seen) {
        if (b.pacemaker || stays) seen.lockspaces = {"shared"};
        seen.pacemaker_ends_dlm = !maintenance;
    };
    expect_refusal(a, {"cluster", "restart"}, "--allow-fencing");
    expect_refusal(a, {"cluster", "stop"}, "--allow-fencing");
    maintenance = false;
    EXPECT_EQ(run(a, {"cluster", "restart"}).kind, Kind::done);
    stays = true;
    served = [&](const Host& host, const Action& action) { EXPECT_FALSE(&host == &b && is<act::RestartEngine>(action)); };
    const Verdict verdict = run(a, {"cluster", "restart"});
    EXPECT_TRUE(verdict.kind == Kind::unfinished && verdict.error.find("lockspaces shared") != std::string::npos)
        << verdict.error;
}

TEST_F(ChangeCases, PacemakerGetsNoNameThatItCannotTake) {
    start({&a, &b});
    for (Host* host : {&a, &b})
        host->shows = [&](Seen& seen) {
            seen.has_cib = true;
            seen.remote_nodes = {c.name};
            seen.cib_nodes = {{1, a.name}, {2, b.name}};
        };
    expect_refusal(a, {"node", "add", c.name}, "--drop-resources");
    edit(a, [&](Settings& file) {
        Node renamed = file.node(2).value_or(Node());
        renamed.name = "another";
        file.remove(2);
        file.add(renamed);
    });
    expect_refusal(a, {"apply"}, "--drop-resources");
}

TEST_F(ChangeCases, AnArbiterIsNotSlowerThanTheWatchdog) {
    start({&a, &b, &c});
    a.diskless_sbd = b.diskless_sbd = c.diskless_sbd = true;
    ASSERT_EQ(run(a, {"node", "remove", c.name}).kind, Kind::done);
    edit(a, [](Settings& file) {
        file.set("quorum.two_node", "");
        file.keys.insert({{"quorum.device.model", "net"}, {"quorum.device.votes", "1"}, {"quorum.device.net.host", "q"}});
    });
    expect_refusal(a, {"apply"}, "--allow-fencing");
    edit(a, [](Settings& file) { file.set("quorum.device.sync_timeout", "15000"); });
    EXPECT_EQ(run(a, {"apply"}).kind, Kind::done);
    EXPECT_EQ(b.loaded.get("quorum.two_node"), "0");
    EXPECT_EQ(b.arbiter, "q");
}

TEST_F(ChangeCases, APairIsNotRestartedUnaskedIfItsArbiterMayPreferTheStartingNode) {
    const std::string keeps_active = "quorum.device.net.keep_active_partition_tie_breaker";
    start({&a, &b});
    edit(a, [&](Settings& file) {
        file.set("quorum.two_node", "");
        file.keys.insert({{"quorum.device.model", "net"}, {"quorum.device.votes", "1"}, {"quorum.device.net.host", "q"}});
    });
    for (const char* off : {"off", "No", "0"}) {
        edit(a, [&](Settings& file) { file.set(keeps_active, off); });
        ASSERT_EQ(run(a, {"apply"}).kind, Kind::done);
        expect_refusal(a, {"cluster", "restart"}, "--lose-quorum");
    }
    EXPECT_EQ(run(a, {"cluster", "restart", "--lose-quorum"}).kind, Kind::done);
    edit(a, [&](Settings& file) { file.set(keeps_active, "on"); });
    ASSERT_EQ(run(a, {"apply"}).kind, Kind::done);
    EXPECT_EQ(run(a, {"cluster", "restart"}).kind, Kind::done);
}

TEST_F(ChangeCases, ACommandIsNotDoneIfItsNodeHasFailedAtTheEnd) {
    start({&a, &b, &c});
    served = [&](const Host& host, const Action& action) {
        if (&host == &c && is<act::Purge>(action)) a.enabled = b.pacemaker = false;
    };
    const Verdict verdict = run(a, {"key", "rotate"});
    EXPECT_EQ(verdict.kind, Kind::unfinished);
    EXPECT_TRUE(verdict.error.starts_with("n1: motet would not start at boot")) << verdict.error;
    EXPECT_NE(verdict.error.find("n2: Pacemaker does not run"), std::string::npos) << verdict.error;
}

TEST_F(ChangeCases, TheStepsByHandAreThoseOfThePlan) {
    start({&a, &b, &c});
    for (Host& one : world.hosts) one.up = &one == &a;
    EXPECT_EQ(run(a, {"node", "add", "n4"}).kind, Kind::refused);
    EXPECT_LT(said.find("systemctl reload motet"), said.find("systemctl start motet     # on n4")) << said;
    EXPECT_NE(said.find("systemctl enable pacemaker && systemctl start pacemaker     # on n4"), std::string::npos) << said;
    world.host("n4").fenceable = false;
    expect_refusal(a, {"node", "add", "n4"}, "--allow-fencing");
}

TEST(Soundness, ADeviceThatRunsElsewhereMayFenceUntilItsNodeSaysNo) {
    Seen one, other;
    one.fencers["new"] = {false, {"ipmi-one"}};
    other.fencers["new"] = {false, {"ipmi-other"}};
    EXPECT_TRUE(can_be_fenced("new", {&one}));
    EXPECT_FALSE(can_be_fenced("new", {&one, &other}));
    other.fencers["new"].certain = true;
    EXPECT_TRUE(can_be_fenced("new", {&one, &other}));
}

TEST_F(ChangeCases, NothingIsMovedWhileAnEngineKeepsAFileSystemMounted) {
    start({&a, &b, &c});
    c.held_mounts = "process 7 of Motet keeps /srv/data mounted";
    for (const char* command : {"restart", "stop"}) {
        const Verdict verdict = run(a, {"cluster", command});
        EXPECT_EQ(verdict.kind, Kind::refused);
        EXPECT_NE(verdict.error.find("/srv/data"), std::string::npos) << verdict.error;
    }
    c.held_mounts.clear();
    EXPECT_EQ(run(a, {"cluster", "restart"}).kind, Kind::done);
}

TEST_F(ChangeCases, ARestartEndsWhenAnotherNodeFailsMeanwhile) {
    start({&a, &b, &c});
    served = [&](const Host& host, const Action& action) {
        if (&host == &a && is<act::StartPacemaker>(action)) {
            c.halt();
            c.up = false;
        }
        EXPECT_FALSE(&host == &b && is<act::RestartEngine>(action));
    };
    const Verdict verdict = run(a, {"cluster", "restart"});
    EXPECT_EQ(verdict.kind, Kind::unfinished);
    EXPECT_NE(verdict.error.find("has lost node 3"), std::string::npos) << verdict.error;
    EXPECT_TRUE(a.pacemaker && b.pacemaker);
}

TEST_F(ChangeCases, ANodeThatIsLostInItsOwnCommandCanBeRemoved) {
    start({&a, &b, &c});
    const Host& coming = world.hosts[3];
    served = [&](const Host& host, const Action& action) {
        if (&host == &b && is<act::Write>(action)) throw Interrupted{};
    };
    ASSERT_EQ(run(c, {"node", "add", coming.name}).kind, Kind::unfinished);
    c.halt();
    c.up = false;
    expect_refusal(b, {"node", "remove", c.name}, "--overwrite");
    EXPECT_EQ(run(b, {"node", "remove", c.name, "--overwrite"}).kind, Kind::done) << said;
    EXPECT_TRUE(world.quorate(a) && world.quorate(b));
}

// A failure or an interruption at each order of the move, and then the command again.
TEST_F(ChangeCases, AMoveFromKnetKeepsQuorumAndPacemakerWhereverItFails) {
    bool reached = true;
    for (std::size_t turn = 0; reached && turn < 1000; ++turn) {
        for (Host& one : world.hosts) one = {one.name, one.address};
        start({&a, &b, &c}, "knet");
        edit(a, [](Settings& file) { file.set("totem.transport", "udps"); });
        const auto watch = [&](const Host&, const Action&) { EXPECT_TRUE(world.manages()); };
        reached = false;
        fault = [&, count = std::size_t{0}](Host&) mutable {
            if (count++ != turn / 2) return false;
            reached = true;
            if (turn % 2 == 0) throw Interrupted{};
            return true;
        };
        served = watch;
        if (const Kind first = run(a, {"apply", "--restart"}).kind; first != Kind::done) {
            if (first == Kind::undone) edit(a, [](Settings& file) { file.set("totem.transport", "udps"); });
            served = watch;
            const Verdict second = run(a, {"apply", "--restart"});
            EXPECT_EQ(second.kind, Kind::done) << second.error;
        }
        for (const Host& one : std::span(world.hosts).first(3))
            EXPECT_TRUE(one.pacemaker && one.in_force.get("totem.transport") == "udps" && one.mark.empty()) << one.name;
        ASSERT_FALSE(HasFailure()) << "turn " << turn << "\n" << said;
        said.clear();
    }
    EXPECT_FALSE(reached);
}

TEST_F(ChangeCases, BothTransportsLastAlsoWhereTheCommandThatBringsThemIsInterrupted) {
    bool reached = true;
    for (std::size_t turn = 0; reached && turn < 1000; ++turn) {
        for (Host& one : world.hosts) one = {one.name, one.address};
        start({&a, &b, &c}, "knet");
        edit(a, [](Settings& file) { file.set("totem.transport_next", "udps"); });
        reached = false;
        fault = [&, count = std::size_t{0}](Host&) mutable {
            if (count++ != turn) return false;
            reached = true;
            throw Interrupted{};
        };
        run(a, {"apply", "--restart"});
        EXPECT_EQ(run(a, {"apply", "--restart"}).kind, Kind::done);
        for (const Host& one : std::span(world.hosts).first(3))
            EXPECT_EQ(one.in_force.get("totem.transport") + one.in_force.get("totem.transport_next"), "knetudps");
        ASSERT_FALSE(HasFailure()) << "turn " << turn << "\n" << said;
        said.clear();
    }
    EXPECT_FALSE(reached);
}

TEST_F(ChangeCases, ANewIdForThisNodeDoesNotRetireIt) {
    start({&a, &b, &c});
    edit(a, [&](Settings& file) {
        file.remove(1);
        file.add({4, a.name, {a.address}, {a.address}});
    });
    const Verdict verdict = run(a, {"apply", "--stop-members"});
    EXPECT_NE(verdict.error.find("would become another node"), std::string::npos) << verdict.error;
    EXPECT_TRUE(a.running && a.disk.file);
}

TEST_F(ChangeCases, APartThatWasSplitOffIsAnotherCluster) {
    start({&a, &b, &c});
    c.halt();
    edit(c, [&](Settings& file) {
        for (const NodeId id : {1U, 2U}) {
            c.disk.comments += removal_comment(file.node(id).value_or(Node())) + "\n";
            file.remove(id);
        }
        file.set("totem.config_version", "2");
    });
    c.disk.key = "its own key";
    c.foreign = c.boot();
    EXPECT_EQ(run(a, {"cluster", "stop"}).kind, Kind::done);
    EXPECT_TRUE(!a.running && !b.running && c.running);
}

TEST_F(ChangeCases, AMemberThatHasLostItsFileGetsItBackWhileItRuns) {
    start({&a, &b, &c});
    b.disk.file.reset();
    served = [&](const Host&, const Action&) { EXPECT_TRUE(b.running); };
    const Verdict verdict = run(a, {"node", "add", b.name});
    EXPECT_EQ(verdict.kind, Kind::done) << verdict.error;
    EXPECT_EQ(b.disk.file, a.disk.file);
    EXPECT_EQ(b.disk.resources, Words{"work"});
}

TEST_F(ChangeCases, AResetDoesNotCostTheOthersQuorumUnasked) {
    start({&a, &b, &c});
    c.halt();
    expect_refusal(a, {"node", "reset"}, "--stop-members");
    const Verdict verdict = run(a, {"node", "reset", "--stop-members"});
    EXPECT_NE(verdict.error.find("would lose quorum"), std::string::npos) << verdict.error;
    EXPECT_TRUE(a.running);
}

// Without its files it could not run the command that the mark names.
TEST_F(ChangeCases, ANodeThatRemovesItselfKeepsItsFilesWhileAMarkIsLeft) {
    start({&a, &b, &c});
    served = [&](const Host&, const Action&) { EXPECT_TRUE(a.disk.file || (b.mark.empty() && c.mark.empty())); };
    EXPECT_EQ(run(a, {"node", "remove", a.name}).kind, Kind::done);
    EXPECT_FALSE(a.disk.file);
}

TEST_F(ChangeCases, AnIgnoredFileIsNamed) {
    start({&a, &b, &c});
    a.ignored_config = "corosync.conf is ignored";
    run(a, {"apply"});
    EXPECT_TRUE(said.starts_with("Warning: corosync.conf is ignored\n")) << said;
}

}  // namespace
}  // namespace motet::change::model
