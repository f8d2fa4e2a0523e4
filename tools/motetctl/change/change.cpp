#include "tools/motetctl/change/change.h"

#include <algorithm>
#include <filesystem>
#include <thread>

#include "libs/config/changes.h"
#include "tools/motetctl/config/file_edit.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;
using Machines = std::vector<Machine*>;

constexpr auto kFilesLimit = 90s, kReloadLimit = 90s, kServiceLimit = 300s, kRingLimit = 90s;
constexpr int kReloadTries = 3;  // an interrupted command may have left one under way

bool among(const Machines& machines, const Machine* one) { return std::ranges::count(machines, one) != 0; }

template <class Test>
Machines those(Machines machines, Test test) {
    std::erase_if(machines, [&](const Machine* one) { return !test(*one); });
    return machines;
}

std::string names(const Machines& machines) {
    std::string out;
    for (const Machine* one : machines) out += (out.empty() ? "" : ", ") + one->called();
    return out;
}

// A reader's complaints have a line each.
std::string complaint_in(const Json& answer) {
    return answer.contains("error") && answer["error"].is_string() ? answer["error"].get<std::string>() : "";
}

class Run {
public:
    Run(Site& site, const Change& change, Manner manner) : site_(site), change_(change), manner_(manner) {}
    int go();

private:
    void say(const char* list, const std::string& line);
    int end(const char* result, const std::string& why);

    bool is_ours(const Machine& machine) const;
    bool starts(const Machine& machine, const Stage& stage) const;
    bool has_files(const Machine& machine, const Stage& stage) const;
    bool has_in_force(const Machine& machine, const Stage& stage) const;
    Machines reached(const Stage& stage);
    Machines out_of_reach();

    std::string show();
    std::string objection();
    std::string check_everywhere();
    void print_steps();

    std::string ask(const std::vector<Site::Request>& requests, std::chrono::seconds limit);
    Site::Request put(Machine* machine, const Stage& stage, bool start) const;
    template <class Test>
    bool wait_for(const Machines& machines, Test test);
    std::string stop(const Stage& stage);
    std::string copy(const Stage& stage);
    std::string reload(const Stage& stage);
    std::string start(const Stage& stage);
    std::string retire_here();
    void tell_rest();

    Site& site_;
    const Change& change_;
    Manner manner_;
    Json lists_{{"changes", Json::array()}, {"quorum", Json::array()}, {"done", Json::array()},
                {"missed", Json::array()},  {"notes", Json::array()},  {"steps", Json::array()}};
};

void Run::say(const char* list, const std::string& line) {
    lists_[list].push_back(line);
    if (manner_.json) return;
    std::printf("%s%s\n", list == std::string_view("changes") || list == std::string_view("steps") ? "  " : "",
                printable(line).c_str());
    std::fflush(stdout);
}

int Run::end(const char* result, const std::string& why) {
    if (manner_.json) {
        Json out{{"schema", kSchema},
                 {"command", change_.command},
                 {"result", result},
                 {"error", why.empty() ? Json() : Json(why)}};
        out.update(lists_);
        std::puts(dumped(out).c_str());
    } else if (!why.empty()) {
        std::fprintf(stderr, "motetctl %s: %s\n", change_.command.c_str(), printable_lines(why).c_str());
    } else {
        std::puts(manner_.dry_run          ? "Nothing was changed (--dry-run)."
                  : lists_["done"].empty() ? "Nothing to do."
                                           : "Done.");
    }
    return why.empty() ? 0 : 1;
}

