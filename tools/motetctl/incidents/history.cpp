#include "tools/motetctl/incidents/history.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/ids.h"

namespace motet::ctl::incidents {
namespace {

constexpr std::int64_t kTimeMax = std::int64_t{1} << 44, kUsualTimeoutMs = 8000;

Record record_of(const History& history) {
    Record record{.history = &history, .stays = {}, .times = {}};
    bool within = false;
    for (const Json& event : history.events) {
        if (is(event, "motet", "start")) within = false;
        if (text_of(event, "kind") == "view" && event.contains("ring")) {
            const std::int64_t timeout = ms_of(event, "timeout_ms");
            record.stays.push_back({.ring = text_of(event, "ring"),
                                    .members = nodes_in(event, "members"),
                                    .begin = record.size(),
                                    .timeout_ms = timeout > 0 ? timeout : kUsualTimeoutMs,
                                    .with_evidence = timeout > 0});
            within = true;
        }
        record.times.push_back(ms_of(event));
        if (!within) continue;
        record.stays.back().end = record.size();
        // A reload changes T without a new ring.
        if (const std::int64_t timeout = ms_of(event, "timeout_ms"); timeout > 0) record.stays.back().timeout_ms = timeout;
    }
    return record;
}

// A clock is often set at a boot, so each event goes by the nearest shared ring of its own run of Motet.
void align(Record& record, std::span<const Record> aligned) {
    std::map<std::size_t, std::int64_t> offsets;
    for (const Stay& stay : record.stays)
        for (const Record& other : aligned)
            if (const Stay* same = other.find(stay, record.times[stay.begin]))
                offsets.emplace(stay.begin, other.times[same->begin] - record.times[stay.begin]);
    if (offsets.empty()) return;
    const std::vector<std::int64_t> own = record.times;
    std::vector<std::size_t> run(own.size());
    for (std::size_t i = 1; i < own.size(); ++i) run[i] = run[i - 1] + (is(record[i], "motet", "start") ? 1 : 0);
    for (std::size_t i = 0; i < own.size(); ++i) {
        const auto distance = [&](std::size_t at) { return std::pair(run[at] != run[i], std::abs(own[at] - own[i])); };
        auto best = offsets.lower_bound(i);
        if (best == offsets.end() || (best != offsets.begin() && distance(std::prev(best)->first) < distance(best->first)))
            --best;
        record.times[i] += best->second;
    }
}

}  // namespace

Nodes nodes_in(const Json& event, const char* field) {
    Nodes out;
    for (const Json& one : list_of(event, field))
        if (one.is_number_integer() && out.size() < kNodesMax) out.insert(one.get<std::int64_t>());
    return out;
}

std::int64_t ms_of(const Json& event, const char* field) {
    return std::clamp<std::int64_t>(number_of(event, field), 0, kTimeMax);
}

bool is(const Json& event, const char* process, const char* kind) {
    return text_of(event, "kind") == kind && text_of(event, "process") == process;
}

std::string called(const Nodes& nodes, const Names& names) {
    constexpr std::size_t kNamedMax = 3;
    std::string out = nodes.size() == 1 ? "node " : "nodes ";
    for (const std::int64_t node : nodes) {
        if (node != *nodes.begin()) out += node == *nodes.rbegin() ? " and " : ", ";
        out += std::to_string(node);
        const auto name = names.find(node);
        if (name != names.end() && !name->second.empty() && nodes.size() <= kNamedMax)
            out += formatted(" ({})", name->second);
    }
    return out;
}

std::string seconds_of(std::int64_t ms) {
    return ms >= 60'000 ? duration(ms) : formatted("{}.{} s", ms / 1000, ms % 1000 / 100);
}

const Stay* Record::find(const Stay& other, std::int64_t near_ms) const {
    const Stay* best = nullptr;
    for (const Stay& stay : stays)
        if (stay.ring == other.ring && stay.members == other.members &&
            (best == nullptr || std::abs(times[stay.begin] - near_ms) < std::abs(times[best->begin] - near_ms)))
            best = &stay;
    return best;
}

std::int64_t Record::aligned(std::int64_t time_ms) const {
    const auto nearest =
        std::ranges::min_element(history->events, {}, [&](const Json& event) { return std::abs(ms_of(event) - time_ms); });
    return time_ms + times[static_cast<std::size_t>(nearest - history->events.begin())] - ms_of(*nearest);
}

std::vector<Record> records_of(std::span<const History> histories) {
    std::vector<Record> records;
    for (const History& history : histories) {
        if (history.events.empty() || std::ranges::count(records, history.node, &Record::node) != 0) continue;
        Record record = record_of(history);
        align(record, records);
        records.push_back(std::move(record));
    }
    return records;
}

}  // namespace motet::ctl::incidents
