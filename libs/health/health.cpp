#include "libs/health/health.h"

#include <algorithm>
#include <array>
#include <span>

#include "libs/base/format.h"
#include "libs/base/status_words.h"
#include "libs/base/unused_key.h"

namespace motet::health {
namespace {

using status::Membership;
using status::Supervisor;

// A link that has been up for this long has had the time to carry a join.
constexpr std::int64_t kJoinMs = 5000;

bool has(const auto& list, const auto& item) { return std::ranges::find(list, item) != list.end(); }

std::span<const Membership::Link> links_of(const Membership& ring) {
    return ring.links ? std::span(*ring.links) : std::span<const Membership::Link>();
}

std::string called(const Membership::Member& member) {
    return formatted("node {}{}", member.id, member.name.empty() ? "" : " " + member.name);
}

std::string tenths(std::int64_t count) { return formatted("{}.{}", count / 10, count % 10); }

// Why a node is not in the ring, as far as its links show. No ring forms across different keys or node lists, so the nodes
// cannot compare those.
Trouble about_absent(const Membership& ring, const Membership::Member& member) {
    const std::string node = called(member);
    const auto differs = [&node](TroubleName name, const char* how) {
        return Trouble{
            name, formatted("{}{}; run motetctl apply on a node with the right files, usually a quorate one", node, how)};
    };
    if (has(ring.peers_alone, member.id))
        return {"node-absent", node + " stays alone, as some of its processes have hung; motetctl why"};
    // A link stays up for a moment after its node has stopped.
    const bool answers = has(ring.peers_not_joining, member.id);
    bool silent = false, alone = true;
    for (const Membership::Link& link : links_of(ring)) {
        const bool up = link.connected;
        alone = alone && !up;
        if (link.node != member.id) continue;
        if (link.unresolved == true)
            return {"node-unresolved",
                    formatted("{} is not in the ring: {}; correct that, or remove the node", node, link.cause)};
        if (up && answers && has(ring.peers_with_bad_links, member.id))
            return {"node-not-joining",
                    node + " answers but does not join the ring, as packets get lost; see motetctl links"};
        if (up && answers && link.changed_ms_ago > kJoinMs)
            return differs("node-not-joining",
                           " answers but does not join the ring: unless its links are bad, its nodelist may differ");
        if (!up && link.unauthenticated)
            return differs("key-differs", " has another key than this node, or other encryption");
        silent = silent || !up;
    }
    const bool never = member.state != "left";
    // With udps a node that has the wrong key gets no answer at all, only packets of sessions that it cannot join.
    if (never && silent && alone && ring.transport.starts_with("udps") && ring.rejected &&
        ring.rejected->unreachable_sender > 0)
        return differs(
            "key-differs",
            " does not answer, though packets of other nodes arrive: this node's key may be outdated, or their nodelist "
            "lacks this node");
    return {"node-absent", formatted("{}{}; motetctl why", node,
                                     never ? " has not been in the ring since this node started" : " has left the ring")};
}

void add_of_ring(const Membership& ring, Troubles& out) {
    if (!ring.not_in_force.empty())
        out.push_back({"reload-failed", "the last reload is not in force on this node: " + ring.not_in_force});
    if (ring.state != "operational")
        out.push_back({"ring-forming", formatted("the ring is being formed ({})", ring.state)});
    if (ring.wait && !ring.wait->text.empty())
        out.push_back({"ring-waits", ring.wait->text + "; it goes on by itself"});
    else if (ring.syncing_ms > kHangNoticeMs && !ring.stays_alone)
        out.push_back({"ring-forming",
                       formatted("the new ring has waited for {} for the services of a member; see motetctl cluster status",
                                 duration(ring.syncing_ms))});
    if (ring.stays_alone) {
        out.push_back({"stays-alone", "this node stays alone for a while, and then joins by itself; its log says why"});
        return;
    }
    std::vector<std::uint32_t> away, closed;
    for (const Membership::Link& link : links_of(ring)) {
        if (link.closed != true || has(closed, link.link)) continue;
        closed.push_back(link.link);
        out.push_back({"link-closed", formatted("link {} is closed: {}", link.link, link.cause)});
    }
    for (const Membership::Member& member : ring.members) {
        if (member.state == "joined") continue;
        away.push_back(member.id);
        out.push_back(about_absent(ring, member));
    }
    for (const Membership::Link& link : links_of(ring))
        if (!link.connected && link.closed != true && !has(away, link.node))
            out.push_back({"link-down", formatted("link {} to node {} is down: {}", link.link, link.node, link.cause)});
    for (const Membership::Family& family : ring.families)
        out.push_back({"address-family",
                       formatted("link {} has {} addresses, as the other nodes have, but a start can take the other family "
                                 "from the host names; set totem.ip_version to {}, or correct the names",
                                 family.link, family.ip_version, family.ip_version)});
    for (const NodeId node : ring.bad_links_to)
        out.push_back({"link-lossy", formatted("packets to or from node {} get lost, and the next change of the ring may "
                                               "put a node out; see motetctl links",
                                               node)});
}

// Why knet does not reach a member that udps reaches. Empty if it does, or if the member has no udps.
std::string why_only_udps(const Membership& ring, const Membership::Member& member) {
    std::string why;
    for (const Membership::Link& link : links_of(ring)) {
        if (link.node != member.id || !link.connected) continue;
        if (!link.knet_down) return "";
        why = *link.knet_down;
    }
    return member.state == "joined" ? why : "";
}

// One that is still away is absent, and one that has been removed concerns nobody.
void add_of_lost(const Membership& ring, Troubles& out) {
    std::vector<std::string> back;
    std::int64_t ms_ago = INT64_MAX;
    for (const Membership::Lost& lost : ring.lost) {
        const auto member = std::ranges::find(ring.members, lost.node, &Membership::Member::id);
        if (member == ring.members.end() || member->state != "joined") continue;
        back.push_back(called(*member));
        ms_ago = std::min(ms_ago, lost.ms_ago);
    }
    if (back.empty()) return;
    const bool one = back.size() == 1;
    out.push_back({"node-lost", formatted("{}{} back, but {} lost unannounced {} ago; motetctl why", back[0],
                                          one ? " is" : formatted(" and {} more are", back.size() - 1),
                                          one ? "was" : "were", duration(ms_ago))});
}

// What costs no node now.
void add_early_warnings(const Supervisor& supervisor, const Membership& ring, bool quorate, Troubles& out) {
    for (const Membership::Member& member : ring.members)
        if (quorate && has(ring.members_without_quorum, member.id))
            out.push_back(
                {"member-not-quorate", called(member) + " is in the ring, but has no quorum; see motetctl quorum there"});
    for (const Membership::Member& member : ring.members)
        if (const std::string why = why_only_udps(ring, member); !why.empty())
            out.push_back(
                {"no-fallback", formatted("{} is reached over udps only, as knet is down: {}", called(member), why)});
    for (const Membership::Loss& loss : ring.losses)
        out.push_back(
            {"packet-loss", formatted("link {} to node {} has lost {} % of its round trips in the last minute{}", loss.link,
                                      loss.node, tenths(loss.loss_permille), ring.links ? "; see motetctl links" : "")});
    const std::string timeout = tenths(ring.timeout_ms / 100) + " s";
    if (supervisor.pmxcfs && ring.timeout_ms >= kPmxcfsTimeoutMs)
        out.push_back({"timeout-too-long", formatted("token and consensus add up to {}, so after one failure the watchdog "
                                                     "of Proxmox VE may reset all nodes; bring the sum below {}",
                                                     timeout, duration(kPmxcfsTimeoutMs))});
    if (const std::int64_t slew = ring.slew_ppm.value_or(0) / 1000; slew != 0)
        out.push_back(
            {"clock-slewed",
             formatted("the machine's counter runs {} % {}, so a node that is cut off may keep quorum for too long",
                       tenths(std::abs(slew)), slew < 0 ? "fast" : "slow")});
    add_of_lost(ring, out);
    const auto add_miss = [&](const std::optional<Membership::NearMiss>& miss, TroubleName name, const char* what) {
        if (miss)
            out.push_back({name, formatted("{}{} s, {} ago; a silence of {} costs a node its place", what,
                                           tenths(miss->ms / 100), duration(miss->ms_ago), timeout)});
    };
    add_miss(ring.pause, "node-paused", "this node stood still for ");
    add_miss(ring.late_token, "token-late", "the token stayed away for ");
}

// Only motetctl may ask other programs. It says itself what it could not see.
std::map<std::string, std::string> unseen_in(const status::Findings& own, bool pacemaker, const status::Quorum& quorum) {
    std::map<std::string, std::string> out;
    if (own.unseen) {
        if (own.unseen->pacemaker) out["pacemaker"] = *own.unseen->pacemaker;
        if (own.unseen->device) out["device"] = *own.unseen->device;
        return out;
    }
    if (pacemaker) out["pacemaker"] = "Pacemaker";
    if (quorum.device && quorum.device->configured) out["device"] = "the settings of the quorum device";
    return out;
}

// What a restart would change.
void add_of_files(const Supervisor& supervisor, const status::Confdb& confdb, Troubles& out) {
    const bool changed = supervisor.file_changed == true;
    if (changed && supervisor.missing_file)
        out.push_back({"file-missing", *supervisor.missing_file +
                                           " is missing, so this node would not join after a restart; "
                                           "run motetctl apply on another node, or restore the file"});
    // With an unchanged file it is a host name that has another address.
    else if (confdb.cut_off && confdb.cut_off_by.value_or("") == supervisor.changed_file.value_or(""))
        out.push_back({"file-refused", formatted("{} was refused, and a node that restarts with it may be cut off: {}{}",
                                                 supervisor.config, *confdb.cut_off,
                                                 changed ? "; fix that and reload, or put the old file back"
                                                         : "; fix that or the host names, and reload")});
    else if (changed)
        out.push_back(
            {"file-changed",
             supervisor.config + " is not what is in force, and the next restart would use it; run motetctl apply"});
    if (supervisor.key_changed == true)
        out.push_back(
            {"key-changed",
             supervisor.key_file + " is not the key in force, and the next restart would use it; run motetctl apply"});
    std::string keys, replaced = supervisor.replaced.value_or("");
    for (const std::string& key : supervisor.restart_needed_for)
        if (key != kOutdatedMembership)
            keys += (keys.empty() ? "" : ", ") + key;
        else if (replaced.empty())
            replaced = "motet-membership";
    if (!keys.empty())
        out.push_back({"restart-needed",
                       formatted("changed in the file, in force after a restart: {}; run motetctl cluster restart", keys)});
    if (!replaced.empty())
        out.push_back({"restart-needed", formatted("updated on the disk, in force after a restart: {}{}", replaced,
                                                   supervisor.pmxcfs ? "; restart Motet on one node after the other"
                                                                     : "; run motetctl cluster restart")});
}

void add_of_processes(const Answer& answer, const Supervisor& supervisor, const Membership& ring, Troubles& out) {
    for (const auto& [name, body] : answer)
        if (!body.body.empty() && body.age_ms > kHangNoticeMs)
            out.push_back({"process-hangs", formatted("{} has not answered for {}; its values here are that old", name,
                                                      duration(body.age_ms))});
    for (const status::Child& child : supervisor.children)
        if (child.state != "ready")
            out.push_back({"process-not-ready", formatted("{} is not ready: {}", child.name, child.state)});
    for (const std::string& late : ring.late_workers)
        if (std::ranges::none_of(out, [&](const Trouble& one) { return one.text.starts_with(late + " "); }))
            out.push_back({"process-hangs", late + " does not do its part in a change of the ring"});
    if (supervisor.stopping) out.push_back({"stopping", "motet is stopping"});
    if (supervisor.held_mounts) out.push_back({"held-mounts", *supervisor.held_mounts});
}

void add_of_quorum(const status::Quorum& quorum, const Membership::Witness& witness, Troubles& out) {
    if (quorum.quorate == false)
        out.push_back({"not-quorate", "this part of the cluster is not quorate: nothing that needs quorum runs here"});
    std::ranges::copy(witness.troubles.all, std::back_inserter(out));
    // The worker knows only that no vote comes, and would blame a witness that was never called, or that answers.
    const bool explained =
        !witness.troubles.all.empty() &&
        (witness.addresses.empty() || std::ranges::any_of(witness.addresses, &Membership::Witness::Route::answers));
    for (const Trouble& one : quorum.troubles.all)
        if (!explained || one.name != "witness-silent") out.push_back(one);
}

void add_of_clients(const char* service, const Json& page, Troubles& out) {
    const auto clients = read<status::Clients>(page);
    for (const status::Clients::FullPool& pool : clients.full_pools)
        out.push_back({"pool-full", formatted("{} has used {} of its {} for {}, and will then refuse root too; {}", service,
                                              pool.used, pool.all, pool.name,
                                              pool.pid == 0 ? "no process that is still connected holds any of that"
                                                            : formatted("process {} ({}) holds {}", pool.pid, pool.process,
                                                                        pool.held))});
    for (const status::Clients::SlowReader& slow : clients.slow_readers)
        out.push_back(
            {"slow-reader", formatted("process {} ({}, user {}) reads its events of {} too slowly: {} MiB are waiting",
                                      slow.pid, slow.process, slow.uid, service, slow.waiting_bytes >> 20)});
}

std::optional<status::Cpg::Group> controllers_among(const status::Cpg& cpg) {
    // The name ends with a zero byte.
    for (const status::Cpg::Group& group : cpg.groups)
        if (group.name.substr(0, group.name.find_first_of("?\\")) == "crmd") return group;
    return std::nullopt;
}

}  // namespace

Troubles troubles_in(const Json& object) {
    const Json texts = list_of(object, "troubles"), names = list_of(object, "trouble_names");
    Troubles out;
    for (std::size_t i = 0; i < texts.size(); ++i) {
        const std::string name = i < names.size() && names[i].is_string() ? names[i].get<std::string>() : "";
        if (texts[i].is_string()) out.push_back({TroubleName::read(name), printable(texts[i].get<std::string>())});
    }
    return out;
}

Json trouble_fields(const Troubles& troubles) {
    Json out{{"troubles", Json::array()}, {"trouble_names", Json::array()}};
    for (const Trouble& one : troubles) {
        out["troubles"].push_back(one.text);
        out["trouble_names"].push_back(one.name.str());
    }
    return out;
}

std::optional<status::Cpg::Group> controllers_in(const Answer& answer) {
    return controllers_among(read<status::Cpg>(section(answer, "cpg")));
}

Diagnosis diagnose(const Answer& answer) {
    const Json membership = section(answer, "membership"), cpg = section(answer, "cpg"), confdb = section(answer, "confdb"),
               votes = section(answer, "quorum"), sam = section(answer, "sam");
    const auto supervisor = read<Supervisor>(section(answer, "supervisor"));
    const auto ring = read<Membership>(membership);
    const auto quorum = read<status::Quorum>(votes);
    Diagnosis out;
    Troubles& all = out.troubles;
    add_of_processes(answer, supervisor, ring, all);
    add_of_quorum(quorum, ring.witness_state.value_or(Membership::Witness()), all);
    for (const char* helper : {"admin", "motet-admin", "motetctl"})
        std::ranges::copy(read<status::Findings>(section(answer, helper)).troubles.all, std::back_inserter(all));
    for (const auto& [service, page] : {std::pair("cpg", &cpg), {"confdb", &confdb}, {"quorum", &votes}, {"sam", &sam}})
        add_of_clients(service, *page, all);
    if (supervisor.audit_incomplete)
        all.push_back({"audit-lost",
                       "entries of the audit log were lost when motet stopped; the journal may have them. Then delete " +
                           *supervisor.audit_incomplete});
    if (supervisor.ignored_config) all.push_back({"file-ignored", *supervisor.ignored_config});
    if (supervisor.key_exposed) all.push_back({"key-exposed", *supervisor.key_exposed});
    if (supervisor.unused_key && !std::ranges::contains(supervisor.restart_needed_for, "totem.transport"))
        all.push_back({"key-unused", about_unused_key(supervisor.config, *supervisor.unused_key)});
    if (!membership.is_null()) add_of_ring(ring, all);
    for (const std::string& objection : supervisor.objections) all.push_back({"file-fault", objection});
    // No other advice about the files holds until a change is finished.
    if (supervisor.unfinished_change)
        all.push_back({"change-unfinished", *supervisor.unfinished_change});
    else
        add_of_files(supervisor, read<status::Confdb>(confdb), all);
    add_early_warnings(supervisor, ring, quorum.quorate == true, all);

    std::ranges::stable_sort(all, {}, [](const Trouble& one) { return one.name.row().rank; });
    for (const Trouble& one : all) out.health = std::max(out.health, one.name.row().gravity);
    out.unseen = unseen_in(read<status::Findings>(section(answer, "motetctl")),
                           controllers_among(read<status::Cpg>(cpg)).has_value(), quorum);
    out.summary = formatted("{} in the ring, {}", counted(std::ssize(ring.members), "node"),
                            quorum.why.value_or("no quorum service"));
    return out;
}

Json Diagnosis::as_json() const {
    constexpr std::array kNames{"good", "warning", "critical", "unknown"};
    Json out{{"state", kNames.at(static_cast<std::size_t>(health))}, {"code", static_cast<int>(health)}};
    out.update(trouble_fields(troubles));
    out["unseen"] = Json::array();
    for (const auto& [part, why] : unseen) out["unseen"].push_back(part);
    return out;
}

std::string Diagnosis::unseen_text() const {
    std::string text;
    for (const auto& [part, why] : unseen) text += (text.empty() ? "not checked: " : "; ") + why;
    return text;
}

// A plug-in's performance data would begin at a "|".
std::string Diagnosis::line() const {
    constexpr std::array kNames{"OK", "WARNING", "CRITICAL", "UNKNOWN"};
    std::string text = troubles.empty() ? summary : troubles[0].line();
    if (troubles.size() > 1) text += formatted(" (and {} more: motetctl status)", troubles.size() - 1);
    if (!unseen.empty() && health < Health::critical) text += formatted(" ({})", unseen_text());
    std::ranges::replace(text, '|', '?');
    return formatted("{}: {}", kNames.at(static_cast<std::size_t>(health)), printable(text));
}

}  // namespace motet::health
