// How long something took, in classes of a quarter of an octave: what is usual and what is rare, in little memory.
#pragma once
#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "libs/base/time.h"

namespace motet::totem {

class Histogram {
public:
    void note(Duration wait) {
        const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(wait.us(), 0));
        ++counts_[class_of(us)];
        ++count_;
        longest_ = std::max(longest_, wait);
    }
    std::uint64_t count() const { return count_; }
    Duration longest() const { return longest_; }

    // What `share` of them did not exceed, at most a fifth above the truth; 0 if there were none.
    Duration within(double share) const {
        const auto wanted = static_cast<std::uint64_t>(share * static_cast<double>(count_));
        std::uint64_t seen = 0;
        for (std::size_t i = 0; i < kClasses; ++i)
            if ((seen += counts_[i]) > wanted) return std::min(longest_, end_of(i));
        return longest_;
    }

private:
    // Below 4 us each microsecond has a class, then each power of two has four. The last one takes the rest, from 67 s.
    static constexpr std::size_t kClasses = 100;

    static std::size_t class_of(std::uint64_t us) {
        if (us < 4) return us;
        const auto octave = static_cast<std::size_t>(std::bit_width(us)) - 3;
        return std::min(octave * 4 + (us >> octave), kClasses - 1);
    }
    static Duration end_of(std::size_t index) {
        if (index < 4) return microseconds(static_cast<std::int64_t>(index) + 1);
        const std::size_t octave = index / 4 - 1;
        return microseconds(static_cast<std::int64_t>((index % 4 + 5) << octave));
    }

    std::array<std::uint64_t, kClasses> counts_{};
    std::uint64_t count_ = 0;
    Duration longest_{};
};

}  // namespace motet::totem
