#include "tools/motetctl/change/run.h"

#include <algorithm>

#include "libs/base/assert.h"
#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/by_hand.h"
#include "tools/motetctl/change/harm.h"
#include "tools/motetctl/change/planners.h"
#include "tools/motetctl/change/stack_guards.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace {

using namespace std::chrono_literals;
using Kind = Verdict::Kind;
using List = Console::List;

// A node whose membership process has hung stays alone for 30 s, and a ring may wait as long for its quorum device.
constexpr std::chrono::milliseconds kGoalLimit = 90s, kHealthLimit = 2s, kReloadPause = 2s, kLockspaceLimit = 5s,
                                    kWitnessLimit = 20s;
constexpr std::chrono::milliseconds kCatchUpLimit = 600s, kCatchUpPause = 3s;  // for a replica that was just restarted
// An agent may allow a promotion only at its next monitor. A ring without quorum must not wait as long for its old files.
constexpr std::chrono::milliseconds kRingHarmLimit = 30s, kServiceHarmLimit = 60s, kActionsLimit = 1800s;
constexpr std::chrono::milliseconds kFirstLookLimit = 20s, kBootLimit = 30min, kBootPause = 3s;
constexpr int kReloadTries = 3;                 // an interrupted command may have left one under way
constexpr std::size_t kMarkedCommandMax = 180;  // bytes; health shows a line of 400
constexpr int kCritical = 2;

std::string line_of(const Words& words) {
    Words all{"motetctl"};
    for (const std::string& word : words) all.push_back(ctl::quoted(word));
    return joined(all, " ");
}

bool is_forewarning(const std::string& name) { return TroubleName::read(name).row().commands == Commands::ignore; }

// Empty if it shows all that the goal asks.
std::string shortfall(const Seen& seen, const Goal& goal) {
    if (!seen.reached()) return seen.problem;
    if (std::ranges::any_of(goal.without, [&](NodeId id) { return seen.ring.contains(id); }))
        return "the node is still in its ring";
    if (goal.with.empty() && !goal.device_votes) return "";
    std::string trouble;
    for (std::size_t i = 0; i < seen.troubles.size(); ++i)
        if (i == 0 || i >= seen.trouble_names.size() || !is_forewarning(seen.trouble_names[i]))
            trouble = formatted(" ({})", seen.troubles[i]);
    if (!seen.running) return "Motet does not run; see systemctl status motet";
    Words missing;
    for (const NodeId id : goal.with)
        if (!seen.ring.contains(id)) missing.push_back(std::to_string(id));
    if (!missing.empty())
        return formatted("its ring lacks node {}; does Motet run there, and are the firewalls open?{}", joined(missing),
                         trouble);
    if (goal.quorate && !seen.quorate) return "the node is not quorate";
    if (goal.device_votes && !seen.device_votes)
        return has_witness(seen.loaded) ? "the node gets no vote of the witness; does it reach the witness's UDP port?"
                                        : "its quorum device does not vote; see corosync-qdevice-tool -s there";
    // The first Pacemaker with quorum fences the nodes that it has not seen.
    if (goal.fences_nobody && seen.controllers.empty() && seen.ring.size() < seen.loaded.nodes().size())
        return "Pacemaker is not started, as it would fence the nodes that are missing; start those, or give "
               "--allow-fencing";
    if (goal.well && (seen.health == kCritical || !seen.waiting.empty() || !seen.settled()))
        return "the node is not well" + trouble;
    return "";
}

class Run {
public:
    Run(Agents& agents, Console& console, Request request, Survey survey)
        : agents_(agents),
          console_(console),
          request_(std::move(request)),
          survey_(std::move(survey)),
          now_(survey_),
          plan_(plan_for(survey_, request_)) {}
    Verdict go();

private:
    Verdict end(Kind kind, std::string error, const std::vector<Advice>& advice = {}) const;
    void show() const;
    Verdict leave_to_hand();
    Status resources_move(const Step& step);
    Status await_takers(const Step& step);
    Status await_end_of_dlm(const Step& step);
    void predict();
    std::optional<Verdict> get_permission(bool may_ask);
    bool has_work() const;
    bool tells_order() const { return request_.dry_run || request_.is_night(); }

    Result<std::vector<Reply>> ask(const Step& step);
    Status check();
    void try_links();
    void reach_witness();
    Status introduce(const Contents& files);
    Status reload(const Step& step);
    Status await(const Step& step);
    Status reboot(const Step& step);
    Status judge(const Indexes& staying, const Allowance& allowed);
    Status judge();
    void tell_forgotten(const Words& names, const Words& kept);
    Status take(const Step& step);
    Status mark(bool finished, bool undone);
    Status look_back();
    bool may_take_back(const Stage& stage) const;
    Verdict take_back(const Stage& stage, bool is_first, const std::string& why);
    Verdict execute();
    void tell_failures();
    void tell_rest();

