#include "tools/motetctl/view/why.h"

#include <algorithm>
#include <span>

#include "tools/motetctl/incidents/incidents.h"

namespace motet::ctl {
namespace {

using incidents::Incident;
using incidents::ms_of;

constexpr std::int64_t kSameChangeMs = 10'000;  // a ring and a decision
constexpr std::size_t kListedMax = 20, kTimelinesMax = 3, kOwnMax = 5;
constexpr std::size_t kAdvisedMax = 4;  // where more causes fit, the advice is to get more evidence
constexpr std::size_t kWhyWidth = 120;

const Json* last_ring(const std::vector<Json>& events) {
    const auto found = std::find_if(events.rbegin(), events.rend(), [](const Json& e) { return e.contains("ring"); });
    return found == events.rend() ? nullptr : &*found;
}

// Further lines begin below the first word of the text.
std::string hanging(std::string label, std::string_view text) {
    const std::size_t indent = label.size(), room = kWhyWidth - std::min(indent, kWhyWidth / 2);
    for (std::size_t end = 0; text.size() > room && (end = text.rfind(' ', room)) != text.npos; text.remove_prefix(end + 1))
        label.append(text.substr(0, end)).append("\n").append(indent, ' ');
    return label.append(text).append("\n");
}

std::string explain_ring(const History& here, const Names& names) {
    const Json* ring = last_ring(here.events);
    if (ring == nullptr) return "The ring: no change has been recorded here.\n";
    std::string out =
        "The ring changed last at " + when(ms_of(*ring)) + ". Ring " + text_of(*ring, "ring") + " has the members";
    for (const std::int64_t member : incidents::nodes_in(*ring, "members")) out += " " + std::to_string(member);
    out += ".\n";
    if (const incidents::Nodes joined = incidents::nodes_in(*ring, "joined"); !joined.empty())
        out += "  New in it: " + incidents::called(joined, names) + ".\n";
    for (const Json& event : here.events)
        if (event.contains("waits_for") && &event > ring)
            out += "  At " + when(ms_of(event)) + ": " + text_of(event, "text") + ".\n";
    return out;
}

// What has ended Motet, as far as it has said so.
std::string last_words(const std::vector<Json>& events) {
    std::vector<std::string> lines;
    for (const Json& event : events) {
        const std::string kind = text_of(event, "kind");
        const bool ends = kind == "stop" || kind == "hung" || (kind == "exit" && number_of(event, "exit_code", -1) != 0);
        if (ends && ms_of(events.back()) - ms_of(event) <= kSameChangeMs)
            lines.push_back("    " + when(ms_of(event)) + "  " + text_of(event, "process") + ": " + text_of(event, "text") +
                            "\n");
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

// With the name under which the manual lists it. Earlier releases give none.
std::string reason_of(const Json& quorum, const char* field) {
    const std::string name = flag_of(quorum, "quorate", false) ? "" : text_of(quorum, "reason_name");
    return text_of(quorum, field) + (name.empty() ? "" : " [" + name + "]");
}

std::string explain_quorum(const std::vector<History>& all, const Present& present) {
    if (present.down) {
        const std::string last = last_words(all.front().events);
        return "Motet does not run here, so this node has no quorum." +
               (last.empty() ? "\n" : " At the end Motet recorded:\n" + last);
    }
    const Json* decision = last_decision(all.front().events);
    const bool quorate = flag_of(present.quorum, "quorate", decision != nullptr && flag_of(*decision, "quorate", false));
    const std::string now = present.quorum.is_null() ? "" : "  Now: " + reason_of(present.quorum, "why") + ".\n";
    if (decision == nullptr || quorate != flag_of(*decision, "quorate", false))
        return "Quorum: no change has been recorded here.\n" + now;
    const std::string reason = reason_of(*decision, "reason");
    std::string out = std::string("This part of the cluster ") + (quorate ? "has been quorate" : "has NOT been quorate") +
                      " since " + when(number_of(*decision, "time_ms")) +
                      (is_start(*decision) ? ", when Motet started here"
                       : reason.empty()    ? ""
                                           : (quorate ? ", then with " : ": ") + reason) +
                      ".\n";
    if (const Json* ring = last_ring(all.front().events);
        ring != nullptr && !is_start(*decision) && std::abs(ms_of(*ring) - ms_of(*decision)) < kSameChangeMs)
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
            lines.push_back(hanging("  " + when(ms_of(from)) + "  ",
                                    what + duration(std::max<std::int64_t>(ms_of(until) - ms_of(from), 0)) + why + "."));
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

// `names` has all nodes of the list, or none if that is not known.
bool is_removed(std::int64_t node, const Names& names) { return !names.empty() && !names.contains(node); }

std::vector<std::string> advice_for(const Incident& incident, const std::vector<History>& all, const Names& names) {
    std::map<std::string, incidents::Nodes> unheard;
    for (const std::int64_t node : incident.unheard) {
        const auto there = std::ranges::find(all, node, &History::node);
        unheard[there != all.end() && there->silent
                    ? "cannot be fetched now. When that works again, run motetctl why --all."
                : there != all.end()      ? "say nothing more of that time. Read the journal there: journalctl -b -1 -e."
                : is_removed(node, names) ? "are no longer asked for. Run motetctl why there."
                                          : "would tell more. motetctl why --all fetches them over ssh."]
            .insert(node);
    }
    std::vector<std::string> out;
    out.reserve(unheard.size() + kAdvisedMax);
    for (const auto& [words, nodes] : unheard)
        out.push_back("The events of " + incidents::called(nodes, names) + " " + words);
    if (incident.causes.size() <= kAdvisedMax)
        for (const incidents::Cause cause : incident.causes) out.emplace_back(about(cause).advice);
    if (out.empty()) out.emplace_back("Read the journals of these nodes and the logs of their switches for that time.");
    return out;
}

std::string headline(const Incident& one, const Names& names) {
    const std::string start = (one.seen ? "" : "After ") + when(one.time_ms) + "  ";
    const std::string who = one.nodes == one.members ? "the ring of all nodes" : incidents::called(one.nodes, names);
    if (one.nodes.size() == 1 && one.until_ms < 0 && is_removed(*one.nodes.begin(), names))
        return start + who + " left, and is no longer in the nodelist.\n";
    const std::string span = one.times > 1 ? " within " : one.seen ? " for " : " for at most ";
    return start + who +
           (one.nodes.size() == 1      ? " was away"
            : one.nodes == one.members ? " was broken"
                                       : " were away") +
           (one.times > 1 ? " " + counted(one.times, "time") : "") +
           (one.until_ms < 0 ? ", with no end recorded" : span + duration(one.until_ms - one.time_ms)) + ".\n";
}

std::string cause_lines(const incidents::Causes& causes) {
    std::string out = causes.size() == 1 ? "" : "  Cause     The evidence fits each of these:\n", many;
    for (const incidents::Cause cause : causes) {
        many += (many.empty() ? "" : ", ") + std::string(about(cause).name);
        if (causes.size() <= kAdvisedMax)
            out += hanging(padded(out.empty() ? "  Cause" : "", 11),
                           std::string(about(cause).name) + ": " + about(cause).meaning + ".");
    }
    return causes.size() <= kAdvisedMax ? out : out + hanging(padded("", 11), many + ".");
}

std::string labelled_lines(const char* label, const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : lines) out += hanging(padded(out.empty() ? label : "", 11), line);
    return out;
}

std::string timeline_lines(const Incident& incident) {
    constexpr std::size_t kDay = sizeof "2000-01-01", kNodesShown = 3;
    std::string out, day = when(incident.time_ms).substr(0, kDay);
    for (const incidents::Moment& moment : incident.timeline) {
        std::string who = moment.nodes.empty() ? "Pacemaker" : moment.nodes.size() == 1 ? "node" : "nodes";
        for (const std::int64_t node : moment.nodes) who += " " + std::to_string(node);
        if (moment.nodes.size() > kNodesShown) who = std::to_string(moment.nodes.size()) + " nodes";
        const std::string time = when(moment.time_ms);
        if (!time.starts_with(day)) day = time.substr(0, kDay), out += "    " + day.substr(0, kDay - 1) + "\n";
        out += hanging("    " + time.substr(kDay) + "  " + padded(who, 12), moment.text);
    }
    return out;
}

// The newest come last, where a terminal shows them. Orderly stops push no other incident out.
std::string explain_incidents(const std::vector<History>& all, const Names& names, const Present& present) {
    const std::vector<Json>& events = all.front().events;
    const std::int64_t since = since_of(all, present);
    const std::vector<Incident> found = incidents::incidents_in(all, names, since);
    if (events.empty() && found.empty()) return {};
    std::string out;
    std::size_t faults = 0, stops = 0, omitted = 0;
    for (auto one = found.rbegin(); one != found.rend(); ++one) {
        const bool orderly = one->causes == incidents::Causes{incidents::Cause::orderly_stop};
        if (++(orderly ? stops : faults) > kListedMax) {
            ++omitted;
            continue;
        }
        std::string text = "\n" + headline(*one, names) + cause_lines(one->causes);
        if (!orderly)
            text += labelled_lines("  Evidence", one->evidence) + labelled_lines("  To do", advice_for(*one, all, names));
        if (!orderly && faults <= kTimelinesMax) text += timeline_lines(*one);
        out.insert(0, text);
    }
    if (omitted > 0) out.insert(0, "  " + std::to_string(omitted) + " earlier ones are in motetctl why --json.\n");
    return (!events.empty() && ms_of(events.front()) > since
                ? "Since " + when(ms_of(events.front())) + ", where the record begins"
                : "In the last " + counted(present.hours, "hour")) +
           (found.empty() ? ": no member went missing.\n" : ":\n") + out;
}

std::string explain_client(const std::vector<History>& all) {
    const Json* client = last_of(all.front().events, "client");
    if (client == nullptr) return "Clients: no disconnected client has been recorded here.\n";
    return "The last client was disconnected at " + when(number_of(*client, "time_ms")) + " by " +
           text_of(*client, "process") + ":\n  " + text_of(*client, "text") + "\n";
}

}  // namespace

std::string explain(const std::vector<History>& histories, const Names& names, const Present& present) {
    if (histories.empty()) return {};
    return explain_ring(histories.front(), names) + explain_quorum(histories, present) + explain_client(histories) +
           explain_own_gaps(histories.front(), since_of(histories, present)) + explain_incidents(histories, names, present);
}

Json explain_as_json(const std::vector<History>& histories, const Names& names, const Present& present) {
    Json list = Json::array();
    incidents::Nodes read;
    for (const History& one : histories)
        if (!one.events.empty()) read.insert(one.node);
    for (const Incident& one :
         incidents::incidents_in(histories, names, histories.empty() ? 0 : since_of(histories, present))) {
        Json causes = Json::array(), timeline = Json::array();
        for (const incidents::Cause cause : one.causes) causes.push_back(about(cause).name);
        for (const incidents::Moment& moment : one.timeline)
            timeline.push_back({{"time_ms", moment.time_ms}, {"nodes", moment.nodes}, {"text", moment.text}});
        list.push_back({{"time_ms", one.time_ms},
                        {"time_known", one.seen},
                        {"until_ms", one.until_ms < 0 ? Json() : Json(one.until_ms)},
                        {"times", one.times},
                        {"nodes", one.nodes},
                        {"causes", causes},
                        {"evidence", one.evidence},
                        {"advice", advice_for(one, histories, names)},
                        {"timeline", timeline}});
    }
    return {{"schema", kSchema}, {"nodes", read}, {"incidents", list}};
}

}  // namespace motet::ctl
