// motetctl cluster status: one table of all nodes, where the resources run, and the last fencing.
#include <array>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/health/health.h"
#include "libs/status/summary.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/request.h"
#include "tools/motetctl/view/layout.h"
#include "tools/motetctl/view/members.h"

namespace motet::ctl {
namespace {

using change::Machine;
using change::Seen;
using change::Words;

// Many sites allow no ssh between their nodes. If it fails at two members that have answered over the ring, it is not
// tried at the others that have.
class Looking final : public change::Agents {
public:
    Looking(const Invocation& invocation, const Json& membership, const Told& told) : sessions_(invocation, false) {
        constexpr std::ptrdiff_t kTriedMax = 2;
        const auto page = health::read<status::Membership>(membership);
        const auto has_told = [&](NodeId node) { return told.contains(node) && told.at(node); };
        Words tried;
        for (const status::Membership::Member& member : page.members) {
            if (!has_told(member.id)) continue;
            if (std::ssize(tried) < 2 * kTriedMax) tried.insert(tried.end(), {member.address, member.name});
            spared_.insert({member.name, member.address});
        }
        for (const status::Membership::Link& link : page.links.value_or(std::vector<status::Membership::Link>()))
            if (has_told(link.node)) spared_.insert(link.address);
        spared_.erase("");
        if (!tried.empty()) ssh_ = try_ssh(tried);
        if (ssh_) spared_.clear();
    }

