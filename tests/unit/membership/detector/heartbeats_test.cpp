// Leases between two nodes, with heartbeats that are late, repeated or from another process.
#include "membership/detector/heartbeats.h"

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <utility>

#include "tests/unit/membership/detector/parts.h"

namespace motet::detector {
namespace {

constexpr Duration kTimeout = seconds(8);
constexpr NodeId kBoth[] = {1, 2};

struct End final : Outputs, Parts {
    End(NodeId id, std::uint64_t session, Duration timeout = kTimeout)
        : Parts({id, {{1, 1}, {2, 1}}, true, 1, timeout, milliseconds(50), milliseconds(200)}, session, *this, {}),
          self(id) {}
    void unicast(NodeId, ByteView frame) override { sent.push_back(*wire::decode_heartbeat(frame)); }
    void lease_table(const wire::LeaseTable& told) override { table = told; }
    void confirm() { on_quorum_state({.epoch = table.epoch}); }
    Instant counts_peer_until() const {
        for (const wire::LeaseTable::Entry& entry : table.entries)
            if (entry.node != self) return entry.until;
        return {};
    }

    NodeId self;
    std::vector<wire::Heartbeat> sent;
    wire::LeaseTable table;
};

class Pair : public testing::Test {
protected:
    void SetUp() override { form(); }
    void form() {
        for (End* end : {&*a_, &*b_}) {
            end->set_members(kBoth, now_);
        }
        pass(milliseconds(100));
        for (End* end : {&*a_, &*b_}) end->leases.ring_begins(1, now_);
        pass(seconds(2));
    }
    void pass(Duration time, bool connected = true) {
        for (const Instant end = now_ + time; now_ < end;) {
            now_ = now_ + milliseconds(1);
            a_->on_time(now_);
            b_->on_time(now_);
            if (connected) exchange();
        }
    }
    void exchange() {
        while (!a_->sent.empty() || !b_->sent.empty()) {
            for (const wire::Heartbeat& beat : std::exchange(a_->sent, {})) b_->beats.on_heartbeat(beat, now_);
            for (const wire::Heartbeat& beat : std::exchange(b_->sent, {})) a_->beats.on_heartbeat(beat, now_);
        }
    }
    void go_alone(End& end) { end.set_members({&end.self, 1}, now_); }

