// motetctl cluster status: one table of all nodes, where the resources run, and the last fencing.
#include <array>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/health/health.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/view/layout.h"

namespace motet::ctl {
namespace {

using change::Machine;
using change::Seen;
using change::Words;

std::string health_of(const Machine& one, const std::vector<change::Flaw>& flaws) {
    constexpr std::array kNames{"good", "warning", "critical"};
    if (!one.seen.reached()) return "not reached";
    if (one.stranger()) return "other cluster";
    if (!one.seen.running) return "stopped";
    int worst = one.seen.health;
    for (const change::Flaw& flaw : flaws)
        worst = std::max(worst, static_cast<int>(one.seen.unused() ? health::Health::critical : flaw.name.row().gravity));
    const auto health = static_cast<std::size_t>(worst);
    return health < kNames.size() ? kNames.at(health) : "unknown";
}

Json row_of(const change::Node& node, const change::Survey& survey) {
    const Machine& one = survey[survey.machine_of(node)];
    const Seen& seen = one.seen;
    const auto flaws =
        seen.reached() && !one.stranger() ? flaws_of(seen, survey.sights(one.index)) : std::vector<change::Flaw>();
    Json row{
        {"id", node.id}, {"name", node.name.empty() ? node.first_address() : node.name}, {"health", health_of(one, flaws)}};
    Troubles troubles = health::troubles_in({{"troubles", seen.troubles}, {"trouble_names", seen.trouble_names}});
    if (!seen.reached()) troubles = {{"not-reached", seen.problem}};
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
    const bool updated = seen.waiting.empty() && std::ranges::count(seen.trouble_names, "restart-needed") != 0;
    row["restart_needed_for"] = updated ? Words{"an updated program or library"} : seen.waiting;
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
    const Words boot = row.value("at_boot", Words{"-"});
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
Json of_pacemaker(const change::Survey& survey, Sessions& sessions) {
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

}  // namespace

int run_cluster_status(const Invocation& invocation) {
    Sessions sessions(invocation, false);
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
        rows.push_back(row_of(node, *survey));
        table.push_back(cells_of(rows.back()));
        for (const Trouble& trouble : health::troubles_in(rows.back()))
            below += hanging(table.back()[0] + ": ", trouble.line());
    }
    Json all{{"schema", kSchema}, {"nodes", rows}};
    all.update(of_pacemaker(*survey, sessions));
    const std::string out =
        invocation.json ? dumped(all) + "\n" : table_of(table, 1) + pacemaker_lines(all, *survey) + below;
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? 1 : 0;
}

}  // namespace motet::ctl