    Agents& agents_;
    Console& console_;
    Request request_;
    const Survey survey_;  // as the plan knows it
    Survey now_;
    Plan plan_;
    Files fetched_;
    Words stranded_, moves_;         // by the last prediction
    std::optional<Words> foreseen_;  // all that the plan strands, if Pacemaker could tell that beforehand
    Words flaws_;                    // that the command has not caused, or was allowed to
    Harm harm_;                      // by the last look
    Indexes marked_;
    bool quiet_ = false, links_carry_ = false;
    bool reloaded_ = false;  // in this stage
    bool judged_ = false;    // after the last step
};

Verdict Run::end(Kind kind, std::string error, const std::vector<Advice>& advice) const {
    Verdict verdict{.kind = kind, .error = std::move(error), .worse = harm_.all()};
    for (const Advice& one : advice)
        verdict.advice.push_back({one.machine == kHere ? "" : survey_[one.machine].called(), one.words});
    return verdict;
}

void Run::show() const {
    const auto reloads = std::ranges::count_if(plan_.stages(), [](const Stage& stage) { return !stage.changes.empty(); });
    // A new cluster has no settings to compare with, so all would be called new.
    if (request_.verb == Verb::create && !plan_.refusal && !has_work()) return;
    bool first = true;
    for (const Stage& stage : plan_.stages()) {
        if (stage.changes.empty()) continue;
        console_.say(List::heading, reloads == 1 ? "Changes:" : std::exchange(first, false) ? "First:" : "Then:");
        for (const std::string& line : stage.changes) console_.say(List::changes, line);
        if (!stage.quorum.empty()) console_.say(List::quorum, formatted("Quorum: {}.", stage.quorum));
    }
}

// The same plan and the same refusals, as far as this node can tell.
Verdict Run::leave_to_hand() {
    const std::string why = plan_.refusal.value_or("");
    const Survey assumed = assume_reached(survey_, request_);
    plan_ = plan_for(assumed, request_);
    if (plan_.refusal) return end(Kind::refused, formatted("{}\n{}", why, *plan_.refusal));
    predict();
    if (std::optional<Verdict> refusal = get_permission(false)) {
        refusal->error = formatted("{}\n{}", why, refusal->error);
        return *refusal;
    }
    if (request_.dry_run) {
        console_.say(List::notes,
                     "Without --dry-run the command writes the new files and prints the steps to take by hand.");
        return end(Kind::refused, why);
    }
    Status good = plan_.witness ? introduce(*plan_.witness) : Done{};
    if (good) good = take(step_for({kHere}, act::Fetch{}, "Reading"));
    if (good) good = take(step_for({kHere}, act::Propose{plan_.proposed.value_or(Contents())}, "Writing"));
    if (!good) return end(Kind::refused, formatted("{}\n{}", why, good.error().text));
    console_.say(List::heading,
                 "If the addresses are right, these steps do the same by hand (the files can travel in any way):");
    for (const std::string& line : steps_by_hand(assumed, request_, plan_, fetched_)) console_.say(List::steps, line);
    return end(Kind::refused, why);
}

// A node that is about to stop is asked itself if it can be: the others may have left in an earlier stage.
Status Run::resources_move(const Step& step) {
    Indexes able = survey_.those(survey_.all(), [&](const Machine& one) {
        return survey_.is_member(one.index) && one.seen.pacemaker.active && one.seen.pacemaker_tools;
    });
    std::ranges::stable_partition(able, [&](Index machine) { return machine == step.orders.at(0).first; });
    const act::PredictMove order{step.emptied, step.returns};
    const auto replies =
        able.empty() ? Error{"pacemaker-cli-utils is not installed"} : ask(step_for({able[0]}, order, "Asking Pacemaker"));
    stranded_ = replies ? replies->at(0).names : Words();
    moves_ = replies ? replies->at(0).moves : Words();
    if (!replies) return Error{"Pacemaker does not tell whether the resources can move: " + replies.error().text};
    if (const std::string& obstacle = replies->at(0).obstacle; !obstacle.empty()) {
        stranded_.clear();
        return Error{obstacle};
    }
    if (replies->at(0).names.empty()) return Done{};
    return Error{formatted("without {} these resources {}can run on no other node: {}", joined(step.emptied),
                           step.returns ? "" : "are not managed or ", joined(replies->at(0).names))};
}

// --drop-resources is for what the refusal has named: one pinned resource must not cost a primary its replica.
Status Run::await_takers(const Step& step) {
    if (step.emptied.empty() || (request_.allows(Risk::drop_resources) && (!foreseen_ || !step.returns))) return Done{};
    const auto is_allowed = [this](const std::string& name) {
        return foreseen_ && std::ranges::count(*foreseen_, name) != 0;
    };
    for (const auto until = agents_.now() + kCatchUpLimit;;) {
        Status good = resources_move(step);
        if (!stranded_.empty() && std::ranges::all_of(stranded_, is_allowed)) return Done{};
        if (good || agents_.now() > until) return good;
        agents_.pause(kCatchUpPause, "Waiting, as " + good.error().text);
    }
}

