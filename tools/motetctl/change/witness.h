// The witness in the course and the plan of a change. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"
#include "tools/motetctl/change/wanted.h"

namespace motet::change {

inline constexpr const char *kWitnessHost = "quorum.witness.host", *kWitnessId = "quorum.witness.id";

bool has_witness(const Settings& settings);
// What the witness calls this cluster.
std::string name_at_witness(const Settings& settings);

// The words of the command that gives it its key.
Words witness_command(const Settings& settings);

void look_at_witness(Agents& agents, const Request& request, Survey& survey);
// The fingerprints of the keys with which the nodes have reached it; none if one of them cannot tell.
Words keys_used_at_witness(const Survey& survey);
// Why `host` must not be the witness of these nodes, or "". `addresses`: of the host.
std::string is_a_node(const std::string& host, const Words& addresses, const std::vector<Node>& nodes);

// The settings through which "witness add" and "witness remove" lead.
Result<std::vector<Settings>> witness_course(const Survey& survey, const Request& request, const Settings& before);

struct Presence {
    NodeIds afterwards;      // in the ring when the new nodes have joined
    bool reuses_id = false;  // a new machine has the id of one that leaves
};
// For the reload that is the plan's last stage so far.
void plan_witness(const Survey& survey, const Settings& before, const Wanted& wanted, const Presence& present, bool new_key,
                  Plan& plan);

}  // namespace motet::change