// Many clusters have the default name, so another node of ours has to be in its file too.
bool Run::is_ours(const Machine& machine) const {
    const Seen& seen = machine.seen;
    if (change_.new_cluster) return seen.text == change_.stages[0].text && seen.key_on_disk == change_.key_fingerprint;
    if (seen.running && seen.ring.size() > 1 && site_.reference() != nullptr && seen.ring == site_.reference()->seen.ring &&
        seen.key_in_force == site_.reference()->seen.key_in_force &&
        seen.in_force.get("totem.cluster_name") == change_.before.get("totem.cluster_name"))
        return true;
    if (machine.local || (!seen.running && !seen.on_disk)) return true;
    const config::TotemSettings theirs =
        config::derive(seen.running && !seen.unused() ? seen.in_force : seen.on_disk.value_or(seen.in_force));
    const config::TotemSettings ours = config::derive(change_.before);
    const auto known = [&](const config::NodeSettings& node) {
        return std::ranges::any_of(
            ours.nodes, [&](const auto& own) { return own.id == node.id && first_address(own) == first_address(node); });
    };
    return theirs.cluster_name == ours.cluster_name && std::ranges::any_of(theirs.nodes, known);
}

// Its Motet is started anew, and takes no part in the reload.
bool Run::starts(const Machine& machine, const Stage& stage) const {
    if (!among(stage.coming, &machine)) return false;
    const Seen& seen = machine.seen;
    if (change_.new_cluster) return !has_files(machine, stage) || !has_in_force(machine, stage);
    const std::vector<config::NodeSettings> listed = config::derive(seen.in_force).nodes;
    const bool as_listed = std::ranges::any_of(
        listed, [&](const auto& node) { return node.id == seen.id && first_address(node) == machine.address; });
    return !seen.running || seen.id != machine.id || !as_listed || !is_ours(machine);
}

bool Run::has_files(const Machine& machine, const Stage& stage) const {
    return machine.seen.text == stage.text && machine.seen.key_on_disk == change_.key_fingerprint;
}

// Files in uidgid.d are each node's own.
bool Run::has_in_force(const Machine& machine, const Stage& stage) const {
    const Seen& seen = machine.seen;
    return seen.running && seen.key_in_force == change_.key_fingerprint && seen.not_in_force.empty() &&
           std::ranges::all_of(config::changes(config::as_written(seen.in_force), stage.config),
                               [&](const config::Change& one) { return !machine.local && one.key.starts_with("uidgid."); });
}

Machines Run::reached(const Stage& stage) {
    return those(site_.machines(stage.config), [](const Machine& one) { return one.seen.reached(); });
}

// Those without which it cannot be done: members of the ring, and nodes that are to start.
Machines Run::out_of_reach() {
    const Machine* reference = site_.reference();
    return those(site_.all(), [&](const Machine& one) {
        const auto comes = [&](const Stage& stage) { return among(stage.coming, &one); };
        const auto answers_for_it = [&](const Machine* other) { return other->seen.running && other->seen.id == one.id; };
        const bool member = reference != nullptr && reference->seen.ring.contains(one.id) &&
                            std::ranges::none_of(site_.all(), answers_for_it);
        return !one.seen.reached() && (member || std::ranges::any_of(change_.stages, comes));
    });
}

