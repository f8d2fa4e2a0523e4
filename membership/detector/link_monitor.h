// Judges the link to one peer by how many probes are answered, so both directions count.
//
// The score is a cumulative sum (CUSUM): each probe adds 13 and each answer takes 20 away. It stays near 0 while fewer than
// 35 % of the round trips fail, and climbs to its maximum when more do.
#pragma once
#include <algorithm>
#include <cstdint>

#include "libs/base/time.h"

namespace motet::detector {

class LinkMonitor {
public:
    // The first probe has the next number.
    explicit LinkMonitor(std::uint64_t sent = 0) : sent_(sent), answered_(sent) {}

    // A probe leaves. Returns its number.
    std::uint64_t probe(Instant now);
    // Whether this is the number of a probe that is later than all that have been answered.
    bool awaits(std::uint64_t number) const { return number > answered_ && number <= sent_; }
    void answered(std::uint64_t number);
    // For any other number. An answer that was overtaken counts too, once.
    void answered_late(std::uint64_t number);
    // Another node has found its link to this peer bad. This one is watched as after a loss.
    void suspect() { streak_ = good_ ? 0 : streak_; }

    std::uint64_t sent() const { return sent_; }
    std::uint64_t answers() const { return answers_; }
    Instant sent_at() const { return sent_at_; }
    // A few lost probes in a row end this; only a score of 0 brings it back.
    bool good() const { return good_; }
    // Good, or working at the moment. A lone answer among many losses does not make a link usable.
    bool usable() const { return good_ || streak_ >= kUsableStreak; }
    // A probe is unanswered, or one of the very last ones was lost.
    bool in_doubt() const { return score_ > 0 || has_lost(); }
    bool has_lost() const { return streak_ < std::min<std::uint64_t>(answered_, kDoubtStreak); }
    // It has lost one of its last probes.
    bool suspected() const { return streak_ < std::min<std::uint64_t>(answered_, kCleanStreak); }
    bool failing() const { return score_ >= kScoreFailing && !usable(); }
    bool saturated() const { return score_ == kScoreMax; }
    // Since when the score has not been 0; kNever if it is.
    Instant troubled_since() const { return troubled_since_; }
    Instant bad_since() const { return good_ ? kNever : troubled_since_; }
    // kNever if it is usable.
    Instant unusable_since() const { return usable() ? kNever : unusable_since_; }

private:
    void count_answer();

    static constexpr std::uint64_t kWindow = 64;
    static constexpr int kPerProbe = 13, kPerAnswer = 20;
    static constexpr int kScoreSuspect = 100, kScoreFailing = 260, kScoreMax = 300;
    // So many answers in a row end an outage at once. A link that loses half its packets does that once in 2^25 probes.
    static constexpr std::uint32_t kCleanStreak = 24, kDoubtStreak = 6, kUsableStreak = 2;

    std::uint64_t sent_ = 0, answered_ = 0;  // answered_ <= sent_
    std::uint64_t window_ = 0;               // bit n: probe answered_ - n has its answer
    int score_ = 0;                          // 0 to kScoreMax
    std::uint64_t answers_ = 0;
    std::uint32_t streak_ = 0;
    bool good_ = false;
    Instant sent_at_, troubled_since_ = kNever, unusable_since_ = kNever;
};

}  // namespace motet::detector
