// Pings, parts, keys of a session: each alone.
#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "membership/transport/udps/path.h"
#include "membership/transport/udps/reassembly.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {
namespace {

sealed::Secret secret(const std::string& key = "key") {
    return std::move(*sealed::Secret::make(kProtocol, as_bytes(key), "c"));
}

TEST(Ping, ComesBackAsItWentInAndNothingElseDoes) {
    const auto bytes = encode(Ping{.answer = true, .link = 5, .size = 1472, .number = 0x01020304});
    const auto back = decode_ping(bytes);
    ASSERT_TRUE(back);
    EXPECT_TRUE(back->answer);
    EXPECT_EQ(back->link, 5);
    EXPECT_EQ(back->size, 1472);
    EXPECT_EQ(back->number, 0x01020304u);
    for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_ping(ByteView(bytes).first(size)));
    auto wrong = bytes;
    wrong[0] = 2;
    EXPECT_FALSE(decode_ping(wrong));
    wrong = bytes;
    wrong[1] = kLinksMax;
    EXPECT_FALSE(decode_ping(wrong));
}

Bytes with(const Part& part, std::size_t size) {
    const auto front = encode(part);
    Bytes out(front.begin(), front.end());
    out.resize(kPartSize + size, 7);
    return out;
}

TEST(Part, MustFitItsFrame) {
    EXPECT_TRUE(decode_part(with({.total = 250, .index = 0, .piece = 100}, 100)));
    EXPECT_TRUE(decode_part(with({.total = 250, .index = 2, .piece = 100}, 50)));
    EXPECT_FALSE(decode_part(with({.total = 250, .index = 2, .piece = 100}, 100)));
    EXPECT_FALSE(decode_part(with({.total = 250, .index = 3, .piece = 100}, 0)));
    EXPECT_FALSE(decode_part(with({.total = 250, .index = 0, .piece = 0}, 0)));
    EXPECT_FALSE(decode_part(with({.total = kFrameMax + 1, .index = 0, .piece = 100}, 100)));
    EXPECT_FALSE(decode_part(with({.total = 0, .index = 0, .piece = 100}, 0)));
    EXPECT_FALSE(decode_part(Bytes(7)));
}

TEST(Reassembly, AreBoundedAndTheOldestGivesWay) {
    Reassembly parts;
    const Bytes bytes(100, 1);
    for (std::uint64_t first = 1000; first < 1000 + 10 * (Reassembly::kFrames + 1); first += 10)
        EXPECT_FALSE(parts.add({200, 0, 100}, first, bytes));
    EXPECT_FALSE(parts.add({200, 1, 100}, 1001, bytes)) << "given up";
    const auto whole = parts.add({200, 1, 100}, 1011, bytes);
    ASSERT_TRUE(whole);
    EXPECT_EQ(whole->size(), 200u);
    EXPECT_FALSE(parts.add({300, 1, 100}, 1021, bytes)) << "of another length than the frame's first part said";
}

TEST(Session, KeysChangeAfterManyDatagramsAndOldOnesStillOpen) {
    const sealed::Keyring keys(secret());
    const Session session{.node = 1, .incarnation = 5, .salt = {1}};
    const std::uint64_t edge = std::uint64_t{1} << sealed::kEpochBits;
    Sealer sealer(keys, session, edge - 3);
    Opener opener(keys);
    ASSERT_TRUE(opener.learn(session));
    std::vector<Bytes> sent;
    for (int i = 0; i < 6; ++i) {
        const Bytes plain(20, static_cast<std::uint8_t>(i));
        const ByteView view = plain;
        sent.emplace_back(20 + sealed::kOverhead);
        ASSERT_TRUE(sealer.seal(kFrames, sealed::Class::multicast, 0, std::span(&view, 1), sent.back()));
    }
    Opener::Refused why{};
    const auto open = [&](std::size_t i) {
        Bytes copy = sent[i];
        const auto envelope = sealed::decode(kProtocol, copy);
        const auto payload = opener.open(kFrames, *envelope, copy, why);
        return payload && payload->size() == 20 && (*payload)[0] == i;
    };
    for (const std::size_t i : {0u, 4u, 1u, 3u, 5u, 2u}) EXPECT_TRUE(open(i)) << i;
    EXPECT_FALSE(open(2));
    EXPECT_EQ(why, Opener::Refused::replayed);
    // Nothing opens under another session's or another stream's key.
    Opener other(keys);
    other.learn({.node = 1, .incarnation = 5, .salt = {2}});
    Bytes copy = sent[0];
    EXPECT_FALSE(other.open(kFrames, *sealed::decode(kProtocol, sent[0]), copy, why));
    EXPECT_EQ(why, Opener::Refused::forged);
    copy = sent[0];
    EXPECT_FALSE(opener.open(0, *sealed::decode(kProtocol, sent[0]), copy, why));
}

