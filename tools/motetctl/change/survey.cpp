#include "tools/motetctl/change/survey.h"

#include <algorithm>
#include <tuple>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/address.h"

namespace motet::change {
namespace {

// Each round may find the cluster's list to have further nodes, or another machine's to be the cluster's.
constexpr int kRoundsMax = 8;

// Its name, then each address.
Words hosts_of(const Node& node) {
    Words out;
    for (const Words& some : {Words{node.name}, node.written, node.addresses})
        for (const std::string& host : some)
            if (!host.empty() && std::ranges::count(out, host) == 0) out.push_back(host);
    return out;
}

bool is_same(const Seen& one, const Seen& other) {
    return std::tie(one.host_name, one.addresses, one.disk.path, one.id) ==
           std::tie(other.host_name, other.addresses, other.disk.path, other.id);
}

std::vector<const Settings*> settings_on(const Seen& seen) {
    std::vector<const Settings*> out;
    if (seen.running) out = {&seen.in_force, &seen.loaded};
    if (seen.disk.settings) out.push_back(&*seen.disk.settings);
    return out;
}

bool share_name(const Seen& one, const Seen& other) {
    for (const Settings* own : settings_on(one))
        for (const Settings* theirs : settings_on(other))
            if (own->get("totem.cluster_name") == theirs->get("totem.cluster_name")) return true;
    return false;
}

bool share_key(const Seen& one, const Seen& other) {
    return std::ranges::any_of(Words{one.key_in_force, one.disk.key_fingerprint}, [&](const std::string& key) {
        return !key.empty() && (key == other.key_in_force || key == other.disk.key_fingerprint);
    });
}

// Whether the first has the second among its nodes, under the id and at an address that the second has.
bool knows(const Seen& one, const Seen& other) {
    const NodeId id = other.running ? other.id : other.disk.self;
    Words addresses = other.addresses;
    for (const Settings* settings : settings_on(other))
        if (const auto self = settings->node(id)) addresses.push_back(self->first_address());
    std::vector<Node> nodes = one.disk.removed;
    for (const Settings* settings : settings_on(one))
        if (const auto listed = settings->node(id)) nodes.push_back(*listed);
    return std::ranges::any_of(nodes, [&](const Node& node) { return node.id == id && node.has_any(addresses); });
}

}  // namespace

bool Seen::unused() const {
    return (!running || loaded.is_starter()) && (disk.path.empty() || (disk.settings && disk.settings->is_starter()));
}

const Settings* Seen::state() const {
    if (running && (!loaded.is_starter() || !disk.settings || disk.settings->is_starter())) return &loaded;
    return disk.settings ? &*disk.settings : nullptr;
}

bool Seen::settled() const {
    if (!running || file_changed || !not_in_force.empty() || !disk.settings || !disk.fault.empty()) return false;
    return *disk.settings == loaded && disk.key_fingerprint == key_in_force &&
           std::ranges::all_of(disk.settings->resolved, [&](const auto& name) {
               return loaded.resolved.contains(name.first) && loaded.resolved.at(name.first) == name.second;
           });
}

std::string Machine::called() const {
    const Words hosts = hosts_of(node);
    return printable(hosts.empty() ? "this machine" : hosts[0]);
}

const Settings& Survey::settings() const {
    static const Settings none;
    const Settings* found = machines.at(reference).seen.state();
    return found != nullptr ? *found : none;
}

bool Survey::is_member(Index index) const {
    const Machine& one = machines.at(index);
    return one.usable() && one.seen.running && ring().contains(one.seen.id) &&
           one.seen.ring.contains(machines.at(reference).seen.id);
}

std::vector<Node> Survey::removed() const {
    std::vector<Node> out;
    for (const Machine& one : machines)
        for (const Node& node : one.ours ? one.seen.disk.removed : std::vector<Node>())
            if (std::ranges::none_of(
                    out, [&](const Node& known) { return known.id == node.id && known.written == node.written; }))
                out.push_back(node);
    return out;
}

// Where a node's address has changed, it is the machine that has the new one, and else the one that runs as the node.
Index Survey::machine_of(const Node& node) const {
    const auto rank = [&](const Machine& sought) {
        const Machine& one = sought.same_as ? machines[*sought.same_as] : sought;
        const bool by_address = sought.node.has_any(node.addresses) || sought.node.has_any(node.written);
        const bool by_id = node.id != 0 && sought.node.id == node.id, either = by_address || by_id;
        return std::tuple(either && one.seen.reached() && node.has_any(one.seen.addresses),
                          either && one.usable() && (one.seen.running ? one.seen.id : one.seen.disk.self) == node.id,
                          by_address, by_id);
    };
    const auto best = std::ranges::max_element(machines, {}, rank);
    return best->same_as.value_or(static_cast<Index>(best - machines.begin()));
}

Indexes Survey::machines_of(const Settings& settings) const {
    Indexes out;
    for (const Node& node : settings.nodes()) out.push_back(machine_of(node));
    return out;
}

Indexes Survey::those(const Indexes& among, const std::function<bool(const Machine&)>& test) const {
    Indexes out = among;
    std::erase_if(out, [&](Index index) { return !test(machines.at(index)); });
    return out;
}

Indexes Survey::all() const {
    Indexes out;
    for (Index index = 0; index < machines.size(); ++index)
        if (!machines[index].same_as) out.push_back(index);
    return out;
}

std::string Survey::names(const Indexes& which) const {
    Words out;
    for (const Index index : which) out.push_back(machines.at(index).called());
    return joined(out);
}

const std::string& Survey::key() const {
    const Seen& seen = machines.at(reference).seen;
    return seen.running ? seen.key_in_force : seen.disk.key_fingerprint;
}

void Survey::look(Agents& agents, const Indexes& which, const std::string& waiting) {
    const Indexes known = those(which, [](const Machine& one) { return one.host.has_value(); });
    std::vector<Agents::Call> calls;
    for (const Index index : known) calls.push_back({machines[index].host.value_or(""), {}});
    std::vector<Reply> replies = agents.ask(calls, waiting);
    for (std::size_t i = 0; i < known.size(); ++i) {
        machines[known[i]].failure = replies[i].failure;
        machines[known[i]].seen = std::move(replies[i].seen);
        machines[known[i]].seen.problem = replies[i].error;
    }
}

void Survey::examine(Agents& agents, const Request& request) {
    std::set<std::string> names;
    for (const config::NewNode& node : request.coming) names.insert(node.name);
    for (const Machine& one : machines) {
        names.insert(one.node.name.empty() ? one.seen.host_name : one.node.name);
        if (one.seen.cib_nodes.contains(one.seen.id)) names.insert(one.seen.cib_nodes.at(one.seen.id));
    }
    names.erase("");
    const Indexes asked = those(all(), [](const Machine& one) {
        return one.seen.reached() && one.ours && (one.seen.pacemaker.active || has_arbiter(one.seen.loaded));
    });
    std::vector<Agents::Call> calls;
    for (const Index index : asked)
        calls.push_back({machines[index].host.value_or(""), act::Look{.fenced = {names.begin(), names.end()}}});
    const std::vector<Reply> replies = agents.ask(calls, "Asking Pacemaker and the quorum device");
    for (std::size_t i = 0; i < asked.size(); ++i) {
        machines[asked[i]].seen.fencers = replies[i].seen.fencers;
        machines[asked[i]].seen.managed = replies[i].seen.managed;
        if (replies[i].error.empty()) machines[asked[i]].seen.remote_nodes = replies[i].seen.remote_nodes;
        machines[asked[i]].seen.device = replies[i].seen.device;
        machines[asked[i]].seen.has_primary = replies[i].seen.has_primary;
        machines[asked[i]].seen.pacemaker_ends_dlm = replies[i].seen.pacemaker_ends_dlm;
    }
}

Sights Survey::sights(Index with) const {
    Sights out;
    for (const Index index : all())
        if (index == with || machines[index].usable()) out.push_back(&machines[index].seen);
    return out;
}

std::vector<Reply> Survey::ask_each(Agents& agents, const Action& action, const std::string& waiting) const {
    const auto is_asked = [](const Machine& one) { return one.host && !one.stranger(); };
    std::vector<Agents::Call> calls;
    for (const Index index : those(all(), is_asked)) calls.push_back({machines[index].host.value_or(""), action});
    std::vector<Reply> replies = agents.ask(calls, waiting), out;
    auto next = replies.begin();
    for (const Index index : all()) {
        const Machine& one = machines[index];
        out.push_back(is_asked(one) ? std::move(*next++)
                                    : Reply{one.failure, one.stranger() ? "it serves another cluster" : one.seen.problem});
    }
    return out;
}

// Several nodes on one machine have all its addresses, so an address of this one is not enough to be it.
void Survey::add(const Node& node, bool may_be_here) {
    Machine& local = machines[kHere];
    if (may_be_here && local.node.addresses.empty()) local.node = node;
    for (const Machine& known : machines)
        if (known.node.has_any(node.addresses) || known.node.has_any(node.written)) return;
    const bool moves_here = may_be_here && node.has_any(local.seen.addresses);
    machines.push_back(
        {.index = machines.size(), .node = node, .host = {}, .same_as = moves_here ? std::optional(kHere) : std::nullopt});
}

void Survey::discover(const Request& request) {
    const Seen local = here();
    if (request.verb == Verb::create) {
        for (const Node& node : local.given.settings.value_or(Settings()).nodes())
            add(node, node.has_any(local.addresses) && machines[kHere].node.addresses.empty());
        return;
    }
    const NodeId self = local.running && local.state() == &local.loaded ? local.id : local.disk.self;
    std::vector<Settings> lists;
    for (const Settings* list : {local.state(), &settings()})
        if (list != nullptr) lists.push_back(*list);
    for (const File* file : {&local.disk, &local.given})
        if (file->settings) lists.push_back(*file->settings);
    for (const Settings& list : lists)
        for (const Node& node : list.nodes())
            if ((request.verb != Verb::reset && !request.of_one_node()) || node.id == self ||
                (!request.node.empty() && node.is_called(request.node)))
                add(node, node.id == self);
    for (const config::NewNode& node : request.coming) add({0, node.name, node.addresses, node.addresses}, false);
    // A removal that was interrupted may have left its machine with the files.
    const bool resumed = request.verb == Verb::apply && !local.unfinished.empty();
    for (const Node& node : removed())
        if (resumed || std::ranges::any_of(request.leaving, [&](const std::string& word) { return node.is_called(word); }))
            add(node, false);
}

// A name can lead to any machine. One that lacks the node's addresses is taken only if it has a configuration, by which it
// is then judged: it may be behind NAT.
void Survey::reach(Agents& agents) {
    Indexes open = those(all(), [](const Machine& one) { return !one.host && !one.sought; });
    for (const Index index : open) machines[index].sought = true;
    std::map<Index, Words> causes;
    for (std::size_t attempt = 0; !open.empty(); ++attempt) {
        std::vector<Agents::Call> calls;
        for (const Index index : open) calls.push_back({hosts_of(machines[index].node).at(attempt), {}});
        std::vector<Reply> replies = agents.ask(calls, "Reaching " + names(open));
        Indexes next;
        for (std::size_t i = 0; i < open.size(); ++i) {
            Machine& one = machines[open[i]];
            Reply& reply = replies[i];
            const bool answered = reply.failure == Reply::Failure::none || reply.failure == Reply::Failure::refused;
            const bool right = answered && (reply.seen.addresses.empty() || one.node.has_any(reply.seen.addresses));
            if (right || (answered && !one.host && !reply.seen.unused())) {
                one.host = calls[i].host;
                one.failure = reply.failure;
                one.seen = std::move(reply.seen);
                one.seen.problem = reply.error;
            } else if (!one.host) {
                if (one.failure == Reply::Failure::none || one.failure == Reply::Failure::ssh) one.failure = reply.failure;
                const std::string cause =
                    answered ? formatted("ssh {} leads to the machine {}, which does not have the address {}",
                                         calls[i].host, reply.seen.host_name, one.node.first_address())
                             : reply.error;
                Words& known = causes[open[i]];
                if (std::ranges::count(known, cause) == 0)
                    one.seen.problem =
                        known.empty() ? cause : formatted("{} (and as {}: {})", one.seen.problem, calls[i].host, cause);
                known.push_back(cause);
            }
            if (!right && attempt + 1 < hosts_of(one.node).size()) next.push_back(open[i]);
        }
        open = next;
    }
    for (const Index index : all())
        for (Index other = 0; other < index && machines[index].seen.reached() && !machines[index].same_as; ++other)
            if (!machines[other].same_as && !machines[other].seen.addresses.empty() &&
                is_same(machines[other].seen, machines[index].seen))
                machines[index].same_as = other;
}

// Many clusters have the default name, and some share a key, so a machine must also know one of ours. A node that has been
// down may have missed a new name or a new key; one that is not in the cluster yet has no such excuse.
bool Survey::belongs(const Machine& machine, bool listed) const {
    // A part that was split off by force still knows us, but is quorate beside us with a key of its own.
    if (here().quorate && machine.seen.quorate && !machine.seen.ring.contains(here().id) &&
        machine.seen.key_in_force != here().key_in_force)
        return false;

    return std::ranges::any_of(machines, [&](const Machine& known) {
        if (!known.ours || known.seen.unused() || !knows(machine.seen, known.seen)) return false;
        const bool name = share_name(machine.seen, known.seen), key = share_key(machine.seen, known.seen);
        const bool keyless = machine.seen.disk.key_fingerprint.empty() && known.seen.disk.key_fingerprint.empty();
        return listed ? name || key : name && (key || keyless);
    });
}

void Survey::classify(const Request& request) {
    for (Machine& one : machines) one.ours = one.index == kHere;
    const auto is_listed = [&](const Machine& machine) {
        return std::ranges::any_of(machines, [&](const Machine& known) {
            Seen lists = known.seen;
            if (lists.running) lists.disk.settings.reset();
            if (request.verb == Verb::add) lists.disk.removed.clear();
            return known.ours && knows(lists, machine.seen);
        });
    };
    for (bool more = true; std::exchange(more, false);)
        for (const Index index : all())
            if (Machine& one = machines[index];
                !one.ours && one.seen.reached() && !one.seen.unused() && belongs(one, is_listed(one)))
                one.ours = more = true;
    // Where nothing runs, this node's file may be the edited one.
    const auto rank = [&](Index index) {
        const Seen& seen = machines[index].seen;
        const bool runs = seen.running && seen.state() == &seen.loaded;
        const bool counts = machines[index].ours && seen.state() != nullptr;
        return std::tuple(counts, runs && seen.quorate, counts ? seen.state()->version() : 0, runs, seen.ring.size(),
                          runs == (index == kHere));
    };
    reference = std::ranges::max(all(), {}, rank);
}

// In one order from everywhere, so that of two commands one gets all locks.
Status Survey::lock(Agents& agents, const Request& request, const Indexes& which) {
    Indexes order = which;
    std::ranges::sort(order, {}, [&](Index index) { return machines[index].node.first_address(); });
    const std::string holder = formatted("motetctl {} on {}", joined(request.words, " "), machines[kHere].called());
    for (const Index index : order) {
        Machine& one = machines[index];
        const bool stops = request.verb == Verb::stop_node && !request.dry_run &&
                           (request.node.empty() ? index == kHere : one.node.is_called(request.node));
        const Reply reply = agents.ask({{one.host.value_or(""), act::Lock{.holder = holder, .in_turn = stops}}},
                                       "Waiting for another change to end on " + one.called())[0];
        if (!reply.error.empty()) return Error{formatted("{}: {}", one.called(), reply.error)};
        one.locked = true;
    }
    const Indexes locked = those(all(), [](const Machine& one) { return one.locked; });
    std::vector<Agents::Call> calls;
    for (const Index index : locked)
        calls.push_back(
            {machines[index].host.value_or(""), act::Look{true, index == kHere ? request.text.value_or("") : ""}});
    std::vector<Reply> replies = agents.ask(calls, "Looking at " + names(locked));
    for (std::size_t i = 0; i < locked.size(); ++i) {
        machines[locked[i]].failure = replies[i].failure;
        machines[locked[i]].seen = std::move(replies[i].seen);
        machines[locked[i]].seen.problem = replies[i].error;
    }
    return Done{};
}

Result<Survey> Survey::take(Agents& agents, const Request& request) {
    Reply first = agents.ask({{"", act::Look{.given = request.text.value_or("")}}}, "Looking at this machine")[0];
    first.seen.problem = first.error;
    Survey survey;
    survey.machines.push_back({.node = {}, .host = "", .seen = std::move(first.seen), .ours = true});
    for (int round = 0; round < kRoundsMax; ++round) {
        const bool changes = request.verb != Verb::look;
        if (changes && !survey.here().reached()) return Error{survey.here().problem};
        const std::size_t known = survey.machines.size();
        survey.discover(request);
        survey.reach(agents);
        survey.classify(request);
        if (survey.machines.size() != known) continue;
        const Indexes open = survey.those(survey.all(), [](const Machine& one) {
            return one.seen.reached() && !one.locked && !one.stranger() && !one.seen.proxmox;
        });
        if (!changes || open.empty()) return survey;
        if (const Status locked = survey.lock(agents, request, open); !locked) return locked.error();
        survey.classify(request);
    }
    return Error{"the nodes' lists keep changing; is somebody editing them?"};
}

}  // namespace motet::change
