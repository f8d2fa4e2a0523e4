// What a command will do, decided from what was seen and before anything is touched. Pure.
#pragma once
#include <algorithm>

#include "tools/motetctl/change/survey.h"

namespace motet::change {

inline constexpr const char* kUnderProxmox =
    "Proxmox VE keeps this cluster's files itself: use pvecm (create, add, delnode), or edit /etc/pve/corosync.conf";

// A command that leads on.
struct Advice {
    Index machine = kHere;
    Words words;  // behind "motetctl"
};

struct Danger {
    Risk risk;
    std::string why;
    std::optional<Advice> instead = {};
    bool asked_for = false;  // the command says so itself: it needs no option, but a terminal asks
};

// What the watched machines must show before the next step.
struct Goal {
    Indexes watched = {};
    NodeIds with = {}, without = {};  // in their ring
    bool quorate = false, device_votes = false;
    bool well = false;           // nothing is critical or waits for a restart
    bool fences_nobody = false;  // a Pacemaker that started there
};

struct Step {
    std::string doing, done = {};
    std::vector<std::pair<Index, Action>> orders = {};  // at once
    Indexes reload = {};                                // those of them that run get their files into force
    Goal goal = {};
    // Its orders stop Pacemaker on these nodes, so it is asked first whether their resources find another.
    Words emptied = {};
    Words shut_down = {};                     // or on these, which are all
    bool returns = false;                     // they only restart
    bool judged = false;                      // afterwards nothing may be worse than before the command
    std::optional<Contents> introduces = {};  // their witness gets its key, if it can be reached
};

// If one of its steps fails, `undo` leads back to its beginning. Without that there is only the way on.
struct Stage {
    Words changes = {};
    std::string quorum = {};
    std::vector<Step> steps = {}, undo = {};
};

class Plan {
public:
    explicit Plan(const Survey& survey);

    // A plan only grows at its end.
    void append(Stage stage);
    // These steps become part of the last stage, and are taken back with it.
    void extend(const Stage& more);
    const std::vector<Stage>& stages() const { return stages_; }
    // As the stages so far leave it.
    const State& state_of(Index machine) const { return cluster_.at(machine); }
    // The step that takes this one back. It has to follow the stages so far.
    Step undoing_of(const Step& step, std::string doing) const;

    std::optional<std::string> refusal;  // no option overrides it
    std::vector<Advice> advice;
    std::vector<Danger> dangers;
    Step checks{"Checking the change"};
    Step trial{"Trying the links"};   // has each member find its new links
    std::optional<Contents> witness;  // has to answer before anything is changed
    Step last{""};                    // when the marks have gone
    Indexes nodes;                    // of the cluster afterwards
    Indexes renewed;                  // that leave, or start as a new node
    Indexes stopping;                 // that stay nodes, and are not to run afterwards
    Words order;                      // in which the nodes restart, for people
    Words notes, missed;
    std::vector<std::pair<std::string, Advice>> left;  // to a person, so that the command is not finished
    bool offers_restart = false;
    bool moves_to_udps = false;  // by way of a file that has both transports

    bool lacks_ssh = false;  // nothing else is the reason of the refusal
    // For an assumed survey the plan ends after its first reload, which has these files.
    std::optional<Contents> proposed;
    bool continues = false;

private:
    std::vector<Stage> stages_;
    std::vector<State> cluster_;  // by machine
};

// The same action for each.
Step step_for(const Indexes& machines, const Action& action, std::string doing, std::string done = "");
inline bool among(const Indexes& machines, Index one) { return std::ranges::count(machines, one) != 0; }
inline bool ends_engine(const Action& action) { return after({}, action).stopped.engine; }

// As Pacemaker calls those of them that are members and run it.
Words pacemaker_names(const Survey& survey, const Indexes& machines);

// A machine of the list that does not run, has files that are not in force, or lacks the Pacemaker that it should run.
bool has_loose_ends(const Survey& survey, const Indexes& nodes);

}  // namespace motet::change
