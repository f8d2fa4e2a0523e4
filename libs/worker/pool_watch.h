// Which of a worker's pools stay nearly full, and who holds most of them. Root has no share, so it is refused only when a
// pool is empty, which may be in the middle of a failover. Pure.
#pragma once
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "libs/base/time.h"

namespace motet::worker {

struct PoolUse {
    std::string_view name;  // as in libs/base/pools.h
    std::size_t used = 0, all = 0;
    std::function<std::size_t(std::uint64_t conn)> held_by;
};

class PoolWatch {
public:
    // A burst of long messages or of short connections is over sooner.
    static constexpr Duration kLasts = seconds(3);

    // Of all pools, in the same order at each call.
    std::vector<PoolUse> nearly_full(std::vector<PoolUse> pools, Instant now) {
        since_.resize(pools.size(), kNever);
        std::vector<PoolUse> full;
        for (std::size_t i = 0; i < pools.size(); ++i) {
            since_[i] = pools[i].used * 10 >= pools[i].all * 9 ? std::min(since_[i], now) : kNever;
            if (since_[i] <= now - kLasts) full.push_back(std::move(pools[i]));
        }
        return full;
    }

private:
    std::vector<Instant> since_;
};

}  // namespace motet::worker
