// What the workers and the supervisor share of the record of who did what. Pure.
#pragma once
#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>

#include "libs/base/time.h"

namespace motet::control {

// The numbers travel in Type::audit.
enum class Action : std::uint8_t { other, connect, join, write, setting, grant, votes, reload, shutdown, kill };

constexpr std::string_view name(Action action) {
    switch (action) {
        case Action::connect: return "connect";
        case Action::join: return "join";
        case Action::write: return "write";
        case Action::setting: return "setting";
        case Action::grant: return "grant";
        case Action::votes: return "votes";
        case Action::reload: return "reload";
        case Action::shutdown: return "shutdown";
        case Action::kill: return "kill";
        case Action::other: break;
    }
    return "other";
}

// So many at once and then so many a second, for each user by himself.
class Allowance {
public:
    static constexpr std::size_t kUsersMax = 1024;  // further ones share one allowance
    static constexpr std::uint32_t kOthers = UINT32_MAX;

    Allowance(std::int64_t burst, std::int64_t per_second) : each_(seconds(1) / per_second), ahead_(each_ * (burst - 1)) {}

    bool take(std::uint32_t uid, Instant now) {
        if (users_.size() >= kUsersMax && !users_.contains(uid))
            std::erase_if(users_, [now](const auto& user) { return user.second <= now; });
        Instant& paid = users_[users_.size() < kUsersMax || users_.contains(uid) ? uid : kOthers];
        if (paid > now + ahead_) return false;
        paid = std::max(paid, now) + each_;
        return true;
    }

private:
    Duration each_, ahead_;
    std::map<std::uint32_t, Instant> users_;  // when all that he has taken is earned again
};

}  // namespace motet::control
