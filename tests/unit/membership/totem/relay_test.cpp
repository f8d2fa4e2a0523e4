#include "membership/totem/relay.h"

#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

Bytes carrier_of(const std::vector<Bytes>& frames, std::optional<std::uint32_t> token_seq) {
    CarrierWriter writer;
    for (const Bytes& frame : frames) writer.add(frame);
    const ByteView bytes = writer.finish(1, token_seq);
    return {bytes.begin(), bytes.end()};
}

TEST(Carrier, HasItsFramesAndTheTokenBehindIt) {
    const Bytes bytes = carrier_of({Bytes(50, 1), Bytes(900, 2)}, 7);
    const std::optional<Carrier> carrier = decode_carrier(bytes);
    ASSERT_TRUE(carrier);
    EXPECT_EQ(carrier->token_seq, 7U);
    ASSERT_EQ(carrier->frames.size(), 2U);
    EXPECT_TRUE(std::ranges::equal(carrier->frames[1], Bytes(900, 2)));
    EXPECT_FALSE(decode_carrier(carrier_of({Bytes(50, 1)}, std::nullopt))->token_seq);
}

TEST(Carrier, LengthsThatDoNotFitAreRefused) {
    const Bytes bytes = carrier_of({Bytes(50, 1)}, 7);
    for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_carrier(ByteView(bytes).first(size)));
    EXPECT_FALSE(decode_carrier(carrier_of({Bytes(50, 1), Bytes(3, 1)}, 7)));
}

class RelayTest : public testing::Test {
protected:
    static constexpr std::size_t kMembers = 5, kBulk = Relay::kBulkPackets + 1, kWindow = 1 << 20;

    bool visit(const Relay::Rotation& rotation, std::size_t packets) {
        now = now + 1_ms;
        relay.begin_visit(rotation, now);
        return relay.takes(packets, Relay::When::busy, now);
    }
    // One node floods for so many rotations. A byte takes that long if it is relayed, and if it is copied.
    void flood(unsigned rotations, std::int64_t relayed_ns, std::int64_t copied_ns) {
        Relay::Rotation last;
        for (unsigned i = 0; i < rotations && !relay.gives_way(now); ++i) {
            const std::int64_t ns = visit(last, kBulk) ? relayed_ns : copied_ns;
            last.own_bytes = last.bytes = std::min(kWindow, relay.bytes_max());
            last.loaded = Duration{static_cast<std::int64_t>(last.bytes) * ns};
        }
    }
    Duration lose_until_it_gives_way() {
        for (int i = 0; i < 100 && visit({.lossy = true, .loaded = {}}, kBulk);) ++i;
        const Instant began = now;
        while (relay.gives_way(now)) now = now + 1_ms;
        return now - began;
    }

    Relay relay{kMembers};
    Instant now = Instant{} + seconds(1000);
};

TEST_F(RelayTest, IsForBusyRingsOfFourOrMore) {
    EXPECT_FALSE(visit({.frames_of_others = 5, .loaded = {}}, Relay::kBulkPackets));
    EXPECT_TRUE(visit({.frames_of_others = 6, .loaded = {}}, 1));
    EXPECT_TRUE(visit({}, kBulk));
    relay = Relay(3);
    EXPECT_FALSE(visit({.frames_of_others = 100, .loaded = {}}, 100));
}

TEST_F(RelayTest, OutlastsRareLosses) {
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(visit({.lossy = i % 50 < 4, .loaded = {}}, kBulk));
}

TEST_F(RelayTest, IsNotBlamedForTheLossOfCopies) {
    for (int i = 0; i < 100; ++i) visit({.lossy = true, .loaded = {}}, 1);
    EXPECT_TRUE(visit({}, kBulk));
}

TEST_F(RelayTest, GivesWayToLossForLongerEachTime) {
    for (const int pause : {2, 4, 8, 16, 32, 64, 64}) EXPECT_EQ(lose_until_it_gives_way(), seconds(pause));
    now = now + seconds(100);
    EXPECT_EQ(lose_until_it_gives_way(), seconds(2));
}

TEST_F(RelayTest, GivesWayOnlyWhereCopiesAreClearlyFaster) {
    flood(1000, 8, 32);
    flood(1000, 8, 7);
    EXPECT_FALSE(relay.gives_way(now));
    flood(200, 800, 32);
    EXPECT_TRUE(relay.gives_way(now));
}

}  // namespace
}  // namespace motet::totem::test
