// What a command will do, decided from what was seen and before anything is touched. Pure.
#pragma once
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
    bool well = false;  // nothing is critical or waits for a restart
};

struct Step {
    std::string doing, done = {};
    std::vector<std::pair<Index, Order>> orders = {};  // at once
    Indexes reload = {};                               // those of them that run get their files into force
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

struct Plan {
    std::string refusal;  // no option overrides it
    std::vector<Advice> advice;
    std::vector<Danger> dangers;
    Step checks{"Checking the change"};
    Step trial{"Trying the links"};   // has each member find its new links
    std::optional<Contents> witness;  // has to answer before anything is changed
    std::vector<Stage> stages;
    Step last{""};    // when the marks have gone
    Indexes nodes;    // of the cluster afterwards
    Indexes renewed;  // that leave, or start as a new node
    Words notes, missed;
    std::vector<std::pair<std::string, Advice>> left;  // to a person, so that the command is not finished
    bool offers_restart = false;

    std::optional<Index> pacemaker;  // a member that can tell it to forget nodes

    bool lacks_ssh = false;  // nothing else is the reason of the refusal
    // For an assumed survey the plan ends after its first reload, which has these files.
    std::optional<Contents> proposed;
    bool continues = false;
};

Plan plan_for(const Survey& survey, const Request& request);

// What runs and is enabled on a machine when the plan has been carried out.
Expected expected_after(const Plan& plan, const Machine& machine);

// The same order for each.
Step step_for(const Indexes& machines, const Order& order, std::string doing, std::string done = "");

// As Pacemaker calls those of them that are members and run it.
Words pacemaker_names(const Survey& survey, const Indexes& machines);

// A machine of the list that does not run, has files that are not in force, or lacks the Pacemaker that it should run.
bool has_loose_ends(const Survey& survey, const Indexes& nodes);

}  // namespace motet::change
