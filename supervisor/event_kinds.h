// The events that children report: who may report which kind, and with which fields. Pure.
#pragma once
#include <cstdint>
#include <string_view>

#include "libs/base/event_fields.h"
#include "libs/base/json.h"
#include "supervisor/plan.h"

namespace motet::supervisor {

// The kind that a child names by this number; none if there is no such kind or it is not this child's to report.
EventKind event_kind(const ChildPlan& child, bool membership, std::uint64_t number);
std::string_view name(EventKind kind);

// Writes those of `lines` (libs/base/event_fields.h) that the kind has and that are well formed, each once.
void write_fields(JsonWriter& out, EventKind kind, std::string_view lines);

}  // namespace motet::supervisor
