#include "tools/motetctl/change/soundness.h"

#include <algorithm>
#include <tuple>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/address.h"

namespace motet::change {
namespace {

using Kind = Flaw::Kind;

void add_of_units(const Seen& node, const State& expected, std::vector<Flaw>& out) {
    if (expected.running.engine && !node.running)
        out.push_back({Kind::stopped, {}, "Motet does not run; see systemctl status motet"});
    if (expected.running.pacemaker && !node.pacemaker.active)
        out.push_back({Kind::stopped, {}, "Pacemaker does not run; see systemctl status pacemaker"});
    for (const auto& [wanted, unit, name] : {std::tuple(expected.enabled.engine, node.engine, "motet"),
                                             {expected.enabled.pacemaker, node.pacemaker, "pacemaker"},
                                             {expected.enabled.qdevice, node.qdevice, "corosync-qdevice"}})
        if (wanted && unit.installed && !unit.enabled)
            out.push_back(
                {Kind::disabled, {}, formatted("{} would not start at boot; run systemctl enable {}", name, name)});
}

void add_of_device(const Seen& node, const State& expected, std::vector<Flaw>& out) {
    for (const std::string& key : stale_device_keys(node, node.loaded))
        out.push_back({Kind::device, "device-outdated",
                       formatted("corosync-qdevice still runs with quorum.device.{} {}; run motetctl apply, and restart no "
                                 "node before that",
                                 key, node.device.at(key))});
    if (expected.running.qdevice && !node.qdevice.active && !node.device_votes)
        out.push_back({Kind::device,
                       {},
                       node.qdevice.installed ? "the quorum device does not run; see systemctl status corosync-qdevice"
                                              : "the file names an arbiter; install corosync-qdevice and set it up"});
}

// This is also said while a sound fencing is under way, so it advises nothing.
std::string until_fenced(const std::string& name) {
    return formatted("Pacemaker starts no resource, and stops no clone, until {} is fenced", name);
}

// A member that Pacemaker has not met yet is unclean, too. So are all absent nodes to a node without quorum, though
// they may run the services: advice to confirm their fencing would point at the healthy ones.
void add_of_pacemaker(const Seen& node, const Managed& managed, std::vector<Flaw>& out) {
    for (const std::string& name : managed.unclean) {
        const auto is_member = [&](const auto& known) { return known.second == name && node.ring.contains(known.first); };
        if (node.quorate && (!managed.starting || std::ranges::none_of(node.cib_nodes, is_member)))
            out.push_back({Kind::pacemaker, "node-unclean", until_fenced(name)});
    }
    if (!managed.given_up.empty()) out.push_back({Kind::pacemaker, "service-failed", about_given_up(managed)});
    if (managed.activity == Managed::Activity::looping)
        out.push_back({Kind::loop, "pacemaker-loops",
                       "Pacemaker does not come to rest, and repeats an action; see crm_simulate --live-check --run"});
    for (const Trouble& stall : managed.starting ? Troubles() : stalls_of(node))
        out.push_back({Kind::pacemaker, stall.name, stall.text});
}

Flaw about_fencing(const Seen& node, const std::string& name) {
    if (const auto own = node.fencers.find(name); own != node.fencers.end() && !own->second.failed.empty())
        return {Kind::fencing, "fence-device-failed",
                formatted("{} cannot be fenced, as {} has failed on every node; mend that, and run crm_resource --cleanup",
                          name, joined(own->second.failed))};
    return {Kind::fencing, "no-fence-device",
            formatted("no device can fence {}, so its resources would not fail over; see motetctl explain no-fence-device",
                      name)};
}

}  // namespace

std::string about_given_up(const Managed& managed) {
    return formatted("failed, and running nowhere: {}; see crm_mon -1, fix the cause, and run crm_resource --cleanup",
                     joined(Words(managed.given_up.begin(), managed.given_up.end())));
}

Troubles stalls_of(const Seen& node) {
    if (!node.managed) return {};
    if (node.managed->activity == Managed::Activity::unknown)
        return {{"pacemaker-stalled", "Pacemaker does not answer; see crm_mon -1 and journalctl -u pacemaker"}};
    if (node.managed->activity == Managed::Activity::electing)
        return {{"pacemaker-stalled",
                 "Pacemaker does not end its election, and moves no resource; see crm_mon -1 and journalctl -u pacemaker"}};
    Troubles out;
    for (const Node& member : node.loaded.nodes())
        if (node.ring.contains(member.id) && !node.managed->online.contains(member.id) &&
            !node.managed->standby.contains(member.id))
            out.push_back({"pacemaker-offline", formatted("Pacemaker does not have {} online, although that node is in the "
                                                          "ring; see systemctl status pacemaker there",
                                                          member.name.empty() ? member.first_address() : member.name)});
    return out;
}

std::string pacemaker_name(const Node& node, const std::string& host_name) {
    if (!node.name.empty()) return node.name;
    return node.written.empty() || node.written[0].empty() || config::parse_address(node.written[0]) ? host_name
                                                                                                     : node.written[0];
}

std::string about_other_name(const Seen& node) {
    const std::string own = pacemaker_name(node.loaded.node(node.id).value_or(Node()), "");
    const auto known = node.cib_nodes.find(node.id);
    // The first coordinator after a full stop writes the new name.
    if (node.managed && node.managed->starting && node.managed->activity <= Managed::Activity::electing) return "";
    if (!node.pacemaker.active || own.empty() || known == node.cib_nodes.end() || known->second == own) return "";
    return formatted(
        "Pacemaker knows {} as {}, and would stall at this node's next start; put the old name back, or run motetctl "
        "cluster stop and start",
        own, known->second);
}

std::string about_unclean(const std::string& name) { return until_fenced(name) + "; see motetctl explain node-unclean"; }

Words removal_from_stored_cib(const std::string& name) {
    return {"env",
            "CIB_file=/var/lib/pacemaker/cib/cib.xml",
            "/usr/sbin/cibadmin",
            "--delete-all",
            "--force",
            formatted("--xpath=/cib/configuration/nodes/node[@uname=\"{}\"]", name)};
}

std::vector<Flaw> flaws_of(const Seen& node, const Sights& cluster, const State& expected) {
    if (cluster.size() > 1 && node.unused())
        return {{Kind::files, "files-missing", "the node does not have the cluster's files; run motetctl apply"}};
    std::vector<Flaw> out;
    add_of_units(node, expected, out);
    if (!node.running) return out;
    if (const auto name = node.cib_nodes.find(node.id);
        name != node.cib_nodes.end() && node.loaded.nodes().size() > 1 && !can_be_fenced(name->second, cluster))
        out.push_back(about_fencing(node, name->second));
    if (const std::string text = about_other_name(node); !text.empty())
        out.push_back({Kind::pacemaker, "pacemaker-other-name", text});
    if (node.managed) add_of_pacemaker(node, *node.managed, out);
    if (has_arbiter(node.loaded)) add_of_device(node, expected, out);
    return out;
}

bool can_be_fenced(const std::string& name, const Sights& cluster) {
    std::optional<Words> left;  // the devices that may run on a node which was not asked
    std::size_t asked = 0;
    for (const Seen* one : cluster) {
        const auto found = one->fencers.find(name);
        if (found == one->fencers.end()) continue;
        const Fencers& fencers = found->second;
        if (fencers.certain) return true;
        if (++asked == one->loaded.nodes().size()) return false;
        if (!left) left = fencers.possible;
        std::erase_if(*left, [&](const std::string& device) { return std::ranges::count(fencers.possible, device) == 0; });
    }
    return !left || !left->empty();
}

bool has_arbiter(const Settings& settings) { return settings.get("quorum.device.model") == "net"; }

Words stale_device_keys(const Seen& node, const Settings& settings) {
    Words out;
    for (const auto& [key, usual] : {std::pair("net.host", ""),
                                     {"net.port", "5403"},
                                     {"net.algorithm", "ffsplit"},
                                     {"net.tie_breaker", "lowest"},
                                     {"net.tls", "on"},
                                     {"timeout", "10000"},
                                     {"sync_timeout", "30000"}}) {
        const std::string written = settings.get(std::string("quorum.device.") + key);
        const auto running = node.device.find(key);
        if (running != node.device.end() && running->second != (written.empty() ? usual : written)) out.emplace_back(key);
    }
    return out;
}

}  // namespace motet::change