// The changes and what each does to quorum; returns the first danger.
std::string Run::show() {
    const Machine* reference = site_.reference();
    QuorumStep step;
    NodeIds present = reference != nullptr && !change_.new_cluster ? reference->seen.ring : NodeIds{};
    const bool quorate = reference != nullptr && !change_.new_cluster && reference->seen.quorate;
    step.new_key = change_.new_key;
    step.device = quorate && reference->seen.device;
    for (const Machine* one : site_.all())
        if (!one->seen.reached() && !present.contains(one->id)) step.missed.insert(one->id);
    std::string danger;
    const config::Snapshot* before = &change_.before;
    for (const Stage& stage : change_.stages) {
        if (!manner_.json)
            std::puts(change_.stages.size() == 1 ? "Changes:" : &stage == change_.stages.data() ? "First:" : "Then:");
        std::vector<std::string> lines = differences(*before, stage.config);
        const std::string old_key = reference != nullptr && !change_.new_cluster ? reference->seen.key_in_force : "";
        if (&stage == change_.stages.data() && !old_key.empty() && old_key != change_.key_fingerprint)
            lines.push_back("the key: " + old_key + " -> " +
                            (manner_.dry_run && change_.new_key ? "a new one" : change_.key_fingerprint));
        const Machines behind = those(reached(stage), [&](const Machine& one) {
            return !has_files(one, stage) || (one.seen.running && !has_in_force(one, stage));
        });
        if (lines.empty())
            lines.push_back(behind.empty() ? "none" : "none to the settings; brought up to date: " + names(behind));
        for (const std::string& line : lines) say("changes", line);

        step.before = rule_of(*before);
        step.after = rule_of(stage.config);
        step.ring = quorate ? present : NodeIds{};
        step.stopped.clear();
        for (const Machine* one : stage.leaving)
            if (one->seen.running && one->seen.id == one->id && present.erase(one->id) != 0) step.stopped.insert(one->id);
        std::string line = "Quorum: " + step.after.count(present, step.device);
        if (const Machines fresh = those(stage.coming, [&](const Machine& one) { return present.insert(one.id).second; });
            !fresh.empty())
            line +=
                "; with " + names(fresh) + " " + std::to_string(step.after.votes_of(present, step.device)) + " are present";
        say("quorum", line + ".");
        if (danger.empty() && !change_.new_cluster) danger = danger_of(step);
        before = &stage.config;
    }
    return danger;
}

// What --force overrides.
std::string Run::objection() {
    const Machine* reference = site_.reference();
    for (const Machine* one : those(site_.all(), [](const Machine& m) { return m.seen.reached() && !m.seen.unused(); })) {
        const Seen& seen = one->seen;
        if (!is_ours(*one)) return one->called() + " has the file of another cluster, " + seen.file;
        const bool wanted =
            std::ranges::any_of(change_.stages, [&](const Stage& stage) { return stage.text == seen.text; });
        if (!change_.new_cluster && seen.version() > site_.here().version() && !wanted)
            return one->called() + " has a newer file (config_version " + std::to_string(seen.version()) + ", here " +
                   std::to_string(site_.here().version()) + "); run motetctl apply there first";
    }
    if (!change_.new_cluster && !change_.new_key && reference != nullptr && reference->seen.quorate && !reference->local &&
        !reference->seen.ring.contains(site_.here().id) && reference->seen.key_in_force != change_.key_fingerprint)
        return "this node has another key than the quorate ring; run motetctl apply on " + reference->called() + " first";
    return {};
}

std::string Run::ask(const std::vector<Site::Request>& requests, std::chrono::seconds limit) {
    const std::vector<Json> answers = site_.ask(requests, limit);
    for (std::size_t i = 0; i < answers.size(); ++i)
        if (answers[i].contains("error")) return requests[i].machine->called() + ": " + complaint_in(answers[i]);
    return {};
}

std::string Run::check_everywhere() {
    std::vector<Site::Request> requests;
    for (const Stage& stage : change_.stages) {
        for (Machine* one : reached(stage)) {
            const Seen& seen = one->seen;
            if (!seen.unused() && !seen.text.empty() && is_yaml(seen.text) != is_yaml(stage.text) &&
                !(change_.new_cluster && manner_.force))
                return one->called() + " has its file " + seen.file +
                       " in the other syntax; give all nodes the same first (motetctl config convert)";
            const bool fresh = std::ranges::any_of(change_.stages, [&](const Stage& any) { return starts(*one, any); });
            requests.push_back({one, {{"do", "check"}, {"text", hex(stage.text)}, {"node", one->id}, {"new", fresh}}});
        }
    }
    return ask(requests, kFilesLimit);
}

