// What a child may ask of the supervisor, which has rights that no child has. A child that was broken into can send any
// message; what is not in the table costs it its life.
#pragma once
#include <cstdint>

#include "libs/control/control.h"
#include "supervisor/children/plan.h"

namespace motet::supervisor {

enum class Permission : std::uint8_t {
    granted,
    refused,
    unknown,  // a message that this supervisor does not know: the child is of a later release
};

// `membership`: the child is this one, which no row of the plan says.
Permission permission(const ChildPlan& child, bool membership, control::Type type);

// The kind of event that a child names by this number; none if there is no such kind or it is not this child's to report.
EventKind event_kind(const ChildPlan& child, bool membership, std::uint64_t number);

}  // namespace motet::supervisor