// Where Pacemaker has stopped, and was to end the lockspaces.
Status Run::await_end_of_dlm(const Step& step) {
    for (const auto& [machine, order] : step.orders) {
        if (!ends_engine(order) || survey_[machine].seen.lockspaces.empty() || request_.allows(Risk::allow_fencing))
            continue;
        for (const auto until = agents_.now() + kLockspaceLimit;; agents_.pause(kLockspaceLimit / 10, step.doing)) {
            now_.look(agents_, {machine}, step.doing);
            const std::string why = about_lockspaces(now_[machine]);
            if (why.empty() || now_[machine].seen.pacemaker.active) break;
            if (agents_.now() > until) return Error{why};
        }
    }
    return Done{};
}

// As things stand now, which says nothing of the stops after a further node has got its Pacemaker.
void Run::predict() {
    const auto adds_pacemaker = [this](const auto& each) {
        return after({}, each.second).running.pacemaker && pacemaker_names(survey_, {each.first}).empty();
    };
    Words all;
    bool outdated = false, told = true;
    for (const Stage& stage : plan_.stages())
        for (const Step& step : stage.steps) {
            outdated = outdated || std::ranges::any_of(step.orders, adds_pacemaker);
            // A plan for steps by hand has machines that were not reached.
            const auto reached =
                std::ranges::find_if(step.orders, [&](const auto& each) { return survey_[each.first].locked; });
            if (!step.shut_down.empty() && reached != step.orders.end()) {
                const act::PredictShutdown order{step.shut_down};
                const auto replies = ask(step_for({reached->first}, order, "Asking Pacemaker"));
                if (replies && !replies->at(0).obstacle.empty())
                    plan_.dangers.push_back({Risk::drop_resources, replies->at(0).obstacle});
            }
            if (step.emptied.empty()) continue;
            if (outdated)
                return console_.say(
                    List::notes,
                    formatted("Whether the resources can leave {} is checked only when Pacemaker runs on the other nodes.",
                              joined(step.emptied)));
            const Status good = resources_move(step);
            if (!good) plan_.dangers.push_back({Risk::drop_resources, good.error().text});
            if (tells_order() && !moves_.empty())
                console_.say(List::notes, formatted("Without {}: {}.", joined(step.emptied), joined(moves_)));
            told = told && (good || !stranded_.empty());
            all.insert(all.end(), stranded_.begin(), stranded_.end());
        }
    if (told) foreseen_ = all;
}

std::optional<Verdict> Run::get_permission(bool may_ask) {
    Words refused, asked;
    std::vector<Advice> advice;
    Request allowing = request_;
    const auto is_open = [&](const Danger& danger) { return !request_.allows(danger.risk); };
    const bool only_stops = std::ranges::all_of(
        plan_.dangers, [&](const Danger& one) { return !is_open(one) || one.risk == Risk::stop_members; });
    for (const Danger& danger : plan_.dangers) {
        if (!is_open(danger) && !danger.asked_for) console_.say(List::notes, formatted("Allowed: {}.", danger.why));
        if (is_open(danger) && std::ranges::count(asked, danger.why) == 0) asked.push_back(danger.why);
        if (!is_open(danger) || danger.asked_for || std::ranges::count(refused, danger.why) != 0) continue;
        refused.push_back(danger.why);
        allowing.allowed.insert(danger.risk);
        if (danger.instead && advice.empty()) advice.push_back(*danger.instead);
    }
    const std::optional<bool> answer =
        asked.empty() || !only_stops || !may_ask ? std::nullopt : console_.confirm(joined(asked, "\n") + ".\nGo on?");
    if (answer == false) return end(Kind::refused, "not confirmed");
    if (answer == true) request_ = allowing;
    if (answer == true || refused.empty()) return std::nullopt;
    advice.push_back({kHere, allowing.with_options()});
    // Its files are among what stands in the way.
    const Indexes marked =
        survey_.those(survey_.all(), [](const Machine& one) { return one.ours && !one.seen.unfinished.empty(); });
    if (!marked.empty())
        refused.push_back(survey_[marked[0]].seen.unfinished.substr(0, survey_[marked[0]].seen.unfinished.find('\n')));
    return end(Kind::refused, joined(refused, "\n"), advice);
}

bool Run::has_work() const {
    if (!plan_.last.orders.empty()) return true;
    const auto unsettled = [](const Machine& one) { return one.seen.running && !one.seen.settled(); };
    for (const Stage& stage : plan_.stages())
        for (const Step& step : stage.steps)
            if (!step.orders.empty() || !survey_.those(step.reload, unsettled).empty()) return true;
    return false;
}

// The error names each machine that has failed.
Result<std::vector<Reply>> Run::ask(const Step& step) {
    std::vector<Agents::Call> calls;
    for (const auto& [machine, order] : step.orders) {
        MOTET_ASSERT(survey_[machine].locked && !survey_[machine].stranger(), "an order for a machine of another cluster");
        calls.push_back({survey_[machine].host.value_or(""), order});
        if (auto* const join = std::get_if<act::Join>(&calls.back().action)) join->fetched = fetched_;
    }
    std::vector<Reply> replies = calls.empty() ? std::vector<Reply>() : agents_.ask(calls, step.doing);
    Words errors;
    for (std::size_t i = 0; i < replies.size(); ++i)
        if (!replies[i].error.empty())
            errors.push_back(formatted("{}: {}", survey_[step.orders[i].first].called(), replies[i].error));
    if (!errors.empty()) return Error{joined(errors, "\n")};
    return replies;
}

