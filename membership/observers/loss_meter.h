// How many round trips over one link have failed in the last minute, and whether that is lasting loss. Pure.
//
// It needs only the counts of questions and answers. Their difference is what is lost or still under way, and only the
// second part can shrink. So each later count corrects the earlier ones, and a late answer is no loss.
#pragma once
#include <algorithm>
#include <cstdint>
#include <vector>

#include "libs/base/time.h"

namespace motet {

class LossMeter {
public:
    static constexpr Duration kWindow = seconds(60);
    // One outage, however long, is not lasting loss. So many separate gaps are, if they reach the first of these shares.
    static constexpr int kGapsToWarn = 3;
    static constexpr std::uint32_t kWarnPermille = 20, kCalmPermille = 10;

    // Several times a second. After `outage` without an answer the link is down, and is judged anew when it returns.
    void on_counts(std::uint64_t asked, std::uint64_t answered, Duration outage, Instant now) {
        const Mark present{now, static_cast<std::int64_t>(asked), static_cast<std::int64_t>(asked - answered)};
        const bool news = answered != answered_, down = answered_ == 0 || now - answered_at_ > outage;
        if (marks_.empty() || answered < answered_ || (news && down)) marks_.assign(1, present);
        if (news) answered_ = answered, answered_at_ = now;
        for (auto mark = marks_.rbegin(); mark != marks_.rend() && mark->missing > present.missing; ++mark)
            mark->missing = present.missing;
        // A mark needs an answer, so an outage lies between two neighbours.
        if (news && now - marks_.back().at >= kMarkEvery) marks_.push_back(present);
        while (marks_.size() > 1 && now - marks_.front().at > kWindow) marks_.erase(marks_.begin());

        // The newest mark may count answers that are still under way.
        const std::size_t settled = marks_.size() - (marks_.size() > 1 ? 2 : 1);
        const bool silent = now - answered_at_ > kMarkEvery && present.missing > marks_.back().missing + 1;
        const Mark &first = marks_.front(), &last = silent ? present : marks_[settled];
        const std::int64_t trips = std::max<std::int64_t>(last.asked - first.asked, 1);
        permille_ = static_cast<std::uint32_t>(std::min(last.missing - first.missing, trips) * 1000 / trips);
        int gaps = 0;
        for (std::size_t i = 0; permille_ != 0 && i < settled; ++i)
            gaps += marks_[i + 1].missing > marks_[i].missing ? 1 : 0;
        lasts_ = !down && (lasts_ ? permille_ >= kCalmPermille : gaps >= kGapsToWarn && permille_ >= kWarnPermille);
    }

    std::uint32_t permille() const { return permille_; }
    bool lasts() const { return lasts_; }

private:
    static constexpr Duration kMarkEvery = seconds(2);
    struct Mark {
        Instant at;
        std::int64_t asked = 0, missing = 0;
    };

    std::vector<Mark> marks_;  // at most kWindow / kMarkEvery + 1; `missing` ascends
    std::uint64_t answered_ = 0;
    Instant answered_at_;
    std::uint32_t permille_ = 0;
    bool lasts_ = false;
};

}  // namespace motet
