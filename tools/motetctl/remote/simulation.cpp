#include "tools/motetctl/remote/simulation.h"

#include <functional>

#include "libs/base/format.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/transition.h"

namespace motet::ctl::pacemaker {
namespace {

Result<change::Managed> outcome_of(const Outcome& run, const std::string& graph_file) {
    if (run.status != 0) return Error{"crm_simulate: " + run.complaint()};
    const Result<ClusterStatus> before = read_status(run.output);
    const Result<std::string> graph = before ? read_file(graph_file, kOutputMax) : before.error();
    const Result<std::vector<Step>> steps = graph ? read_steps(*graph) : graph.error();
    if (!steps) return steps.error();
    return status_in(after_steps(*before, *steps));
}

}  // namespace

// crm_simulate could play the steps too, but it copies the whole CIB for each, which takes seconds in a large cluster.
std::vector<Result<change::Managed>> outcomes_of(const std::vector<Result<std::string>>& cibs, std::chrono::seconds limit) {
    const Scratch scratch;
    if (scratch.path().empty()) return {cibs.size(), Error{"no temporary folder can be made"}};
    const auto graph_file = [&](std::size_t i) { return formatted("{}/{}.xml", scratch.path(), i); };
    std::vector<Program> schedulers;
    schedulers.reserve(cibs.size());
    for (std::size_t i = 0; i < cibs.size(); ++i)
        schedulers.push_back(
            {{"/usr/sbin/crm_simulate", "--xml-pipe", "--run", "--output-as=xml", "--save-graph=" + graph_file(i)},
             cibs[i] ? *cibs[i] : ""});
    const std::vector<Outcome> runs = run_all(schedulers, limit);
    std::vector<Result<change::Managed>> out;
    out.reserve(cibs.size());
    for (std::size_t i = 0; i < cibs.size(); ++i)
        out.push_back(cibs[i] ? outcome_of(runs[i], graph_file(i)) : cibs[i].error());
    return out;
}

// A failure stays in the status long after its recovery, and an administrator may since have stopped the resource in many
// ways. So the scheduler is asked: it does not start such a resource now, and would without the failures.
void find_given_up(change::Managed& now, std::chrono::seconds limit) {
    std::set<std::string> suspects = now.failed;
    std::erase_if(suspects, [&](const std::string& name) { return now.instances.contains(name); });
    if (suspects.empty() && now.failed_devices.empty()) return;
    const Result<std::string> cib = tool({"cibadmin", "--query"}, limit);
    const auto outcomes = outcomes_of({cib, cib ? without_failures(*cib) : cib}, limit);
    const Result<change::Managed>&next = outcomes[0], &cleaned = outcomes[1];
    const bool at_rest = now.activity == change::Managed::Activity::idle;
    const auto is_given_up = [&](const std::string& name) {
        const auto runs = [&](const change::Managed& then) {
            return then.instances.contains(name) || then.devices.contains(name);
        };
        if (!next || !cleaned) return at_rest;
        // An agent may withdraw its score when a promotion fails, and a simulation runs no agent.
        if (name.starts_with(change::kPrimaryOf) && next->instances.contains(name.substr(change::kPrimaryOf.size())))
            return at_rest && !runs(*next) && !now.maintenance;
        return !runs(*next) && runs(*cleaned);
    };
    std::erase_if(suspects, std::not_fn(is_given_up));
    std::erase_if(now.failed_devices, std::not_fn(is_given_up));
    now.given_up = suspects;
}

Result<AllowedNodes> nodes_allowed_for_devices(const Result<std::string>& xml, const Cib& cib, std::chrono::seconds limit) {
    const Result<std::string> input = xml ? as_fencers_read(*xml) : xml;
    if (!input) return input.error();
    const Outcome scores = run_all(
        {{{"/usr/sbin/crm_simulate", "--xml-pipe", "--run", "--show-scores", "--output-as=xml"}, *input}}, limit)[0];
    if (scores.status != 0) return Error{"crm_simulate: " + scores.complaint()};
    return read_allowed_nodes(scores.output, cib);
}

std::set<std::string> devices_tied_to(NodeId node, const Cib& cib, const change::Managed& now, std::size_t nodes,
                                      std::chrono::seconds limit) {
    if (now.online.size() != nodes || !now.online.contains(node)) return {};
    std::set<std::string> tied;
    for (const FenceDevice& one : devices_in(cib)) {
        const bool runs_elsewhere = now.devices.contains(one.id) && now.devices.at(one.id) != NodeIds{node};
        if (!runs_elsewhere && one.may_serve(now.online.at(node)) && !now.failed_devices.contains(one.id))
            tied.insert(one.id);
    }
    if (tied.empty()) return {};
    Result<AllowedNodes> allowed = nodes_allowed_for_devices(tool({"cibadmin", "--query"}, limit), cib, limit);
    if (!allowed) return {};
    for (const auto& [id, name] : now.online)
        if (id != node) std::erase_if(tied, [&](const std::string& device) { return (*allowed)[device].contains(name); });
    return tied;
}

}  // namespace motet::ctl::pacemaker
