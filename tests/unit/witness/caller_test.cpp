// A node's routes to its witness, and its choice among witnesses.
#include <gtest/gtest.h>

#include "libs/witness/routes.h"
#include "membership/leases/witness_choice.h"

namespace motet {
namespace {

using leases::WitnessChoice;
using Choice = WitnessChoice::Choice;
constexpr Duration kTimeout = seconds(4);

// "ADDRESS/KEY" of each route that gets the request and no probe.
std::string asked(witness::Routes& routes) {
    const Bytes request{1, 2, 3};
    std::string out;
    routes.send(request, [&](const witness::Routes::Route& route, ByteView message) {
        if (message.size() == request.size()) out += route.address + "/" + route.key + " ";
    });
    return out;
}

TEST(WitnessRoutes, OnlyThoseThatAnswerGetTheRequest) {
    witness::Routes routes;
    routes.aim({"a", "b"}, "k");
    EXPECT_EQ(asked(routes), "a/k b/k ");
    routes.on_answer("b", "k", true);
    for (int request = 0; request < 4; ++request) EXPECT_EQ(asked(routes), "b/k ");
    EXPECT_EQ(asked(routes), "a/k b/k ");
}

TEST(WitnessRoutes, AnAddressStaysWhileItAnswers) {
    witness::Routes routes;
    routes.aim({"a", "b"}, "k");
    routes.on_answer("a", "k", true);
    routes.aim({"c"}, "k");
    ASSERT_EQ(routes.all().size(), 2U);
    EXPECT_EQ(asked(routes), "a/k ");
}

TEST(WitnessRoutes, TheKeyThatHasWorkedStaysUntilTheChosenWitnessTakesTheNewest) {
    witness::Routes routes("first");
    routes.aim({"a"}, "second");
    routes.aim({"a"}, "third");
    EXPECT_EQ(asked(routes), "a/first a/third ");
    routes.on_answer("a", "third", false);
    EXPECT_EQ(routes.kept(), "first");
    routes.on_answer("a", "third", true);
    EXPECT_EQ(routes.kept(), "third");
    EXPECT_EQ(routes.all().size(), 1U);
}

class ChoiceOfWitness : public testing::Test {
protected:
    bool hears(WitnessChoice& node, witness::Identity identity) const {
        witness::Answer answer;
        answer.identity = answer.sent.session = identity;
        answer.echo.at = now_;
        return node.hears(answer, kTimeout, now_);
    }
    // The disks are quick.
    void round(WitnessChoice& one, WitnessChoice& two) {
        now_ = now_ + kTimeout / 16;
        one.on_report(2, now_, two.report(now_));
        two.on_report(1, now_, one.report(now_));
        for (WitnessChoice* node : {&one, &two}) {
            node->follow(2, kTimeout, now_);
            node->on_stored(node->choice());
        }
    }

    Instant now_ = Instant{} + seconds(100);
};

TEST_F(ChoiceOfWitness, ANodeAloneTakesNoOther) {
    WitnessChoice node(true, {5, true});
    for (int request = 0; request < 100; ++request, now_ = now_ + kTimeout / 16) {
        EXPECT_FALSE(hears(node, 6) || hears(node, witness::kAnonymous));
        EXPECT_FALSE(node.follow(0, kTimeout, now_));
    }
    EXPECT_TRUE(node.hears_other(now_));
    EXPECT_TRUE(hears(node, 5));
}

TEST_F(ChoiceOfWitness, RestartsAreNoCopies) {
    WitnessChoice node(true, {5, true});
    for (std::uint64_t request = 0; request < 200; ++request, now_ = now_ + kTimeout / 16) {
        witness::Answer answer;
        answer.identity = 5;
        answer.sent.session = request < 50 ? 1 : request / 8;
        answer.echo.at = now_;
        node.hears(answer, kTimeout, now_);
        node.follow(0, kTimeout, now_);
        EXPECT_FALSE(node.hears_several());
    }
}

TEST_F(ChoiceOfWitness, AnUpgradeOfTheWitnessIsFollowedAlone) {
    WitnessChoice node(true, {});
    EXPECT_TRUE(hears(node, witness::kAnonymous));
    EXPECT_FALSE(hears(node, 6));
    now_ = now_ + kTimeout / 4;
    EXPECT_TRUE(hears(node, 6));
    EXPECT_FALSE(hears(node, witness::kAnonymous));
}

TEST_F(ChoiceOfWitness, AWholeRingChangesOnlyToOneThatAllHear) {
    WitnessChoice one(true, {5, true}), two(true, {5, true});
    for (int request = 0; request < 40; ++request, round(one, two)) {
        EXPECT_TRUE(hears(one, 5));
        EXPECT_FALSE(hears(two, 6));
    }
    EXPECT_TRUE(one.hears_several() && two.hears_several());
    for (int request = 0; request < 3; ++request, round(one, two)) hears(one, 6), hears(two, 6);
    EXPECT_TRUE(hears(one, 6) && hears(two, 6));
    EXPECT_FALSE(hears(one, 5));
}

TEST_F(ChoiceOfWitness, NeitherAnOldAnswerNorAnUnstoredChoiceIsAnAgreement) {
    WitnessChoice node(true, {5, true});
    hears(node, 6);
    node.on_report(2, now_, wire::WitnessReport{6, {{6, 6}}});
    EXPECT_TRUE(node.follow(2, kTimeout, now_));
    node.follow(2, kTimeout, now_);
    EXPECT_EQ(node.choice(), (Choice{6, false}));
    EXPECT_EQ(node.report(now_).value_or(wire::WitnessReport{1, {}}).chosen, 0U);
}

}  // namespace
}  // namespace motet
