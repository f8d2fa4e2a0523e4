// The wire over RDMA, byte for byte. The code of release 0.8 has made the bytes below, and passes these tests too.
#include <gtest/gtest.h>

#include "membership/transport/rdma/link.h"
#include "tests/unit/membership/transport/rdma/fake_fabric.h"
#include "tests/vectors/load.h"

namespace motet::transport::rdma {
namespace {

using test::from_hex;
using test::to_hex;

constexpr std::string_view kQuestion =
    "4d545251016c00002e7d2c03a9507ae20000000100000000000003e8504f533215161718191a1b1c1d1e1f200102030405060708"
    "090a0b0c0d0e0f102921374999318098532c935dcce3cc214f2cc264df58135a54096bc4cd1017b7";
constexpr std::string_view kAnswer =
    "4d545241026c000000000000000000280000000100000000000003e8504f533215161718191a1b1c1d1e1f200102030405060708"
    "090a0b0c0d0e0f10e329301c9ef71f7bf283fb2a1cf9256136820114c4ce20067b02a74787e7e239";
// Node 1 sends these. Its probe reports that it hears node 2 in both ways, and has a receipt.
constexpr std::string_view kProbe =
    "4d54524401036c00000000010000000200000000000004360000000004000002c57b04c24699d6aeef6a6f938f35ddc4c5b241b5"
    "de493135fad49be4a5a8f31510ff940b5eaefb680d7711d6ae9622231ded72e62242e63a2940ba80ffce4d35";
constexpr std::string_view kFrame =
    "4d54524401016c00000000010000000000000000010206ed000000000000002980cb5f028690562144aefa97771c957b899273e9"
    "04";
constexpr std::string_view kFrameOfNextSession =
    "4d54524401026c00000000010000000200000000000004360000000004000001b68cc0c59b29bfdb24e3e9f6e7adba4ab37055fc"
    "9f81";
// What node 2 reports after the probe, up to the mark of its salt: it hears node 1, but not over the group.
constexpr std::string_view kReport = "0000040000000002000000000000000200000000000003e800000000040000020000000000000000";

constexpr std::uint64_t kProcess = 1000;
constexpr Nonce kSalt{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
constexpr Nonce kNonce{'P', 'O', 'S', '2', 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32};

class RdmaWire : public ::testing::Test {
protected:
    // Of node 1 to node 2.
    Bytes greeting(const Greeting& said, std::uint32_t queue_pair) const {
        const auto bytes = encode(kProtocol, said, {.to = 2, .queue_pair = queue_pair}, keys_.at(0));
        return bytes ? Bytes(bytes->begin(), bytes->end()) : Bytes();
    }
    static Greeting answer_to(const Nonce& nonce) {
        return {.answer = true, .from = 1, .incarnation = kProcess, .nonce = nonce, .salt = kSalt, .position = 40};
    }

    Keyring keys_{std::move(*Secret::make(kProtocol, as_bytes("0123456789abcdef0123456789abcdef"), "c"))};
};

TEST_F(RdmaWire, GreetingsAreTheSame) {
    const Greeting question{.cluster = hash_of("c"), .from = 1, .incarnation = kProcess, .nonce = kNonce, .salt = kSalt};
    EXPECT_EQ(to_hex(greeting(question, 0)), kQuestion);
    EXPECT_EQ(to_hex(greeting(answer_to(kNonce), 101)), kAnswer);
}

TEST_F(RdmaWire, SealedDatagramsAreTheSame) {
    Sealer sealer(keys_, session_of(1, kProcess, kSalt), 40);
    const auto sealed = [&](Class kind, NodeId to, ByteView payload) {
        Bytes datagram(kOverhead + payload.size());
        EXPECT_TRUE(sealer.seal(0, kind, to, std::span(&payload, 1), datagram));
        return to_hex(datagram);
    };
    EXPECT_EQ(sealed(Class::multicast, 0, as_bytes("first")), kFrame);
    sealer.renew(successor(sealer.session(), 77));
    sealer.skip(0, std::uint64_t{1} << kEpochBits);
    EXPECT_EQ(sealed(Class::unicast, 2, as_bytes("second")), kFrameOfNextSession);
    Bytes probe{0, 0, 4, 0, 0, 0, 0, 2, 0, 0, 0, 2, 0, 0, 0, 1};
    Writer(probe).bytes(encode(Receipt{.incarnation = 2000, .frames = 1, .salt = salt_mark(sealer.session())}));
    EXPECT_EQ(sealed(Class::probe, 2, probe), kProbe);
}

// The link is node 2, and the test plays node 1.
TEST_F(RdmaWire, ALinkTakesThemAndReportsTheSame) {
    FakeSwitch fabric;
    FakeFabric peer(fabric);
    ASSERT_TRUE(peer.open({.address = "10.0.0.1", .receive_depth = 8, .send_depth = 8}));
    auto owned = std::make_unique<FakeFabric>(fabric);
    FakeFabric& own = *owned;
    LinkConfig config;
    config.self = 2;
    config.cluster_name = "c";
    config.fabric.address = "10.0.0.2";
    config.peers.push_back({1, "10.0.0.1"});
    Link link(config, &keys_, 2000, std::move(owned));
    Instant now = Instant{} + seconds(100);
    ASSERT_TRUE(link.open(now));
    std::vector<std::string> heard;
    const auto pass_a_period = [&] {
        link.receive(now, [&](ByteView frame) { heard.emplace_back(as_text(frame)); });
        now = now + config.probe_period;
        link.on_time(now);
    };

    Event asked;
    for (int i = 0; i < 3 && !peer.next(asked); ++i) pass_a_period();
    const Greeting question = decode(kProtocol, asked.data, {.to = 1}, keys_.at(0)).value_or(Greeting());
    EXPECT_TRUE(as_text(question.nonce).starts_with("POS2"));
    peer.accept(asked.asker, greeting(answer_to(question.nonce), peer.queue_pair));
    pass_a_period();
    for (const std::string_view datagram : {kFrame, kFrameOfNextSession, kProbe}) {
        own.deliver(from_hex(datagram), peer.queue_pair);
        pass_a_period();
    }
    EXPECT_EQ(heard, (std::vector<std::string>{"first", "second"}));
    EXPECT_TRUE(link.reaches(1));

    Opener opener(keys_);
    opener.learn(session_of(2, question.incarnation, question.salt));
    Bytes probe = own.sent.back();
    Opener::Refused why{};
    const auto report = opener.open(0, decode(kProtocol, probe).value_or(Envelope()), probe, why);
    EXPECT_EQ(to_hex(report.value_or(ByteView())), std::string(kReport) + to_hex(ByteView(question.salt).first(8)));
}

}  // namespace
}  // namespace motet::transport::rdma
