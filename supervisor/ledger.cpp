#include "supervisor/ledger.h"

#include <algorithm>
#include <string_view>

namespace motet::supervisor {
namespace {

constexpr std::string_view kAllowed = "\"allowed\":", kRole = ",\"role\":";

// No text of a client can look like this: JSON puts a backslash in front of its quotes.
std::string_view share_of(std::string_view line) {
    const std::size_t from = line.find(kAllowed), to = line.find(kRole, from);
    if (to == std::string_view::npos) return {};
    return line.substr(from + kAllowed.size(), to - from - kAllowed.size());
}

}  // namespace

void Ledger::add(std::string line) {
    const std::string_view share = share_of(line);
    if (share.empty()) return;
    const bool allowed = share.starts_with("true");
    Room& room = allowed ? allowed_ : refused_;
    ++room.shares[std::string(share)];
    lines_.push_back(std::move(line));
    if (++room.lines > (allowed ? kAllowedMax : kRefusedMax)) make_room(room);
}

void Ledger::make_room(Room& room) {
    std::size_t most = 0;
    for (const auto& [share, lines] : room.shares) most = std::max(most, lines);
    for (auto line = lines_.begin(); line != lines_.end(); ++line) {
        const auto share = room.shares.find(share_of(*line));
        if (share == room.shares.end() || share->second != most) continue;
        if (--share->second == 0) room.shares.erase(share);
        lines_.erase(line);
        --room.lines;
        return;
    }
}

}  // namespace motet::supervisor