Status Run::introduce(const Contents& files) {
    Status good = agents_.introduce(files, request_.verb == Verb::create ? Words() : keys_used_at_witness(survey_));
    // It may be another machine than the one whose vote the nodes take.
    const bool in_force =
        request_.verb != Verb::create && files.settings.get(kWitnessId) == survey_.settings().get(kWitnessId);
    const Indexes members = survey_.those(
        survey_.all(), [&](const Machine& one) { return in_force && one.locked && survey_.is_member(one.index); });
    for (const auto until = agents_.now() + kWitnessLimit; good && !members.empty();
         agents_.pause(250ms, "Waiting for the witness")) {
        now_.look(agents_, members, "Waiting for the witness");
        const Indexes lacking =
            now_.those(members, [](const Machine& one) { return one.seen.running && one.seen.witness_lacks_key; });
        if (lacking.empty()) break;
        if (agents_.now() > until)
            good =
                Error{formatted("a witness answers as {} with the new key, but {} does not use that key; the node does not "
                                "reach it, or knows another machine as the witness",
                                files.settings.get(kWitnessHost), now_.names(lacking))};
    }
    if (good)
        console_.say(List::done, formatted("The witness {} has its key, and answers.", files.settings.get(kWitnessHost)));
    return good;
}

// A machine gets one order at a time.
Status Run::check() {
    for (auto open = plan_.checks.orders; !open.empty();) {
        Step round{plan_.checks.doing};
        std::erase_if(open, [&](const auto& order) {
            if (std::ranges::count(round.orders, order.first, &std::pair<Index, Action>::first) != 0) return false;
            round.orders.push_back(order);
            return true;
        });
        if (const auto replies = ask(round); !replies) return replies.error();
    }
    return Done{};
}

// Where it cannot be done now, the reload still does it.
void Run::try_links() {
    if (plan_.trial.orders.empty()) return;
    Step step = plan_.trial;
    auto replies = ask(step);
    for (auto& [machine, order] : step.orders) order = act::TryLinks{};
    if (replies) replies = ask(step);
    if (!replies) return console_.say(List::notes, "The new links could not be tried yet: " + replies.error().text);
    const auto failed = std::ranges::find_if(*replies, [](const Reply& reply) { return !reply.names.empty(); });
    links_carry_ = failed == replies->end();
    if (links_carry_)
        console_.say(List::quorum, "Links: tried, and every member would still reach the others.");
    else
        plan_.dangers.push_back(
            {Risk::lose_quorum, failed->names[0] + ". Mend that link or the file, and run the same command again"});
}

// A dead node has to go whether the witness can be reached or not, and a new cluster has nothing to lose.
void Run::reach_witness() {
    const bool repairs = std::ranges::any_of(survey_.machines_of(survey_.settings()), [&](Index machine) {
        return !survey_.is_member(machine) &&
               (std::ranges::count(plan_.nodes, machine) == 0 || std::ranges::count(plan_.renewed, machine) != 0);
    });
    for (const Stage& stage : plan_.stages())
        for (const Step& step : stage.steps) {
            const Status good = step.introduces ? agents_.reach_witness(*step.introduces) : Done{};
            if (good) continue;
            if (repairs || request_.verb == Verb::create || !survey_.quorate())
                console_.say(List::notes, "The key will have to be carried: " + good.error().text);
            else
                plan_.dangers.push_back({Risk::carry_key, good.error().text});
        }
}

// Once in each ring, the quorate one first: a node that has missed a change may be in one of its own.
Status Run::reload(const Step& step) {
    now_.look(agents_, step.reload, step.doing);
    const auto is_behind = [](const Machine& one) {
        return !one.seen.reached() || (one.seen.running && !one.seen.settled());
    };
    Indexes behind = now_.those(step.reload, is_behind);
    std::ranges::stable_sort(behind, std::greater(),
                             [&](Index index) { return std::pair(now_[index].seen.quorate, index == kHere); });
    for (const Index machine : behind) {
        std::string why;
        for (int tries = 0; tries < kReloadTries && is_behind(now_[machine]); ++tries) {
            if (!now_[machine].seen.reached())
                return Error{formatted("{}: {}", now_[machine].called(), now_[machine].seen.problem)};
            if (tries > 0) agents_.pause(kReloadPause, step.doing);
            // The ring refuses a file with which a restarted node would be alone, unless it is told that all may stop.
            const Seen& seen = now_[machine].seen;
            const bool parts = seen.disk.settings && !meet(seen.in_force, *seen.disk.settings);
            const bool untried =
                (request_.allows(Risk::lose_quorum) && !links_carry_) || (parts && request_.allows(Risk::stop_members));
            const auto replies = ask(step_for({machine}, act::Reload{untried}, step.doing));
            why = replies
                      ? now_[machine].called() + " has reloaded, but its files are not in force; see motetctl status there"
                      : "the reload has failed on " + replies.error().text;
            now_.look(agents_, step.reload, step.doing);
        }
        if (is_behind(now_[machine])) return Error{why};
    }
    if (!behind.empty() && !quiet_) console_.say(List::done, formatted("In force: {}.", now_.names(behind)));
    return Done{};
}

