#include "tools/motetctl/change/by_hand.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "tools/motetctl/change/wanted.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace {

class Script {
public:
    Script(const Survey& survey, const File& file, const Files& companions)
        : survey_(survey), file_(file), companions_(companions) {}

    void add(const Step& step) {
        for (const auto& [machine, order] : step.orders) add(machine, order);
        if (const Indexes members =
                survey_.those(step.reload, [&](const Machine& one) { return survey_.is_member(one.index); });
            !members.empty())
            run(std::ranges::min(members), "systemctl reload motet");
        if (step.introduces) run(kHere, "motetctl witness key", "; give that line to motet-witness --add on the witness");
        if (!step.orders.empty() && !step.goal.watched.empty() && step.goal.without.empty())
            run(step.goal.watched[0], "motetctl quorum", ", until the node counts all votes");
    }

    Words lines;

private:
    void run(Index machine, const std::string& command, const char* remark = "") {
        lines.push_back(command + "     # on " + survey_[machine].called() + remark);
    }

    void copy(Index machine, const std::string& from, const std::string& to) {
        lines.push_back(machine == kHere ? "cp -p " + ctl::quoted(from) + " " + ctl::quoted(to)
                                         : "scp -p " + ctl::quoted(from) + " " +
                                               ctl::scp_target(survey_[machine].node.first_address(), to));
    }

    void write(Index machine, const Order& order) {
        const std::string key = order.contents.value_or(Contents()).key;
        if (!key.empty() && !file_.inline_key &&
            (order.verb == Verb::join || fingerprint_of(key) != survey_[machine].seen.disk.key_fingerprint))
            copy(machine, file_.key_path + ".proposed", file_.key_path);
        copy(machine, file_.path + ".proposed", file_.path);
    }

    // A reset of this machine would delete the proposed key.
    void join(Index machine, const Order& order) {
        run(machine, machine == kHere ? "systemctl stop motet" : "motetctl node reset");
        if (machine == kHere && survey_.here().has_cib)
            run(kHere, "mv /var/lib/pacemaker/cib/* \"$(mktemp -d /var/lib/pacemaker/cib.old-XXXXXX)\"");
        write(machine, order);
        std::string made;
        for (const auto& [name, access] : fetched_ ? companions_ : Files()) {
            if (!name.starts_with(kAccessOf)) continue;
            const std::filesystem::path path = name.substr(std::string_view(kAccessOf).size());
            if (std::exchange(made, path.parent_path()) != path.parent_path())
                run(machine, "mkdir -p " + ctl::quoted(made));
            copy(machine, path, path);
            if (Words owner(2); std::istringstream(access) >> owner[0] >> owner[1] && owner != Words{"root", "root"})
                run(machine, "chown " + ctl::quoted(joined(owner, ":")) + " " + ctl::quoted(path));
        }
    }

    // A reset has disabled them all.
    void start(Index machine, const Order& order) {
        const Seen& seen = survey_[machine].seen;
        const auto one = [&](bool wanted, bool enabled, const std::string& unit) {
            const bool enable = !order.for_now && (order.flag || enabled);
            if (wanted) run(machine, (enable ? "systemctl enable " + unit + " && " : "") + "systemctl start " + unit);
        };
        one(order.units.engine, false, "motet");
        one(order.units.qdevice, seen.engine.enabled || seen.pacemaker.enabled, "corosync-qdevice");
        one(order.units.pacemaker, seen.pacemaker.enabled, "pacemaker");
    }

    // The reset that follows a stop for good does the disabling.
    void stop(Index machine, const Order& order) {
        if (order.units.qdevice)
            run(machine, order.for_now ? "systemctl stop corosync-qdevice" : "systemctl disable --now corosync-qdevice");
        else if (!order.flag)
            run(machine, order.units.engine ? "systemctl stop motet" : "systemctl stop pacemaker",
                order.names.size() > 1 ? ", at the same moment as on the other nodes, or the resources move" : "");
    }

    void add(Index machine, const Order& order) {
        switch (order.verb) {
            case Verb::fetch: fetched_ = true; break;
            case Verb::write: return write(machine, order);
            case Verb::join: return join(machine, order);
            case Verb::stop: return stop(machine, order);
            case Verb::start: return start(machine, order);
            case Verb::restart: return run(machine, "systemctl restart motet");
            case Verb::retire: return run(machine, "motetctl node reset");
            case Verb::purge:
                return run(machine, "rm -f " + ctl::quoted(file_.inline_key ? file_.path : file_.key_path) + ".old*");
            case Verb::settle:
                return order.flag ? run(machine, "crm_resource --wait; crm_mon -1",
                                        ", until all resources run and replicas have caught up")
                                  : run(machine, "crm_mon -1", ", until it is online");
            case Verb::forget:
                for (const std::string& name : order.names)
                    run(machine, "crm_node --force --remove " + ctl::quoted(name), ", once that node is off");
                break;
            // No step of a plan has these.
            case Verb::look:
            case Verb::report:
            case Verb::events:
            case Verb::lock:
            case Verb::check:
            case Verb::predict:
            case Verb::propose:
            case Verb::mark:
            case Verb::reload:
            case Verb::find_links:
            case Verb::try_links:
            case Verb::commit:
            case Verb::undo: break;
        }
    }

    const Survey& survey_;
    const File& file_;
    const Files& companions_;
    bool fetched_ = false;
};

}  // namespace

Survey assume_reached(Survey survey, const Request& request) {
    const Seen here = survey.here();
    const Settings list = request.action == Action::create ? Settings() : survey.settings();
    const NodeIds ring = survey.ring();
    for (Machine& one : survey.machines) {
        if (one.same_as || one.seen.reached()) continue;
        const std::optional<Node> listed = list.node(one.node.id);
        const bool is_node = listed && listed->has_any(one.node.addresses), member = is_node && ring.contains(one.node.id);
        const bool comes =
            request.coming.empty()
                ? request.action == Action::replace && one.node.is_called(request.leaving.at(0))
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
    Script script(survey, file, companions);
    if (survey.here().sbd.active && !request.coming.empty())
        script.lines.emplace_back("# first set up sbd on the new nodes, and enable it");
    for (const Stage& stage : plan.stages)
        for (const Step& step : stage.steps) script.add(step);
    script.lines.push_back("rm -f " + ctl::quoted(file.path + ".proposed") +
                           (file.key_path.empty() ? "" : " " + ctl::quoted(file.key_path + ".proposed")));
    script.add(plan.last);
    if (plan.continues) script.lines.emplace_back("# then this command again, on a node of the cluster");
    return script.lines;
}

}  // namespace motet::change
