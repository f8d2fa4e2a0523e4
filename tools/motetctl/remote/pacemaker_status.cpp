#include "tools/motetctl/remote/pacemaker_status.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "tools/motetctl/remote/pacemaker_tools.h"

namespace motet::ctl::pacemaker {
namespace {

using Activity = change::Managed::Activity;

constexpr long kRecentSeconds = 30, kSlowLoopSeconds = 300;
constexpr long kLoopFailures = 3, kInfinity = 1'000'000;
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
std::map<std::string, std::string> last_transitions(std::string_view history) {
    std::map<std::string, std::string> out;
    for (const std::string_view tag : tags(history, "lrm_rsc_op"))
        out[attribute(tag, "id") + " " + attribute(tag, "on_node")] = attribute(tag, "transition-key");
    return out;
}

bool has_acted_lately(std::chrono::seconds limit) {
    const std::string since = std::to_string(std::time(nullptr) - kRecentSeconds);
    return static_cast<bool>(
        tool({"cibadmin", "--query", "--xpath=//lrm_rsc_op[@last-rc-change>" + since + " or @op-status=-1]"}, limit));
}

// Ordinary work goes from one operation to the next. A loop runs the same one again and again.
Activity watch(const std::string& coordinator, std::chrono::seconds limit) {
    const auto history = [&] {
        const Result<std::string> xml = tool({"cibadmin", "--query", "--scope=status"}, limit);
        return xml ? *xml : "";
    };
    const std::string first = history();
    if (fails_again_and_again(first, std::time(nullptr))) return Activity::looping;
    std::map<std::string, std::string> repeated = last_transitions(first);
    for (int second = 0; second < kLoopSeconds; ++second) {
        std::this_thread::sleep_for(std::chrono::seconds(1));
        std::map<std::string, std::string> now = last_transitions(history());
        std::erase_if(
            now, [&](const auto& one) { return !repeated.contains(one.first) || repeated.at(one.first) == one.second; });
        repeated = std::move(now);
        const Activity activity = activity_of(coordinator, limit);
        if (activity != Activity::working || repeated.empty()) return activity;
    }
    return Activity::looping;
}

}  // namespace

// Pacemaker tries a start on a node only once, unless start-failure-is-fatal is off; the count is then finite.
bool fails_again_and_again(std::string_view history, std::int64_t now) {
    constexpr std::string_view kCount = "fail-count-", kTime = "last-failure-";
    std::set<std::string> often, lately;
    for (const std::string_view tag : tags(history, "nvpair")) {
        const std::string name = attribute(tag, "name");
        const std::int64_t value = std::strtoll(attribute(tag, "value").c_str(), nullptr, 10);
        if (!name.ends_with("#start_0") && !name.ends_with("#promote_0")) continue;
        if (name.starts_with(kCount) && value >= kLoopFailures && value < kInfinity)
            often.insert(name.substr(kCount.size()));
        if (name.starts_with(kTime) && value > now - kSlowLoopSeconds) lately.insert(name.substr(kTime.size()));
    }
    return std::ranges::any_of(often, [&](const std::string& action) { return lately.contains(action); });
}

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

NodeIds configured_standby(std::string_view cib) {
    const std::set<std::string> yes{"on", "true", "yes", "y", "1"};
    NodeIds out;
    for (const std::string_view tag : tags(cib, "nvpair")) {
        if (attribute(tag, "name") != "standby" || !yes.contains(attribute(tag, "value"))) continue;
        const std::string_view before = cib.substr(0, static_cast<std::size_t>(tag.data() - cib.data()));
        const std::size_t node = before.rfind("<node ");
        if (node != std::string_view::npos && before.find("</nodes>") == std::string_view::npos)
            out.insert(member_id(attribute(before.substr(node), "id")));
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
