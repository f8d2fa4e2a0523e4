// Long frames over a network that loses single packets.
#include "membership/totem/pieces.h"

#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

constexpr std::size_t kPacketBytes = 1400;

Bytes encoded(std::uint32_t seq, const Bytes& frame, std::uint32_t offset, std::size_t length, RingId ring = {1, 4}) {
    Bytes out;
    const auto total = static_cast<std::uint32_t>(frame.size());
    encode_piece({1, ring, seq, total, offset, ByteView(frame).subspan(offset, length)}, out);
    return out;
}

std::optional<Bytes> put(Pieces& pieces, const Bytes& frame) {
    const std::optional<Piece> piece = decode_piece(frame);
    EXPECT_TRUE(piece);
    return piece ? pieces.add(*piece) : std::nullopt;
}

TEST(Pieces, OfDifferentSizesAddUpInAnyOrder) {
    const Bytes frame = bytes_of(numbered(1, 1, 1000));
    Pieces pieces;
    EXPECT_FALSE(put(pieces, encoded(7, frame, 640, 360)));
    EXPECT_FALSE(put(pieces, encoded(7, frame, 0, 320)));
    EXPECT_FALSE(put(pieces, encoded(7, frame, 0, 512)));
    EXPECT_EQ(put(pieces, encoded(7, frame, 320, 320)), frame);
}

TEST(Pieces, OfAnotherRingOrSizeDoNotMix) {
    const Bytes frame(128), longer(256);
    Pieces pieces;
    EXPECT_FALSE(put(pieces, encoded(7, frame, 0, 64)));
    EXPECT_FALSE(put(pieces, encoded(7, longer, 64, 192)));
    EXPECT_FALSE(put(pieces, encoded(7, frame, 64, 64, {1, 8})));
}

TEST(Pieces, NumbersThatDoNotFitAreRefused) {
    const Bytes frame(1000), huge(wire::kFrameMax + 1);
    EXPECT_FALSE(decode_piece(encoded(7, frame, 1, 63)));
    EXPECT_FALSE(decode_piece(encoded(7, frame, 0, 63)));
    EXPECT_FALSE(decode_piece(encoded(7, frame, 0, 0)));
    EXPECT_FALSE(decode_piece(encoded(7, huge, 0, 64)));
    Bytes beyond = encoded(7, frame, 960, 40);
    beyond.resize(beyond.size() + 24);
    EXPECT_FALSE(decode_piece(beyond));
}

TEST(Pieces, TheLowestNumbersAreKept) {
    const Bytes frame(128);
    Pieces pieces;
    for (std::uint32_t seq = 100; seq > 0; --seq) put(pieces, encoded(seq, frame, 0, 64));
    EXPECT_FALSE(put(pieces, encoded(Pieces::kFramesMax + 1, frame, 64, 64)));
    for (std::uint32_t seq = 1; seq <= Pieces::kFramesMax; ++seq) EXPECT_TRUE(put(pieces, encoded(seq, frame, 64, 64)));
}

// A ring whose frames have grown long, and the number of messages that this took.
std::size_t grow_frames(Net& net) {
    constexpr std::size_t kMessages = 100;
    for (Node* each : net.alive()) each->core.limit_frames(SIZE_MAX, kPacketBytes);
    net.start_all();
    EXPECT_TRUE(net.run_until_formed({1, 2, 3}));
    for (std::size_t i = 1; i <= kMessages; ++i) {
        EXPECT_TRUE(net.node(1).submit(numbered(1, 0, 59'000)));
        EXPECT_TRUE(net.run_until_delivered(i));
    }
    return kMessages;
}

bool loses_a_packet(Net& net, ByteView frame, double loss) {
    for (std::size_t at = 0; at < frame.size(); at += kPacketBytes)
        if (net.draw() < loss) return true;
    return false;
}

TEST(Pieces, LongFramesDoNotStallARingWhenLossBegins) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Net net({.seed = seed, .tune = [](Config& config) { config.netmtu = 60'000; }});
        const std::size_t before = grow_frames(net);
        const RingId ring = net.node(1).core.ring();
        std::size_t longest = 0;
        net.drop = [&](NodeId, NodeId, ByteView frame) {
            longest = std::max(longest, frame.size());
            return loses_a_packet(net, frame, 0.15);
        };
        for (int i = 0; i < 3; ++i) ASSERT_TRUE(net.node(1).submit(numbered(1, i, 59'000)));
        EXPECT_TRUE(net.run_until_delivered(before + 3, 1_s)) << seed;
        EXPECT_GT(longest, 50'000U);
        EXPECT_EQ(net.node(1).core.ring(), ring);
        net.expect_equal_order();
    }
}

TEST(Pieces, AMemberThatKnowsNoneGetsWholeFrames) {
    Net net({.tune = [](Config& config) { config.netmtu = 60'000; }});
    const std::size_t before = grow_frames(net);
    int lost = 0;
    net.drop = [&](NodeId, NodeId to, ByteView frame) {
        return to == 3 && (decode_piece(frame) || (frame.size() > kPacketBytes && ++lost <= 5));
    };
    ASSERT_TRUE(net.node(1).submit(numbered(1, 1, 30'000)));
    EXPECT_TRUE(net.run_until_delivered(before + 1, 1_s));
    EXPECT_GT(lost, 5);
}

}  // namespace
}  // namespace motet::totem::test
