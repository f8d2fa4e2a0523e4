// Anybody can cause refusals, so they must not fill the audit log: beyond an allowance they are only counted, and so are
// those of a process that tries the same again and again. Pure.
#pragma once
#include <map>
#include <string>
#include <vector>

#include "libs/spool/record.h"

namespace motet::supervisor {

class Refusals {
public:
    static constexpr std::int64_t kAtOnce = 100, kPerSecond = 2;  // of one user, and four times that of all
    static constexpr std::size_t kCountedMax = 64;                // users; further ones are counted together
    static constexpr std::size_t kCountsAtOnce = 16;
    static constexpr Duration kCountsEvery = seconds(3);

    // False: it is counted instead.
    bool admit(const spool::Record& refusal, Instant now) {
        const spool::Numbers& is = refusal.is;
        std::string same = std::to_string(is.uid) + " " + std::to_string(is.pid) + " " + refusal.text;
        if (same != last_ && of_user_.take(is.uid, now) && of_all_.take(0, now)) {
            last_ = std::move(same);
            return true;
        }
        const uid_t uid = counted_.size() < kCountedMax || counted_.contains(is.uid) ? is.uid : control::Allowance::kOthers;
        const spool::Record first{
            .is = {.kind = is.kind, .level = is.level, .pid = is.pid, .uid = uid, .role = is.role, .count = 0},
            .process = "motet",
            .text = "further requests",
            .label = refusal.label};
        counted_.try_emplace(uid, first).first->second.is.count += is.count;
        return false;
    }

    // Entries for what was only counted, the highest counts first.
    std::vector<spool::Record> due(Instant now) {
        std::vector<spool::Record> entries;
        if (now < due_) return entries;
        due_ = now + kCountsEvery;
        while (entries.size() < kCountsAtOnce && !counted_.empty()) {
            const auto most = std::ranges::max_element(counted_, {}, [](const auto& user) { return user.second.is.count; });
            entries.push_back(std::move(counted_.extract(most).mapped()));
        }
        return entries;
    }

private:
    control::Allowance of_user_{kAtOnce, kPerSecond}, of_all_{4 * kAtOnce, 4 * kPerSecond};
    std::map<uid_t, spool::Record> counted_;
    Instant due_{};
    std::string last_;
};

}  // namespace motet::supervisor
