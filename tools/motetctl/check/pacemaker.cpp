// Pacemaker's scheduler says where the services would run, and its fencer which devices answer.
#include <future>
#include <ranges>

#include "tools/motetctl/change/soundness.h"
#include "tools/motetctl/check/look.h"
#include "tools/motetctl/remote/fencing.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/simulation.h"

namespace motet::check {
namespace {

namespace tools = ctl::pacemaker;
using change::Managed;
using tools::Cib;

constexpr std::chrono::seconds kDeviceLimit{6}, kSchedulerLimit{30};
// Exit statuses of Pacemaker's tools.
constexpr int kNotPrivileged = 4, kNoSuch = 105, kTimeout = 124;

// The fencer of this node knows only the devices that may run here. For the others, Pacemaker's own monitor has to do.
Pacemaker::Device device_from(const ctl::Outcome& query, const Cib::Primitive& device) {
    if (query.status == 0) return {Known::yes, ""};
    if (query.status == kTimeout || query.status < 0)
        return {Known::unknown, formatted("has not answered within {} s. Try `stonith_admin --query {}`.",
                                          kDeviceLimit.count(), device.id)};
    if (query.status != kNoSuch && query.status != kNotPrivileged)
        return {Known::no, formatted("does not answer. Mend it, and try `stonith_admin --query {}`.", device.id)};
    return device.monitored
               ? Pacemaker::Device{Known::yes, ""}
               : Pacemaker::Device{Known::unknown,
                                   "cannot be asked here, and Pacemaker does not watch it. Give it a monitor."};
}

void ask_fencer(const Cib& cib, Pacemaker& out) {
    const std::vector<tools::FenceDevice> devices = tools::devices_in(cib);
    const auto is_dynamic = [](const tools::FenceDevice& one) { return one.targets.empty() && !one.serves_all; };
    std::vector<ctl::Program> questions;
    questions.reserve(devices.size());
    for (const tools::FenceDevice& one : devices) questions.push_back({{"/usr/sbin/stonith_admin", "--query=" + one.id}});
    for (const Cib::Node& node : std::ranges::any_of(devices, is_dynamic) ? cib.nodes : std::vector<Cib::Node>())
        questions.push_back({{"/usr/sbin/stonith_admin", "--list=" + node.name, "--output-as=xml"}});
    const std::vector<ctl::Outcome> answers = ctl::run_all(questions, kDeviceLimit);
    std::vector<Words> listed(cib.nodes.size());
    for (std::size_t at = devices.size(); at < answers.size(); ++at)
        if (const Result<Words> read = tools::read_devices(answers[at].output)) listed[at - devices.size()] = *read;
    Words untold;  // which nodes they can fence
    for (std::size_t i = 0; i < devices.size(); ++i) {
        const Cib::Primitive& primitive = *std::ranges::find(cib.primitives, devices[i].id, &Cib::Primitive::id);
        Pacemaker::Device& device = out.devices[primitive.id] = device_from(answers[i], primitive);
        const bool has_told = answers[i].status == 0 || std::ranges::contains(listed | std::views::join, primitive.id);
        if (!is_dynamic(devices[i]) || has_told) continue;
        untold.push_back(primitive.id);
        if (device.works == Known::yes)
            device = {Known::unknown, "does not tell here which nodes it can fence. Give it a pcmk_host_list."};
    }
    for (std::size_t i = 0; i < cib.nodes.size(); ++i) {
        const std::string& name = cib.nodes[i].name;
        Words able = untold;
        for (const tools::FenceDevice& one : devices)
            if (one.lists(name)) able.push_back(one.id);
        able.append_range(listed[i]);
        out.targets[tools::member_id(cib.nodes[i].id)] = {
            tools::has_watchdog(cib, name), tools::ways_to_fence(cib, name, able), !tools::levels_of(cib, name).empty()};
    }
}

// The CIB as it is, and then as each row leaves it that needs the scheduler.
std::vector<Result<std::string>> cibs_for(const std::vector<Row>& rows, const std::string& xml, const Cib& cib) {
    std::vector<Result<std::string>> cibs{xml};
    for (const Row& row : rows) {
        if (!row.needs_scheduler()) continue;
        Words names;
        for (const Cib::Node& node : cib.nodes)
            if (row.lost && row.lost->contains(tools::member_id(node.id))) names.push_back(node.name);
        cibs.push_back(tools::without_nodes(xml, names, row.quorum != Row::Quorum::lost));
    }
    return cibs;
}

// Returns the nodes whose fencers have each device without a start. Only that of this node can be asked.
Result<tools::AllowedNodes> ask_who_has_devices(const std::string& xml, const Cib& cib, const std::string& self,
                                                std::set<std::string>& known_here) {
    if (tools::is_fencing_off(cib) || tools::devices_in(cib).empty()) return tools::AllowedNodes();
    Result<tools::AllowedNodes> allowed = tools::nodes_allowed_for_devices(xml, cib, kSchedulerLimit);
    const Result<Words> here =
        tools::read_output(tools::read_devices, {"stonith_admin", "--list-registered", "--output-as=xml"}, kDeviceLimit);
    if (!allowed || !here) return allowed;
    for (auto& [device, names] : *allowed) {
        if (!names.contains(self)) continue;
        // If this fencer lacks one, the others may lack it too.
        if (std::ranges::contains(*here, device))
            known_here.insert(device);
        else
            names.clear();
    }
    return allowed;
}

// A fencer has the devices that run on its node. It also has those that its own reading of the constraints allows there,
// as in a standby. It does not get others in time, though the scheduler would start them.
void find_usable_devices(Result<Managed>& then, const Managed& now, const Result<tools::AllowedNodes>& allowed) {
    if (then && !allowed) then = allowed.error();
    if (!then) return;
    const auto is_left = [&](NodeId node) { return then->online.contains(node); };
    std::erase_if(then->devices, [&](const auto& device) {
        return !now.devices.contains(device.first) || std::ranges::none_of(now.devices.at(device.first), is_left);
    });
    for (const auto& [device, names] : *allowed)
        for (const auto& [node, name] : then->online)
            if (names.contains(name)) then->devices[device].insert(node);
}

Result<Managed> status_now(const change::Seen& seen) {
    if (!seen.pacemaker_tools) return Error{"its tools are not installed here"};
    if (!seen.controllers.contains(seen.id)) return Error{"it does not run on this node"};
    const auto status =
        tools::read_output(tools::read_status, {"crm_mon", "--output-as=xml", "--inactive"}, kSchedulerLimit);
    if (!status) return status.error();
    if (status->coordinator.value_or("").empty()) return Error{"it has not ended its election"};
    return tools::status_in(*status);
}

}  // namespace

void ask_pacemaker(const change::Seen& seen, Report& report) {
    Result<Managed> now = status_now(seen);
    const Result<std::string> xml = now ? tools::tool({"cibadmin", "--query"}, kSchedulerLimit) : now.error();
    Result<Cib> cib = xml ? tools::read_cib(*xml) : xml.error();
    if (cib && (!cib->complete || !cib->has_status)) cib = Error{"its ACLs do not let this user read the whole CIB"};
    Pacemaker pacemaker;
    std::vector<Result<Managed>> outcomes;
    if (cib) {
        auto fencer =
            std::async(std::launch::async, [&] { tools::is_fencing_off(*cib) ? void() : ask_fencer(*cib, pacemaker); });
        outcomes = tools::outcomes_of(cibs_for(report.rows, *xml, *cib), kSchedulerLimit);
        const std::string self = now->online.contains(seen.id) ? now->online.at(seen.id) : "";
        const Result<tools::AllowedNodes> allowed = ask_who_has_devices(*xml, *cib, self, pacemaker.known_here);
        for (Result<Managed>& then : outcomes | std::views::drop(1)) find_usable_devices(then, *now, allowed);
        now->maintenance = tools::is_true(cib->options, "maintenance-mode");
        tools::find_given_up(*now, kSchedulerLimit);
        fencer.get();
    }
    const Result<Managed> settled = cib ? outcomes[0] : cib.error();
    if (settled) {
        pacemaker.now = *settled;
        pacemaker.now.maintenance = now->maintenance;
        pacemaker.now.fencing_off = tools::is_fencing_off(*cib);
        pacemaker.now.failed_devices = now->failed_devices;
        pacemaker.now.devices = now->devices;  // only a start that has happened shows that a device answers there
        for (const std::string& name : now->unclean) report.already.push_back(change::about_unclean(name));
        if (!now->given_up.empty()) report.already.push_back(change::about_given_up(*now));
    } else {
        pacemaker.unseen = settled.error().text;
    }
    std::size_t next = 1;
    for (Row& row : report.rows)
        add_services(row, report.site, pacemaker, settled && row.needs_scheduler() ? outcomes.at(next++) : settled);
}

}  // namespace motet::check