Status Run::await(const Step& step) {
    const std::chrono::milliseconds until = agents_.now() + kGoalLimit;
    for (auto pause = 50ms;; pause = std::min(2 * pause, 1000ms)) {
        now_.look(agents_, step.goal.watched, step.doing);
        Words open;
        bool lost = false;
        for (const Index machine : step.goal.watched) {
            if (const std::string why = shortfall(now_[machine].seen, step.goal); !why.empty())
                open.push_back(formatted("{}: {}", now_[machine].called(), why));
            lost = lost || now_[machine].failure == Reply::Failure::ssh;
        }
        if (open.empty()) return Done{};
        if (lost || agents_.now() > until) return Error{joined(open, "\n")};
        agents_.pause(pause, step.doing);
    }
}

// The connection may end before the answer to the order has come.
Status Run::reboot(const Step& step) {
    const Machine& one = survey_[step.orders.at(0).first];
    const std::string host = one.host.value_or("");
    Reply reply = agents_.ask({{host, act::Reboot{}}}, step.doing).at(0);
    if (reply.failure == Reply::Failure::refused) return Error{formatted("{}: {}", one.called(), reply.error)};
    for (const auto until = agents_.now() + kBootLimit; agents_.now() < until;) {
        agents_.pause(kBootPause, step.doing);
        agents_.disconnect(host);
        reply = agents_.ask({{host, act::Look{}}}, step.doing).at(0);
        if (!reply.error.empty() || reply.seen.boot_id == one.seen.boot_id || reply.seen.host_name != one.seen.host_name)
            continue;
        const std::string holder = formatted("motetctl cluster restart on {}", survey_[kHere].called());
        reply = agents_.ask({{host, act::Lock{holder}}}, step.doing).at(0);
        if (reply.error.empty()) return Done{};
    }
    return Error{formatted("{} has not come back within 30 minutes: {}", one.called(),
                           reply.error.empty() ? "it has not booted" : reply.error)};
}

// It waits while things may still get better.
Status Run::judge(const Indexes& staying, const Allowance& allowed) {
    for (auto began = agents_.now(), worked = began, whole = began;; agents_.pause(1s, "Waiting, as " + harm_.all()[0])) {
        now_.look(agents_, now_.all(), "Looking at the cluster");
        now_.examine(agents_, request_);
        harm_ = harm_between(survey_, now_, staying, allowed);
        if (harm_.all().empty()) return Done{};
        const auto time = agents_.now();
        if (harm_.pacemaker_works) worked = time;
        if (harm_.to_ring.empty()) whole = time;
        if (time - whole > kRingHarmLimit || time - worked > kServiceHarmLimit || time - began > kActionsLimit)
            return Error{joined(harm_.all(), "\n")};
    }
}

Status Run::judge() {
    const auto stays = [&](const Machine& one) {
        return !among(plan_.stopping, one.index) && !among(plan_.renewed, one.index);
    };
    // One pinned resource needs --drop-resources at every restart, and must not excuse the others.
    const bool member_leaves =
        std::ranges::any_of(plan_.renewed, [&](Index machine) { return survey_.is_member(machine); });
    return judge(survey_.those(plan_.nodes, stays),
                 {.loss_of_quorum = request_.allows(Risk::lose_quorum),
                  .fencing = request_.allows(Risk::allow_fencing),
                  .any_resource = request_.allows(Risk::drop_resources) && (!foreseen_ || member_leaves),
                  .resources = foreseen_.value_or(Words())});
}

// What an earlier removal has left is not this command's to finish.
void Run::tell_forgotten(const Words& names, const Words& kept) {
    const bool removes = !request_.leaving.empty() || plan_.nodes.size() < survey_.settings().nodes().size();
    for (const std::string& name : names) {
        if (std::ranges::count(kept, name) == 0)
            console_.say(List::done, formatted("Pacemaker has forgotten {}.", name));
        else if (removes)
            plan_.left.emplace_back(about_unclean(name), Advice{kHere, {"node", "remove", name}});
        else
            plan_.notes.push_back(
                formatted("Pacemaker has not seen {} stop. When it is fenced, run motetctl node remove {}.", name,
                          ctl::quoted(name)));
    }
}

Status Run::take(const Step& step) {
    // The other steps need not wait for it. To run the command again would make yet another key.
    if (const Status good = step.introduces ? introduce(*step.introduces) : Done{}; !good)
        plan_.left.emplace_back(good.error().text, Advice{kHere, witness_command(step.introduces->settings)});
    if (Status good = await_takers(step); !good) return good;
    if (Status good = await_end_of_dlm(step); !good) return good;
    if (!step.orders.empty() && is<act::Reboot>(step.orders[0].second)) return reboot(step);
    const auto replies = ask(step);
    if (!replies) return replies.error();
    for (std::size_t i = 0; i < replies->size(); ++i) {
        if (is<act::Fetch>(step.orders[i].second)) fetched_ = (*replies)[i].files;
        if (const auto* const forget = std::get_if<act::Forget>(&step.orders[i].second); forget != nullptr && i == 0)
            tell_forgotten(forget->nodes, (*replies)[i].names);
    }
    reloaded_ = reloaded_ || !step.reload.empty();
    if (!step.reload.empty())
        if (Status good = reload(step); !good) return good;
    if (!step.goal.watched.empty())
        if (Status good = await(step); !good) return good;
    judged_ = step.judged;
    if (step.judged)
        if (Status good = judge(); !good) return good;
    if (!step.done.empty() && (step.judged || !step.orders.empty()) && !quiet_) console_.say(List::done, step.done);
    return Done{};
}

