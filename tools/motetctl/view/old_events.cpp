#include "tools/motetctl/view/old_events.h"

#include <charconv>
#include <optional>
#include <string_view>
#include <vector>

namespace motet::ctl {
namespace {

// What stands between the first `before` and the next `after`, or the end of the text.
std::optional<std::string_view> between(std::string_view text, std::string_view before, std::string_view after) {
    const std::size_t at = text.find(before);
    if (at == std::string_view::npos) return std::nullopt;
    text.remove_prefix(at + before.size());
    return text.substr(0, text.find(after));
}

std::vector<std::int64_t> numbers(std::string_view text) {
    std::vector<std::int64_t> found;
    for (std::size_t at = 0; (at = text.find_first_of("0123456789")) != std::string_view::npos;) {
        std::int64_t number = 0;
        const auto [end, error] = std::from_chars(text.begin() + at, text.end(), number);
        if (error == std::errc()) found.push_back(number);
        text = {end, text.end()};
    }
    return found;
}

// Sets the field to the first number behind these words, if the text has them.
void take_number(Json& event, const char* field, std::string_view text, std::string_view words) {
    if (const auto found = numbers(between(text, words, " ").value_or("")); !found.empty()) event[field] = found.front();
}

// "3 (last heard 1043 ms before), 4 (never heard)"
void take_departures(Json& event, std::string_view who) {
    event["left"] = event["silent_ms"] = Json::array();
    for (std::size_t end = 0; (end = who.find(')')) != std::string_view::npos; who.remove_prefix(end + 1)) {
        const std::vector<std::int64_t> found = numbers(who.substr(0, end));
        if (found.empty()) continue;
        event["left"].push_back(found[0]);
        event["silent_ms"].push_back(found.size() > 1 ? found[1] : -1);
    }
}

void take_view(Json& event, std::string_view text) {
    const auto members = between(text, " members: ", ";");
    if (text.starts_with("ring ") && members) {
        event["ring"] = between(text, "ring ", ":").value_or("");
        event["members"] = numbers(*members);
        event["joined"] = numbers(between(text, "; joined: ", ";").value_or(""));
    } else if (const auto who = between(text, " left: ", ";")) {
        take_departures(event, *who);
        event["announced"] = text.find("; a leave was announced") != std::string_view::npos;
    } else if (text.ends_with(" has stepped aside")) {
        take_number(event, "stepped_aside", text, "node ");
    } else if (text.find(" has ended") != std::string_view::npos) {
        take_number(event, "ended", text, "membership of node ");
    }
}

}  // namespace

void add_fields(Json& event) {
    for (const char* field : {"ring", "left", "stepped_aside", "quorate", "node", "exit_code"})
        if (event.contains(field)) return;
    const std::string kind = text_of(event, "kind"), text = text_of(event, "text");
    if (kind == "view") take_view(event, text);
    if (kind == "start") take_number(event, "node", text, "starts as node ");
    if (kind == "exit") take_number(event, "exit_code", text, "exit code ");
    if (kind == "quorum") {
        event["quorate"] = !text.starts_with("not ");
        event["reason"] = between(text, ": ", "\n").value_or("");
    }
}

}  // namespace motet::ctl
