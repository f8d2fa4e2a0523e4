#include "tools/motetctl/remote/pacemaker_status.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "tools/motetctl/remote/pacemaker_tools.h"

namespace motet::ctl::pacemaker {
namespace {

using Activity = change::Managed::Activity;

constexpr long kRecentSeconds = 30;
constexpr int kLoopSeconds = 3;  // each with a new transition, and none with a rest

// The containers, addresses and connections of a bundle have a name each, but are copies of one thing.
std::string resource_name(std::string_view xml, std::string_view tag, const std::string& id) {
    const std::string_view before = xml.substr(0, static_cast<std::size_t>(tag.data() - xml.data()));
    const std::size_t opened = before.rfind("<bundle ");
    if (opened == std::string_view::npos || before.find("</bundle>", opened) != std::string_view::npos) return id;
    const std::string bundle = attribute(before.substr(opened), "id");
    return id.starts_with(bundle + "-") ? bundle : id;
}

// The id of a remote node is its name.
NodeId member_id(const std::string& id) {
    return id.find_first_not_of("0123456789") == std::string::npos
               ? static_cast<NodeId>(std::strtoul(id.c_str(), nullptr, 10))
               : 0;
}

Activity activity_of(const std::string& coordinator, std::chrono::seconds limit) {
    const Result<std::string> said = tool({"crmadmin", "--status=" + coordinator}, limit);
    if (!said) return Activity::unknown;
    const auto is = [&](const char* state) { return said->find(state) != std::string::npos; };
    if (is("S_IDLE")) return Activity::idle;
    return is("S_TRANSITION_ENGINE") || is("S_POLICY_ENGINE") ? Activity::working : Activity::electing;
}

// For each operation on each node, the transition that has last run it.
std::map<std::string, std::string> last_transitions(std::chrono::seconds limit) {
    const Result<std::string> xml = tool({"cibadmin", "--query", "--scope=status"}, limit);
    std::map<std::string, std::string> out;
    for (const std::string_view tag : xml ? tags(*xml, "lrm_rsc_op") : std::vector<std::string_view>())
        out[attribute(tag, "id") + " " + attribute(tag, "on_node")] = attribute(tag, "transition-key");
    return out;
}

bool has_acted_lately(std::chrono::seconds limit) {
    const std::string since = std::to_string(std::time(nullptr) - kRecentSeconds);
    return static_cast<bool>(tool({"cibadmin", "--query", "--xpath=//lrm_rsc_op[@last-rc-change>" + since + "]"}, limit));
}

// Ordinary work goes from one operation to the next. A loop runs the same one again and again.
Activity watch(const std::string& coordinator, std::chrono::seconds limit) {
    std::map<std::string, std::string> repeated = last_transitions(limit);
    for (int second = 0; second < kLoopSeconds; ++second) {
        std::this_thread::sleep_for(std::chrono::seconds(1));
        std::map<std::string, std::string> now = last_transitions(limit);
        std::erase_if(
            now, [&](const auto& one) { return !repeated.contains(one.first) || repeated.at(one.first) == one.second; });
        repeated = std::move(now);
        const Activity activity = activity_of(coordinator, limit);
        if (activity != Activity::working || repeated.empty()) return activity;
    }
    return Activity::looping;
}

}  // namespace

change::Managed status_in(std::string_view xml, bool managed_only) {
    change::Managed out;
    for (const std::string_view tag : tags(xml, "node")) {
        const auto is = [&](const char* state) { return attribute(tag, state) == "true"; };
        const NodeId id = member_id(attribute(tag, "id"));
        if (is("unclean")) out.unclean.insert(attribute(tag, "name"));
        if (id != 0 && is("online") && !is("pending")) out.online[id] = attribute(tag, "name");
        if (id != 0 && is("standby") && !is("pending")) out.standby.insert(id);
    }
    for (const std::string_view tag : tags(xml, "resource")) {
        // Fence devices are often banned from a node, and fence without running.
        if (attribute(tag, "resource_agent").starts_with("stonith:")) continue;
        const std::string id = attribute(tag, "id").substr(0, attribute(tag, "id").find(':'));
        const std::string name = resource_name(xml, tag, id), primary = "the primary of " + id;
        if (const std::string role = attribute(tag, "target_role"); role == "Stopped" || role == "stopped")
            out.disabled.insert({name, primary});
        if (attribute(tag, "active") != "true" || attribute(tag, "failed") == "true" ||
            (managed_only && attribute(tag, "managed") == "false") || out.unclean.contains(of_its_node(xml, tag, "name")))
            continue;
        const NodeId node = member_id(of_its_node(xml, tag, "id"));
        out.instances[name].push_back(node);
        if (attribute(tag, "role") != "Promoted" && attribute(tag, "role") != "Master") continue;
        out.instances[primary].push_back(node);
        out.primaries.insert(node);
    }
    return out;
}

change::Managed observe(std::chrono::seconds limit, Depth depth) {
    const auto read = [&] { return tool({"crm_mon", "--output-as=xml", "--inactive"}, limit); };
    Result<std::string> xml = read();
    const std::vector<std::string_view> found = xml ? tags(*xml, "current_dc") : std::vector<std::string_view>();
    if (found.empty()) return {};
    const std::string coordinator = attribute(found[0], "name");
    if (coordinator.empty()) return {.activity = Activity::electing};
    Activity activity =
        depth == Depth::thorough || has_acted_lately(limit) ? activity_of(coordinator, limit) : Activity::idle;
    if (activity == Activity::working) {
        activity = watch(coordinator, limit);
        xml = read();
    }
    if (!xml) return {};
    change::Managed out = status_in(*xml);
    out.activity = activity;
    return out;
}

}  // namespace motet::ctl::pacemaker
