#include "tools/motetctl/view/why.h"

#include <algorithm>
#include <optional>
#include <span>

#include "tools/motetctl/view/old_events.h"

namespace motet::ctl {
namespace {

constexpr std::int64_t kSameChangeMs = 2000;                             // a departure and the ring that follows it
constexpr std::int64_t kCauseBeforeMs = 60'000, kCauseAfterMs = 10'000;  // clocks of nodes differ a little
constexpr std::int64_t kOwnBeforeMs = 10'000;                            // this node's own clock does not
constexpr std::size_t kAbsencesMax = 20;
constexpr std::size_t kCausesMax = 4;  // lines of one node

struct Departure {
    std::int64_t node = 0;
    std::int64_t silent_ms = -1;  // -1: it was never heard
};

struct RingChange {
    std::int64_t time_ms = 0;
    std::string ring;
    std::vector<std::int64_t> members, joined;
    std::vector<Departure> left;
    bool announced = false;  // a leave came before the departures
};

std::vector<std::int64_t> numbers(const Json& event, const char* field) {
    std::vector<std::int64_t> out;
    for (const Json& one : list_of(event, field))
        if (one.is_number_integer()) out.push_back(one.get<std::int64_t>());
    return out;
}

// The newest ring of the events, with who left for it.
std::optional<RingChange> last_ring(std::span<const Json> events) {
    const auto is_view = [](const Json& event) { return text_of(event, "kind") == "view"; };
    const auto formed =
        std::find_if(events.rbegin(), events.rend(), [&](const Json& e) { return is_view(e) && e.contains("ring"); });
    if (formed == events.rend()) return std::nullopt;
    RingChange change{.time_ms = number_of(*formed, "time_ms"),
                      .ring = text_of(*formed, "ring"),
                      .members = numbers(*formed, "members"),
                      .joined = numbers(*formed, "joined"),
                      .left = {}};
    const auto before = std::find_if(std::next(formed), events.rend(), is_view);
    if (before == events.rend() || change.time_ms - number_of(*before, "time_ms") > kSameChangeMs) return change;
    const std::vector<std::int64_t> left = numbers(*before, "left"), silent_ms = numbers(*before, "silent_ms");
    for (std::size_t i = 0; i < left.size(); ++i)
        change.left.push_back({.node = left[i], .silent_ms = i < silent_ms.size() ? silent_ms[i] : -1});
    change.announced = flag_of(*before, "announced", false);
    return change;
}

const History* history_of(const std::vector<History>& all, std::int64_t node) {
    const auto found = std::find_if(all.begin(), all.end(), [&](const History& w) { return w.node == node; });
    return found == all.end() ? nullptr : &*found;
}

// What a node recorded of its own starts and deaths around a moment.
std::string causes(const History& history, std::int64_t time_ms, std::int64_t before_ms = kCauseBeforeMs) {
    std::vector<std::string> lines;
    for (const Json& event : history.events) {
        const std::string kind = text_of(event, "kind"), process = text_of(event, "process");
        const std::int64_t at = number_of(event, "time_ms");
        if (at < time_ms - before_ms || at > time_ms + kCauseAfterMs) continue;
        const bool telling = kind == "exit" || kind == "hung" || kind == "stop" || kind == "replaced" ||
                             (kind == "start" && process == "motet");
        if (kind == "exit" && number_of(event, "exit_code", -1) == 0)
            continue;  // an orderly stop, of which motet has a line of its own
        if (telling) lines.push_back("    " + when(at) + "  " + process + ": " + text_of(event, "text") + "\n");
    }
    std::string out;
    for (std::size_t i = lines.size() > kCausesMax ? lines.size() - kCausesMax : 0; i < lines.size(); ++i) out += lines[i];
    return out;
}

std::string called(std::int64_t node, const Names& names) {
    const auto found = names.find(node);
    return "node " + std::to_string(node) +
           (found == names.end() || found->second.empty() ? "" : " (" + found->second + ")");
}

std::string capital(std::string text) {
    if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 'a' + 'A');
    return text;
}

std::string about_node(const std::vector<History>& all, std::int64_t node, std::int64_t time_ms, const Names& names) {
    const History* there = history_of(all, node);
    if (there == nullptr && !names.empty() && !names.contains(node))  // --all asks only the nodes of the list
        return "    That node is no longer in the nodelist. To see its events, run motetctl why there.\n";
    if (there == nullptr) return "    That node's events are not known here; motetctl why --all fetches them over ssh.\n";
    if (there->silent)
        return "    That node does not answer now. When it runs again, motetctl why --all shows its events.\n";
    const std::string recorded = causes(*there, time_ms);
    if (!recorded.empty()) return "    That node recorded:\n" + recorded;
    return "    That node recorded no start and no end of a process then: look at the network between the nodes, or "
           "whether the machine stood still.\n";
}

// Events of release 0.3 name none.
std::string reason_for_leaving(const Json& event) {
    return ": " + text_of(event, "reason", "it has bad links to other members, or its membership process stood still") +
           ".\n";
}

// The evidence of the ring, as a sentence.
std::string departure(const History& here, const Departure& one, const RingChange& change, const Names& names) {
    const std::string who = "  " + capital(called(one.node, names));
    for (const Json& event : here.events) {
        if (std::abs(number_of(event, "time_ms") - change.time_ms) >= kSameChangeMs) continue;
        if (number_of(event, "stepped_aside") == one.node) return who + " stepped aside" + reason_for_leaving(event);
        if (number_of(event, "stepped_aside", -1) == here.node)
            return who + " went on without this node, which stepped aside" + reason_for_leaving(event);
        if (number_of(event, "ended") == one.node)  // only in events of release 0.2
            return who + " ended: its machine answers, but no motet-membership runs there.\n";
    }
    if (change.announced) return who + " left: a leave was announced, as at an orderly stop.\n";
    const std::string heard =
        one.silent_ms < 0 ? "never heard" : "last heard " + std::to_string(one.silent_ms) + " ms before";
    return who + " fell silent: " + heard + ". It has ended, its machine stood still, or the network to it was cut.\n";
}

std::string list(const std::vector<std::int64_t>& nodes, const Names& names) {
    std::string out;
    for (std::size_t i = 0; i < nodes.size(); ++i)
        out += (i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ") + called(nodes[i], names);
    return out;
}

std::string explain_ring(const std::vector<History>& all, const Names& names) {
    const std::optional<RingChange> change = last_ring(all.front().events);
    if (!change) return "The ring: no change has been recorded here.\n";
    std::string out = "The ring changed last at " + when(change->time_ms) + ". Ring " + change->ring + " has the members";
    for (const std::int64_t member : change->members) out += " " + std::to_string(member);
    out += ".\n";
    for (const Departure& one : change->left) {
        out += departure(all.front(), one, *change, names);
        out += about_node(all, one.node, change->time_ms, names);
    }
    if (!change->joined.empty()) out += "  New in it: " + list(change->joined, names) + ".\n";
    for (const std::int64_t node : change->joined)
        if (node != all.front().node && change->left.empty() && history_of(all, node) != nullptr)
            out += "  " + capital(called(node, names)) + ":\n" + about_node(all, node, change->time_ms, names);
    for (const Json& event : all.front().events)
        if (event.contains("waits_for") && number_of(event, "time_ms") >= change->time_ms)
            out += "  At " + when(number_of(event, "time_ms")) + ": " + text_of(event, "text") + ".\n";
    if (const std::string here = causes(all.front(), change->time_ms, kOwnBeforeMs); !here.empty())
        out += "  This node recorded around that time:\n" + here;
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
        const std::string last = all.front().events.empty()
                                     ? ""
                                     : causes(all.front(), number_of(all.front().events.back(), "time_ms"), kOwnBeforeMs);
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
    if (const std::optional<RingChange> ring = last_ring(all.front().events);
        ring && !is_start(*decision) && std::abs(ring->time_ms - number_of(*decision, "time_ms")) < kCauseAfterMs)
        out += ring->time_ms <= number_of(*decision, "time_ms")
                   ? "  The decision followed the change of the ring above.\n"
                   : "  The decision came shortly before the change of the ring above.\n";
    return out + now + "  What would change the decision: motetctl quorum.\n";
}

// A time in which a node was not in this node's ring, or this node did not run or had no quorum.
struct Absence {
    std::int64_t from_ms = 0, until_ms = -1;  // -1: it lasts
    std::string what, why;
    std::int64_t node = 0;  // that was away
    bool removed = false;
};

std::vector<Absence> absences(const std::vector<History>& all, const Names& names) {
    const History& here = all.front();
    constexpr std::int64_t kQuorum = -1;
    std::vector<Absence> out;
    std::map<std::int64_t, std::size_t> open;  // by node
    const auto begin = [&](std::int64_t node, Absence absence) {
        if (open.emplace(node, out.size()).second) out.push_back(std::move(absence));
    };
    const auto end = [&](std::int64_t node, std::int64_t time_ms) {
        if (const auto found = open.extract(node)) out[found.mapped()].until_ms = time_ms;
    };
    const Json* last = nullptr;  // lines of the log are skipped: a start logs warnings before its own event
    for (std::size_t i = 0; i < here.events.size(); ++i) {
        const Json& event = here.events[i];
        const std::int64_t at = number_of(event, "time_ms");
        const std::string kind = text_of(event, "kind");
        if (is_start(event) && last != nullptr) {
            const bool orderly = text_of(*last, "kind") == "stop";
            out.push_back({number_of(*last, "time_ms"), at, orderly ? "Motet was down here" : "Motet was down here at most",
                           orderly ? causes(here, number_of(*last, "time_ms") - kCauseAfterMs, 0)
                                   : "    No stop was recorded: Motet was killed, or the machine went down.\n"});
        }
        if (kind != "log") last = &event;
        if (kind == "quorum" && flag_of(event, "quorate", false)) end(kQuorum, at);
        if (kind == "quorum" && !flag_of(event, "quorate", false))
            begin(kQuorum, {at, -1, "no quorum here", "    " + capital(reason_of(event, "reason")) + ".\n"});
        if (kind != "view" || !event.contains("ring")) continue;
        const std::optional<RingChange> change = last_ring(std::span(here.events).first(i + 1));
        if (!change) continue;
        for (const Departure& one : change->left) {
            std::string why = "  " + departure(here, one, *change, names);
            if (history_of(all, one.node) != nullptr) why += about_node(all, one.node, at, names);
            begin(one.node, {at, -1, called(one.node, names) + " was away", why, one.node});
        }
        for (const std::int64_t node : change->members) end(node, at);
    }
    // `names` has all nodes of the list, or none if that is not known.
    for (Absence& one : out) {
        one.removed = one.node != 0 && one.until_ms < 0 && !names.empty() && !names.contains(one.node);
        if (one.removed) one.what = called(one.node, names) + " left, and is no longer in the nodelist";
    }
    std::ranges::stable_sort(out, {}, &Absence::from_ms);
    return out;
}

std::string explain_hours(const std::vector<History>& all, const Names& names, const Present& present) {
    const std::vector<Json>& events = all.front().events;
    if (events.empty()) return {};
    const std::int64_t since = (present.time_ms != 0 ? present.time_ms : number_of(events.back(), "time_ms")) -
                               std::int64_t{present.hours} * 3'600'000;
    std::vector<Absence> found = absences(all, names);
    std::erase_if(found, [&](const Absence& one) { return (one.until_ms < 0 ? one.from_ms : one.until_ms) < since; });
    const std::int64_t first = number_of(events.front(), "time_ms");
    std::string out = first > since ? "Since " + when(first) + ", where the record begins"
                                    : "In the last " + counted(present.hours, "hour");
    out += found.empty() ? ": no member went missing.\n" : ":\n";
    if (found.size() > kAbsencesMax)
        out += "  " + std::to_string(found.size() - kAbsencesMax) + " earlier ones are in motetctl events.\n";
    for (const Absence& one : std::span(found).last(std::min(found.size(), kAbsencesMax)))
        out += "  " + when(one.from_ms) + "  " + one.what +
               (one.removed        ? ""
                : one.until_ms < 0 ? ", with no end recorded"
                                   : " for " + duration(one.until_ms - one.from_ms)) +
               ".\n" + one.why;
    return out;
}

std::string explain_client(const std::vector<History>& all) {
    const Json* client = last_of(all.front().events, "client");
    if (client == nullptr) return "Clients: no disconnected client has been recorded here.\n";
    return "The last client was disconnected at " + when(number_of(*client, "time_ms")) + " by " +
           text_of(*client, "process") + ":\n  " + text_of(*client, "text") + "\n";
}

}  // namespace

std::vector<Json> events_of(const std::string& text) {
    std::vector<Json> out;
    const Json whole = Json::parse(text, nullptr, false);
    if (whole.is_object() && whole.contains("events")) {
        for (const Json& event : list_of(whole, "events"))
            if (event.is_object()) out.push_back(event);
    } else {
        // A line that cannot be read was damaged in its file; the others are what they are.
        for (std::size_t from = 0, end = 0; (end = text.find('\n', from)) != text.npos; from = end + 1)
            if (Json event = Json::parse(text.substr(from, end - from), nullptr, false); event.is_object())
                out.push_back(std::move(event));
    }
    for (Json& event : out) add_fields(event);
    return out;
}

std::string explain(const std::vector<History>& histories, const Names& names, const Present& present) {
    if (histories.empty()) return {};
    return explain_ring(histories, names) + explain_quorum(histories, present) + explain_hours(histories, names, present) +
           explain_client(histories);
}

}  // namespace motet::ctl