// The first stage by hand, from files beside those in force.
void Run::print_steps() {
    const Stage& stage = change_.stages.front();
    const std::string file = change_.new_cluster ? place_for_config(true) : site_.here().file;
    const std::string key(stage.config.get_or(config::kKeyfile, "")), suffix = ".proposed";
    const bool with_key = !change_.key.empty();
    if (!manner_.dry_run) {
        Status written = replace_file(file + suffix, stage.text, stage.config.get("totem.key") ? 0600 : 0644);
        if (written && with_key) written = replace_file(key + suffix, change_.key, 0400);
        if (!written) return say("notes", written.error().text);
    }
    if (!manner_.json) std::puts("Without ssh, these are the steps (the files can travel in any way):");
    for (const Machine* one : stage.leaving)
        say("steps", "systemctl stop motet && systemctl disable motet     # on " + one->called());
    for (const Machine* one : site_.machines(stage.config)) {
        for (const std::string& path : {key, file}) {
            if (path == key && (!with_key || (!change_.new_key && !among(stage.coming, one) &&
                                              one->seen.key_on_disk == change_.key_fingerprint)))
                continue;
            say("steps", one->local ? "cp -p --backup=numbered " + quoted(path + suffix) + " " + quoted(path)
                                    : "scp -p " + quoted(path + suffix) + " " + scp_target(one->address, path));
        }
    }
    if (!change_.new_cluster) say("steps", "systemctl reload motet     # on one node of the ring");
    for (const Machine* one : stage.coming)
        say("steps", "systemctl enable motet && systemctl restart motet     # on " + one->called());
    if (change_.stages.size() > 1) say("steps", "# then this command for the next node");
}

Site::Request Run::put(Machine* machine, const Stage& stage, bool start) const {
    const bool has_key = machine->seen.key_on_disk == change_.key_fingerprint && !start && machine->seen.on_disk &&
                         machine->seen.on_disk->get("totem.keyfile") == stage.config.get("totem.keyfile");
    return {machine,
            {{"do", "put"},
             {"text", hex(stage.text)},
             {"node", machine->id},
             {"key", has_key ? "" : hex(change_.key)},
             {"replaces", hex(machine->seen.text)},
             {"start", start}}};
}

template <class Test>
bool Run::wait_for(const Machines& machines, Test test) {
    const auto until = std::chrono::steady_clock::now() + kRingLimit;
    for (auto pause = 50ms;; pause = std::min(2 * pause, 1000ms)) {
        site_.look(machines);
        if (std::ranges::all_of(machines, [&](const Machine* one) { return test(*one); })) return true;
        if (std::chrono::steady_clock::now() > until) return false;
        std::this_thread::sleep_for(pause);
    }
}

std::string Run::stop(const Stage& stage) {
    for (Machine* one : stage.leaving) {
        const bool reused =
            std::ranges::any_of(stage.coming, [&](const Machine* other) { return other->address == one->address; });
        const bool runs = one->seen.running && one->seen.id == one->id;
        if (!one->seen.reached() || (!runs && (reused || one->seen.text.empty()))) continue;
        // This node's file is needed to run the command again, so it goes last.
        if (std::string why = ask({{one, {{"do", "stop"}, {"retire", !reused && !one->local}}}}, kServiceLimit);
            !why.empty())
            return why;
        site_.look(those(site_.all(), [&](const Machine& other) { return other.address == one->address; }));
        if (one->seen.running)
            return one->called() + " still runs, though systemd has stopped its service; stop it by hand";
        say("done", "Stopped: " + one->called() + ".");
        const Machines members =
            those(reached(stage), [&](const Machine& other) { return other.seen.ring.contains(one->id); });
        if (!wait_for(members, [&](const Machine& other) { return !other.seen.ring.contains(one->id); }))
            return one->called() + " is still in the ring";
    }
    return {};
}

// This node first: whatever another one has got, the command finds it here when it is run again.
std::string Run::copy(const Stage& stage) {
    const Machines wanting = those(
        reached(stage), [&](const Machine& one) { return !has_files(one, stage) && (one.local || !starts(one, stage)); });
    for (const bool local : {true, false}) {
        std::vector<Site::Request> requests;
        for (Machine* one : wanting)
            if (one->local == local) requests.push_back(put(one, stage, false));
        if (std::string why = ask(requests, kFilesLimit); !why.empty()) return why;
    }
    if (!wanting.empty()) say("done", "Written: " + names(wanting) + ".");
    return {};
}

