#include "tools/motetctl/remote/site.h"

#include <algorithm>
#include <tuple>

#include "libs/config/address.h"
#include "libs/config/host.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kLookLimit{45};

std::optional<config::Snapshot> snapshot_in(const Json& answer, const char* key) {
    const Result<config::Snapshot> snapshot = config::Snapshot::decode(as_bytes(bytes_of(answer, key)));
    return snapshot ? std::optional(*snapshot) : std::nullopt;
}

Seen seen_in(const Json& answer) {
    Seen seen;
    seen.problem = text_of(answer, "error");
    seen.running = flag_of(answer, "running", false);
    seen.quorate = flag_of(answer, "quorate", false);
    seen.device = flag_of(answer, "device", false);
    seen.proxmox = flag_of(answer, "proxmox", false);
    seen.pacemaker = flag_of(answer, "pacemaker", false);
    seen.id = static_cast<NodeId>(number_of(answer, "node"));
    for (const Json& id : list_of(answer, "ring"))
        if (id.is_number_unsigned()) seen.ring.insert(id.get<NodeId>());
    seen.file = bytes_of(answer, "file");
    seen.text = bytes_of(answer, "text");
    seen.ignored_config = text_of(answer, "ignored_config");
    seen.not_in_force = text_of(answer, "not_in_force");
    seen.key_in_force = text_of(answer, "key_in_force");
    seen.key_on_disk = text_of(answer, "key_on_disk");
    seen.in_force = snapshot_in(answer, "in_force").value_or(config::Snapshot());
    seen.on_disk = snapshot_in(answer, "on_disk");
    return seen;
}

// Login scripts may have printed lines in front of it.
Json answer_in(const Outcome& outcome) {
    const std::string said = outcome.output.substr(0, outcome.output.find_last_not_of('\n') + 1);
    Json answer = Json::parse(said.substr(said.rfind('\n') + 1), nullptr, false);
    if (outcome.status == 0 && answer.is_object() && answer.contains("protocol")) return answer;
    return {{"error",
             outcome.status == 2 ? "its motetctl is of an older release; upgrade all nodes first" : outcome.complaint()}};
}

}  // namespace

std::string first_address(const config::NodeSettings& node) {
    const auto found = std::ranges::find_if(node.addresses, [](const std::string& one) { return !one.empty(); });
    return found == node.addresses.end() ? "" : *found;
}

std::uint64_t version_of(const config::Snapshot& config) { return config.number_or("totem.config_version", 0); }

std::uint64_t Seen::version() const { return std::max(version_of(in_force), on_disk ? version_of(*on_disk) : 0); }

bool Seen::unused() const {
    if (text.empty() || !on_disk) return text.empty() && !running;
    const std::vector<config::NodeSettings> nodes = config::derive(*on_disk).nodes;
    return nodes.size() == 1 && first_address(nodes[0]) == "127.0.0.1";
}

std::string Machine::called() const {
    return printable(name.empty() ? address : name) + " (node " + std::to_string(id) + ")";
}

Site::Site(Invocation invocation) : invocation_(std::move(invocation)) {
    here_.local = true;
    look({&here_});
}

Machine& Site::machine(const config::NodeSettings& node) {
    const std::string address = first_address(node);
    for (Machine& known : machines_)
        if (known.id == node.id && known.address == address) return known;
    const bool own_address = std::ranges::any_of(config::this_host().addresses, [&](const std::string& own) {
        return config::parse_address(own) == config::parse_address(address);
    });
    // Behind NAT a node does not have its address, and several nodes on one machine have them all.
    const std::vector<config::NodeSettings> listed = config::derive(here().in_force).nodes;
    const auto same = std::ranges::find_if(listed, [&](const auto& one) { return first_address(one) == address; });
    const bool local = same != listed.end() ? same->id == here().id : own_address;
    return machines_.emplace_back(Machine{node.id, node.name, address, address, local, local ? here() : Seen{}});
}

std::vector<Machine*> Site::machines(const config::Snapshot& config) {
    std::vector<Machine*> out;
    for (const config::NodeSettings& node : config::derive(config).nodes) out.push_back(&machine(node));
    return out;
}

std::vector<Machine*> Site::all() {
    std::vector<Machine*> out(machines_.size());
    std::ranges::transform(machines_, out.begin(), [](Machine& one) { return &one; });
    return out;
}

std::vector<Json> Site::ask(const std::vector<Request>& requests, std::chrono::seconds limit) {
    std::vector<Program> programs;
    for (const auto& [machine, what] : requests) {
        Json request = what;
        request["protocol"] = kAgentProtocol;
        if (machine->local)
            programs.push_back({{"/proc/self/exe", "--runtime-dir", invocation_.runtime_dir, "agent"}, request.dump()});
        else
            programs.push_back(over_ssh(machine->host, "agent", request.dump()));
    }
    std::vector<Json> answers;
    for (const Outcome& outcome : run_all(programs, limit)) answers.push_back(answer_in(outcome));
    return answers;
}

void Site::look(const std::vector<Machine*>& machines) {
    std::vector<Request> requests(machines.size());
    std::ranges::transform(machines, requests.begin(), [](Machine* one) { return Request{one, {{"do", "look"}}}; });
    const std::vector<Json> answers = ask(requests, kLookLimit);
    for (std::size_t i = 0; i < machines.size(); ++i) machines[i]->seen = seen_in(answers[i]);
}

void Site::look_at_new() {
    std::vector<Machine*> machines = all();
    std::erase_if(machines, [](const Machine* one) { return one->seen.problem != Seen{}.problem; });
    look(machines);
    // ssh may know a machine by its name only.
    std::erase_if(machines, [](const Machine* one) {
        const auto says = [one](const char* words) { return one->seen.problem.find(words) != std::string::npos; };
        return !is_host(one->name) || !(says("Host key verification failed") || says("Permission denied"));
    });
    for (Machine* one : machines) {
        Machine by_name = *one;
        by_name.host = one->name;
        look({&by_name});
        if (by_name.seen.reached()) *one = by_name;
    }
}

Machine* Site::reference() {
    const auto rank = [](const Machine& one) {
        return std::tuple(one.seen.quorate, version_of(one.seen.in_force), one.seen.ring.size(), one.local);
    };
    Machine* best = nullptr;
    for (Machine& one : machines_)
        if (one.trusted && one.seen.running && one.seen.id == one.id && (!one.seen.unused() || machines_.size() == 1) &&
            (best == nullptr || rank(one) > rank(*best)))
            best = &one;
    return best;
}

}  // namespace motet::ctl
