// What corosync-qdevice and sbd need of a change. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// The stage after which the device on these machines, whose engines run then, is as `after` says. The plan gets its
// dangers. If it is `undoable` and restarts the device, it does so once more after the old files are back.
std::optional<Stage> device_stage(const Survey& survey, const Indexes& machines, const Settings& before,
                                  const Settings& after, Plan& plan, bool undoable = false);

// Names the danger if an sbd without a disk would no longer trust quorum with `after`, in a ring of so many.
void guard_file_under_sbd(const Survey& survey, const Settings& before, const Settings& after, std::size_t members,
                          Plan& plan);

// Why the arbiter of a pair could prefer a node that has just started, and is still alone; "" if it could not.
std::string about_tie_at_start(const Settings& settings);

// For a pair under such an sbd.
std::string arbiter_advice(const Survey& survey);

}  // namespace motet::change
