// In which way the heartbeats with one peer fail, and for how long they have. Pure; no decision of the ring depends on it.
#pragma once
#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "libs/base/time.h"

namespace motet::evidence {

class Contact {
public:
    enum class State : std::uint8_t {
        answering,
        lossy,        // some probes are answered, and too few
        unanswering,  // its packets arrive, and no probe is answered
        silent,
    };
    struct Look {
        std::uint64_t session = 0, probes = 0, answers = 0;
        bool good = true, has_lost = false;  // as the failure detector judges the link
        Instant awaited_since = kNever;      // of the probes that have no answer
        Instant answered_at{}, heard_at{};
        Duration round_trip{};
    };

    // Several times a second. Returns the length of a silence that the same process of the peer has just ended.
    std::optional<Duration> on_look(const Look& look, Duration timeout, Instant now) {
        const Look before = std::exchange(last_, look);
        const bool answered = look.answers != before.answers, same = look.session == before.session;
        if (!look.good) bad_at_ = now;
        if (std::exchange(joined_, false) || !same || now - bad_at_ > timeout / 2 || (look.good && now < kept_until_))
            sound_ = look, sound_at_ = now, stray_answers_ = 0, longest_ = {}, kept_until_ = {};
        // The link to a new process needs a moment to prove good.
        if (answered && !before.good && look.has_lost && now - sound_at_ > timeout / 5) ++stray_answers_;
        if (answered) longest_ = std::max(longest_, look.round_trip), last_answered_ = look;
        judge(timeout, now);
        if (!answered || !same || before.awaited_since == kNever) return std::nullopt;
        return look.answered_at - std::max(before.answered_at, std::min(before.heard_at, before.awaited_since));
    }

    // The peer is in the ring again, which can be before its link counts as good.
    void on_joined() { joined_ = true; }

    // Members have left unannounced. A link that was bad already can cost the ring sooner than it would be told here.
    void on_departure(Instant now) {
        if (state_ != State::answering || last_.good || !last_.has_lost) return;
        faded_ = waited_at(now) >= kSilenceLeast;
        // A node that has just woken has had no time for any answer.
        if (faded_ || last_.answers != sound_.answers) state_ = faded_ ? silence() : State::lossy;
    }

    State state() const { return state_; }
    // It has stopped answering after losses, and these alone may have cost the ring.
    bool faded() const { return faded_; }
    // These two cover the time since the link was last sound.
    Duration longest_round_trip() const { return longest_; }
    std::int64_t loss_permille() const {
        const std::uint64_t probes = last_.probes - sound_.probes, answers = last_.answers - sound_.answers;
        return answers >= probes ? 0 : static_cast<std::int64_t>((probes - answers) * 1000 / probes);
    }

private:
    static constexpr Duration kLookLate = milliseconds(400);      // a transport counts a packet so much after its arrival
    static constexpr Duration kSilenceLeast = milliseconds(600);  // to tell whether it is one in both directions
    static constexpr std::uint64_t kJudgedMax = 1000;             // probes

    Duration waited_at(Instant now) const { return last_.awaited_since == kNever ? Duration{} : now - last_.awaited_since; }
    State silence() const { return last_.heard_at - last_.awaited_since > kLookLate ? State::unanswering : State::silent; }

    // Whether the losses until the last answer would explain the probes that have been lost since once in a thousand times
    // at most. The rate of loss is only estimated, so each further loss raises it.
    bool has_died(Duration waited) const {
        if (waited < std::max(kSilenceLeast, longest_ * 2) || last_answered_.probes < sound_.probes) return false;
        const auto probes = static_cast<double>(last_answered_.probes - sound_.probes);
        const double lost = std::max(probes - static_cast<double>(last_answered_.answers - sound_.answers), 0.0);
        double chance = 1;
        for (std::uint64_t i = 0; i < std::min<std::uint64_t>(last_.probes - last_answered_.probes, kJudgedMax); ++i)
            chance *= (lost + 1 + static_cast<double>(i)) / (probes + 2 + static_cast<double>(i));
        return chance < 0.001;
    }

    void judge(Duration timeout, Instant now) {
        const Duration waited = waited_at(now);
        const bool outage = waited >= timeout * 3 / 4;
        // While a network comes back, packets pass in part. That says nothing of what it was lost for.
        if (now >= kept_until_) {
            const bool lossy = !outage && stray_answers_ >= (last_.good ? 2 : 1);
            faded_ = lossy && has_died(waited);
            if (lossy && !faded_)
                state_ = State::lossy;
            else if (!faded_ && waited < timeout / 3)
                state_ = State::answering;
            else
                state_ = silence();
        }
        if (outage) kept_until_ = now + timeout / 2;
    }

    Look last_, sound_, last_answered_;
    bool joined_ = false, faded_ = false;
    State state_ = State::answering;
    std::int64_t stray_answers_ = 0;  // looks that found new answers over a bad link
    Duration longest_;
    Instant sound_at_, bad_at_, kept_until_;
};

}  // namespace motet::evidence