    Instant now_{seconds(1000).ns};
    std::optional<End> a_{std::in_place, 1, 11}, b_{std::in_place, 2, 21};
};

TEST_F(Pair, ALeaseEndsAtItsHolderBeforeItEndsAtThePeer) {
    go_alone(*a_);
    EXPECT_GT(b_->counts_peer_until(), now_ + kTimeout * 7 / 8);
    EXPECT_GE(a_->leases.wait(false).until, b_->counts_peer_until() + milliseconds(250));
    const Instant until = b_->counts_peer_until();
    pass(seconds(2));
    EXPECT_EQ(b_->counts_peer_until(), until) << "a non-member gets no more";
}

TEST_F(Pair, ItIsGivenBackOnlyWhenTheWorkerHasConfirmed) {
    go_alone(*a_);
    go_alone(*b_);
    pass(seconds(2));
    EXPECT_GT(a_->leases.wait(false).until, now_);
    b_->confirm();
    pass(milliseconds(5));
    EXPECT_EQ(a_->leases.wait(false).until, Instant{});
}

TEST_F(Pair, AnOldReleaseDoesNotEndALaterLease) {
    go_alone(*b_);
    b_->confirm();
    pass(seconds(1), false);
    const std::vector<wire::Heartbeat> old = b_->sent;
    ASSERT_TRUE(old.back().released);
    form();
    go_alone(*a_);
    for (const wire::Heartbeat& beat : old) a_->beats.on_heartbeat(beat, now_);
    EXPECT_GT(a_->leases.wait(false).until, now_);
}

TEST_F(Pair, NorDoesTheReleaseOfAnEarlierProcess) {
    b_->set_members({}, now_);
    b_->confirm();
    b_->beats.farewell(now_);
    const std::vector<wire::Heartbeat> old = b_->sent;
    b_.emplace(2, 22);
    form();
    go_alone(*a_);
    for (const wire::Heartbeat& beat : old) a_->beats.on_heartbeat(beat, now_);
    EXPECT_GT(a_->leases.wait(false).until, now_);
}

TEST_F(Pair, ASuccessorGivesBackWhatItsPredecessorHeld) {
    go_alone(*a_);
    b_.emplace(2, 22);
    b_->set_members({}, now_);
    b_->confirm();
    pass(milliseconds(10));
    EXPECT_EQ(a_->leases.wait(false).until, Instant{});
}

TEST_F(Pair, WhatASuccessorGrantsCountsFromTheNextRingOn) {
    const Instant until = a_->counts_peer_until();
    b_.emplace(2, 22);
    b_->set_members(kBoth, now_);
    a_->confirm();
    pass(seconds(2));
    EXPECT_EQ(a_->counts_peer_until(), until);
    EXPECT_TRUE(a_->leases.needs_new_ring(now_));
    a_->leases.ring_begins(1, now_);
    EXPECT_GT(a_->counts_peer_until(), until);
    EXPECT_FALSE(a_->leases.needs_new_ring(now_));
}

TEST_F(Pair, ALateAnswerCountsFromWhenItsProbeLeft) {
    const Instant began = now_;
    pass(seconds(3), false);
    const wire::Heartbeat first = a_->sent.front();
    b_->sent.clear();
    a_->sent = {first};
    exchange();
    a_->leases.publish(now_, false);
    EXPECT_LE(a_->counts_peer_until(), began + kTimeout / 16 + kTimeout);
}

TEST_F(Pair, ShorterLeasesOfAPeerAreRenewedInTime) {
    b_.emplace(2, 22, kTimeout / 20);
    form();
    pass(kTimeout);
    a_->leases.ring_begins(1, now_);
    pass(kTimeout);
    EXPECT_GT(a_->counts_peer_until(), now_);
    EXPECT_LE(a_->counts_peer_until(), now_ + kTimeout / 20);
}

TEST_F(Pair, BothEndsTakeTheShorterLength) {
    a_.emplace(1, 12, kTimeout * 10);
    form();
    go_alone(*a_);
    EXPECT_LE(a_->leases.wait(false).until, now_ + quorum::binding(kTimeout));
    EXPECT_GT(a_->leases.wait(false).until, b_->counts_peer_until());
}

TEST_F(Pair, NoLeaseIsLongerThanTheDiskSays) {
    a_->leases.on_stored_length(kTimeout / 4);
    pass(kTimeout * 2);
    EXPECT_LE(b_->counts_peer_until(), now_ + kTimeout / 4);
    EXPECT_EQ(a_->leases.length_to_store(now_), kTimeout);
}

TEST_F(Pair, TheDiskKeepsALongerLengthWhileSuchALeaseMayLast) {
    a_->leases.on_stored_length(kTimeout * 3);
    a_->leases.inherit(2, now_ + kTimeout * 3);
    EXPECT_EQ(a_->leases.length_to_store(now_), kTimeout * 3);
    EXPECT_EQ(a_->leases.length_to_store(now_ + kTimeout * 2), kTimeout);
}

TEST_F(Pair, AFarewellSaysEndedOnlyWhenTheWorkerHasConfirmed) {
    b_->set_members({}, now_);
    b_->beats.stay_alone(kNever);
    b_->beats.depart(wire::Departure::stop, now_);
    b_->beats.farewell(now_);
    EXPECT_FALSE(b_->sent.back().ended);
    b_->confirm();
    b_->beats.farewell(now_);
    EXPECT_TRUE(b_->sent.back().ended);
}

TEST_F(Pair, TheWorkerHearsOfAFarewellUntilThatNodeIsInTheRingAgain) {
    const auto stopped = [this] { return a_->leases.publish(now_, false), a_->table.stopped; };
    const std::vector<NodeId> none, peer{2};
    a_->leases.on_leave(2);
    EXPECT_EQ(stopped(), none) << "Totem's word does not say that its clients know";
    b_->set_members({}, now_);
    b_->confirm();
    b_->beats.stay_alone(kNever);
    b_->beats.depart(wire::Departure::stop, now_);
    b_->beats.farewell(now_);
    exchange();
    go_alone(*a_);
    EXPECT_EQ(stopped(), peer);
    b_.emplace(2, 22);
    go_alone(*b_);
    pass(seconds(2));
    EXPECT_EQ(stopped(), peer) << "its next process grants nothing by itself";
    a_->leases.ring_formed(peer);
    EXPECT_EQ(stopped(), none);
    a_->leases.takes_part(2, false);
    a_->leases.on_leave(2);
    EXPECT_EQ(stopped(), peer) << "Corosync says no farewell";
}

TEST_F(Pair, AnAnswerFromTheFutureGrantsNothing) {
    pass(kTimeout / 16, false);
    wire::Heartbeat answer = a_->sent.back();
    answer.header.nodeid = 2;
    answer.session = 21;
    answer.answer = true;
    answer.lease_ms = UINT32_MAX;
    answer.probe.sent = kNever;
    const Instant until = a_->counts_peer_until();
    a_->beats.on_heartbeat(answer, now_);
    a_->leases.publish(now_, false);
    EXPECT_EQ(a_->counts_peer_until(), until);
}

TEST_F(Pair, ALongLinkWithoutLossStaysGood) {
    std::deque<std::pair<Instant, wire::Heartbeat>> under_way;
    for (int ms = 0; ms < 30'000; ++ms) {
        pass(milliseconds(1), false);
        for (End* end : {&*a_, &*b_})
            for (const wire::Heartbeat& beat : std::exchange(end->sent, {}))
                under_way.emplace_back(now_ + milliseconds(400), beat);
        for (; !under_way.empty() && under_way.front().first <= now_; under_way.pop_front())
            (under_way.front().second.header.target == 1 ? a_ : b_)->beats.on_heartbeat(under_way.front().second, now_);
        ASSERT_TRUE(ms < 8000 || a_->beats.peers().at(2).link.good()) << ms;
    }
}

TEST_F(Pair, ANodeThatStaysAloneAdmitsNobody) {
    a_->beats.stay_alone(now_ + kTimeout);
    pass(kTimeout - seconds(1));
    EXPECT_FALSE(b_->beats.merge_policy().may_merge(1));
    pass(seconds(2));
    EXPECT_TRUE(b_->beats.merge_policy().may_merge(1));
}

}  // namespace
}  // namespace motet::detector
