#include "tools/motetctl/remote/pacemaker_status.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "libs/base/format.h"
#include "tools/motetctl/remote/pacemaker_tools.h"

namespace motet::ctl::pacemaker {
namespace {

using Activity = change::Managed::Activity;

constexpr long kRecentSeconds = 30, kSlowLoopSeconds = 300;
constexpr long kLoopFailures = 3, kInfinity = 1'000'000;
constexpr int kLoopSeconds = 3;  // each with a new transition, and none with a rest

Activity activity_of(const std::string& coordinator, std::chrono::seconds limit) {
    const Result<std::string> said = tool({"crmadmin", "--status=" + coordinator}, limit);
    if (!said) return Activity::unknown;
    const auto is = [&](const char* state) { return said->find(state) != std::string::npos; };
    if (is("S_IDLE")) return Activity::idle;
    return is("S_TRANSITION_ENGINE") || is("S_POLICY_ENGINE") ? Activity::working : Activity::electing;
}

bool has_acted_lately(std::chrono::seconds limit) {
    const std::string since = std::to_string(std::time(nullptr) - kRecentSeconds);
    return static_cast<bool>(tool(
        {"cibadmin", "--query", formatted("--xpath=//lrm_rsc_op[@last-rc-change>{} or @op-status=-1]", since)}, limit));
}

// Ordinary work goes from one operation to the next. A loop runs the same one again and again.
Activity watch(const std::string& coordinator, std::chrono::seconds limit) {
    const auto history = [&] {
        const Result<OperationHistory> read =
            read_output(read_operations, {"cibadmin", "--query", "--scope=status"}, limit);
        return read ? *read : OperationHistory();
    };
    const OperationHistory first = history();
    if (fails_again_and_again(first, std::time(nullptr))) return Activity::looping;
    std::map<std::string, std::string> repeated = first.transitions;
    for (int second = 0; second < kLoopSeconds; ++second) {
        std::this_thread::sleep_for(std::chrono::seconds(1));
        std::map<std::string, std::string> now = history().transitions;
        std::erase_if(
            now, [&](const auto& one) { return !repeated.contains(one.first) || repeated.at(one.first) == one.second; });
        repeated = std::move(now);
        const Activity activity = activity_of(coordinator, limit);
        if (activity != Activity::working || repeated.empty()) return activity;
    }
    return Activity::looping;
}

}  // namespace

NodeId member_id(const std::string& id) {
    return id.find_first_not_of("0123456789") == std::string::npos
               ? static_cast<NodeId>(std::strtoul(id.c_str(), nullptr, 10))
               : 0;
}

// Pacemaker tries a start on a node only once, unless start-failure-is-fatal is off; the count is then finite.
bool fails_again_and_again(const OperationHistory& history, std::int64_t now) {
    constexpr std::string_view kCount = "fail-count-", kTime = "last-failure-";
    std::set<std::string> often, lately;
    for (const auto& [name, text] : history.attributes) {
        const std::int64_t value = std::strtoll(text.c_str(), nullptr, 10);
        if (!name.ends_with("#start_0") && !name.ends_with("#promote_0")) continue;
        if (name.starts_with(kCount) && value >= kLoopFailures && value < kInfinity)
            often.insert(name.substr(kCount.size()));
        if (name.starts_with(kTime) && value > now - kSlowLoopSeconds) lately.insert(name.substr(kTime.size()));
    }
    return std::ranges::any_of(often, [&](const std::string& action) { return lately.contains(action); });
}

change::Managed status_in(const ClusterStatus& status, bool managed_only) {
    change::Managed out;
    for (const ClusterStatus::Node& node : status.nodes) {
        const NodeId id = member_id(node.id);
        if (node.unclean) out.unclean.insert(node.name);
        if (id != 0 && node.online && !node.pending) out.online[id] = node.name;
        if (id != 0 && node.standby && !node.pending) out.standby.insert(id);
    }
    for (const ClusterStatus::Resource& one : status.resources) {
        const std::string id = one.id.substr(0, one.id.find(':')), primary = std::string(change::kPrimaryOf) + id;
        const bool runs = one.active && !one.failed && !out.unclean.contains(one.node_name);
        // Fence devices are often banned from a node, and fence without running.
        if (one.agent.starts_with("stonith:")) {
            if (runs) out.devices[id].insert(member_id(one.node_id));
            if (std::ranges::contains(status.failures, id, &ClusterStatus::Failure::resource))
                out.failed_devices.insert(id);
            continue;
        }
        // The containers, addresses and connections of a bundle have a name each, but are copies of one thing.
        const std::string name = !one.bundle.empty() && id.starts_with(one.bundle + "-") ? one.bundle : id;
        if (one.target_role == "Stopped" || one.target_role == "stopped") out.disabled.insert({name, primary});
        if (one.target_role == "Unpromoted" || one.target_role == "Slave") out.disabled.insert(primary);
        for (const auto& [resource, action] : status.failures)
            if (resource == id && !out.disabled.contains(name)) out.failed.insert(action == "promote" ? primary : name);
        out.stopped.insert(name);
        if (!one.managed && !one.failed) out.unmanaged.insert(name);
        if (!runs || (managed_only && !one.managed)) continue;
        const NodeId node = member_id(one.node_id);
        out.instances[name].push_back(node);
        if (one.role != "Promoted" && one.role != "Master") continue;
        out.instances[primary].push_back(node);
        out.primaries.insert(node);
    }
    for (const auto& running : out.instances) out.stopped.erase(running.first);
    for (const auto& running : out.devices) out.failed_devices.erase(running.first);
    return out;
}

NodeIds configured_standby(const Cib& cib) {
    NodeIds out;
    for (const Cib::Node& node : cib.nodes)
        if (is_true(node.attributes, "standby")) out.insert(member_id(node.id));
    return out;
}

change::Managed observe(std::chrono::seconds limit, Depth depth) {
    const auto read = [&] { return read_output(read_status, {"crm_mon", "--output-as=xml", "--inactive"}, limit); };
    Result<ClusterStatus> status = read();
    if (!status || !status->coordinator) return {};
    const std::string coordinator = *status->coordinator;
    if (coordinator.empty()) return {.activity = Activity::electing};
    Activity activity =
        depth == Depth::thorough || has_acted_lately(limit) ? activity_of(coordinator, limit) : Activity::idle;
    if (activity == Activity::working) {
        activity = watch(coordinator, limit);
        status = read();
    }
    if (!status) return {};
    change::Managed out = status_in(*status);
    out.activity = activity;
    return out;
}

}  // namespace motet::ctl::pacemaker
