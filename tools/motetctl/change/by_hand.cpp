#include "tools/motetctl/change/by_hand.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/wanted.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace {

constexpr const char* kCarried = "~/motet.carried";

}  // namespace

void Script::add(const Step& step) {
    for (const auto& [machine, action] : step.orders) {
        machine_ = machine;
        print(action, *this);
    }
    if (const Indexes members =
            survey_.those(step.reload, [&](const Machine& one) { return survey_.is_member(one.index); });
        !members.empty())
        run_on(std::ranges::min(members), "systemctl reload motet", "; if that fails, stop here and see motetctl health");
    if (step.introduces) introduce(step.introduces->settings.get(kWitnessHost));
    if (!step.orders.empty() && !step.goal.watched.empty() && step.goal.without.empty())
        run_on(step.goal.watched[0], "motetctl quorum", ", until the node counts all votes");
}

void Script::run_on(Index machine, const std::string& command, const char* remark) {
    const bool needs_shell = command.find_first_of("&;*$") != std::string::npos;
    put(survey_[machine].called() + remark, !by_sudo_     ? command
                                            : needs_shell ? "sudo sh -c " + ctl::quoted(command)
                                                          : "sudo " + command);
}

// In two steps, as sudo may need a terminal there. A sudo that has failed here leaves an empty file.
void Script::carry(const std::string& source, const std::string& host, const std::string& place, const std::string& taker) {
    const std::string file = kCarried;
    put(survey_[kHere].called(),
        formatted("sudo {} | ssh {} 'umask 077 && rm -f {} && cat >{}'", source, ctl::quoted(host), file, file));
    put(place, formatted("test -s {} && sudo {} && rm {}", file, taker, file));
}

void Script::introduce(const std::string& host) {
    if (!by_sudo_) return run_on(kHere, "motetctl witness key", "; give that line to motet-witness --add on the witness");
    carry("motetctl witness key", host, host, std::string("motet-witness --add ") + kCarried);
    put(host, "sudo systemctl restart motet-witness");
}

void Script::copy(const std::string& from, const std::string& to, unsigned mode) {
    if (is_here()) return run_here(formatted("cp -p {} {}", ctl::quoted(from), ctl::quoted(to)));
    const std::string host = survey_[machine_].node.first_address();
    if (!by_sudo_) return run_here(formatted("scp -p {} {}", ctl::quoted(from), ctl::scp_target(host, to)));
    std::ostringstream install;
    install << "install -m " << std::oct << mode << " ";
    if (companions_.contains(from) && companions_.at(from).empty())
        return run(formatted("{}/dev/null {}", install.str(), ctl::quoted(to)));
    carry("cat " + ctl::quoted(from), host, survey_[machine_].called(),
          formatted("{}{} {}", install.str(), kCarried, ctl::quoted(to)));
}

void Script::copy_files(const std::string& key, bool is_new) {
    if (!key.empty() && !file_.inline_key && (is_new || fingerprint_of(key) != seen().disk.key_fingerprint))
        copy(file_.key_path + ".proposed", file_.key_path, 0400);
    copy(file_.path + ".proposed", file_.path, file_.inline_key ? 0600 : 0644);
}

void Script::copy_companions() {
    std::string made;
    for (const auto& [name, access] : fetched_ ? companions_ : Files()) {
        if (!name.starts_with(kAccessOf)) continue;
        const std::filesystem::path path = name.substr(std::string_view(kAccessOf).size());
        if (std::exchange(made, path.parent_path()) != path.parent_path()) run("mkdir -p " + ctl::quoted(made));
        Words owner(2);
        unsigned mode = 0600;
        std::istringstream(access) >> owner[0] >> owner[1] >> mode;
        copy(path, path, mode);
        if (!owner[1].empty() && owner != Words{"root", "root"})
            run(formatted("chown {} {}", ctl::quoted(joined(owner, ":")), ctl::quoted(path)));
    }
}

Survey assume_reached(Survey survey, const Request& request) {
    const Seen here = survey.here();
    const Settings list = request.verb == Verb::create ? Settings() : survey.settings();
    const NodeIds ring = survey.ring();
    for (Machine& one : survey.machines) {
        if (one.same_as || one.seen.reached()) continue;
        const std::optional<Node> listed = list.node(one.node.id);
        const bool is_node = listed && listed->has_any(one.node.addresses), member = is_node && ring.contains(one.node.id);
        const bool comes =
            request.coming.empty()
                ? request.verb == Verb::replace && one.node.is_called(request.leaving.at(0))
                : std::ranges::any_of(request.coming, [&](const auto& node) { return one.node.has_any(node.addresses); });
        // A node that moves to another address stays the machine that it is.
        if (listed && !is_node && ring.contains(one.node.id)) continue;
        Seen& seen = one.seen = member || (is_node && !comes) ? here : Seen();
        one.ours = !seen.disk.path.empty();
        if (one.ours) {
            seen.disk.settings = list;
            seen.disk.self = one.node.id;
            if (here.running) seen.disk.key_fingerprint = here.key_in_force;
        }
        seen.problem.clear();
        seen.addresses = one.node.addresses;
        seen.host_name = one.called();
        seen.id = member ? one.node.id : 0;
        seen.running = member;
        seen.pacemaker_tools = here.pacemaker_tools;
        for (const auto unit : {&Seen::engine, &Seen::pacemaker, &Seen::qdevice, &Seen::sbd})
            seen.*unit = {(here.*unit).installed, (here.*unit).enabled, member && (here.*unit).active};
    }
    survey.assumed = true;
    return survey;
}

Words steps_by_hand(const Survey& survey, const Request& request, const Plan& plan, const Files& companions) {
    const File& file = request.text ? survey.here().given : survey.here().disk;
    const bool by_sudo = std::ranges::count(survey.machines, Reply::Failure::sudo, &Machine::failure) != 0;
    Script script(survey, file, companions, by_sudo || request.by_sudo);
    if (survey.here().sbd.active && !request.coming.empty())
        script.lines.emplace_back("# first set up sbd on the new nodes, and enable it");
    for (const Stage& stage : plan.stages())
        for (const Step& step : stage.steps) script.add(step);
    script.run_here(formatted("rm -f {}{}", ctl::quoted(file.path + ".proposed"),
                              file.key_path.empty() ? "" : " " + ctl::quoted(file.key_path + ".proposed")));
    script.add(plan.last);
    if (plan.moves_to_udps) script.lines.emplace_back("# then write \"transport: udps\" again, and remove transport_next");
    if (plan.continues) script.lines.emplace_back("# then this command again, on a node of the cluster");
    return script.lines;
}

}  // namespace motet::change
