#include "admin/kept_events.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace motet::admin {
namespace {

// So many events of the ring, of quorum and of membership last before and after a change, and so many others before it.
constexpr std::size_t kTellingBefore = 12, kTellingAfter = 4, kOthersBefore = 4;

}  // namespace

void KeptEvents::make_last(Entry& entry) {
    if (!std::exchange(entry.lasts, true)) lasting_bytes_ += entry.line.size();
}

void KeptEvents::keep_what_led_here() {
    std::size_t telling = 0, others = 0;
    for (auto at = entries_.rbegin(); at != entries_.rend(); ++at)
        if ((at->telling ? ++telling <= kTellingBefore : ++others <= kOthersBefore) || at->present_ring) make_last(*at);
    following_ = kTellingAfter + 1;
}

// A quote within a text is escaped, so no text can pass for a field.
void KeptEvents::add(std::string line) {
    const auto has = [&](std::string_view part) { return line.find(part) != std::string::npos; };
    const bool view = has(R"("kind":"view")"), ring = view && has(R"("ring":)");
    const bool engine = has(R"("process":"motet")") || has(R"("process":"membership")");
    const bool telling = (engine && !has(R"("kind":"log")")) || has(R"("kind":"quorum")");
    const bool change = view ? has(R"("left":)") || (ring && !has(R"("joined":[])"))
                             : engine && (has(R"("kind":"start")") || has(R"("kind":"stop")") || has(R"("kind":"exit")"));
    if (change) keep_what_led_here();
    if (ring)
        for (Entry& entry : entries_) entry.present_ring = false;
    entries_.push_back({.line = std::move(line), .telling = telling, .present_ring = ring});
    if (telling && following_ > 0) --following_, make_last(entries_.back());

    for (auto at = entries_.begin(); lasting_bytes_ > kLastingBytesMax; ++at)
        if (std::exchange(at->lasts, false)) lasting_bytes_ -= at->line.size();
    if (entries_.size() <= kNewestMax) return;
    const auto newest = entries_.end() - kNewestMax;
    entries_.erase(std::remove_if(entries_.begin(), newest, [](const Entry& e) { return !e.lasts && !e.present_ring; }),
                   newest);
}

std::vector<std::string> KeptEvents::all() const {
    std::vector<std::string> lines;
    lines.reserve(entries_.size());
    for (const Entry& entry : entries_) lines.push_back(entry.line);
    return lines;
}

std::string KeptEvents::lasting() const {
    std::string text;
    for (const Entry& entry : entries_)
        if (entry.lasts || entry.present_ring) text += entry.line + "\n";
    return text;
}

}  // namespace motet::admin
