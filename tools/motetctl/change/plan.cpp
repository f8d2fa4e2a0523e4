#include "tools/motetctl/change/plan.h"

namespace motet::change {

Plan::Plan(const Survey& survey) {
    for (const Machine& one : survey.machines) cluster_.push_back(State::of(one.seen));
}

void Plan::append(Stage stage) {
    stages_.push_back({std::move(stage.changes), std::move(stage.quorum)});
    extend(stage);
}

void Plan::extend(const Stage& more) {
    Stage& stage = stages_.at(stages_.size() - 1);
    stage.steps.insert(stage.steps.end(), more.steps.begin(), more.steps.end());
    stage.undo.insert(stage.undo.end(), more.undo.begin(), more.undo.end());
    for (const Step& step : more.steps)
        for (const auto& [machine, action] : step.orders)
            cluster_.at(machine) = after(std::move(cluster_.at(machine)), action);
}

Step Plan::undoing_of(const Step& step, std::string doing) const {
    Step back{std::move(doing)};
    for (const auto& [machine, action] : step.orders)
        if (std::optional<Action> found = undoing(action, state_of(machine)))
            back.orders.emplace_back(machine, std::move(*found));
    return back;
}

Step step_for(const Indexes& machines, const Action& action, std::string doing, std::string done) {
    Step step{std::move(doing), std::move(done)};
    for (const Index machine : machines) step.orders.emplace_back(machine, action);
    return step;
}

Words pacemaker_names(const Survey& survey, const Indexes& machines) {
    Words out;
    for (const Index machine : machines)
        if (const Seen& seen = survey[machine].seen;
            survey.is_member(machine) && seen.pacemaker.active && seen.cib_nodes.contains(seen.id))
            out.push_back(seen.cib_nodes.at(seen.id));
    return out;
}

}  // namespace motet::change
