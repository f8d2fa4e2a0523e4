// Chooses from the journals of all nodes the lines that belong to an incident.
#include <algorithm>

#include "tools/motetctl/incidents/incidents.h"

namespace motet::ctl::incidents {
namespace {

constexpr std::int64_t kBeforeMs = 600'000;  // a fence device can be slow, and so can the death of a machine
constexpr std::int64_t kAfterMs = 2000;
constexpr std::int64_t kWarning = 4, kBootMs = 10'000;  // every boot begins with some mere warnings
constexpr std::size_t kReasonsMax = 2, kKernelLinesMax = 3;

struct Line {
    Quote quote;
    std::int64_t node = 0;  // that it is about; 0: Pacemaker has another name for it
    std::int64_t priority = 0, boot_ms = 0;
};

// Oldest first.
std::vector<Line> lines_in(std::span<const Record> records, const Names& names) {
    std::vector<Line> lines;
    for (const Record& record : records) {
        for (const Json& one : record.history->warnings) {
            const std::int64_t time_ms = record.aligned(ms_of(one));
            Line& line = lines.emplace_back(Line{{Quote::Source::kernel, time_ms, record.node(), text_of(one, "text")},
                                                 record.node(),
                                                 number_of(one, "priority"),
                                                 time_ms - ms_of(one) + ms_of(one, "boot_ms")});
            if (!one.contains("target")) continue;
            const auto name = std::ranges::find(names, text_of(one, "target"), &Names::value_type::second);
            line.quote.source = Quote::Source::pacemaker;
            line.quote.by_hand = flag_of(one, "by_hand", false);
            line.node = name == names.end() ? 0 : name->first;
        }
    }
    std::ranges::stable_sort(lines, {}, [](const Line& line) { return line.quote.time_ms; });
    return lines;
}

// The first reason is the one that the fencing was ordered for. Of the kernel's lines the gravest come before the last,
// since a trace of many warnings follows an error.
std::vector<Quote> chosen(const std::vector<const Line*>& reasons, std::vector<const Line*> warnings) {
    std::vector<Quote> out;
    const auto add = [&](const Line* line, std::size_t most) {
        if (out.size() < most && std::ranges::count(out, line->quote.text, &Quote::text) == 0) out.push_back(line->quote);
    };
    for (const Line* line : reasons) add(line, kReasonsMax);
    const std::size_t of_pacemaker = out.size();
    std::ranges::reverse(warnings);
    std::ranges::stable_sort(warnings, {}, &Line::priority);
    for (const Line* line : warnings) add(line, of_pacemaker + kKernelLinesMax);
    std::ranges::reverse(std::span(out).subspan(of_pacemaker));
    std::ranges::stable_sort(std::span(out).subspan(of_pacemaker), {}, &Quote::time_ms);
    return out;
}

}  // namespace

void add_quotes(std::span<Incident> all, std::span<const Record> records, const Names& names) {
    const std::vector<Line> lines = lines_in(records, names);
    std::map<std::int64_t, std::int64_t> back;  // when each node has last returned
    for (Incident& incident : all) {
        const std::int64_t until = incident.until_ms < 0 ? INT64_MAX : incident.until_ms + kAfterMs;
        // Pacemaker calls a node without a name by its host name. It also has nodes that are in no ring.
        const bool nameless = std::ranges::any_of(
            incident.nodes, [&](std::int64_t node) { return !names.contains(node) || names.at(node).empty(); });
        std::vector<const Line*> reasons, warnings;
        for (const Line& line : lines) {
            const std::int64_t time_ms = line.quote.time_ms;
            if (line.node == 0 ? !nameless : !incident.nodes.contains(line.node)) continue;
            if (time_ms < incident.time_ms - kBeforeMs || time_ms > std::min(until, incident.last_ms + kBeforeMs) ||
                time_ms <= back[line.node])
                continue;
            // Each boot has warnings of its own, and those of the next one say nothing.
            if (line.quote.source == Quote::Source::pacemaker)
                reasons.push_back(&line);
            else if (line.boot_ms < incident.time_ms - incident.timeout_ms &&
                     (line.priority < kWarning || time_ms - line.boot_ms > kBootMs))
                warnings.push_back(&line);
        }
        incident.quotes = chosen(reasons, std::move(warnings));
        if (incident.until_ms < 0) continue;
        back[0] = until;
        for (const std::int64_t node : incident.nodes) back[node] = until;
    }
}

}  // namespace motet::ctl::incidents