TEST(Session, KeysChangeAfterManyBytesButNotWithinAFrame) {
    const sealed::Keyring keys(secret());
    const Session session{.node = 1, .incarnation = 5, .salt = {1}};
    Sealer sealer(keys, session, 0, 10'000);
    Opener opener(keys);
    opener.learn(session);
    std::map<std::uint64_t, std::size_t> bytes;  // by epoch
    const Bytes plain(1000, 3);
    const ByteView view = plain;
    for (std::uint64_t i = 0, before = 0; i < 300; ++i) {
        Bytes sent(plain.size() + sealed::kOverhead);
        const bool follows = i % 3 != 0;
        ASSERT_TRUE(sealer.seal(kFrames, sealed::Class::part, 0, std::span(&view, 1), sent, follows));
        const sealed::Envelope envelope = *sealed::decode(kProtocol, sent);
        EXPECT_TRUE(envelope.counter == before + 1 || (!follows && envelope.counter > before));
        before = envelope.counter;
        bytes[envelope.counter >> sealed::kEpochBits] += sent.size();
        Opener::Refused why{};
        ASSERT_TRUE(opener.open(kFrames, envelope, sent, why)) << i;
    }
    for (const auto& [epoch, sum] : bytes) EXPECT_LE(sum, 10'000 + 3 * 1048u) << epoch;
}

TEST(Session, ForgeriesDoNotKeepANewEpochOut) {
    const sealed::Keyring keys(secret());
    const Session session{.node = 1, .incarnation = 5, .salt = {1}};
    Sealer sealer(keys, session, std::uint64_t{7} << sealed::kEpochBits);
    Opener opener(keys);
    opener.learn(session);
    Bytes sent(sealed::kOverhead);
    ASSERT_TRUE(sealer.seal(kFrames, sealed::Class::multicast, 0, {}, sent));
    Opener::Refused why{};
    for (std::uint64_t epoch = 1; epoch < 200; ++epoch) {
        Bytes forged = sent;
        sealed::Envelope envelope = *sealed::decode(kProtocol, sent);
        envelope.counter = epoch << sealed::kEpochBits;
        ASSERT_FALSE(opener.open(kFrames, envelope, forged, why));
    }
    EXPECT_TRUE(opener.open(kFrames, *sealed::decode(kProtocol, sent), sent, why));
}

TEST(Session, AnyChangedByteIsRefused) {
    const sealed::Keyring keys(secret());
    const Session session{.node = 1, .incarnation = 5};
    Sealer sealer(keys, session);
    Opener opener(keys);
    opener.learn(session);
    const Bytes plain(20, 3);
    const ByteView view = plain;
    Bytes sent(20 + sealed::kOverhead);
    ASSERT_TRUE(sealer.seal(kFrames, sealed::Class::multicast, 0, std::span(&view, 1), sent));
    Opener::Refused why{};
    for (std::size_t i = 0; i < sent.size(); ++i) {
        Bytes changed = sent;
        changed[i] ^= 1;
        const auto envelope = sealed::decode(kProtocol, changed);
        EXPECT_FALSE(envelope && opener.open(kFrames, *envelope, changed, why)) << i;
    }
    EXPECT_TRUE(opener.open(kFrames, *sealed::decode(kProtocol, sent), sent, why));
}

TEST(Path, StaysUpWhenItsNumbersWrap) {
    Path path({}, UINT32_MAX - 20);
    Instant now = Instant{} + seconds(10);
    path.begin(now);
    for (int i = 0; i < 100; ++i, now = now + milliseconds(750)) {
        while (const auto ping = path.due(now)) path.on_answer(ping->number, ping->size, now);
        ASSERT_TRUE(path.up() && !path.doubtful(now + milliseconds(700))) << i;
    }
    EXPECT_EQ(path.answers(), path.pings());
}

// A minute of heartbeats at the default pace, of which every n-th is lost; how many pings went with them.
std::uint64_t pings_beside_heartbeats(Path& path, int lose_every) {
    std::uint64_t pings = 0;
    Instant now = Instant{} + seconds(10);
    path.begin(now);
    for (int tick = 0; tick < 2400; ++tick, now = now + milliseconds(25)) {
        if (tick % 33 == 0) path.used(100, wire::FrameRole::probe, now);
        if (tick % 33 == 0 && (tick / 33 + 1) % lose_every != 0) path.heartbeat_answered(now);
        while (const auto due = path.due(now)) {
            pings += due->size == 0;
            path.on_answer(due->number, due->size, now);
        }
    }
    return pings;
}

std::uint64_t pings_beside_heartbeats(bool sole, int lose_every) {
    Path path({.most = PathMtu::kUsual, .sole = sole});
    return pings_beside_heartbeats(path, lose_every);
}

// The figures of loss and of silence follow from these counts.
TEST(Path, TheOnlyOneCountsItsHeartbeats) {
    Path path({.most = PathMtu::kUsual, .sole = true});
    const std::uint64_t pings = pings_beside_heartbeats(path, 20);
    EXPECT_EQ(path.pings(), pings + 72);
    EXPECT_EQ(path.pings() - path.answers(), 3U);
}

TEST(Path, TheOnlyOneIsHardlyPingedWhileHeartbeatsAreAnswered) {
    EXPECT_TRUE(pings_beside_heartbeats(true, 1000) >= 6 && pings_beside_heartbeats(true, 1000) <= 8);
    EXPECT_GE(pings_beside_heartbeats(true, 5), 70U) << "its loss is to be measured";
    EXPECT_TRUE(pings_beside_heartbeats(false, 1000) >= 80 && pings_beside_heartbeats(false, 1000) <= 82);
}

TEST(Path, IsLossyWhileItKeepsLosingPings) {
    Path path({});
    Instant now = Instant{} + seconds(10);
    path.begin(now);
    const auto ping = [&](int times, int lose_every) {
        for (int i = 1; i <= times; ++i, now = now + milliseconds(750))
            while (const auto due = path.due(now))
                if (i % lose_every != 0) path.on_answer(due->number, due->size, now);
    };
    ping(41, 20);
    EXPECT_TRUE(path.up() && !path.lossy());
    ping(10, 3);
    EXPECT_TRUE(path.up() && path.lossy() && !path.doubtful(now)) << "although its last ping was answered";
    ping(16, 100);
    EXPECT_FALSE(path.lossy());
}

TEST(Path, CountsEveryAnswerWithinItsTimeoutAndShowsNoLoss) {
    for (const Duration round_trip : {milliseconds(40), milliseconds(500), milliseconds(9500)}) {
        Path path({.timeout = seconds(10)});
        Instant now = Instant{} + seconds(100);
        std::deque<std::pair<Instant, Path::Due>> under_way;
        path.begin(now);
        for (const Instant end = now + seconds(60); now < end; now = now + milliseconds(5)) {
            path.used(100, wire::FrameRole::totem, now);
            while (const auto ping = path.due(now)) under_way.emplace_back(now + round_trip, *ping);
            for (; !under_way.empty() && under_way.front().first <= now; under_way.pop_front())
                path.on_answer(under_way.front().second.number, under_way.front().second.size, now);
        }
        EXPECT_TRUE(path.up()) << round_trip.ms();
        EXPECT_EQ(path.downs(), 0U) << round_trip.ms();
        EXPECT_EQ(path.pings(), path.answers()) << round_trip.ms();
    }
}

TEST(Path, IsUsedWithoutAnswersWhileThePeerIsHeard) {
    Path path({});
    const Instant now = Instant{} + seconds(100);
    path.begin(now - seconds(50));
    EXPECT_FALSE(path.hopeful(now));
    path.heard(now);
    EXPECT_TRUE(path.hopeful(now + seconds(2)));
    EXPECT_FALSE(path.hopeful(now + seconds(10)));
}

TEST(Path, NeverExceedsTheConfiguredSize) {
    Path path({.most = 1000});
    EXPECT_EQ(path.datagram_max(), 1000U);
    path.set({.most = 600});
    EXPECT_EQ(path.datagram_max(), 600U);
}

TEST(Path, IsDownOnlyAfterItsTimeoutAndNotForOurOwnPause) {
    Path path({});
    Instant now{};
    now = now + seconds(10);
    EXPECT_FALSE(path.due(now)) << "nobody to ask yet";
    path.begin(now);
    const auto answer_all = [&] {
        while (const auto ping = path.due(now)) path.on_answer(ping->number, ping->size, now);
    };
    answer_all();
    EXPECT_TRUE(path.up());
    const Instant silent = now;
    while (path.up() && now - silent < seconds(10)) {
        now = now + milliseconds(5);
        while (path.due(now)) {
        }
    }
    EXPECT_GE(now - silent, milliseconds(1500));
    EXPECT_LE(now - silent, milliseconds(2400));
    EXPECT_EQ(path.downs(), 1u);
    path.begin(now);
    answer_all();
    ASSERT_TRUE(path.up());
    now = now + milliseconds(800);
    ASSERT_TRUE(path.due(now));
    now = now + seconds(5);
    path.excuse(seconds(5));
    (void)path.due(now);
    EXPECT_TRUE(path.up());
}

}  // namespace
}  // namespace motet::transport::udps