// The first line is for health, the last tells the command. The mark of another command stays while it may be true.
Status Run::mark(bool finished, bool undone) {
    std::string earlier;
    for (const Index machine : marked_)
        if (const Machine& one = survey_[machine]; one.ours && earlier.empty()) earlier = one.seen.unfinished;
    // Only restarts of a running ring finish a move to udps, and only its mark tells it from a cluster that is to speak
    // both transports. So other commands leave that mark as it is, unless the file has gone back to knet.
    const std::optional<Settings>& file = survey_.here().disk.settings;
    const bool back = file && file->get("totem.transport_next").empty() && file->get("totem.transport") != "udps";
    const bool was_moving = earlier.find(kMovesToUdps) != std::string::npos && !back;
    const bool move_stays = was_moving && (!request_.restart || survey_.ring().empty());
    if (move_stays && !finished && !undone) return Done{};
    const std::string identity = formatted("\n{}\n", line_of(request_.words)), line = line_of(request_.with_options());
    const std::string own = formatted(
        "\"{}\" on {} has not finished; unless it still runs, run it there again, or remove that node if it is lost{}{}{}",
        line.size() > kMarkedCommandMax ? line.substr(0, kMarkedCommandMax) + "..." : line, survey_[kHere].called(),
        request_.leaving.empty() ? "" : ". While no file has changed, motetctl cluster start calls it off",
        plan_.moves_to_udps || was_moving ? kMovesToUdps : "", identity);
    const bool loose = finished && has_loose_ends(now_, plan_.nodes);
    const bool stays = undone || move_stays || (loose && !earlier.ends_with(identity));
    Step step{"Marking the change"};
    for (const Index machine : marked_) {
        const bool is_node = undone ? survey_[machine].ours : std::ranges::count(plan_.nodes, machine) != 0;
        step.orders.emplace_back(machine, act::Mark{!finished && !undone ? own : stays && is_node ? earlier : ""});
    }
    const auto replies = ask(step);
    return replies ? Status(Done{}) : replies.error();
}

// That an old node cannot be fenced is not the doing of a command, and is only named.
Status Run::look_back() {
    const Indexes own =
        survey_.those(plan_.nodes, [&](const Machine& one) { return std::ranges::count(marked_, one.index) != 0; });
    for (const Index machine : own) now_.machines[machine].ours = true;
    const Status unharmed = judged_ ? Done{} : judge();
    Words errors;
    for (const Index machine : own) {
        const Machine &was = survey_[machine], &is = now_[machine];
        if (!is.seen.reached()) {
            errors.push_back(formatted("{}: {}", is.called(), is.seen.problem));
            continue;
        }
        State expected = plan_.state_of(machine);
        if (!has_arbiter(was.seen.loaded) && was.seen.running) expected.running.qdevice = true;
        // A loop that a repeated command finds may be the work of its first run.
        const bool bears_loop = !was.seen.unfinished.ends_with(formatted("\n{}\n", line_of(request_.words))) ||
                                request_.allows(Risk::drop_resources);
        for (const Flaw& flaw : flaws_of(is.seen, now_.sights(machine), expected)) {
            const bool borne = flaw.kind == Flaw::Kind::pacemaker || (flaw.kind == Flaw::Kind::loop && bears_loop) ||
                               (flaw.kind == Flaw::Kind::files && request_.stops()) ||
                               (flaw.kind == Flaw::Kind::fencing && (was.ours || request_.allows(Risk::allow_fencing)));
            (borne ? flaws_ : errors).push_back(formatted("{}: {}", is.called(), flaw.text));
        }
        if (among(plan_.stopping, machine) && (is.seen.running || is.seen.pacemaker.active))
            errors.push_back(is.called() + ": something has started Motet or Pacemaker again; see journalctl -u corosync");
    }
    if (!unharmed) errors.push_back(unharmed.error().text);
    return errors.empty() ? Status(Done{}) : Error{joined(errors, "\n")};
}

// Whoever was to lose access has the earlier key. A resource may fail and a node may die at any time, and the old files
// would mend neither.
bool Run::may_take_back(const Stage& stage) const {
    const auto has_new_key = [&](const Machine& one) {
        const std::string &was = survey_[one.index].seen.key_in_force, &is = one.seen.key_in_force;
        return request_.verb != Verb::create && survey_.is_member(one.index) && !was.empty() && !is.empty() && was != is;
    };
    if (stage.undo.empty() || !now_.those(plan_.nodes, has_new_key).empty()) return false;
    if (harm_.all().empty() || !reloaded_) return true;
    const auto is_lost = [&](const Machine& one) { return survey_.is_member(one.index) && !one.seen.reached(); };
    return !harm_.to_ring.empty() && now_.those(plan_.nodes, is_lost).empty();
}

