#include "admin/ledger.h"

#include <algorithm>

#include "libs/health/fields.h"

namespace motet::admin {

void Ledger::add(std::string line) {
    const health::Json event = health::Json::parse(line, nullptr, false);
    const std::string action = health::text_of(event, "action");
    if (action.empty()) return;
    const bool allowed = health::flag_of(event, "allowed", false);
    const std::string share = health::text_of(event, "uid") + " " + action;
    entries_.push_back({std::move(line), allowed, share,
                        share + " " + health::text_of(event, "request") + " " + health::text_of(event, "subject") + " " +
                            health::text_of(event, "typed_by") + " " + health::text_of(event, "key_fingerprint") +
                            (event.contains("changes") ? " " + health::text_of(event, "text") : "")});
    Room& room = rooms_.at(allowed ? 1 : 0);
    ++room.shares[share];
    ++room.whats[entries_.back().what];
    if (++room.entries > (allowed ? kAllowedMax : kRefusedMax)) make_room(allowed);
}

void Ledger::make_room(bool allowed) {
    Room& room = rooms_.at(allowed ? 1 : 0);
    const std::size_t most =
        std::ranges::max_element(room.shares, {}, [](const auto& share) { return share.second; })->second;
    const auto floods = [&](const Entry& entry) { return entry.allowed == allowed && room.shares.at(entry.share) == most; };
    auto victim =
        std::ranges::find_if(entries_, [&](const Entry& entry) { return floods(entry) && room.whats.at(entry.what) > 1; });
    if (victim == entries_.end()) victim = std::ranges::find_if(entries_, floods);
    if (--room.shares[victim->share] == 0) room.shares.erase(victim->share);
    if (--room.whats[victim->what] == 0) room.whats.erase(victim->what);
    --room.entries;
    entries_.erase(victim);
}

}  // namespace motet::admin
