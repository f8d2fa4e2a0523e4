#include "tools/motetctl/view/why.h"

#include <algorithm>
#include <span>

#include "libs/base/format.h"
#include "tools/motetctl/view/layout.h"
#include "tools/motetctl/view/why_incidents.h"

namespace motet::ctl {
namespace {

using incidents::Incident;
using incidents::ms_of;

constexpr std::int64_t kSameChangeMs = 10'000;  // a ring and a decision
constexpr std::size_t kOwnMax = 5;

const Json* last_ring(const std::vector<Json>& events) {
    const auto found = std::find_if(events.rbegin(), events.rend(), [](const Json& e) { return e.contains("ring"); });
    return found == events.rend() ? nullptr : &*found;
}

// Each line of the text is a paragraph, which keeps its indentation.
std::string wrapped_lines(std::string_view text) {
    std::string out;
    for (std::size_t end = 0; (end = text.find('\n')) != text.npos; text.remove_prefix(end + 1)) {
        const std::size_t indent = text.find_first_not_of(' ');
        out += hanging(std::string(indent, ' '), text.substr(indent, end - indent));
    }
    return out;
}

std::string explain_ring(const History& here, const Names& names) {
    const Json* ring = last_ring(here.events);
    if (ring == nullptr) return "The ring: no change has been recorded here.\n";
    std::string out =
        formatted("The ring changed last at {}. Ring {} has the members", when(ms_of(*ring)), text_of(*ring, "ring"));
    for (const std::int64_t member : incidents::nodes_in(*ring, "members")) out += formatted(" {}", member);
    out += ".\n";
    if (const incidents::Nodes joined = incidents::nodes_in(*ring, "joined"); !joined.empty())
        out += formatted("  New in it: {}.\n", incidents::called(joined, names));
    for (const Json& event : here.events)
        if (event.contains("waits_for") && &event > ring)
            out += formatted("  At {}: {}.\n", when(ms_of(event)), text_of(event, "text"));
    return out;
}

// What has ended Motet, as far as it has said so.
std::string last_words(const std::vector<Json>& events) {
    std::vector<std::string> lines;
    for (const Json& event : events) {
        const std::string kind = text_of(event, "kind");
        const bool ends = kind == "stop" || kind == "hung" || (kind == "exit" && number_of(event, "exit_code", -1) != 0);
        if (ends && ms_of(events.back()) - ms_of(event) <= kSameChangeMs)
            lines.push_back(
                formatted("    {}  {}: {}\n", when(ms_of(event)), text_of(event, "process"), text_of(event, "text")));
    }
    std::string out;
    for (const std::string& line : std::span(lines).last(std::min(lines.size(), kOwnMax))) out += line;
    return out;
}

const Json* last_of(const std::vector<Json>& events, const char* kind) {
    const auto found =
        std::find_if(events.rbegin(), events.rend(), [&](const Json& e) { return text_of(e, "kind") == kind; });
    return found == events.rend() ? nullptr : &*found;
}

bool is_start(const Json& event) { return text_of(event, "kind") == "start" && text_of(event, "process") == "motet"; }

// The event since which the decision has been what it is. A node starts without quorum, and a new worker repeats the
// decision.
const Json* last_decision(const std::vector<Json>& events) {
    const Json* decision = nullptr;
    for (const Json& event : events) {
        const bool news = decision == nullptr || flag_of(event, "quorate", false) != flag_of(*decision, "quorate", false);
        if (is_start(event) || (text_of(event, "kind") == "quorum" && news)) decision = &event;
    }
    return decision;
}

// With the name under which the manual lists it. A stored event may have none.
std::string reason_of(const Json& quorum, const char* field) {
    const std::string name = flag_of(quorum, "quorate", false) ? "" : text_of(quorum, "reason_name");
    return text_of(quorum, field) + (name.empty() ? "" : formatted(" [{}]", name));
}

std::string explain_quorum(const std::vector<History>& all, const Present& present) {
    if (present.down) {
        const std::string last = last_words(all.front().events);
        return "Motet does not run here, so this node has no quorum." +
               (last.empty() ? "\n" : " At the end Motet recorded:\n" + last);
    }
    const Json* decision = last_decision(all.front().events);
    const bool quorate = flag_of(present.quorum, "quorate", decision != nullptr && flag_of(*decision, "quorate", false));
    const std::string now = present.quorum.is_null() ? "" : formatted("  Now: {}.\n", reason_of(present.quorum, "why"));
    if (decision == nullptr || quorate != flag_of(*decision, "quorate", false))
        return "Quorum: no change has been recorded here.\n" + now;
    const std::string reason = reason_of(*decision, "reason");
    std::string out =
        formatted("This part of the cluster {} since {}{}.\n", quorate ? "has been quorate" : "has NOT been quorate",
                  when(number_of(*decision, "time_ms")),
                  is_start(*decision) ? ", when Motet started here"
                  : reason.empty()    ? ""
                                      : (quorate ? ", then with " : ": ") + reason);
    if (const Json* ring = last_ring(all.front().events); present.verbose && ring != nullptr && !is_start(*decision) &&
                                                          std::abs(ms_of(*ring) - ms_of(*decision)) < kSameChangeMs)
        out += ms_of(*ring) <= ms_of(*decision) ? "  The decision followed the change of the ring above.\n"
                                                : "  The decision came shortly before the change of the ring above.\n";
    return out + now + "  What would change the decision: motetctl quorum.\n";
}

std::int64_t since_of(const std::vector<History>& all, const Present& present) {
    const std::vector<Json>& events = all.front().events;
    return (present.time_ms != 0 || events.empty() ? present.time_ms : ms_of(events.back())) -
           std::int64_t{present.hours} * 3'600'000;
}

// These can happen without the loss of a member.
std::string explain_own_gaps(const History& here, std::int64_t since) {
    std::vector<std::string> lines;
    const Json *last = nullptr,
               *lost = nullptr;  // lines of the log are skipped: a start logs warnings before its own event
    const auto add = [&](const Json& from, const Json& until, const char* what, const std::string& why) {
        if (ms_of(until) >= since)
            lines.push_back(
                hanging(formatted("  {}  ", when(ms_of(from))),
                        formatted("{}{}{}.", what, duration(std::max<std::int64_t>(ms_of(until) - ms_of(from), 0)), why)));
    };
    for (const Json& event : here.events) {
        const std::string kind = text_of(event, "kind");
        if (is_start(event) && last != nullptr) {
            const bool orderly = text_of(*last, "kind") == "stop";
            add(*last, event, orderly ? "Motet was down here for " : "Motet was down here at most for ",
                orderly ? "" : ". No stop was recorded");
        }
        if (kind != "log") last = &event;
        if (kind != "quorum" || flag_of(event, "quorate", false) == (lost == nullptr)) continue;
        if (lost != nullptr) add(*lost, event, "no quorum here for ", ": " + reason_of(*lost, "reason"));
        lost = lost == nullptr ? &event : nullptr;
    }
    std::ranges::sort(lines);
    std::string out = lines.empty() ? "" : "The last times without Motet or quorum here:\n";
    for (const std::string& line : std::span(lines).last(std::min(lines.size(), kOwnMax))) out += line;
    return out;
}

bool is_restart(const Incident& one) { return one.is_orderly() && one.until_ms >= 0; }

std::string explain_unasked(const Names& names, const Present& present, bool has_incidents) {
    std::map<std::string, incidents::Nodes> by_reason;
    for (const auto& [node, reason] : present.unasked) by_reason[reason].insert(node);
    std::string out;
    const auto add = [&](const std::string& line) { out += hanging(padded(out.empty() ? "Not asked" : "", 10), line); };
    for (const auto& [reason, nodes] : by_reason) add(formatted("{}: {}.", incidents::called(nodes, names), reason));
    if (present.lacks_journals && has_incidents) add("the journals of other nodes: `motetctl why --all` uses ssh.");
    return out;
}

std::string explain_incidents(const std::vector<History>& all, const Names& names, const Present& present) {
    const std::vector<Json>& events = all.front().events;
    const std::int64_t since = since_of(all, present);
    std::vector<Incident> found = incidents::incidents_in(all, names, since);
    if (events.empty() && found.empty()) return {};
    const auto restarts = static_cast<std::int64_t>(present.verbose ? 0 : std::erase_if(found, is_restart));
    const std::string span = !events.empty() && ms_of(events.front()) > since
                                 ? "Since the record began at " + when(ms_of(events.front()))
                                 : "In the last " + counted(present.hours, "hour");
    const std::string hidden =
        restarts == 0 ? "" : formatted(", but for {}, which --verbose lists", counted(restarts, "orderly restart"));
    return incident_lines(found, all, names) +
           hanging("",
                   formatted("{}: {}{}.", span, found.empty() ? "no member went missing" : "no other incident", hidden)) +
           explain_unasked(names, present, !found.empty());
}

// Bad links can keep a node out that has never been in the ring, and then there is no incident.
std::string explain_parts(const History& here, std::int64_t since) {
    const auto last = std::ranges::find_last_if(here.events, [](const Json& event) { return event.contains("chosen"); });
    if (last.empty() || ms_of(last.front()) < since) return {};
    return formatted("At {} this node found {}.\n", when(ms_of(last.front())), text_of(last.front(), "text"));
}

std::string explain_client(const std::vector<History>& all) {
    const Json* client = last_of(all.front().events, "client");
    if (client == nullptr) return "Clients: no disconnected client has been recorded here.\n";
    return formatted("The last client was disconnected at {} by {}:\n  {}\n", when(number_of(*client, "time_ms")),
                     text_of(*client, "process"), text_of(*client, "text"));
}

}  // namespace

std::string explain(const std::vector<History>& histories, const Names& names, const Present& present) {
    if (histories.empty()) return {};
    const History& here = histories.front();
    const std::string found = explain_incidents(histories, names, present);
    const std::string parts = explain_parts(here, since_of(histories, present));
    if (present.verbose)
        return found + (found.empty() ? "" : "\n") +
               wrapped_lines(explain_ring(here, names) + parts + explain_quorum(histories, present) +
                             explain_client(histories)) +
               explain_own_gaps(here, since_of(histories, present));
    // What keeps this node from serving now is part of the answer, even if no member went missing.
    const bool serves = !present.down && flag_of(present.quorum, "quorate", true);
    const std::string now = (present.wait.empty() ? "" : "Now " + present.wait + ".\n") +
                            (present.has_bad_links ? parts : "") + (serves ? "" : explain_quorum(histories, present));
    return found + (now.empty() ? "" : "\n" + wrapped_lines(now));
}

Json explain_as_json(const std::vector<History>& histories, const Names& names, const Present& present) {
    Json list = Json::array();
    incidents::Nodes read;
    for (const History& one : histories)
        if (!one.events.empty()) read.insert(one.node);
    for (const Incident& one :
         incidents::incidents_in(histories, names, histories.empty() ? 0 : since_of(histories, present)))
        list.push_back(incident_as_json(one, histories, names));
    Json unasked = Json::array();
    for (const auto& [node, reason] : present.unasked) unasked.push_back({{"node", node}, {"reason", reason}});
    return {{"schema", kSchema}, {"nodes", read}, {"not_asked", unasked}, {"incidents", list}};
}

}  // namespace motet::ctl