// Once in each ring, the quorate one first: a node that has missed a change may be in one of its own.
std::string Run::reload(const Stage& stage) {
    Machines running = those(reached(stage), [&](const Machine& one) {
        return one.seen.running && one.seen.id == one.id && !starts(one, stage);
    });
    std::ranges::stable_sort(running, std::greater(),
                             [](const Machine* one) { return std::pair(one->seen.quorate, one->local); });
    const Machines behind = those(running, [&](const Machine& one) { return !has_in_force(one, stage); });
    for (Machine* one : behind) {
        std::string why;
        for (int tries = 0; tries < kReloadTries && !has_in_force(*one, stage); ++tries) {
            if (tries > 0) std::this_thread::sleep_for(2s);
            why = ask({{one, {{"do", "reload"}}}}, kReloadLimit);
            site_.look(running);
        }
        if (!has_in_force(*one, stage))
            return why.empty() ? one->called() + " has reloaded, but the file is not in force there; see motetctl status"
                               : "the reload failed on " + why;
    }
    if (!behind.empty()) say("done", "In force: " + names(behind) + ".");
    return {};
}

std::string Run::start(const Stage& stage) {
    const Machines fresh = those(stage.coming, [&](const Machine& one) { return starts(one, stage); });
    std::vector<Site::Request> requests;
    for (Machine* one : fresh) requests.push_back(put(one, stage, true));
    if (std::string why = ask(requests, kServiceLimit); !why.empty()) return why;
    NodeIds all;
    const Machine* reference = site_.reference();
    const bool quorate = change_.new_cluster || (reference != nullptr && reference->seen.quorate);
    if (reference != nullptr && !change_.new_cluster) all.insert(reference->id);
    for (const Machine* one : stage.coming) all.insert(one->id);
    if (!wait_for(stage.coming, [&](const Machine& one) {
            return std::ranges::includes(one.seen.ring, all) && (one.seen.quorate || !quorate);
        }))
        return names(stage.coming) + ": started, but not in the ring after " + std::to_string(kRingLimit.count()) +
               " s; look at the firewalls and at motetctl links";
    if (!fresh.empty()) say("done", "Started and in the ring: " + names(fresh) + ".");
    site_.look(reached(stage));
    return {};
}

std::string Run::retire_here() {
    const Machines listed = site_.machines(change_.stages.back().config);
    if (std::ranges::any_of(listed, &Machine::local)) return {};
    for (const Stage& stage : change_.stages)
        for (Machine* one : stage.leaving)
            if (one->local) return ask({{one, {{"do", "stop"}, {"retire", true}}}}, kServiceLimit);
    return {};
}

void Run::tell_rest() {
    for (const Machine* one : site_.machines(change_.stages.back().config)) {
        if (!one->seen.reached())
            say("missed",
                "Not reached: " + one->called() + ": " + one->seen.problem + ". When it is back, run motetctl apply here.");
        else if (!one->seen.running && !manner_.dry_run)
            say("notes", "Motet does not run on " + one->called() + "; it has the files: systemctl start motet");
        std::string waiting;
        for (const std::string& key : config::waiting_for_restart(one->seen.in_force))
            waiting += (waiting.empty() ? "" : ", ") + key;
        if (!waiting.empty()) say("notes", "In force on " + one->called() + " after a restart: " + waiting);
    }
    Machines gone, come;
    for (const Stage& stage : change_.stages) {
        gone.insert(gone.end(), stage.leaving.begin(), stage.leaving.end());
        come.insert(come.end(), stage.coming.begin(), stage.coming.end());
    }
    for (const Machine* one : gone) {
        if (!one->seen.reached())
            say("missed", "Not reached: " + one->called() + ". If it comes back, disable Motet there.");
        const bool name_stays = std::ranges::count(come, one->name, &Machine::name) != 0;
        if (site_.here().pacemaker && !name_stays && !one->name.empty())
            say("notes", "Pacemaker forgets it with: crm_node --force --remove " + quoted(one->name));
    }
    if (!gone.empty() && !change_.key_fingerprint.empty())
        say("notes", "The cluster's key is still on " + names(gone) + ": motetctl key rotate");
    come = those(come, [](const Machine& one) { return one.seen.pacemaker; });
    if (!come.empty()) say("notes", "Pacemaker is yours to start on " + names(come) + ": systemctl enable --now pacemaker");
}

