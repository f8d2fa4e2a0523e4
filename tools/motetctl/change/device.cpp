#include "tools/motetctl/change/device.h"

#include <algorithm>
#include <cstring>

#include "libs/base/format.h"
#include "libs/config/keys.h"
#include "tools/motetctl/change/witness.h"

namespace motet::change {
namespace {

// The engine reads the votes, and the daemon reads the heuristics again at a reload.
bool is_read_at_start(const std::string& key) {
    return key.starts_with("quorum.device.") && key != "quorum.device.votes" &&
           !key.starts_with("quorum.device.heuristics.");
}

// The shortest one; 0: there is none.
std::uint64_t watchdog_s(const Survey& survey) {
    unsigned least = 0;
    for (const Machine& one : survey.machines)
        if (one.ours && one.seen.watchdog_s != 0 && (least == 0 || one.seen.watchdog_s < least))
            least = one.seen.watchdog_s;
    return least;
}

std::string times_for(std::uint64_t watchdog) {
    return formatted("quorum.device.sync_timeout and timeout of at most {}", watchdog * 1000);
}

// Without its settings the daemon fails again and again.
std::optional<Stage> retire_device(const Survey& survey, const Indexes& machines) {
    const Indexes used =
        survey.those(machines, [](const Machine& one) { return one.seen.qdevice.active || one.seen.qdevice.enabled; });
    if (used.empty()) return std::nullopt;
    return Stage{.steps = {step_for(used, act::StopDevice{.disables = true}, "Stopping the quorum device",
                                    formatted("The quorum device is stopped and disabled: {}.", survey.names(used)))}};
}

void count_without_device(const Survey& survey, const Indexes& running, const Settings& after, Plan& plan) {
    const ctl::Rule rule = ctl::rule_of(after.snapshot());
    NodeIds present, missed;
    for (const Node& node : after.nodes()) {
        const Index machine = survey.machine_of(node);
        if (std::ranges::count(running, machine) != 0 && (survey.is_member(machine) || !survey[machine].seen.running))
            present.insert(node.id);
        if (!survey[machine].seen.reached()) missed.insert(node.id);
    }
    if (survey.quorate() && !ctl::is_quorum(rule, present, false))
        plan.dangers.push_back(
            {Risk::lose_quorum, "restarting the quorum device would cost quorum: " + ctl::count_of(rule, present, false)});
    else if (!missed.empty() && ctl::is_quorum(rule, missed, true))
        plan.dangers.push_back(
            {Risk::lose_quorum,
             "the nodes that were not reached could be quorate by the old arbiter beside the other nodes"});
}

}  // namespace

// Of the algorithms only ffsplit heeds the key. Which node it prefers is left out, as that may depend on heuristics.
std::string about_tie_at_start(const Settings& settings) {
    const std::string key = "quorum.device.net.keep_active_partition_tie_breaker";
    const std::string algorithm = settings.get("quorum.device.net.algorithm");
    if (!has_arbiter(settings) || settings.nodes().size() != 2 || !(algorithm.empty() || algorithm == "ffsplit")) return {};
    const auto is = [&](const char* word) { return strcasecmp(settings.get(key).c_str(), word) == 0; };
    if (!is("off") && !is("no") && !is("0")) return {};  // as corosync-qdevice reads it
    return formatted("the arbiter may take its vote from the working node, as {} is off; set it to on", key);
}

// All stop before any starts: two nodes that ask different arbiters can both get a vote.
std::optional<Stage> device_stage(const Survey& survey, const Indexes& machines, const Settings& before,
                                  const Settings& after, Plan& plan, bool undoable) {
    const auto is_marked = [](const Machine& one) { return !one.seen.unfinished.empty(); };
    // An interrupted change to a witness has taken the device out of the file already.
    if (!has_arbiter(after))
        return has_arbiter(before) || has_witness(after) ? retire_device(survey, machines) : std::nullopt;
    const bool renewed =
        std::ranges::any_of(differing_keys(before, after), is_read_at_start) ||
        !survey.those(machines, [&](const Machine& one) { return !stale_device_keys(one.seen, after).empty(); }).empty();
    // An interrupted command may have left it stopped, or without its vote.
    const Indexes wanted =
        survey.those(machines, [&](const Machine& one) { return renewed || (is_marked(one) && !one.seen.device_votes); });
    const Indexes starting = survey.those(wanted, [](const Machine& one) { return one.seen.qdevice.installed; });
    if (starting.empty()) return std::nullopt;
    if (renewed && has_arbiter(before)) count_without_device(survey, machines, after, plan);
    Step start =
        step_for(starting, act::StartDevice{}, "Waiting for the arbiter's vote",
                 formatted("The quorum device asks {}: {}.", after.get("quorum.device.net.host"), survey.names(starting)));
    start.goal = {.watched = survey.those(
                      starting, [&](const Machine& one) { return survey.quorate() && survey.is_member(one.index); }),
                  .device_votes = true};
    const Step stop = step_for(renewed ? starting : Indexes(), act::StopDevice{}, "Stopping the quorum device");
    Stage stage{.steps = {stop, start}};
    if (undoable && renewed) stage.undo = {plan.undoing_of(start, stop.doing), plan.undoing_of(stop, start.doing)};
    return stage;
}

void guard_file_under_sbd(const Survey& survey, const Settings& before, const Settings& after, std::size_t members,
                          Plan& plan) {
    const std::uint64_t watchdog = watchdog_s(survey);
    const auto distrust = [&](const Settings& file) -> std::string {
        if (!file.get("quorum.device.model").empty() &&
            std::cmp_greater(file.snapshot().value("quorum.device.sync_timeout"_key).ms() / 1000, watchdog))
            return "the quorum device may take longer than SBD_WATCHDOG_TIMEOUT; write a " + times_for(watchdog);
        return file.get("quorum.two_node") == "1" && members == 1 && before.nodes().size() > 1
                   ? "two_node is set while one node is away; start that node first"
                   : "";
    };
    if (watchdog != 0 && !distrust(after).empty() && distrust(after) != distrust(before))
        plan.dangers.push_back({Risk::allow_fencing, "sbd has no disk, and would reset every node, as " + distrust(after)});
}

std::string arbiter_advice(const Survey& survey) {
    const std::uint64_t watchdog = watchdog_s(survey);
    return "give the pair a witness, or an arbiter with a " +
           (watchdog == 0 ? "quorum.device.sync_timeout below SBD_WATCHDOG_TIMEOUT" : times_for(watchdog));
}

}  // namespace motet::change
