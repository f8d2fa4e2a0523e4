#include "tools/motetctl/change/stack_guards.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/programs.h"

namespace motet::change {

std::string about_lockspaces(const Machine& machine) {
    if (machine.seen.lockspaces.empty()) return "";
    return formatted(
        "{} would be fenced, as DLM ends with Motet and has the lockspaces {}; first unmount GFS2 and stop lvmlockd there, "
        "until dlm_tool ls shows nothing",
        machine.called(), joined(machine.seen.lockspaces));
}

void guard_lockspaces(const Survey& survey, Plan& plan) {
    for (const Stage& stage : plan.stages())
        for (const Step& step : stage.steps)
            for (const auto& [machine, order] : step.orders)
                if (const std::string why = about_lockspaces(survey[machine]);
                    ends_engine(order) && !why.empty() && !survey[machine].seen.pacemaker_ends_dlm)
                    plan.dangers.push_back({Risk::allow_fencing, why});
}

void guard_names(const Survey& survey, const Settings& before, const Settings& after, Plan& plan) {
    const Indexes known = survey.those(survey.all(), [](const Machine& one) { return one.ours && one.seen.has_cib; });
    const Indexes running = survey.those(known, [](const Machine& one) { return one.seen.pacemaker.active; });
    if (known.empty()) return;
    const Seen& cib = survey[running.empty() ? known[0] : running[0]].seen;
    for (const Node& node : after.nodes()) {
        const std::optional<Node> old = before.node(node.id);
        const std::string &host = survey[survey.machine_of(node)].seen.host_name, name = pacemaker_name(node, host);
        if (name.empty() || (old && pacemaker_name(*old, host) == name)) continue;
        if (std::ranges::count(cib.remote_nodes, name) != 0)
            plan.dangers.push_back(
                {Risk::drop_resources,
                 formatted("Pacemaker has a remote or guest node {}, and would stall beside a member of that name; first "
                           "delete that connection, and run crm_node --force --remove {}",
                           name, ctl::quoted(name))});
        // It goes on with the old name, until the node's next start.
        const auto listed = cib.cib_nodes.find(node.id);
        if (old && !running.empty() && listed != cib.cib_nodes.end() && listed->second != name)
            plan.dangers.push_back(
                {Risk::drop_resources,
                 formatted("Pacemaker cannot rename {} to {} while it runs, and would stall at that node's next start; run "
                           "motetctl cluster stop, this command, and motetctl cluster start",
                           listed->second, name),
                 Advice{kHere, {"cluster", "stop"}}});
    }
}

}  // namespace motet::change
