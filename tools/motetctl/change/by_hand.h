// A plan as commands for an administrator whose ssh does not reach the nodes. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// Takes the machines that were not reached to be like this one: the nodes of the list with its files, others unused.
Survey assume_reached(Survey survey, const Request& request);

// `plan` has one reload, whose files lie here as *.proposed. `companions` as Verb::fetch gives them.
Words steps_by_hand(const Survey& survey, const Request& request, const Plan& plan, const Files& companions);

}  // namespace motet::change
