#include "tools/motetctl/migrate/steps.h"

#include <algorithm>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/unused_key.h"
#include "libs/config/address.h"
#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/fixed_words.h"

namespace motet::migrate {
namespace {

void judge_ring(const Machine& machine, Steps& out) {
    if (!machine.version.contains(ctl::fixed::kCorosync31) && !machine.version.contains(ctl::fixed::kCorosync32))
        out.obstacles.emplace_back(
            "corosync -v shows neither version 3.1 nor 3.2, and others have other defaults; install one of those first");
    const Votes votes = machine.votes.value_or(Votes());
    const std::string shortfall =
        formatted("without this node the others have {} of the {} votes that quorum needs", votes.others, votes.needed);
    if (!machine.configured)
        out.notes.emplace_back("this machine has no corosync.conf, so it is in no cluster");
    else if (!machine.runs)
        out.notes.emplace_back(
            "Corosync does not run here, so the steps lack the services that were stopped with Corosync; start those "
            "services too");
    else if (!machine.votes)
        out.notes.emplace_back("corosync-quorumtool shows no votes; make sure that the others can do without this node");
    else if (votes.nodes == 1 && votes.total >= votes.needed)
        out.notes.emplace_back("this node is the only one in its ring, so its services stop for the move");
    else if (votes.others < votes.needed && votes.total >= votes.expected && votes.of_device == 0)
        out.condition =
            shortfall + ", and the cluster has no more; first stop Pacemaker, or pve-ha-lrm and pve-ha-crm, on ALL nodes";
    else if (votes.others < votes.needed)
        out.obstacles.push_back(shortfall + "; bring back the missing nodes, or the quorum device on all nodes");
}

// Those that are stopped by name, each with a blank before it. sbd refuses that, and follows Corosync.
std::string units_of(const Machine& machine, Steps& out) {
    std::set<std::string> units;
    for (const Client& client : machine.clients) {
        if (client.unit.empty() && client.program != "corosync")
            out.notes.push_back(
                formatted("{} (pid {}) uses Corosync's libraries and is no service; end it before, and start it afterwards",
                          client.program, client.pid));
        if (client.program == "dlm_controld" && client.unit != "pacemaker")
            out.notes.emplace_back(
                "first unmount GFS2 and stop lvmlockd's locks, until dlm_tool ls shows nothing; else this node is fenced");
        else if (client.program == "dlm_controld")
            out.notes.emplace_back(
                "Pacemaker has to stop DLM, so it must not be in maintenance mode; else this node is fenced");
        if (!client.unit.empty() && client.unit != "corosync" && client.unit != "sbd") units.insert(client.unit);
    }
    std::string words;
    for (const std::string& unit : units) words += " " + unit;
    return words;
}

}  // namespace

std::optional<Votes> votes_in(const std::string& status) {
    namespace tool = ctl::fixed::quorumtool;
    Votes votes;
    bool device_votes_for_all = true;
    for (const std::string& line : lines_of(status)) {
        std::istringstream value(line.substr(line.find(':') + 1));
        if (line.starts_with(tool::kNodes)) value >> votes.nodes;
        if (line.starts_with(tool::kTotal)) value >> votes.total;
        if (line.starts_with(tool::kNeeded)) value >> votes.needed;
        if (line.starts_with(tool::kExpected)) value >> votes.expected;
        std::uint64_t id = 0, count = 0;
        std::string device;
        if (!(std::istringstream(line) >> id >> count >> device) || line.ends_with(tool::kLocal)) continue;
        (id == 0 ? votes.of_device : votes.others) += count;
        device_votes_for_all = device_votes_for_all && (id == 0 || device.starts_with(tool::kDeviceVotes));
    }
    if (device_votes_for_all) votes.others += votes.of_device;
    return votes.needed != 0 ? std::optional(votes) : std::nullopt;
}

Steps steps_for(const Machine& machine) {
    Steps out;
    judge_ring(machine, out);
    const std::string units = units_of(machine, out);
    std::vector<std::string>& commands = out.commands;
    // The local manager needs a cluster manager to freeze its guests, and only then lets go of the watchdog.
    for (const char* unit : {"pve-ha-lrm", "pve-ha-crm"})
        if (machine.proxmox_ha.contains(unit)) commands.push_back(std::string("systemctl stop ") + unit);
    if (!units.empty()) commands.push_back("systemctl stop" + units);
    commands.emplace_back("systemctl stop corosync");
    commands.push_back(formatted("apt install {}./packages/*.deb", machine.newer_package ? "--allow-downgrades " : ""));
    if (machine.configured || !units.empty())
        commands.push_back((machine.configured ? "systemctl start corosync" : "systemctl start") + units);
    if (machine.configured) commands.emplace_back("motetctl status    # go on when all members have joined");
    for (const char* unit : {"pve-ha-crm", "pve-ha-lrm"})
        if (machine.proxmox_ha.contains(unit)) commands.push_back(std::string("systemctl start ") + unit);
    return out;
}

void compare_encryption(const Machine& machine, const config::Snapshot& motets, const std::string& file, Steps& steps) {
    if (machine.version.contains("\nMotet ")) return;  // it is installed already, and says nothing about the other nodes
    const config::TotemSettings totem = config::derive(motets);
    const auto deciding = motets.get(config::kDecidingKey);
    if (!machine.version.contains(ctl::fixed::kEnforcesEncryption)) {
        if (deciding && totem.encrypted) steps.obstacles.push_back(about_unused_key(file, *deciding));
    } else if (deciding && !totem.encrypted) {
        steps.obstacles.push_back(
            formatted("this Corosync encrypts, and Motet finds no key at {}; put it there", *deciding));
    } else if (!totem.encrypted) {
        steps.obstacles.push_back(formatted(
            "this Corosync encrypts, and Motet would not with {}; on every node, add the line \"crypto_cipher: aes256\" to "
            "the section totem",
            file));
    }
}

// A member's line has its id, its votes, perhaps the state of a device, and its addresses with commas between them.
void compare_addresses(const config::LinkTable& motets, const std::string& members, Steps& steps) {
    for (std::string& line : lines_of(members)) {
        std::ranges::replace(line, ',', ' ');
        std::istringstream words(line);
        NodeId node = 0;
        if (!(words >> node) || !motets.nodes.contains(node)) continue;
        const config::LinkTable::Addresses& addresses = motets.nodes.at(node);
        for (std::string used; words >> used;) {
            if (!config::parse_address(used) || std::ranges::count(addresses, used) != 0) continue;
            std::string text = formatted("Corosync uses {} for node {}, and Motet would use", used, node);
            for (const std::string& address : addresses) text += address.empty() ? "" : " " + address;
            return steps.obstacles.push_back(text + "; correct the host names, or set totem.ip_version");
        }
    }
}

}  // namespace motet::migrate
