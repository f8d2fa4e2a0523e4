// One link to one peer: whether it carries, how fast, and datagrams of which size. Pings find all of that out; a path that
// frames go over is asked more often, so that another one takes over before anybody misses a token. The only path to a peer
// is hardly asked while its heartbeats are answered. Pure: told what happened and what time it is.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "libs/base/time.h"
#include "libs/wire/heartbeat.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {

// Which size of datagram a path takes. Between a size that arrived and one that did not, the usual ones are tried first.
class PathMtu {
public:
    // What every path of IPv6 carries, and what those of IPv4 do that are left: payload of UDP.
    static constexpr std::size_t kUsual = 1232, kLeast = 508;

    explicit PathMtu(std::size_t most) : most_(most), good_(std::min(most, kUsual)), bad_(most + 1) {}
    std::size_t size() const { return good_; }
    // The next one to try; 0: it is known.
    std::size_t candidate() const;
    void arrived(std::size_t size);
    void lost(std::size_t size);
    // What is larger than now may pass again.
    void look_again() { bad_ = most_ + 1; }

private:
    static constexpr std::size_t kExact = 8;
    std::size_t most_, good_, bad_;
};

class Path {
public:
    static constexpr Duration kQuick = milliseconds(25);        // in a small cluster
    static constexpr Duration kQuickPerNode = milliseconds(3);  // many nodes must not drown in the pings of all
    struct Settings {
        Duration interval = milliseconds(750), timeout = milliseconds(1500);
        unsigned pongs = 2;                    // answers in a row before it is up
        std::size_t most = kDatagramMax;       // largest datagram wanted
        Duration measure_again = seconds(30);  // how often a larger size is looked for
        Duration quick = kQuick;               // between pings of a path that is used, or not up yet
        bool sole = false;                     // there is no other path to the peer
    };
    static constexpr Duration kDoubt = milliseconds(60);  // without an answer: another path is taken if one answers
    static constexpr Duration kHope = seconds(2);  // a path that is new or was lost may still carry, and is asked quickly
    // Answered heartbeats stand in for pings, but not for longer than the first, and not within the second after a lost
    // one.
    static constexpr Duration kUnpingedMax = seconds(10), kSuspicion = seconds(5);
    static constexpr Duration kProbeWait = milliseconds(40);
    static constexpr unsigned kProbes = 3;  // lost ones before a size counts as too large

    // `pinged`: the number of the ping before the first.
    explicit Path(const Settings& settings, std::uint32_t pinged = 0)
        : settings_(settings), mtu_(settings.most), number_(pinged), answered_(pinged) {}
    void set(const Settings& settings);
    // It leads elsewhere now.
    void measure_anew() { mtu_ = PathMtu(settings_.most), probe_size_ = 0; }

    struct Due {
        std::uint32_t number = 0;
        std::uint16_t size = 0;  // of the datagram; 0: as small as it can be
    };
    // To be called until nothing is due. Each ping is then sent, or refused() is called with its size.
    std::optional<Due> due(Instant now);
    Instant deadline() const;
    void on_answer(std::uint32_t number, std::size_t size, Instant now);
    // This machine would not send a datagram of that size.
    void refused(std::size_t size);
    // Something could not be sent over it, whatever its size.
    void failed() { failed_ = true; }
    // A datagram of a frame went over it.
    void used(std::size_t size, wire::FrameRole role, Instant now);
    // Frames are missed. If it has carried long datagrams since the last time, it may no longer take them.
    void verify() {
        if (std::exchange(large_, false)) verifies_ = used_ = true;
    }
    // The peer has answered a heartbeat, over this path or another one.
    void heartbeat_answered(Instant now);
    // A ping of the peer has come.
    void heard(Instant now) { heard_until_ = now + settings_.interval * 2 + settings_.timeout; }
    // So long nobody looked: silence meanwhile says nothing.
    void excuse(Duration pause);
    // The next ping is due at once.
    void ask_now(Instant now) {
        pinged_ = now - settings_.interval;
        confirmed_until_ = {};
    }
    // The peer has a new session, or was unknown: it is asked at once.
    void begin(Instant now);

    bool up() const { return up_; }
    // Better another one, if there is one.
    bool doubtful(Instant now) const { return failed_ || now >= doubted_from(); }
    Instant doubted_from() const { return waiting_ ? waiting_since_ + doubt() : kNever; }
    // It answers, but has lost more than one of its last pings since it came up.
    bool lossy() const;
    // Added to the link's priority, which is below 256: the highest sum carries.
    int worth(Instant now) const { return settings_.sole ? 0 : (lossy() ? 0 : 256) + (doubtful(now) ? 0 : 512); }
    // It may carry, although no answer has come yet, or none any more. While the peer is heard on it, it is not given up.
    bool hopeful(Instant now) const { return up_ || (!resting_ && (now - changed_ < kHope || now < heard_until_)); }
    std::size_t datagram_max() const { return mtu_.size(); }

    // The average is that of the last few answers, so that it shows a queue on the way within seconds.
    struct Latency {
        std::uint32_t average_us = 0, least_us = 0, most_us = 0, samples = 0;
    };
    const Latency& latency() const { return latency_; }
    std::uint32_t ups() const { return ups_; }
    std::uint32_t downs() const { return downs_; }
    // Those that are as small as they can be: what is lost of the others says nothing of the path. While it is up,
    // those that may still be under way are left out. Heartbeats that stand in for pings count as such.
    std::uint64_t pings() const;
    std::uint64_t answers() const { return answers_; }

private:
    static constexpr std::uint32_t kRemembered = 64, kJudged = 16, kAveraged = 8;
    struct Sent {
        std::uint32_t number = 0;  // 0: none, or answered
        bool small = false;        // of those that may be lost for their size alone, silence means nothing
        Instant at{};
    };
    Duration doubt() const;
    Duration interval() const;
    Instant ping_due() const;
    std::uint32_t send(Instant now, bool small);
    std::optional<Due> probe(Instant now);

    Settings settings_;
    PathMtu mtu_;
    bool resting_ = true;  // until begin(): the peer could not open a ping
    bool up_ = false, used_ = false, large_ = false, verifies_ = false;
    bool heartbeat_out_ = false;      // the last one has no answer yet
    bool counts_heartbeats_ = false;  // it is the only path, and this process of the peer answers them
    Instant confirmed_until_{}, suspected_until_{};
    bool waiting_ = false;  // a ping is without an answer, the oldest since
    bool failed_ = false;   // and none was answered since
    Instant waiting_since_{}, pinged_{}, changed_{}, measured_{}, heard_until_{};
    unsigned row_ = 0;                         // answers since the last silence
    std::uint32_t number_ = 0, answered_ = 0;  // the highest ones
    std::uint32_t up_from_ = 0;                // the ping that brought it up
    std::array<Sent, kRemembered> sent_{};     // by number
    // The probe under way.
    std::uint16_t probe_size_ = 0;
    std::uint32_t probe_number_ = 0;
    Instant probe_at_{}, heard_after_{};
    unsigned probe_tries_ = 0;
    Latency latency_;
    std::uint32_t usual_us_ = 0;                      // the average of all samples
    std::array<std::uint32_t, kAveraged> last_us_{};  // by their count
    std::uint64_t timed_ = 0;
    std::uint32_t ups_ = 0, downs_ = 0;
    std::uint64_t pings_ = 0, answers_ = 0;
};

}  // namespace motet::transport::udps