    std::vector<change::Reply> ask(const std::vector<Call>& calls, const std::string& waiting) override {
        std::vector<Call> made = calls;
        std::erase_if(made, [this](const Call& call) { return spared_.contains(call.host); });
        std::vector<change::Reply> replies = sessions_.ask(made, waiting);
        for (std::size_t i = 0; i < calls.size(); ++i)
            if (spared_.contains(calls[i].host))
                replies.insert(replies.begin() + static_cast<std::ptrdiff_t>(i),
                               {change::Reply::Failure::ssh, ssh_.error().text});
        return replies;
    }
    void pause(std::chrono::milliseconds time, const std::string& waiting) override { sessions_.pause(time, waiting); }
    std::chrono::milliseconds now() override { return sessions_.now(); }

private:
    Sessions sessions_;
    Status ssh_ = Done{};
    std::set<std::string> spared_;  // hosts
};

std::string health_of(std::int64_t worst, const std::vector<change::Flaw>& flaws) {
    constexpr std::array kNames{"good", "warning", "critical"};
    for (const change::Flaw& flaw : flaws)
        if (worst >= 0) worst = std::max<std::int64_t>(worst, std::to_underlying(flaw.name.row().gravity));
    return worst >= 0 && worst < std::ssize(kNames) ? kNames.at(static_cast<std::size_t>(worst)) : "unknown";
}

std::string health_of(const Machine& one, const std::vector<change::Flaw>& flaws) {
    if (!one.seen.reached()) return "not reached";
    if (one.stranger()) return "other cluster";
    if (!one.seen.running) return "stopped";
    return one.seen.unused() && !flaws.empty() ? "critical" : health_of(one.seen.health, flaws);
}

Json name_of(const change::Node& node) {
    return {{"id", node.id}, {"name", node.name.empty() ? node.first_address() : node.name}};
}

Words restart_needed_for(const Words& keys, const Troubles& troubles) {
    const bool needed =
        std::ranges::any_of(troubles, [](const Trouble& one) { return one.name.str() == "restart-needed"; });
    return keys.empty() && needed ? Words{"an updated program or library"} : keys;
}

// Of a member that ssh does not reach. What Pacemaker shares between its nodes is known here too.
Json row_by_ring(const change::Node& node, const Result<std::string>& told, const change::Survey& survey) {
    Json row = name_of(node);
    const Result<Json> parsed = told ? Reader().parse(*told) : told.error();
    if (!parsed || !parsed->is_object()) {
        row["health"] = "not asked";
        const std::string why = told ? "its answer cannot be understood" : told.error().text;
        row.update(health::trouble_fields({{"not-reached", "it is in the ring, and was not asked: " + why}}));
        return row;
    }
    const auto summary = health::read<status::Summary>(*parsed);
    const Seen& here = survey.here();
    Seen known = here;
    known.id = node.id;
    std::vector<change::Flaw> flaws = flaws_of(known, survey.sights(change::kHere));
    std::erase_if(flaws, [](const change::Flaw& flaw) { return flaw.kind != change::Flaw::Kind::fencing; });
    Troubles troubles = summary.troubles.all;
    for (const change::Flaw& flaw : flaws) troubles.push_back({flaw.name, flaw.text});
    row.update(health::trouble_fields(troubles));
    row.update({{"health", health_of(summary.health, flaws)},
                {"by_ring", true},
                {"release", summary.release},
                {"config_version", summary.config_version},
                {"file_changed", summary.file_changed},
                {"key_fingerprint", summary.key_fingerprint},
                {"key_changed", summary.key_changed},
                {"quorate", summary.quorate},
                {"pacemaker", here.controllers.contains(node.id)},
                {"standby", here.managed && here.managed->standby.contains(node.id)},
                {"restart_needed_for", restart_needed_for(summary.restart_needed_for, troubles)}});
    return row;
}

Json row_of(const change::Node& node, const change::Survey& survey, const Told& told) {
    const Machine& one = survey[survey.machine_of(node)];
    const Seen& seen = one.seen;
    if (!seen.reached() && told.contains(node.id)) return row_by_ring(node, told.at(node.id), survey);
    const auto flaws =
        seen.reached() && !one.stranger() ? flaws_of(seen, survey.sights(one.index)) : std::vector<change::Flaw>();
    Json row = name_of(node);
    row["health"] = health_of(one, flaws);
    Troubles troubles = health::troubles_in({{"troubles", seen.troubles}, {"trouble_names", seen.trouble_names}});
    if (!seen.reached())
        troubles = {
            {"not-reached", (survey.here().running ? "it is outside the ring, and so needs ssh: " : "") + seen.problem}};
    if (!seen.running && !seen.unfinished.empty())
        troubles.push_back({"change-unfinished", seen.unfinished.substr(0, seen.unfinished.find('\n'))});
    for (const change::Flaw& flaw : flaws) troubles.push_back({flaw.name, flaw.text});
    row.update(health::trouble_fields(troubles));
    if (!seen.reached() || one.stranger()) return row;
    row["release"] = seen.release;
    row["config_version"] = seen.state() == nullptr ? 0 : seen.state()->version();
    row["file_changed"] = seen.file_changed;
    row["key_fingerprint"] = seen.running ? seen.key_in_force : seen.disk.key_fingerprint;
    row["key_changed"] =
        seen.running && !seen.disk.key_fingerprint.empty() && seen.disk.key_fingerprint != seen.key_in_force;
    row["quorate"] = seen.quorate;
    row["pacemaker"] = seen.pacemaker.active;
    row["standby"] = seen.managed && seen.managed->standby.contains(node.id);
    row["restart_needed_for"] = restart_needed_for(seen.waiting, troubles);
    Words boot;
    if (seen.engine.enabled || seen.pacemaker.enabled) boot.emplace_back("motet");  // the second requires the first
    if (seen.qdevice.enabled && has_arbiter(survey.settings())) boot.emplace_back("qdevice");
    if (seen.pacemaker.enabled) boot.emplace_back("pacemaker");
    if (seen.engine.installed) row["at_boot"] = boot;
    return row;
}

// Between two releases a version has the time, the count and the name of its commit, and the name suffices.
std::string short_release(std::string release) {
    const std::size_t plus = release.find('+'), commit = release.rfind(".g");
    return plus < commit && commit != std::string::npos ? release.erase(plus + 1, commit - plus) : release;
}

Words cells_of(const Json& row) {
    if (!row.contains("release"))
        return {text_of(row, "name"), text_of(row, "id"), "-", "-", "-", "-", text_of(row, "health"), "-"};
    const auto changed = [&](const char* flag) { return flag_of(row, flag, false) ? ", changed" : ""; };
    const Words boot = row.value("at_boot", Words{row.contains("by_ring") ? "not asked" : "-"});
    constexpr std::size_t kKeyShown = 8;
    const std::string key = text_of(row, "key_fingerprint").substr(0, kKeyShown);
    const char* const running = flag_of(row, "standby", false) ? "standby" : "runs";
    return {text_of(row, "name"),
            text_of(row, "id"),
            short_release(text_of(row, "release")),
            formatted("v{}{}", text_of(row, "config_version"), changed("file_changed")),
            (key.empty() ? "-" : key) + changed("key_changed"),
            flag_of(row, "pacemaker", false) ? running : "-",
            text_of(row, "health"),
            boot.empty() ? "nothing" : joined(boot, ",")};
}

// By the word of a quorate node, if there is one. Empty where no Pacemaker answers.
Json of_pacemaker(const change::Survey& survey, change::Agents& sessions) {
    const Machine* best = nullptr;
    for (const Machine& one : survey.machines)
        if (one.usable() && one.seen.managed && one.seen.managed->activity > change::Managed::Activity::electing &&
            (best == nullptr || (one.seen.quorate && !best->seen.quorate)))
            best = &one;
    if (best == nullptr) return Json::object();
    const change::Managed& managed = *best->seen.managed;
    Json out{{"resources", Json::array()}, {"maintenance", managed.maintenance}, {"fencing_off", managed.fencing_off}};
    const auto add = [&](const std::string& name, const std::vector<NodeId>& nodes) {
        out["resources"].push_back({{"name", name},
                                    {"nodes", nodes},
                                    {"disabled", managed.disabled.contains(name)},
                                    {"unmanaged", managed.unmanaged.contains(name)}});
    };
    for (const auto& [name, nodes] : managed.instances) add(name, nodes);
    for (const std::string& name : managed.stopped) add(name, {});
    change::Reply reply = sessions.ask({{best->host.value_or(""), change::act::CollectEvents{}}}, "Asking Pacemaker").at(0);
    if (const Result<std::vector<Json>> fencings = fencings_of(reply.files["fencing"])) {
        const auto last =
            std::ranges::max_element(*fencings, {}, [](const Json& one) { return number_of(one, "time_ms"); });
        out["last_fencing"] = last == fencings->end() ? Json() : *last;
    }
    return out;
}

// What an administrator has chosen is no trouble, but is easily forgotten.
std::string chosen_line(const Json& all) {
    const bool maintenance = flag_of(all, "maintenance", false);
    Words chosen;
    if (maintenance) chosen.emplace_back("maintenance mode is on");
    if (flag_of(all, "fencing_off", false)) chosen.emplace_back("fencing is switched off");
    for (const auto& [flag, label] : {std::pair("disabled", "stopped"), {"unmanaged", "not managed"}}) {
        Words names;
        for (const Json& resource : all["resources"])
            if (flag_of(resource, flag, false)) names.push_back(text_of(resource, "name"));
        if (!names.empty() && !(maintenance && std::string_view(flag) == "unmanaged"))
            chosen.push_back(formatted("{}: {}", label, joined(names)));
    }
    return chosen.empty() ? "" : hanging(padded("On purpose", 13), joined(chosen, "; "));
}

std::string pacemaker_lines(const Json& all, const change::Survey& survey) {
    if (!all.contains("resources")) return "";
    std::map<std::int64_t, Words> on_node;  // -1: nowhere
    for (const Json& resource : all["resources"]) {
        incidents::Nodes nodes = incidents::nodes_in(resource, "nodes");
        if (nodes.empty()) nodes.insert(-1);
        for (const std::int64_t node : nodes) on_node[node].push_back(text_of(resource, "name"));
    }
    std::string out;
    for (const auto& [id, names] : on_node) {
        const std::string name = survey.settings().node(static_cast<NodeId>(id)).value_or(change::Node()).name;
        const std::string where = id < 0    ? "run nowhere"
                                  : id == 0 ? "on remote nodes"
                                            : "on " + (name.empty() ? formatted("node {}", id) : printable(name));
        out += hanging(padded(out.empty() ? "Resources" : "", 13), formatted("{}: {}", where, joined(names)));
    }
    if (out.empty()) out = padded("Resources", 13) + "none\n";
    out += chosen_line(all);
    if (all.contains("last_fencing")) {
        const Json& last = all["last_fencing"];
        out +=
            hanging(padded("Last fencing", 13),
                    last.is_null() ? "none that Pacemaker remembers"
                                   : formatted("{}, Pacemaker {}",
                                               when(number_of(last, "time_ms")).substr(0, sizeof "2000-01-01 00:00:00" - 1),
                                               text_of(last, "text")));
    }
    return out;
}

// What only ssh would have told.
std::string unasked_line(const Json& rows, const change::Survey& survey) {
    Words names;
    std::string why;
    for (const Json& row : rows) {
        if (!row.contains("by_ring") && text_of(row, "health") != "not asked") continue;
        names.push_back(text_of(row, "name"));
        const auto node = survey.settings().node(static_cast<NodeId>(number_of(row, "id")));
        if (why.empty() && node) why = survey[survey.machine_of(*node)].seen.problem;
    }
    constexpr std::size_t kNamedMax = 4;
    if (names.empty()) return "";
    return hanging(
        padded("Not asked", 13),
        formatted("the units and Pacemaker's local state on {}, which need ssh ({})",
                  names.size() > kNamedMax ? counted(std::ssize(names), "node") : joined(names), printable(why)));
}

}  // namespace

int run_cluster_status(const Invocation& invocation) {
    const Result<Answer> members = ask(invocation.runtime_dir, "members", invocation.limit_ms);
    const Told told = members ? summaries_of_members(invocation) : Told();
    Looking sessions(invocation, members ? section(*members, "membership") : Json(), told);
    Result<change::Survey> survey = change::Survey::take(sessions, {});
    if (!survey || survey->settings().nodes().empty()) {
        const std::string why = survey ? survey->here().problem + survey->here().disk.fault : survey.error().text;
        std::fprintf(stderr, "motetctl cluster status: %s\n",
                     why.empty() ? "this machine has no configuration" : printable_lines(why).c_str());
        return 1;
    }
    survey->examine(sessions, {});
    Json rows = Json::array();
    std::vector<Words> table{{"NODE", "ID", "RELEASE", "FILE", "KEY", "PACEMAKER", "HEALTH", "BOOT"}};
    std::string below;
    for (const change::Node& node : survey->settings().nodes()) {
        rows.push_back(row_of(node, *survey, told));
        table.push_back(cells_of(rows.back()));
        for (const Trouble& trouble : health::troubles_in(rows.back()))
            below += hanging(table.back()[0] + ": ", trouble.line());
    }
    Json all{{"schema", kSchema}, {"nodes", rows}};
    all.update(of_pacemaker(*survey, sessions));
    const std::string out = invocation.json
                                ? dumped(all) + "\n"
                                : table_of(table, 1) + pacemaker_lines(all, *survey) + unasked_line(rows, *survey) + below;
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? 1 : 0;
}

}  // namespace motet::ctl
