#include "membership/observers/parts_watch.h"

#include <ranges>

namespace motet {
namespace {

constexpr std::size_t kLinksNamed = 8;

bool says_the_same(const detector::Choice& one, const detector::Choice& other) {
    return one.bad_links == other.bad_links && one.best == other.best;
}

}  // namespace

std::string describe(const detector::Choice& choice) {
    std::string links, chosen;
    for (const auto& [low, high] : choice.bad_links | std::views::take(kLinksNamed))
        links += (links.empty() ? "" : ", ") + std::to_string(low) + "-" + std::to_string(high);
    if (choice.bad_links.size() > kLinksNamed) links += " and more";
    for (const NodeId node : choice.best) chosen += " " + std::to_string(node);
    return "dead or lossy links between nodes: " + links + "; the part that was chosen:" + chosen;
}

bool PartsWatch::on_parting(const detector::Choice& choice) {
    if (choice.bad_links.empty() || (told_ && says_the_same(*told_, choice))) return false;
    told_ = choice;
    return true;
}

bool PartsWatch::look(const detector::Choice& choice, Duration lasting, Instant now) {
    if (!says_the_same(choice, seen_)) seen_ = choice, seen_since_ = now;
    if (now - seen_since_ < lasting) return false;
    if (choice.bad_links.empty()) told_.reset();
    return on_parting(choice);
}

}  // namespace motet
