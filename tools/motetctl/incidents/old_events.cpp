#include "tools/motetctl/incidents/old_events.h"

#include <charconv>
#include <optional>
#include <string_view>
#include <vector>

namespace motet::ctl {
namespace {

// As 0.1 and 0.2 wrote them, whatever today's events say.
constexpr std::string_view kMembers = " members: ", kJoined = "; joined: ", kLeft = " left: ",
                           kAnnounced = "; a leave was announced", kSteppedAside = " has stepped aside",
                           kEnded = " has ended", kEndedNode = "membership of node ", kNode = "node ",
                           kStartsAs = "starts as node ", kExitCode = "exit code ", kNotQuorate = "not ", kRing = "ring ",
                           kSignal = "killed by signal ", kPaused = "this process was not scheduled for ";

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
    const auto members = between(text, kMembers, ";");
    if (text.starts_with(kRing) && members) {
        event["ring"] = between(text, kRing, ":").value_or("");
        event["members"] = numbers(*members);
        event["joined"] = numbers(between(text, kJoined, ";").value_or(""));
    } else if (const auto who = between(text, kLeft, ";")) {
        take_departures(event, *who);
        event["announced"] = text.find(kAnnounced) != std::string_view::npos;
    } else if (text.ends_with(kSteppedAside)) {
        take_number(event, "stepped_aside", text, kNode);
    } else if (text.find(kEnded) != std::string_view::npos) {
        take_number(event, "ended", text, kEndedNode);
    }
}

// Up to 0.6 a node that stepped aside gave only the sentence.
void take_reason(Json& event) {
    const std::string reason = text_of(event, "reason");
    for (const auto& [words, name] : {std::pair("it has bad links to members", "bad-links"),
                                      {"it gets the token", "missing-message"},
                                      {"its membership process", "stalled"},
                                      {"it cannot write", "disk"}})
        if (reason.starts_with(words)) event["reason_name"] = name;
}

// Up to 0.6 a pause was a line of the log. An outdated file still is: workers cannot give fields to such a line.
void take_line(Json& event, std::string_view text) {
    if (text.starts_with(kPaused)) event["saw"] = "pause", take_number(event, "lasted_ms", text, kPaused);
    if (text.ends_with("to it, which stops at a change of the ring")) take_number(event, "outdated", text, kNode);
    if (text.ends_with("to this node, which stops at a change of the ring")) event["outdated"] = 0;
}

}  // namespace

void add_fields(Json& event) {
    if (event.contains("stepped_aside") && !event.contains("reason_name")) take_reason(event);
    for (const char* field : {"ring", "left", "stepped_aside", "chosen", "waits_for", "quorate", "node", "exit_code"})
        if (event.contains(field)) return;
    const std::string kind = text_of(event, "kind"), text = text_of(event, "text");
    if (kind == "view") take_view(event, text);
    if (kind == "log") take_line(event, text);
    if (kind == "exit") take_number(event, "signal", text, kSignal);
    if (kind == "start") take_number(event, "node", text, kStartsAs);
    if (kind == "exit") take_number(event, "exit_code", text, kExitCode);
    if (kind == "quorum") {
        event["quorate"] = !text.starts_with(kNotQuorate);
        event["reason"] = between(text, ": ", "\n").value_or("");
    }
}

}  // namespace motet::ctl
