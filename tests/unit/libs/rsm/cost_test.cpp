// What requests and snapshots cost the ring and the disks.
#include <algorithm>

#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

constexpr std::size_t kLong = 100'000;

// The bytes that the group carries for ten long commands.
std::size_t bytes_for_commands(World& w, NodeId node) {
    const std::size_t before = w.bytes_sent;
    w.command_padding = kLong;
    w.write(node, 10);
    w.expect_equal_states();
    return w.bytes_sent - before;
}

// Asks for a barrier, and waits for it.
bool read(World& w, NodeId node) {
    const unsigned before = w[node].reads;
    return w[node].barrier() && w.until([&] { return w[node].reads > before; }, seconds(5));
}

TEST(RsmCost, TheRingCarriesACommandOnce) {
    for (const NodeId node : {1U, 3U}) {
        World w(3, true);
        w.start_all();
        ASSERT_EQ(w.leader(), 1U);
        EXPECT_LT(bytes_for_commands(w, node), 11 * kLong) << "from node " << node;
    }
}

TEST(RsmCost, AFollowerThatHasMissedAProposalFetchesIt) {
    World w(3, true);
    w.start_all();
    w[2].hung = true;
    ASSERT_TRUE(w[3].write_command());
    ASSERT_TRUE(w.until([&] { return w[3].state.size() == 1; }));
    EXPECT_EQ(std::erase_if(w[2].inbox,
                            [](const auto& event) {
                                return event.index() == 1 &&
                                       std::holds_alternative<Propose>(decode_message(std::get<1>(event).second)->body);
                            }),
              1U);
    w[2].hung = false;
    w.expect_equal_states();
}

TEST(RsmCost, AReadWritesNothing) {
    World w(3, true);
    w.start_all();
    w.write(2, 1);
    w.run(seconds(1));
    const unsigned before = w.syncs;
    for (const NodeId node : {1U, 2U, 3U}) EXPECT_TRUE(read(w, node));
    EXPECT_EQ(w.syncs, before);
}

TEST(RsmCost, AReadNeedsAMajorityThatAnswersAfterTheCall) {
    World w(5, true);
    w.start_all();
    for (const NodeId node : {3U, 4U, 5U}) w[node].hung = true;
    EXPECT_FALSE(read(w, 1));
    for (const NodeId node : {3U, 4U, 5U}) w[node].hung = false;
    ASSERT_TRUE(w.until([&] { return w[1].reads == 1; }));
}

// Followers count the acknowledgements by themselves, so the leader may be the last to know.
TEST(RsmCost, AReadHasWhatFollowersHaveCommittedBeforeTheLeader) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        World w(5, true, seed);
        w.start_all();
        w[5].hung = true;
        w.on_send = [&w](const Message& message) { w[1].hung = w[1].hung || std::holds_alternative<Append>(message.body); };
        ASSERT_TRUE(w[1].write_command());
        ASSERT_TRUE(w.until([&] { return w[2].state.size() == 1; }));
        w.on_send = {};
        w[5].inbox.clear();
        w[5].hung = false;
        ASSERT_TRUE(w[5].barrier());
        w.run(milliseconds(100));
        w[1].hung = false;
        ASSERT_TRUE(w.until([&] { return w[5].reads == 1; }));
    }
}

// Only the time from a request to the sending of its piece is counted as busy, which is half of a round trip.
TEST(RsmCost, ASnapshotGoesInShortPiecesAndLeavesTheRingHalfOfTheTime) {
    World w(3, true);
    w.settings.log_bytes = 2000;
    w.padding = 4 << 20;
    w.start_all();
    w.write(1, 100);
    w.start(4);
    unsigned busy = 0, idle = 0;
    bool asked = false, begun = false;
    w.on_send = [&](const Message& message) {
        const Piece* piece = std::get_if<Piece>(&message.body);
        EXPECT_TRUE(piece == nullptr || piece->data.size() <= 64 << 10);
        begun = begun || piece != nullptr;
        asked = std::holds_alternative<FetchSnapshot>(message.body) || (asked && piece == nullptr);
    };
    ASSERT_TRUE(w.until([&] {
        if (begun) ++(asked ? busy : idle);
        return w[4].restores == 1;
    }));
    EXPECT_GT(idle, 2 * busy);
}

TEST(RsmCost, ASnapshotKeepsAheadOfTheLog) {
    World w(3, true);
    w.settings.log_bytes = 20'000;
    w.padding = 16 << 20;
    w.start_all();
    w.write(1, 500);
    w.start(4);
    w.run(seconds(5), [&w] {
        for (int i = 0; i < 4; ++i) w[1].write_command();
    });
    EXPECT_EQ(w[4].restores, 1U);
    EXPECT_GT(w[4].state.size() + 200, w[1].state.size());
}

}  // namespace
}  // namespace motet::rsm::test