int Run::go() {
    for (const Stage& stage : change_.stages) site_.machines(stage.config);
    site_.look_at_new();
    for (const Machine* one : site_.all())
        if (const std::string why = obstacle(one->seen); one->seen.reached() && !why.empty())
            return end("refused", one->called() + ": " + why);
    std::string danger = show();
    if (const std::string why = objection(); !why.empty()) danger = why;
    if (!danger.empty() && !manner_.force)
        return end("refused", danger + ". Nothing was changed; " + (change_.new_cluster ? "--replace" : "--force") +
                                  " does it all the same");
    if (!danger.empty()) say("notes", "Forced: " + danger + ".");
    if (const Machines missing = out_of_reach(); !missing.empty()) {
        print_steps();
        return end("refused",
                   missing[0]->called() + " cannot be reached: " + missing[0]->seen.problem + " Nothing was changed");
    }
    if (const std::string why = check_everywhere(); !why.empty()) return end("refused", why + "\nNothing was changed.");
    if (!manner_.dry_run) {
        for (const Stage& stage : change_.stages)
            for (const auto step : {&Run::stop, &Run::copy, &Run::reload, &Run::start})
                if (const std::string why = (this->*step)(stage); !why.empty())
                    return end("unfinished", why + "\nThe change is not finished; run the same command again.");
        if (const std::string why = retire_here(); !why.empty()) return end("unfinished", why);
    }
    tell_rest();
    return end(manner_.dry_run ? "dry-run" : "done", "");
}

}  // namespace

int carry_out(Site& site, const Change& change, Manner manner) { return Run(site, change, manner).go(); }

int refuse(const std::string& command, const std::string& why, Manner manner) {
    if (manner.json)
        std::puts(dumped({{"schema", kSchema}, {"command", command}, {"result", "refused"}, {"error", why}}).c_str());
    else
        std::fprintf(stderr, "motetctl %s: %s\n", command.c_str(), printable_lines(why).c_str());
    return 1;
}

std::string obstacle(const Seen& seen) { return seen.proxmox ? kUnderProxmox : seen.problem; }

std::vector<std::string> differences(const config::Snapshot& before, const config::Snapshot& after) {
    const auto by_id = [](const config::Snapshot& config) {
        std::map<NodeId, std::string> nodes;
        for (const config::NodeSettings& node : config::derive(config).nodes) {
            std::string& text = nodes[node.id] = node.name;
            for (const std::string& address : node.addresses)
                text += address.empty() ? "" : (text.empty() ? "" : " ") + address;
            if (node.votes != 1) text += ", " + counted(node.votes, "vote");
        }
        return nodes;
    };
    std::vector<std::string> out;
    const auto was = by_id(before), is = by_id(after);
    for (const auto& [id, text] : was)
        if (!is.contains(id) || is.at(id) != text)
            out.push_back("node " + std::to_string(id) + ": " + text + (is.contains(id) ? " -> " + is.at(id) : " (gone)"));
    for (const auto& [id, text] : is)
        if (!was.contains(id)) out.push_back("node " + std::to_string(id) + ": " + text + " (new)");
    for (const config::Change& one : config::changes(before, after)) {
        const bool later =
            !before.entries().empty() && (one.when == config::Reload::restart || one.when == config::Reload::never);
        if (!one.key.starts_with("nodelist.")) out.push_back(config::describe(one) + (later ? ", at a restart" : ""));
    }
    return out;
}

}  // namespace motet::ctl
