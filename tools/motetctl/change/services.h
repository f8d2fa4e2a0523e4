// Stopping, starting and restarting the nodes of a cluster with what runs on them, so that none is fenced. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// A node that takes part in a restart.
struct Restarting {
    Index machine;
    NodeId id;
    Settings in_force, file;
    bool member;  // of the cluster's ring
    bool wanted;  // it is to be restarted
};

// Whether each can come back to the ring of the others.
bool go_one_by_one(const std::vector<Restarting>& nodes);
// A stage for each node, or one that stops and starts them all. The plan gets only their dangers.
std::vector<Stage> restart_stages(const Survey& survey, const Request& request, const std::vector<Restarting>& nodes,
                                  Plan& plan);
// The first of the two, with stages of another kind. `ring`: as it is to be around that node's stage.
using StageOf = std::function<Stage(const Restarting& node, const NodeIds& ring)>;
std::vector<Stage> one_by_one(const Survey& survey, const Request& request, const std::vector<Restarting>& nodes,
                              const StageOf& stage_of, Plan& plan);
// All of them wanted.
std::vector<Restarting> nodes_of(const Survey& survey, const Indexes& machines);

void plan_start(const Survey& survey, Plan& plan);
void plan_stop(const Survey& survey, const Request& request, Plan& plan);
void plan_restart(const Survey& survey, const Request& request, Plan& plan);
void plan_reset(const Survey& survey, Plan& plan);

// Names the danger if the plan stops a member and sbd would then reset others.
void guard_stops_under_sbd(const Survey& survey, Plan& plan);
// Names the danger if the rest of its ring would lose quorum without this node.
void guard_quorum_without(const Seen& node, Plan& plan);
// Refuses a plan that stops anything while an engine keeps a file system mounted.
void guard_held_mounts(const Survey& survey, Plan& plan);

// Refuses the plan if one of them has not answered, or a member of the ring is not among the machines that have.
bool refuse_unreached(const Survey& survey, const Indexes& needed, bool whole_ring, Plan& plan);

// Refuses the plan if one of them has another file or key than the cluster.
bool refuse_other_files(const Survey& survey, const Indexes& starting, Plan& plan);

act::StartEngine engine_with_device(const Machine& one, const Settings& file);
bool may_run_pacemaker(const Machine& one);
// Whether it is to run afterwards. Somebody may have stopped it on purpose, unless the engine is down too or a command has
// not finished.
bool keeps_pacemaker(const Machine& one);

// One of them sees that the resources of a node that has stopped run elsewhere.
Step await_resources(const Survey& survey, const Indexes& staying);

// Starts Pacemaker there and sees it online.
std::vector<Step> pacemaker_steps(const Survey& survey, const Indexes& machines, Boot boot);

}  // namespace motet::change
