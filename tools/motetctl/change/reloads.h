// The stages by which a cluster that exists goes through a course of reloads. Pure.
//
// In each, the nodes that leave stop, those that stay get their files, the ring reloads, and those that come start. Up to
// there it can be taken back; Pacemaker and the deleting of keys come after.
#pragma once
#include "tools/motetctl/change/transition.h"

namespace motet::change {

class Reloads {
public:
    Reloads(const Survey& survey, const Request& request, std::vector<Wanted> course, Plan& plan);
    Reloads(const Reloads&) = delete;
    Reloads& operator=(const Reloads&) = delete;

    // False: the plan is refused, and only shows the changes.
    bool begin();
    std::size_t count() const { return course_.size(); }
    // It has to follow the stages of the one before.
    Transition transition(std::size_t number);
    // Appends its stages, but for those of the quorum device and of Pacemaker. Returns whether it brings a new key.
    bool reload(Transition& next, bool is_first);
    // What the quorum device needs after the first reload.
    std::optional<Stage> device_stage(const Transition& first, bool undoable = false);
    void start_pacemakers(Transition& last_one, bool ends_course);
    // After the last reload.
    void clean_up();

private:
    bool anywhere(bool (*test)(const Machine&)) const;
    bool has_joined(Index machine) const { return plan_.state_of(machine).joined; }
    void guard(Transition& next);
    void count_votes(const Transition& next, Stage& stage);
    Goal plan_trial(const Transition& next);
    Step stop_leaving(const Transition& next) const;
    Step forget_removed(const Indexes& nodes);

    const Survey& survey_;
    const Request& request_;
    const Settings& before_;
    const std::vector<Wanted> course_;
    Plan& plan_;
    NodeFiles files_;

    // After the reloads so far.
    NodeIds present_;
    std::string key_;
    Words comments_;
    std::vector<Node> removed_;
    Indexes retiring_;
};

}  // namespace motet::change
