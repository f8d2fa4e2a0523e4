#include "tools/motetctl/remote/transition.h"

#include <algorithm>

namespace motet::ctl::pacemaker {
namespace {

using Resource = ClusterStatus::Resource;

std::string without_number(const std::string& id) { return id.substr(0, id.find(':')); }

// Only the instances of a unique clone have their number both in a step and in the status.
bool is_about(const Step& step, const Resource& one) {
    return step.resource == one.id || step.resource == without_number(one.id) || without_number(step.resource) == one.id;
}

bool is_there(const Step& step, const Resource& one) {
    return one.active && one.node_name == step.node_name && (step.resource.empty() || is_about(step, one));
}

void fence(ClusterStatus& status, const Step& step) {
    for (ClusterStatus::Node& node : status.nodes)
        if (node.name == step.node_name) node.online = node.pending = node.unclean = false;
    for (Resource& one : status.resources) one.active &= !is_there(step, one);
}

void start(ClusterStatus& status, const Step& step) {
    // The connection to a remote node has that node's name.
    for (ClusterStatus::Node& node : status.nodes) node.unclean &= node.name != step.resource;
    const auto like = std::ranges::find_if(status.resources, [&](const Resource& one) { return is_about(step, one); });
    if (like == status.resources.end()) return;
    Resource started = *like;
    std::erase_if(status.resources, [&](const Resource& one) { return is_there(step, one); });
    started.active = true;
    started.failed = false;
    started.role = "Started";
    started.node_id = step.node_id;
    started.node_name = step.node_name;
    status.resources.push_back(std::move(started));
}

void take(ClusterStatus& status, const Step& step) {
    if (step.operation == "stonith") return fence(status, step);
    if (step.operation == "start" || step.operation == "migrate_from") return start(status, step);
    const auto one = std::ranges::find_if(status.resources, [&](const Resource& each) { return is_there(step, each); });
    if (one == status.resources.end()) return;
    one->active = step.operation != "stop";
    one->failed = false;
    one->role = step.operation == "promote" ? "Promoted" : "Unpromoted";
}

}  // namespace

// Whatever else a graph orders, the steps of one resource on one node come in this order.
ClusterStatus after_steps(ClusterStatus status, std::span<const Step> steps) {
    for (const std::string_view operation : {"stonith", "demote", "stop", "start", "migrate_from", "promote"})
        for (const Step& step : steps)
            if (step.operation == operation) take(status, step);
    return status;
}

}  // namespace motet::ctl::pacemaker
