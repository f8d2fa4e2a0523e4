// What a witness promises while its disk is busy, while a cluster has two keys, and beside a copy of the cluster.
#include "witness/core/entry.h"

#include <gtest/gtest.h>

namespace motet::witness {
namespace {

constexpr Duration kLease = seconds(4);
constexpr std::uint64_t kSession = 9;

class WitnessEntry : public testing::Test {
protected:
    void start(bool earlier_keys) { entry_ = Entry({7, {4, {1, 2}, kLease}, earlier_keys, kSession, {}}); }

    // Of a quorate node in a ring that is counted, or that asks for half of the votes.
    Request request(NodeId node, const std::vector<NodeId>& ring) {
        now_ = now_ + milliseconds(100);
        Request made{node, {node, now_}, {kSession, now_ - milliseconds(1)}, ++number_, kLease, ring.size() == 2 ? 4U : 8U,
                     ring, ring};
        made.quorate = made.renews = true;
        made.majority = made.counted = made.whole = ring.size() == 2;
        made.half = made.asks = ring.size() == 1;
        return made;
    }
    Answer ask(const Request& one, bool newest_key = true) {
        return entry_.on_request(one, newest_key, now_).value_or(Answer());
    }

    Entry entry_{{7, {4, {1, 2}, kLease}, false, kSession, {}}};
    Instant now_ = Instant{} + seconds(100);
    std::uint64_t number_ = 0;
};

TEST_F(WitnessEntry, RenewsWhileTheRingIsWrittenAndThenConfirms) {
    EXPECT_EQ(ask(request(1, {1})).verdict, Verdict::renewed);
    ASSERT_TRUE(entry_.take_write(now_));
    now_ = now_ + seconds(10);
    const Answer waiting = ask(request(1, {1}));
    EXPECT_TRUE(waiting.verdict == Verdict::renewed && waiting.storing && waiting.slow_disk && !waiting.failing_disk);
    EXPECT_FALSE(entry_.take_write(now_));
    entry_.on_written(true, now_);
    const Answer done = ask(request(1, {1}));
    EXPECT_TRUE(done.verdict == Verdict::confirmed && done.slow_disk);
}

TEST_F(WitnessEntry, AWriteThatFailsOrHangsStopsNoCluster) {
    ask(request(1, {1}));
    ASSERT_TRUE(entry_.take_write(now_));
    now_ = now_ + Storage::kWaitMax;
    for (int look = 0; look < 2; ++look) {
        const Answer answer = ask(request(1, {1}));
        EXPECT_TRUE(answer.verdict == Verdict::confirmed && answer.failing_disk);
        if (look == 0) entry_.on_written(false, now_);
    }
    EXPECT_FALSE(entry_.take_write(now_));
    ASSERT_TRUE(entry_.take_write(now_ + Storage::kRetry));
}

TEST_F(WitnessEntry, GrantsNoLongerLeaseThanTheDiskHas) {
    const auto longer = [this] {
        Request one = request(1, {1, 2});
        one.lease = kLease * 3;
        return ask(one).lease;
    };
    EXPECT_EQ(longer(), kLease);
    ASSERT_TRUE(entry_.take_write(now_));
    EXPECT_EQ(longer(), kLease);
    entry_.on_written(true, now_);
    EXPECT_EQ(longer(), kLease * 3);
}

TEST_F(WitnessEntry, AnUnchangedRecordIsWrittenOnceAnHour) {
    int writes = 0;
    for (const Instant end = now_ + Storage::kCheckEvery * 3; now_ < end; now_ = now_ + seconds(1)) {
        ask(request(1, {1, 2}));
        if (entry_.take_write(now_)) ++writes, entry_.on_written(true, now_);
    }
    EXPECT_EQ(writes, 1 + 3);
}

TEST_F(WitnessEntry, TheEarlierKeyEndsWhenAQuorateRingUsesTheNewest) {
    start(true);
    Request alone = request(2, {2});
    alone.quorate = alone.renews = alone.asks = false;
    alone.counted = true;
    ask(alone);
    const Answer earlier = ask(request(1, {1, 2}), false);
    EXPECT_TRUE(earlier.verdict == Verdict::renewed && earlier.earlier_key && earlier.several_keys);
    ask(request(2, {1, 2}));
    EXPECT_EQ(ask(request(1, {1, 2}), false).verdict, Verdict::renewed);

    EXPECT_TRUE(ask(request(1, {1, 2})).several_keys);
    EXPECT_FALSE(entry_.on_request(request(1, {1, 2}), false, now_));
    EXPECT_TRUE(entry_.take_write(now_).value_or(Entry::Write()).erases_earlier_keys);
    entry_.on_written(true, now_);
    EXPECT_FALSE(ask(request(1, {1, 2})).several_keys);
}

TEST_F(WitnessEntry, AReplacedMachineIsNotTakenForItsSuccessor) {
    start(true);
    ask(request(1, {1}), false);
    const auto of_whole_ring = [this](NodeId node) {
        Request one = request(node, {1, 2});
        one.ring_seq = 12;
        return one;
    };
    Request old_machine = request(2, {2});
    old_machine.quorate = old_machine.renews = false;
    ask(old_machine, false);
    ask(of_whole_ring(1), false);
    EXPECT_EQ(entry_.record().ring, std::vector<NodeId>{1});
    ask(of_whole_ring(2));
    EXPECT_EQ(entry_.record().ring, (std::vector<NodeId>{1, 2}));
    EXPECT_FALSE(entry_.on_request(request(2, {2}), false, now_));
}

TEST_F(WitnessEntry, EachCopyOfARequestGetsTheAnswer) {
    const Request one = request(1, {1, 2});
    const Bytes first = encode(ask(one));
    now_ = now_ + milliseconds(30);
    EXPECT_EQ(encode(ask(one)), first);
}

TEST_F(WitnessEntry, TellsACopyOfTheClusterFromARestart) {
    const auto of_second_process = [this] {
        Request one = request(1, {1, 2});
        one.sent.session = 50;
        return one;
    };
    ask(request(1, {1, 2}));
    const Request delayed = request(1, {1, 2});
    ask(of_second_process());
    ask(of_second_process());
    EXPECT_FALSE(ask(delayed).cluster_copy);
    EXPECT_TRUE(ask(request(1, {1, 2})).cluster_copy);
    now_ = now_ + kLease;
    EXPECT_FALSE(ask(request(1, {1, 2})).cluster_copy);
}

TEST(WitnessMessages, OneThatLacksItsLastFieldIsRefused) {
    Answer answer;
    answer.identity = 7;
    answer.several_keys = true;
    Bytes bytes = encode(answer);
    EXPECT_EQ(encode(decode_answer(bytes).value_or(Answer())), bytes);
    bytes.resize(bytes.size() - sizeof answer.identity - sizeof(std::uint32_t));
    EXPECT_FALSE(decode_answer(bytes));

    bytes = probe();
    EXPECT_TRUE(decode_request(bytes));
    bytes.resize(bytes.size() - sizeof Request::signature);
    EXPECT_FALSE(decode_request(bytes));
}

}  // namespace
}  // namespace motet::witness
