#include "tools/motetctl/view/why_incidents.h"

#include <algorithm>

#include "libs/base/format.h"
#include "tools/motetctl/view/layout.h"

namespace motet::ctl {
namespace {

using incidents::Cause;
using incidents::Incident;
using incidents::Quote;
using Sentences = std::vector<std::string>;

constexpr std::size_t kListedMax = 20, kTimelinesMax = 3;
constexpr std::size_t kNamedMax = 4;  // where more causes fit, the advice is to get more evidence
constexpr std::size_t kDay = sizeof "2000-01-01", kSeconds = sizeof "2000-01-01 00:00:00" - 1;

// `names` has all nodes of the list, or none if that is not known.
bool is_removed(std::int64_t node, const Names& names) { return !names.empty() && !names.contains(node); }

bool has_pacemaker(std::span<const History> all) { return std::ranges::any_of(all, &History::has_pacemaker); }

// The quickest check comes first.
Sentences advice_for(const Incident& incident, std::span<const History> all, const Names& names) {
    incidents::Nodes unasked, unreached, removed, mute = incident.broken_off;
    for (const std::int64_t node : incident.unheard) {
        const auto there = std::ranges::find(all, node, &History::node);
        (there != all.end()        ? (there->silent ? unreached : mute)
         : is_removed(node, names) ? removed
                                   : unasked)
            .insert(node);
    }
    Sentences out;
    const auto of_events = [&](const incidents::Nodes& nodes, const char* words) {
        if (!nodes.empty()) out.push_back(formatted("The events of {}{}", incidents::called(nodes, names), words));
    };
    of_events(unasked, " would tell more. `motetctl why` gets them from a member of the ring, and with `--all` over ssh.");
    if (incident.causes.contains(Cause::fenced_as_member)) {
        const auto reason = std::ranges::find(incident.quotes, Quote::Source::pacemaker, &Quote::source);
        const bool is_early = reason != incident.quotes.end() && reason->time_ms < incident.silent_ms();
        if (is_early && incident.causes.size() > 1)
            out.emplace_back("Begin with Pacemaker's line above, which is from before the loss.");
        if (incident.fencing && (reason == incident.quotes.end() || reason->by_hand != incident.fencing->by_hand))
            out.push_back(formatted(
                "The fencing was ordered{} on {}, whose journal says when and why: `journalctl -u pacemaker -g fence`",
                incident.fencing->by_hand ? " by hand" : "", incident.fencing->origin));
        else if (reason == incident.quotes.end() && has_pacemaker(all))
            out.emplace_back(
                "If Pacemaker has decided on a fencing, the journal of one node says why: `journalctl -u pacemaker -g "
                "'will be fenced'`");
    }
    of_events(unreached, " cannot be fetched now. Ask again when the ring or ssh reaches them.");
    of_events(removed, " are no longer asked for. Run `motetctl why` there.");
    if (!mute.empty())
        out.push_back(
            formatted("Read the journal of {} for that time, after a boot with `journalctl -b -1 -e`. If it just stops "
                      "too, the log of the hardware or the hypervisor tells a power cut from a pause.",
                      incidents::called(mute, names)));
    if (incident.causes.size() <= kNamedMax)
        for (const Cause cause : incident.causes) out.emplace_back(about(cause).advice);
    if (incident.link_was_down)
        out.emplace_back("Another link had failed earlier, so mend that too. `motetctl links` shows all of them.");
    else if (incident.causes.size() <= kNamedMax && incident.links != 0 &&
             (incident.causes.contains(Cause::carrier_lost) || incident.causes.contains(Cause::switch_down)))
        out.push_back(incident.links == 1
                          ? "A second link over another adapter and switch outlasts such a fault."
                          : formatted("The {} links have failed together, so look for what they share.", incident.links));
    if (!incident.is_orderly() && incident.causes == incidents::Causes{Cause::orderly_stop})
        out.emplace_back(
            "The node was then fenced. Pacemaker does that if it still runs there; `motetctl node stop` stops it first.");
    if (out.empty()) out.emplace_back("Read the journals of these nodes and the logs of their switches for that time.");
    return out;
}

std::string length_of(const Incident& one) {
    return one.until_ms - one.time_ms < 1000 ? "a moment" : duration(one.until_ms - one.time_ms);
}

std::string headline(const Incident& one, const Names& names) {
    const std::string start = formatted("{}{}  ", one.seen ? "" : "After ", when(one.time_ms).substr(0, kSeconds));
    const std::string who = one.nodes == one.members ? "the ring of all nodes" : incidents::called(one.nodes, names);
    if (one.nodes.size() == 1 && one.until_ms < 0 && is_removed(*one.nodes.begin(), names))
        return hanging(start, who + " left, and is no longer in the nodelist.");
    const std::string span = one.times > 1 ? " within " : one.seen ? " for " : " for at most ";
    return hanging(start, who +
                              (one.nodes.size() == 1      ? " was away"
                               : one.nodes == one.members ? " was broken"
                                                          : " were away") +
                              (one.times > 1 ? " " + counted(one.times, "time") : "") +
                              (one.until_ms < 0 ? ", with no end recorded" : span + length_of(one)) + ".");
}

Sentences causes_of(const Incident& incident, const Names& names) {
    if (incident.causes.size() > kNamedMax && !incident.broken_off.empty())
        return {
            formatted("not known yet: the record of {} breaks off. The usual causes are machine-down, machine-paused, "
                      "engine-killed, fenced-as-member.",
                      incidents::called(incident.broken_off, names))};
    if (incident.causes.size() > kNamedMax)
        return {formatted("not known yet: the evidence fits {}.", counted(std::ssize(incident.causes), "cause"))};
    Sentences out;
    if (incident.causes.size() > 1) out.emplace_back("The evidence fits each of these:");
    for (const Cause cause : incident.causes) out.push_back(formatted("{}: {}.", about(cause).name, about(cause).meaning));
    return out;
}

Sentences quotes_of(const Incident& incident, Quote::Source source) {
    Sentences out;
    for (const Quote& quote : incident.quotes) {
        const bool whose = source == Quote::Source::kernel && incident.nodes.size() > 1;
        if (quote.source == source)
            out.push_back(formatted("{}{} \"{}\"", when(quote.time_ms).substr(kDay, kSeconds - kDay),
                                    whose ? formatted(" node {}", quote.node) : "", quote.text));
    }
    return out;
}

std::string labelled_lines(const char* label, const Sentences& lines) {
    std::string out;
    for (const std::string& line : lines) out += hanging("  " + padded(out.empty() ? label : "", 9), line);
    return out;
}

std::string timeline_lines(const Incident& incident) {
    constexpr std::size_t kNodesShown = 3, kWhoWidth = sizeof "nodes 1 2 3" - 1;
    std::string out, day = when(incident.time_ms).substr(0, kDay);
    for (const incidents::Moment& moment : incident.timeline) {
        std::string who = moment.nodes.empty() ? "Pacemaker" : moment.nodes.size() == 1 ? "node" : "nodes";
        for (const std::int64_t node : moment.nodes) who += formatted(" {}", node);
        if (moment.nodes.size() > kNodesShown) who = formatted("{} nodes", moment.nodes.size());
        const std::string time = when(moment.time_ms);
        if (!time.starts_with(day)) day = time.substr(0, kDay), out += formatted("    {}\n", day.substr(0, kDay - 1));
        out += hanging(formatted("    {}  {} ", time.substr(kDay), padded(who, kWhoWidth)), moment.text);
    }
    return out;
}

}  // namespace

// Orderly stops push no other incident out.
std::string incident_lines(std::span<const Incident> found, std::span<const History> all, const Names& names) {
    std::string out;
    std::size_t faults = 0, stops = 0, omitted = 0;
    std::vector<const Incident*> newest_first;
    for (const Incident& one : found) newest_first.push_back(&one);
    std::ranges::reverse(newest_first);
    // What may be only the fencing for an absence stands behind that.
    std::ranges::stable_sort(newest_first, std::greater(),
                             [](const Incident* one) { return one->follows_ms < 0 ? one->last_ms : one->follows_ms - 1; });
    for (const Incident* one : newest_first) {
        const bool orderly = one->is_orderly();
        if (++(orderly ? stops : faults) > kListedMax) {
            ++omitted;
            continue;
        }
        out += headline(*one, names) + labelled_lines("Cause", causes_of(*one, names)) +
               labelled_lines("Pacemaker", quotes_of(*one, Quote::Source::pacemaker));
        if (!orderly)
            out += labelled_lines("Kernel", quotes_of(*one, Quote::Source::kernel)) +
                   labelled_lines("Evidence", one->evidence) + labelled_lines("To do", advice_for(*one, all, names));
        out += (!orderly && faults <= kTimelinesMax ? timeline_lines(*one) : "") + "\n";
    }
    return omitted == 0 ? out : out + formatted("{} earlier ones are in `motetctl why --json`.\n", omitted);
}

Json incident_as_json(const Incident& one, std::span<const History> all, const Names& names) {
    Json causes = Json::array(), quotes = Json::array(), timeline = Json::array();
    for (const Cause cause : one.causes) causes.push_back(about(cause).name);
    for (const Quote& quote : one.quotes)
        quotes.push_back({{"source", quote.source == Quote::Source::kernel ? "kernel" : "pacemaker"},
                          {"time_ms", quote.time_ms},
                          {"node", quote.node},
                          {"text", quote.text}});
    for (const incidents::Moment& moment : one.timeline)
        timeline.push_back({{"time_ms", moment.time_ms}, {"nodes", moment.nodes}, {"text", moment.text}});
    return {
        {"time_ms", one.time_ms}, {"time_known", one.seen},   {"until_ms", one.until_ms < 0 ? Json() : Json(one.until_ms)},
        {"times", one.times},     {"nodes", one.nodes},       {"causes", causes},
        {"quotes", quotes},       {"evidence", one.evidence}, {"advice", advice_for(one, all, names)},
        {"timeline", timeline}};
}

}  // namespace motet::ctl
