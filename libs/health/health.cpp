#include "libs/health/health.h"

#include <algorithm>
#include <array>

#include "libs/base/status_words.h"

namespace motet::health {
namespace {

// A link that has been up for this long has had the time to carry a join.
constexpr std::int64_t kJoinMs = 5000;

bool lists(const Json& membership, const char* list, const Json& member) {
    return std::ranges::any_of(list_of(membership, list), [&](const Json& id) { return id == number_of(member, "id"); });
}

std::string called(const Json& member) {
    const std::string name = text_of(member, "name");
    return "node " + text_of(member, "id", "?") + (name.empty() ? "" : " " + name);
}

std::string tenths(std::int64_t count) { return std::to_string(count / 10) + "." + std::to_string(count % 10); }

// Why a node is not in the ring, as far as its links show. No ring forms across different keys or node lists, so the nodes
// cannot compare those.
Trouble about_absent(const Json& membership, const Json& member) {
    const std::string node = called(member);
    const auto differs = [&node](TroubleName name, const char* how) {
        return Trouble{name, node + how + "; run motetctl apply on a node with the right files, usually a quorate one"};
    };
    if (lists(membership, "peers_alone", member))
        return {"node-absent", node + " stays alone, as some of its processes have hung; motetctl why"};
    // A link stays up for a moment after its node has stopped. Membership of 0.6 does not tell who still answers.
    const bool answers = !membership.contains("peers_not_joining") || lists(membership, "peers_not_joining", member);
    bool silent = false, alone = true;
    for (const Json& link : list_of(membership, "links")) {
        const bool up = flag_of(link, "connected", false);
        alone = alone && !up;
        if (number_of(link, "node") != number_of(member, "id")) continue;
        if (flag_of(link, "unresolved", false))
            return {"node-unresolved",
                    node + " is not in the ring: " + text_of(link, "cause") + "; correct that, or remove the node"};
        if (up && answers && lists(membership, "peers_with_bad_links", member))
            return {"node-not-joining",
                    node + " answers but does not join the ring, as packets get lost; see motetctl links"};
        if (up && answers && number_of(link, "changed_ms_ago") > kJoinMs)
            return differs("node-not-joining",
                           " answers but does not join the ring: unless its links are bad, its nodelist may differ");
        if (!up && flag_of(link, "unauthenticated", false))
            return differs("key-differs", " has another key than this node, or other encryption");
        silent = silent || !up;
    }
    const bool never = text_of(member, "state") != "left";
    // With udps a node that has the wrong key gets no answer at all, only packets of sessions that it cannot join.
    if (never && silent && alone && text_of(membership, "transport").starts_with("udps") &&
        number_of(membership.value("rejected", Json()), "unreachable_sender") > 0)
        return differs(
            "key-differs",
            " does not answer, though packets of other nodes arrive: this node's key may be outdated, or their nodelist "
            "lacks this node");
    return {"node-absent",
            node + (never ? " has not been in the ring since this node started" : " has left the ring") + "; motetctl why"};
}

void add_of_ring(const Json& membership, Troubles& out) {
    if (const std::string why = text_of(membership, "not_in_force"); !why.empty())
        out.push_back({"reload-failed", "the last reload is not in force on this node: " + why});
    if (const std::string state = text_of(membership, "state", "unknown"); state != "operational")
        out.push_back({"ring-forming", "the ring is being formed (" + state + ")"});
    if (const std::string wait = text_of(membership.value("wait", Json()), "text"); !wait.empty())
        out.push_back({"ring-waits", wait + "; it goes on by itself"});
    else if (number_of(membership, "syncing_ms") > kHangNoticeMs && !flag_of(membership, "stays_alone", false))
        out.push_back({"ring-forming", "the new ring has waited for " + duration(number_of(membership, "syncing_ms")) +
                                           " for the services of a member; see motetctl cluster status"});
    if (flag_of(membership, "stays_alone", false)) {
        out.push_back(
            {"stays-alone", "this node stays alone for 30 s, as some of its processes have hung; it then joins by itself"});
        return;
    }
    std::vector<std::int64_t> away, closed;
    for (const Json& link : list_of(membership, "links")) {
        if (!flag_of(link, "closed", false) || std::ranges::count(closed, number_of(link, "link")) != 0) continue;
        closed.push_back(number_of(link, "link"));
        out.push_back({"link-closed", "link " + text_of(link, "link") + " is closed: " + text_of(link, "cause")});
    }
    for (const Json& member : list_of(membership, "members")) {
        if (text_of(member, "state", "joined") == "joined") continue;
        away.push_back(number_of(member, "id"));
        out.push_back(about_absent(membership, member));
    }
    for (const Json& link : list_of(membership, "links"))
        if (!flag_of(link, "connected", true) && !flag_of(link, "closed", false) &&
            std::ranges::count(away, number_of(link, "node")) == 0)
            out.push_back({"link-down", "link " + text_of(link, "link", "?") + " to node " + text_of(link, "node", "?") +
                                            " is down: " + text_of(link, "cause")});
    for (const Json& family : list_of(membership, "families"))
        out.push_back(
            {"address-family",
             "link " + text_of(family, "link") + " has " + text_of(family, "ip_version") +
                 " addresses, as the other nodes have, but a start can take the other family from the host names; set "
                 "totem.ip_version to " +
                 text_of(family, "ip_version") + ", or correct the names"});
    for (const Json& node : list_of(membership, "bad_links_to"))
        out.push_back(
            {"link-lossy", "packets to or from node " + node.dump() +
                               " get lost, and the next change of the ring may put a node out; see motetctl links"});
}

// Why knet does not reach a member that udps reaches. Empty if it does, or if the member has no udps.
std::string why_only_udps(const Json& membership, const Json& member) {
    std::string why;
    for (const Json& link : list_of(membership, "links")) {
        if (number_of(link, "node") != number_of(member, "id") || !flag_of(link, "connected", false)) continue;
        if (!link.contains("knet_down")) return "";
        why = text_of(link, "knet_down");
    }
    return text_of(member, "state") == "joined" ? why : "";
}

// What has cost no node yet.
void add_early_warnings(const Json& supervisor, const Json& membership, bool quorate, Troubles& out) {
    for (const Json& member : list_of(membership, "members"))
        if (quorate && lists(membership, "members_without_quorum", member))
            out.push_back(
                {"member-not-quorate", called(member) + " is in the ring, but has no quorum; see motetctl quorum there"});
    for (const Json& member : list_of(membership, "members"))
        if (const std::string why = why_only_udps(membership, member); !why.empty())
            out.push_back({"no-fallback", called(member) + " is reached over udps only, as knet is down: " + why});
    for (const Json& loss : list_of(membership, "losses"))
        out.push_back({"packet-loss", "link " + text_of(loss, "link") + " to node " + text_of(loss, "node") + " has lost " +
                                          tenths(number_of(loss, "loss_permille")) +
                                          " % of its round trips in the last minute" +
                                          (membership.contains("links") ? "; see motetctl links" : "")});
    const std::int64_t timeout_ms = number_of(membership, "timeout_ms");
    const std::string timeout = tenths(timeout_ms / 100) + " s";
    if (supervisor.contains("pmxcfs") && timeout_ms >= kPmxcfsTimeoutMs)
        out.push_back({"timeout-too-long",
                       "token and consensus add up to " + timeout +
                           ", so after one failure the watchdog of Proxmox VE may reset all nodes; bring the sum below " +
                           duration(kPmxcfsTimeoutMs)});
    if (const std::int64_t slew = number_of(membership, "slew_ppm") / 1000; slew != 0)
        out.push_back({"clock-slewed", "the clock runs " + tenths(std::abs(slew)) + " % " + (slew < 0 ? "slow" : "fast") +
                                           ", so a node that is cut off may keep quorum for too long; "
                                           "set maxslewrate 1000 in chrony.conf"});
    const auto add_miss = [&](const char* field, TroubleName name, const char* what) {
        if (const Json miss = membership.value(field, Json()); miss.is_object())
            out.push_back({name, what + tenths(number_of(miss, "ms") / 100) + " s, " + duration(number_of(miss, "ms_ago")) +
                                     " ago; a silence of " + timeout + " costs a node its place"});
    };
    add_miss("pause", "node-paused", "this node stood still for ");
    add_miss("late_token", "token-late", "the token stayed away for ");
}

// Only motetctl may ask other programs. It says itself what it could not see.
std::map<std::string, std::string> unseen_in(const Json& own, const Json& cpg, const Json& quorum) {
    std::map<std::string, std::string> out;
    if (own.contains("unseen")) {
        for (const char* part : {"pacemaker", "device"})
            if (own["unseen"].contains(part)) out[part] = text_of(own["unseen"], part);
        return out;
    }
    if (!controllers_in(cpg).is_null()) out["pacemaker"] = "Pacemaker";
    if (quorum.contains("device") && flag_of(quorum["device"], "configured", false))
        out["device"] = "the settings of the quorum device";
    return out;
}

// What a restart would change.
void add_of_files(const Json& supervisor, const Json& confdb, Troubles& out) {
    const bool changed = flag_of(supervisor, "file_changed", false);
    if (changed && supervisor.contains("missing_file"))
        out.push_back({"file-missing", text_of(supervisor, "missing_file") +
                                           " is missing, so this node would not join after a restart; "
                                           "run motetctl apply on another node, or restore the file"});
    // With an unchanged file it is a host name that has another address.
    else if (const std::string why = text_of(confdb, "cut_off");
             !why.empty() && text_of(confdb, "cut_off_by") == text_of(supervisor, "changed_file"))
        out.push_back({"file-refused", text_of(supervisor, "config") +
                                           " was refused, and a node that restarts with it may be cut off: " + why +
                                           (changed ? "; fix that and reload, or put the old file back"
                                                    : "; fix that or the host names, and reload")});
    else if (changed)
        out.push_back(
            {"file-changed", text_of(supervisor, "config") +
                                 " is not what is in force, and the next restart would use it; run motetctl apply"});
    if (flag_of(supervisor, "key_changed", false))
        out.push_back(
            {"key-changed", text_of(supervisor, "key_file") +
                                " is not the key in force, and the next restart would use it; run motetctl apply"});
    std::string keys, replaced = text_of(supervisor, "replaced");
    for (const Json& key : list_of(supervisor, "restart_needed_for"))
        if (key.is_string() && key != kOutdatedMembership)
            keys += (keys.empty() ? "" : ", ") + printable(key.get<std::string>());
        else if (replaced.empty())
            replaced = "motet-membership";
    if (!keys.empty())
        out.push_back({"restart-needed",
                       "changed in the file, in force after a restart: " + keys + "; run motetctl cluster restart"});
    if (!replaced.empty())
        out.push_back({"restart-needed", "updated on the disk, in force after a restart: " + replaced +
                                             (supervisor.contains("pmxcfs") ? "; restart Motet on one node after the other"
                                                                            : "; run motetctl cluster restart")});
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

Json controllers_in(const Json& cpg) {
    // The name ends with a zero byte.
    for (const Json& group : list_of(cpg, "groups"))
        if (const std::string name = text_of(group, "name"); name.substr(0, name.find_first_of("?\\")) == "crmd")
            return group;
    return nullptr;
}

Health gravity_of(TroubleName name) {
    const bool critical =
        name == "process-hangs" || name == "process-not-ready" || name == "not-quorate" || name == "node-unclean";
    return critical ? Health::critical : Health::warning;
}

Diagnosis diagnose(const Answer& answer) {
    const Json supervisor = section(answer, "supervisor"), membership = section(answer, "membership"),
               quorum = section(answer, "quorum"), cpg = section(answer, "cpg"), confdb = section(answer, "confdb"),
               sam = section(answer, "sam");
    Diagnosis out;
    Troubles& all = out.troubles;
    for (const auto& [name, body] : answer)
        if (!body.body.empty() && body.age_ms > kHangNoticeMs)
            all.push_back({"process-hangs",
                           name + " has not answered for " + duration(body.age_ms) + "; its values here are that old"});
    for (const Json& child : list_of(supervisor, "children"))
        if (const std::string state = text_of(child, "state", "?"); state != "ready")
            all.push_back({"process-not-ready", text_of(child, "name", "?") + " is not ready: " + state});
    for (const Json& late : list_of(membership, "late_workers")) {
        const std::string name = printable(late.is_string() ? late.get<std::string>() : "?") + " ";
        if (std::ranges::none_of(all, [&](const Trouble& one) { return one.text.starts_with(name); }))
            all.push_back({"process-hangs", name + "does not do its part in a change of the ring"});
    }
    const bool quorate = flag_of(quorum, "quorate", true);
    if (const std::string held = text_of(supervisor, "held_mounts"); !held.empty())
        all.insert(all.begin(), {"held-mounts", held});
    // It may be the cause of all that follows, and no other advice about the files holds until it is finished.
    const std::string unfinished = text_of(supervisor, "unfinished_change");
    if (!unfinished.empty()) all.push_back({"change-unfinished", unfinished});
    if (!quorate)
        all.push_back({"not-quorate", "this part of the cluster is not quorate: nothing that needs quorum runs here"});

    if (flag_of(supervisor, "stopping", false)) all.insert(all.begin(), {"stopping", "motet is stopping"});
    const auto placed = std::ssize(all);
    const Json witness = membership.is_object() ? membership.value("witness_state", Json()) : Json();
    for (const Json& process :
         {witness, quorum, section(answer, "admin"), section(answer, "motet-admin"), section(answer, "motetctl")})
        for (const Trouble& trouble : troubles_in(process)) all.push_back(trouble);
    // The worker knows only that no vote comes, and would blame a witness that was never called, or that answers.
    if (const Json routes = list_of(witness, "addresses");
        !list_of(witness, "troubles").empty() &&
        (routes.empty() || std::ranges::any_of(routes, [](const Json& one) { return flag_of(one, "answers", false); })))
        std::erase_if(all, [](const Trouble& trouble) { return trouble.name == "witness-silent"; });
    for (const auto& [service, page] : {std::pair("cpg", &cpg), {"confdb", &confdb}, {"quorum", &quorum}, {"sam", &sam}})
        for (const Json& slow : list_of(*page, "slow_readers"))
            all.push_back({"slow-reader", "process " + text_of(slow, "pid") + " (" + text_of(slow, "process") + ", user " +
                                              text_of(slow, "uid") + ") reads its events of " + service + " too slowly: " +
                                              std::to_string(number_of(slow, "waiting_bytes") >> 20) + " MiB are waiting"});
    if (const std::string mark = text_of(supervisor, "audit_incomplete"); !mark.empty())
        all.push_back(
            {"audit-lost",
             "entries of the audit log were lost when motet stopped; the journal may have them. Then delete " + mark});
    if (const std::string ignored = text_of(supervisor, "ignored_config"); !ignored.empty())
        all.push_back({"file-ignored", ignored});
    if (const std::string exposed = text_of(supervisor, "key_exposed"); !exposed.empty())
        all.push_back({"key-exposed", exposed});
    if (!membership.is_null()) add_of_ring(membership, all);
    for (const Json& objection : list_of(supervisor, "objections"))
        if (objection.is_string()) all.push_back({"file-fault", printable(objection.get<std::string>())});
    if (unfinished.empty()) add_of_files(supervisor, confdb, all);
    if (!membership.is_null()) add_early_warnings(supervisor, membership, flag_of(quorum, "quorate", false), all);
    // A restart may be due for weeks, and must not hide news in the one line of a plug-in.
    const auto rank = [](const Trouble& one) {
        return gravity_of(one.name) == Health::critical ? 0 : one.name == "restart-needed" ? 2 : 1;
    };
    std::ranges::stable_sort(all.begin() + placed, all.end(), {}, rank);
    for (const Trouble& one : all) out.health = std::max(out.health, gravity_of(one.name));
    out.unseen = unseen_in(section(answer, "motetctl"), cpg, quorum);
    out.summary = counted(static_cast<std::int64_t>(list_of(membership, "members").size()), "node") + " in the ring, " +
                  text_of(quorum, "why", "no quorum service");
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
    if (troubles.size() > 1) text += " (and " + std::to_string(troubles.size() - 1) + " more: motetctl status)";
    if (!unseen.empty() && health < Health::critical) text += " (" + unseen_text() + ")";
    std::ranges::replace(text, '|', '?');
    return std::string(kNames.at(static_cast<std::size_t>(health))) + ": " + printable(text);
}

}  // namespace motet::health
