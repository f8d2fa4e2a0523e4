#include "tools/motetctl/change/harm.h"

#include <algorithm>

#include "libs/base/format.h"
#include "tools/motetctl/change/witness.h"

namespace motet::change {
namespace {

using Activity = Managed::Activity;

// Only the first, as what follows is its consequence.
std::string loss_of(const Seen& was, const Seen& is, const std::map<NodeId, const Seen*>& peers) {
    if (!is.reached()) return "cannot be looked at any more: " + is.problem;
    if (!is.running) return "does not run Motet any more; see systemctl status motet there";
    for (const auto& [peer, seen] : peers)
        if (!is.ring.contains(peer)) return formatted("has lost node {} from its ring; see motetctl why there", peer);
    if (was.quorate && !is.quorate) return "has lost quorum; see motetctl quorum there";
    if (was.device_votes && !is.device_votes && ctl::rule_of(is.loaded.snapshot()).device_votes != 0)
        return has_witness(is.loaded) ? "has lost the vote of the witness; see motetctl status there"
                                      : "has lost the vote of the quorum device; see corosync-qdevice-tool -s there";
    // A link that gets another port is down until both of its ends have restarted.
    for (const auto& [link, up] : is.links)
        if (!up && peers.contains(link.first) && was.links.contains(link) && was.links.at(link) &&
            agree(is.in_force, peers.at(link.first)->in_force))
            return formatted("has lost link {} to node {}; see motetctl links there", link.second, link.first);
    return "";
}

// All Pacemakers of a ring have one status, but one that has just started does not know it yet.
const Managed* status_in(const Survey& survey, const Indexes& machines) {
    const Managed* best = nullptr;
    for (const Index machine : machines)
        if (const std::optional<Managed>& own = survey[machine].seen.managed;
            own && (best == nullptr || own->online.size() > best->online.size()))
            best = &*own;
    return best;
}

// A clone loses the copies of nodes that leave or are in standby, but no resource loses its last.
void add_lost_instances(const Managed& was, const Managed& is, const NodeIds& staying, const Words& allowed, Words& out) {
    for (const auto& [name, nodes] : was.instances) {
        const auto kept = std::ranges::count_if(
            nodes, [&](NodeId node) { return node == 0 || (staying.contains(node) && !is.standby.contains(node)); });
        const auto runs = is.instances.contains(name) ? std::ssize(is.instances.at(name)) : 0;
        if ((runs > 0 && runs >= kept) || is.disabled.contains(name) || std::ranges::count(allowed, name) != 0) continue;
        out.push_back(formatted("{}{}; see crm_mon -1, fix the cause, and run crm_resource --cleanup", name,
                                runs == 0 ? " runs nowhere any more" : " runs on fewer nodes than before"));
    }
}

}  // namespace

Words Harm::all() const {
    Words out = to_ring;
    out.insert(out.end(), to_services.begin(), to_services.end());
    return out;
}

const Managed* status_before(const Survey& survey) {
    const Managed* status =
        status_in(survey, survey.those(survey.all(), [&](const Machine& one) { return survey.is_member(one.index); }));
    return status != nullptr && status->activity > Activity::electing ? status : nullptr;
}

Harm harm_between(const Survey& before, const Survey& after, const Indexes& staying, const Allowance& allowed) {
    const auto was_member = [&](const Machine& one) { return before.is_member(one.index); };
    const Indexes members = before.those(staying, was_member);
    NodeIds ids;
    std::map<NodeId, const Seen*> peers;
    for (const Index machine : members) {
        ids.insert(before[machine].seen.id);
        peers[before[machine].seen.id] = &after[machine].seen;
    }
    Harm harm;
    for (const Index machine : members)
        if (const std::string loss = loss_of(before[machine].seen, after[machine].seen, peers); !loss.empty())
            harm.to_ring.push_back(formatted("{} {}", before[machine].called(), loss));
    // What Pacemaker does without quorum is allowed with it.
    if (allowed.loss_of_quorum &&
        !after.those(members, [](const Machine& one) { return one.seen.running && !one.seen.quorate; }).empty())
        return {};
    // The option also allows links that have failed their trial, and a change of the tie breaker.
    if (allowed.loss_of_quorum && after.those(members, [](const Machine& one) { return !one.seen.running; }).empty())
        harm.to_ring.clear();

    const Managed *was = status_before(before), *is = status_in(after, members);
    if (was == nullptr || is == nullptr) return harm;
    Words& out = harm.to_services;
    if (is->activity <= Activity::electing) {
        out.emplace_back("Pacemaker does not answer, or does not end its election; see crm_mon -1");
        return harm;
    }
    for (const auto& [id, name] : was->online)
        if (ids.contains(id) && !is->online.contains(id))
            out.push_back(formatted("Pacemaker has lost {}; see crm_mon -1", name));
    for (const std::string& name : is->unclean)
        if (!was->unclean.contains(name) && !allowed.fencing) out.push_back(about_unclean(name));
    harm.pacemaker_works = is->activity == Activity::working;
    // Beside an unclean node it tries the fencing again at every occasion.
    if (is->activity == Activity::looping ? was->activity != Activity::looping
                                          : harm.pacemaker_works && was->activity == Activity::idle && is->unclean.empty())
        out.emplace_back("Pacemaker does not come to rest; see crm_simulate --live-check --run");
    if (!allowed.any_resource) add_lost_instances(*was, *is, ids, allowed.resources, out);
    return harm;
}

}  // namespace motet::change
