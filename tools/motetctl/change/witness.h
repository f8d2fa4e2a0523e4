// The witness in the course and the plan of a change. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"
#include "tools/motetctl/change/wanted.h"

namespace motet::change {

inline constexpr const char* kWitnessHost = "quorum.witness.host";

bool has_witness(const Settings& settings);
// What the witness calls this cluster.
std::string name_at_witness(const Settings& settings);

// The settings through which "witness add" and "witness remove" lead.
Result<std::vector<Settings>> witness_course(const Survey& survey, const Request& request, const Settings& before);

// For the reload that is the plan's last stage so far. `present`: the ring afterwards.
void plan_witness(const Survey& survey, const Settings& before, const Wanted& wanted, const NodeIds& present, bool new_key,
                  Plan& plan);

}  // namespace motet::change
