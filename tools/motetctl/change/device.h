// What corosync-qdevice and sbd need of a change. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// Adds the stage after which the device on these machines, whose engines run then, is as `after` says.
void plan_device(const Survey& survey, const Indexes& machines, const Settings& before, const Settings& after, Plan& plan);
// Makes the restart of the device, the last stage, a part of the reload before it, so that both are taken back together.
void join_device_to_reload(const Survey& survey, Plan& plan);

// Names the danger if an sbd without a disk would no longer trust quorum with `after`, in a ring of so many.
void guard_file_under_sbd(const Survey& survey, const Settings& before, const Settings& after, std::size_t members,
                          Plan& plan);

// Why the arbiter of a pair could prefer a node that has just started, and is still alone; "" if it could not.
std::string about_tie_at_start(const Settings& settings);

// For a pair under such an sbd.
std::string arbiter_advice(const Survey& survey);

}  // namespace motet::change
