// Chooses from the events of all nodes the few that tell the course of an incident.
#include <algorithm>
#include <utility>

#include "libs/base/format.h"
#include "tools/motetctl/incidents/incidents.h"

namespace motet::ctl::incidents {
namespace {

constexpr std::int64_t kSameMomentMs = 2000, kFencingLateMs = 600'000;

// What is left out last comes first.
enum class Weight : std::uint8_t { outline, fault, view, quorum, other, none };

Weight weight_of(const Json& event, bool of_lost_node) {
    const std::string kind = text_of(event, "kind"), saw = text_of(event, "saw");
    const bool ends = (kind == "exit" && text_of(event, "level") != "info") || kind == "hung" || kind == "stop";
    if (ends || saw == "pause" || saw == "settings" || event.contains("stepped_aside") || event.contains("chosen") ||
        event.contains("ended"))
        return Weight::fault;
    if (saw == "network") return of_lost_node ? Weight::fault : Weight::other;
    if (event.contains("left")) return of_lost_node ? Weight::view : Weight::outline;
    if (kind == "quorum") return flag_of(event, "quorate", false) ? Weight::none : Weight::quorum;
    if (kind == "audit") {
        const std::string action = text_of(event, "action");
        return action == "shutdown" || action == "kill" || action == "reload" ? Weight::view : Weight::none;
    }
    if (kind == "log") return text_of(event, "level") == "error" ? Weight::quorum : Weight::none;
    return event.contains("waits_for") || kind == "client" ? Weight::other : Weight::none;
}

std::string description_of(const Json& event) {
    if (event.contains("left")) return "the ring goes on without " + called(nodes_in(event, "left"), {});
    if (event.contains("ring")) return formatted("the ring has {} again", called(nodes_in(event, "members"), {}));
    if (is(event, "motet", "start")) return "Motet starts";
    const std::string kind = text_of(event, "kind");
    const bool of_process = kind == "exit" || kind == "hung" || kind == "stop";
    return (of_process ? text_of(event, "process") + ": " : "") + text_of(event, "text");
}

class Timeline {
public:
    // What several nodes say at one time is one line. After some lines of one weight, the other weights have their turn.
    void add(Moment moment, Weight weight) {
        int repeats = 0;
        for (Line& line : lines_) {
            const bool again = std::ranges::includes(line.moment.nodes, moment.nodes);
            if (line.moment.text == moment.text &&
                (again || std::abs(line.moment.time_ms - moment.time_ms) < kSameMomentMs))
                return line.moment.nodes.merge(moment.nodes);
            repeats += line.weight == weight ? 1 : 0;
        }
        if (repeats < kOfOneWeightMax) lines_.push_back({std::move(moment), weight, repeats / kBeforeOthers});
    }

    std::vector<Moment> chosen() {
        std::ranges::stable_sort(lines_, {}, [](const Line& line) { return std::pair(line.turn, line.weight); });
        std::vector<Moment> out;
        for (const Line& line : std::span(lines_).first(std::min(lines_.size(), kTimelineMax))) out.push_back(line.moment);
        std::ranges::stable_sort(out, {}, &Moment::time_ms);
        return out;
    }

private:
    static constexpr int kBeforeOthers = 4, kOfOneWeightMax = 12;
    struct Line {
        Moment moment;
        Weight weight;
        int turn;
    };
    std::vector<Line> lines_;
};

}  // namespace

std::vector<Moment> timeline_of(const Incident& incident, std::span<const Record> records,
                                std::span<const Fencing> fencings) {
    const std::int64_t from = incident.time_ms - 2 * incident.timeout_ms;
    const std::int64_t until = incident.until_ms < 0 ? INT64_MAX : incident.until_ms + kSameMomentMs;
    std::vector<std::pair<Moment, Weight>> all;
    Timeline timeline;
    for (const Fencing& one : fencings)
        if ((incident.nodes.contains(one.node) || one.node == 0) && one.time_ms >= from &&
            one.time_ms <= std::min(until, incident.last_ms + kFencingLateMs) + incident.timeout_ms)
            timeline.add({one.time_ms, {}, one.text}, Weight::outline);
    for (const Record& record : records) {
        const bool lost = incident.nodes.contains(record.node());
        // What was before the ring that has broken belongs to another incident.
        std::size_t first = 0;
        for (const Stay& stay : record.stays)
            if (record.times[stay.begin] < incident.time_ms && stay.members == incident.members &&
                !nodes_in(record[stay.begin], "joined").empty())
                first = stay.begin + 1;
        bool restarted = false;
        std::size_t most_facts = 0;
        for (std::size_t i = first; i < record.size(); ++i) {
            const Json& event = record[i];
            const Moment moment{record.times[i], {record.node()}, ""};
            if (moment.time_ms < from || moment.time_ms > until) continue;
            // What a node sees of the network is shown again only if it has more to say.
            const std::size_t facts = event.size() + nodes_in(event, "silent").size();
            if (text_of(event, "saw") == "network" && !event.contains("refused") &&
                std::exchange(most_facts, std::max(most_facts, facts)) >= facts)
                continue;
            const bool start = lost && is(event, "motet", "start");
            const bool back = event.contains("ring") && moment.time_ms == incident.until_ms;
            restarted |= start;
            const bool near =
                (lost && !restarted) || (!lost && moment.time_ms < incident.time_ms + 2 * incident.timeout_ms);
            const Weight weight = start || back                       ? Weight::outline
                                  : near || event.contains("refused") ? weight_of(event, lost)
                                                                      : Weight::none;
            if (weight != Weight::none)
                all.emplace_back(Moment{moment.time_ms, moment.nodes, description_of(event)}, weight);
            if (back) break;
        }
    }
    std::ranges::stable_sort(all, {}, [](const auto& each) { return each.first.time_ms; });
    for (auto& [moment, weight] : all) timeline.add(std::move(moment), weight);
    return timeline.chosen();
}

}  // namespace motet::ctl::incidents
