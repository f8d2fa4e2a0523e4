// The patch night, and the stop and start of single nodes, on the model.
#include "tests/unit/tools/change_cases.h"

namespace motet::change::model {
namespace {

class Night : public ChangeCases {
protected:
    Night() {
        start({&a, &b, &c});
        b.primary = true;
        for (Host* one : {&a, &b, &c}) one->shows = [one](Seen& seen) { seen.has_primary = one->primary; };
    }
    std::vector<int> boots() const { return {a.boots, b.boots, c.boots}; }
    std::vector<int> commands() const { return {a.commands, b.commands, c.commands}; }
    bool all_run() {
        return std::ranges::all_of(std::array{&a, &b, &c}, [](const Host* one) { return one->running && one->pacemaker; });
    }

    const Words night{"cluster", "restart", "--run=patch", "--reboot"};
};

TEST_F(Night, LeavesThisMachineToAnotherOneAndNeverTakesTwo) {
    served = [&](const Host&, const Action&) { EXPECT_GE(a.running + b.running + c.running, 2); };
    const Verdict first = run(a, night);
    ASSERT_EQ(first.kind, Kind::unfinished) << said;
    EXPECT_EQ(first.advice.at(0).machine, "n2");
    EXPECT_TRUE(said.contains("Order: n3, n2.")) << said;
    EXPECT_EQ(run(b, night).kind, Kind::done) << said;
    EXPECT_EQ(boots(), (std::vector{1, 1, 1}));
    EXPECT_TRUE(all_run());
    run(b, night);
    EXPECT_EQ(commands(), (std::vector{2, 1, 2})) << "the next night skips nobody";
}

TEST_F(Night, WithoutARebootThisMachineComesLast) {
    EXPECT_EQ(run(a, {"cluster", "restart", "--run=patch"}).kind, Kind::done) << said;
    EXPECT_TRUE(said.contains("Order: n3, n2, n1.")) << said;
    EXPECT_EQ(commands(), (std::vector{1, 1, 1}));
    EXPECT_EQ(boots(), (std::vector{0, 0, 0}));
}

TEST_F(Night, EndsWithAFailedCommandAndGoesOnThere) {
    b.command_fails = true;
    EXPECT_EQ(run(a, night).kind, Kind::unfinished);
    EXPECT_EQ(boots(), (std::vector{0, 0, 1}));
    b.command_fails = false;
    run(a, night);
    EXPECT_EQ(commands(), (std::vector{0, 2, 1}));
    EXPECT_TRUE(all_run());
}

TEST_F(Night, ANodeThatDoesNotReturnEndsEachRepetition) {
    served = [](const Host& host, const Action& action) { const_cast<Host&>(host).up = !is<act::Reboot>(action); };
    EXPECT_TRUE(run(a, night).error.contains("n3 has not come back within 30 minutes"));
    EXPECT_EQ(run(a, night).kind, Kind::refused);
    EXPECT_EQ(commands(), (std::vector{0, 0, 1}));
}

TEST_F(Night, IsFinishedAfterAnInterruptionAtAnyOrder) {
    for (int orders = 0; orders < 60; ++orders) {
        const std::vector<int> before = boots();
        fault = [left = orders](Host&) mutable { return left-- == 0 ? throw Interrupted() : false; };
        run(a, night);
        run(a, night);
        ASSERT_EQ(run(b, night).kind, Kind::done) << orders << said;
        EXPECT_TRUE(a.boots > before[0] && b.boots > before[1] && c.boots > before[2] && all_run()) << orders;
    }
}

TEST_F(Night, RefusesWhereAllWouldStopTogether) {
    b.halt(), c.halt();
    EXPECT_EQ(run(a, night).kind, Kind::refused);
    EXPECT_EQ(commands(), (std::vector{0, 0, 0}));
}

TEST_F(Night, ASingleNodeStopsWithoutSshWhileTheOthersKeepQuorum) {
    a.up = c.up = false;
    EXPECT_EQ(run(b, {"node", "stop"}).kind, Kind::done) << said;
    EXPECT_TRUE(!b.running && (a.primary || c.primary));
    EXPECT_EQ(run(b, {"node", "stop"}).kind, Kind::done) << said;
    a.up = true;
    expect_refusal(a, {"node", "stop"}, "--lose-quorum");
    EXPECT_EQ(run(b, {"node", "start"}).kind, Kind::done) << said;
    EXPECT_TRUE(all_run());
}

TEST_F(Night, TheFirstPacemakerWaitsForAllNodes) {
    a.halt(), c.halt();
    b.pacemaker = false;
    EXPECT_TRUE(run(a, {"node", "start"}).error.contains("--allow-fencing"));
    EXPECT_TRUE(a.running && !a.pacemaker);
    EXPECT_EQ(run(a, {"node", "start", "n3"}).kind, Kind::done) << said;
    EXPECT_TRUE(c.pacemaker);
}

}  // namespace
}  // namespace motet::change::model