Verdict Run::take_back(const Stage& stage, bool is_first, const std::string& why) {
    const std::vector<Advice> again{{kHere, request_.with_options()}};
    quiet_ = true;
    for (const Step& step : stage.undo)
        if (const Status back = take(step); !back)
            return end(Kind::unfinished, formatted("{}\nThe change could not be taken back: {}", why, back.error().text),
                       again);
    for (const Step& step : stage.undo)
        for (const auto& [machine, order] : step.orders)
            if (const auto* const undo = std::get_if<act::Undo>(&order); undo != nullptr && undo->contents)
                console_.say(List::notes, formatted("The file that was not in force on {} is kept as {}.old.",
                                                    survey_[machine].called(), survey_[machine].seen.disk.path));
    if (!is_first) return end(Kind::unfinished, why + "\nThe last step was taken back.", again);
    if (const Status good = judge(survey_.all(), {}); !good)
        return end(Kind::unfinished,
                   formatted("{}\nThe change was taken back, but this remains: {}", why, good.error().text), again);
    return mark(false, true) ? end(Kind::undone, why) : end(Kind::unfinished, why + "\nThe change was taken back.", again);
}

Verdict Run::execute() {
    const std::vector<Advice> again{{kHere, request_.with_options()}};
    if (const Status good = mark(false, false); !good)
        return mark(false, true) ? end(Kind::refused, good.error().text) : end(Kind::unfinished, good.error().text, again);
    for (std::size_t i = 0; i < plan_.stages().size(); ++i) {
        const Stage& stage = plan_.stages()[i];
        Status good = Done{};
        reloaded_ = false;
        for (const Step& step : stage.steps)
            if (good) good = take(step);
        if (good) {
            // A node that does not hear this is lost to the command, and takes nothing back either.
            if (i + 1 < plan_.stages().size()) (void)ask(step_for(marked_, act::Commit{}, "Finishing"));
            continue;
        }
        return may_take_back(stage) ? take_back(stage, i == 0, good.error().text)
                                    : end(Kind::unfinished, good.error().text, again);
    }
    Status unmarked = look_back();
    if (unmarked) unmarked = mark(true, false);
    if (unmarked) unmarked = take(plan_.last);
    return unmarked ? end(Kind::done, "") : end(Kind::unfinished, unmarked.error().text, again);
}

// A start has nothing to compare with. The nodes stay up, as the resource is mended there.
void Run::tell_failures() {
    const Managed* const status = status_before(now_);
    if (status == nullptr) {
        if (!pacemaker_names(now_, plan_.nodes).empty())
            plan_.notes.emplace_back("The resources were not checked; see crm_mon -1.");
        return;
    }
    Words stopped, moved;
    for (const std::string& name : status->failed) (status->instances.contains(name) ? moved : stopped).push_back(name);
    if (!moved.empty())
        plan_.notes.push_back(formatted("These resources run, but have failed on a node: {}.", joined(moved)));
    if (!stopped.empty())
        plan_.left.emplace_back(formatted("the nodes are started, but these resources have failed and run nowhere: {}; see "
                                          "crm_mon -1, fix the cause, and run crm_resource --cleanup",
                                          joined(stopped)),
                                Advice{kHere, request_.with_options()});
}

void Run::tell_rest() {
    const bool acted = !request_.dry_run && !request_.stops();
    const Indexes own = now_.those(plan_.nodes, [](const Machine& one) { return one.locked; });
    const auto is_unwell = [](const Machine& one) { return one.seen.running && one.seen.health != 0; };
    // A link may come up a moment after the ring.
    const auto may_recover = [&](const Machine& one) {
        return is_unwell(one) &&
               (one.seen.trouble_names.empty() || !std::ranges::all_of(one.seen.trouble_names, is_forewarning));
    };
    for (const auto until = agents_.now() + kHealthLimit; acted;) {
        now_.look(agents_, own, "Looking at the nodes");
        if (now_.those(own, may_recover).empty() || own.size() != plan_.nodes.size() || agents_.now() >= until) break;
        agents_.pause(kHealthLimit / 4, "Looking at the nodes");
    }
    const bool services = request_.verb >= Verb::start;
    for (const Index machine : plan_.nodes) {
        const Machine& one = now_[machine];
        const Seen& seen = one.seen;
        const bool device = !seen.loaded.get("quorum.device.model").empty() && !seen.device_votes && !seen.qdevice.active;
        if (!seen.reached())
            console_.say(List::missed, formatted("Not reached: {}: {}{}", one.called(), seen.problem,
                                                 services ? "" : "\nWhen the node can be reached, run motetctl apply."));
        else if (survey_[machine].stranger())
            console_.say(
                List::missed,
                one.called() +
                    " is in the list, but has the file of another cluster and is not touched; see motetctl node remove.");
        else if (acted && seen.unused() && machine != kHere)
            console_.say(List::notes, one.called() + " does not have the cluster's files: motetctl apply");
        else if (acted && !seen.running)
            console_.say(List::notes, formatted("Motet does not run on {}: motetctl cluster start", one.called()));
        else if (acted && device)
            console_.say(List::notes,
                         formatted("The quorum device does not run on {}{}motetctl cluster start", one.called(),
                                   seen.qdevice.installed ? ": " : "; set up corosync-qdevice there, then: "));
        else if (acted && is_unwell(one) && !seen.troubles.empty())
            console_.say(List::notes, formatted("Health of {}: {}", one.called(), seen.troubles[0]));
    }
    const auto tells = [&](const Machine& one) {
        return one.seen.managed && std::ranges::count(plan_.renewed, one.index) == 0;
    };
    if (acted && has_work() && survey_.quorate() && request_.verb != Verb::create &&
        !pacemaker_names(survey_, plan_.nodes).empty() &&
        (status_before(survey_) == nullptr || survey_.those(plan_.nodes, tells).empty()))
        console_.say(List::notes, "The resources could not be compared with those before the command; see crm_mon -1.");
    for (const std::string& line : flaws_) console_.say(List::notes, "Health of " + line);
    for (const std::string& line : plan_.missed) console_.say(List::missed, line);
    for (const std::string& line : plan_.notes) console_.say(List::notes, line);
}

