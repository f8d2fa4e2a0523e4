#include "tools/motetctl/change/by_hand.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "tools/motetctl/change/wanted.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace {

constexpr const char* kCarried = "~/motet.carried";

class Script {
public:
    Script(const Survey& survey, const File& file, const Files& companions, bool by_sudo)
        : survey_(survey), file_(file), companions_(companions), by_sudo_(by_sudo) {}

    void add(const Step& step) {
        for (const auto& [machine, order] : step.orders) add(machine, order);
        if (const Indexes members =
                survey_.those(step.reload, [&](const Machine& one) { return survey_.is_member(one.index); });
            !members.empty())
            run(std::ranges::min(members), "systemctl reload motet", "; if that fails, stop here and see motetctl health");
        if (step.introduces) introduce(step.introduces->settings.get(kWitnessHost));
        if (!step.orders.empty() && !step.goal.watched.empty() && step.goal.without.empty())
            run(step.goal.watched[0], "motetctl quorum", ", until the node counts all votes");
    }

    void run_here(const std::string& command) { by_sudo_ ? run(kHere, command) : lines.push_back(command); }

    Words lines;

private:
    void put(const std::string& place, const std::string& command) { lines.push_back(command + "     # on " + place); }

    void run(Index machine, const std::string& command, const char* remark = "") {
        const bool needs_shell = command.find_first_of("&;*$") != std::string::npos;
        put(survey_[machine].called() + remark, !by_sudo_     ? command
                                                : needs_shell ? "sudo sh -c " + ctl::quoted(command)
                                                              : "sudo " + command);
    }

    // In two steps, as sudo may need a terminal there. A sudo that has failed here leaves an empty file.
    void carry(const std::string& source, const std::string& host, const std::string& place, const std::string& taker) {
        const std::string file = kCarried;
        put(survey_[kHere].called(),
            "sudo " + source + " | ssh " + ctl::quoted(host) + " 'umask 077 && rm -f " + file + " && cat >" + file + "'");
        put(place, "test -s " + file + " && sudo " + taker + " && rm " + file);
    }

    void introduce(const std::string& host) {
        if (!by_sudo_) return run(kHere, "motetctl witness key", "; give that line to motet-witness --add on the witness");
        carry("motetctl witness key", host, host, std::string("motet-witness --add ") + kCarried);
        put(host, "sudo systemctl restart motet-witness");
    }

    void copy(Index machine, const std::string& from, const std::string& to, unsigned mode) {
        if (machine == kHere) return run_here("cp -p " + ctl::quoted(from) + " " + ctl::quoted(to));
        const std::string host = survey_[machine].node.first_address();
        if (!by_sudo_) return run_here("scp -p " + ctl::quoted(from) + " " + ctl::scp_target(host, to));
        std::ostringstream install;
        install << "install -m " << std::oct << mode << " ";
        if (companions_.contains(from) && companions_.at(from).empty())
            return run(machine, install.str() + "/dev/null " + ctl::quoted(to));
        carry("cat " + ctl::quoted(from), host, survey_[machine].called(),
              install.str() + kCarried + " " + ctl::quoted(to));
    }

    void write(Index machine, const Order& order) {
        const std::string key = order.contents.value_or(Contents()).key;
        if (!key.empty() && !file_.inline_key &&
            (order.verb == Verb::join || fingerprint_of(key) != survey_[machine].seen.disk.key_fingerprint))
            copy(machine, file_.key_path + ".proposed", file_.key_path, 0400);
        copy(machine, file_.path + ".proposed", file_.path, file_.inline_key ? 0600 : 0644);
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
            Words owner(2);
            unsigned mode = 0600;
            std::istringstream(access) >> owner[0] >> owner[1] >> mode;
            copy(machine, path, path, mode);
            if (!owner[1].empty() && owner != Words{"root", "root"})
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
                for (const std::string& name : order.names) {
                    Words words =
                        order.flag ? removal_from_stored_cib(name) : Words{"crm_node", "--force", "--remove", name};
                    std::ranges::transform(words, words.begin(), ctl::quoted);
                    run(machine, joined(words, " "),
                        order.flag ? "" : ", once that node is off; repeat it while crm_node --list shows that node");
                }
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
    bool by_sudo_;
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
    const bool by_sudo = std::ranges::count(survey.machines, Reply::Failure::sudo, &Machine::failure) != 0;
    Script script(survey, file, companions, by_sudo || request.by_sudo);
    if (survey.here().sbd.active && !request.coming.empty())
        script.lines.emplace_back("# first set up sbd on the new nodes, and enable it");
    for (const Stage& stage : plan.stages)
        for (const Step& step : stage.steps) script.add(step);
    script.run_here("rm -f " + ctl::quoted(file.path + ".proposed") +
                    (file.key_path.empty() ? "" : " " + ctl::quoted(file.key_path + ".proposed")));
    script.add(plan.last);
    if (plan.continues) script.lines.emplace_back("# then this command again, on a node of the cluster");
    return script.lines;
}

}  // namespace motet::change