Verdict Run::go() {
    if (const std::string& ignored = survey_.here().ignored_config; !ignored.empty())
        console_.say(List::notes, "Warning: " + ignored);
    if (plan_.offers_restart && !plan_.refusal && !request_.dry_run &&
        console_.confirm("This change needs the nodes to be restarted. Do that too?") == true) {
        request_.restart = true;
        plan_ = plan_for(survey_, request_);
    }
    show();
    if (plan_.lacks_ssh) return leave_to_hand();
    if (plan_.refusal) return end(Kind::refused, *plan_.refusal, plan_.advice);
    if (const Status good = check(); !good) return end(Kind::refused, good.error().text);
    try_links();
    reach_witness();
    for (const std::string& line : tells_order() ? plan_.order : Words()) console_.say(List::notes, line);
    predict();
    if (const std::optional<Verdict> refusal = get_permission(!request_.dry_run)) return *refusal;
    if (const Status good = plan_.witness && !request_.dry_run ? introduce(*plan_.witness) : Done{}; !good)
        return end(Kind::refused, good.error().text, {{kHere, request_.with_options()}});
    marked_ = survey_.those(survey_.all(), [&](const Machine& one) {
        const auto joins = [&](const auto& check) { return check.first == one.index; };
        return one.locked && one.seen.reached() && (one.ours || std::ranges::any_of(plan_.checks.orders, joins));
    });
    Verdict verdict = end(request_.dry_run ? Kind::dry_run : Kind::done, "");
    const bool was_marked =
        !survey_.those(marked_, [](const Machine& one) { return !one.seen.unfinished.empty(); }).empty();
    if (!request_.dry_run && (has_work() || was_marked)) verdict = execute();
    if (verdict.kind == Kind::done && (request_.verb == Verb::start || request_.verb == Verb::start_node)) tell_failures();
    if (verdict.error.empty()) tell_rest();
    if (plan_.left.empty() || verdict.kind == Kind::refused || verdict.kind == Kind::undone) return verdict;
    if (plan_.left.size() == 1 && verdict.kind == Kind::done)
        return end(Kind::unfinished, plan_.left[0].first, {plan_.left[0].second});
    Words left;
    for (const auto& [what, advice] : plan_.left) left.push_back(formatted("{}\nThen run {}", what, line_of(advice.words)));
    if (verdict.kind == Kind::done) return end(Kind::unfinished, joined(left, "\n"), {plan_.left.back().second});
    if (verdict.kind == Kind::unfinished) verdict.error += "\n" + joined(std::exchange(left, {}), "\n");
    for (const std::string& line : left) console_.say(List::notes, line);
    return verdict;
}

// During an election, or while a resource moves, there is nothing to compare with. A fencing may never end.
bool is_in_motion(const Machine& one) {
    const std::optional<Managed>& status = one.seen.managed;
    return one.seen.quorate && status && status->unclean.empty() && status->activity <= Managed::Activity::working;
}

}  // namespace

Verdict carry_out(Agents& agents, Console& console, Request request) {
    Result<Survey> survey = Survey::take(agents, request);
    if (!survey) return {Kind::refused, survey.error().text};
    survey->examine(agents, request);
    const bool compares = request.verb != Verb::create && request.verb != Verb::stop && request.verb != Verb::reset;
    for (const auto until = agents.now() + kFirstLookLimit;
         compares && agents.now() < until && std::ranges::any_of(survey->machines, is_in_motion);) {
        agents.pause(1s, "Waiting for Pacemaker to come to rest");
        survey->examine(agents, request);
    }
    look_at_witness(agents, request, *survey);
    return Run(agents, console, std::move(request), std::move(*survey)).go();
}

}  // namespace motet::change
