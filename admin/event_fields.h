// The events that children report, and their fields. Pure.
#pragma once
#include <string_view>

#include "libs/base/event_fields.h"
#include "libs/base/json.h"

namespace motet::admin {

std::string_view name(EventKind kind, std::string_view lines);

// Writes those of `lines` (libs/base/event_fields.h) that the kind has and that are well formed, each once.
void write_fields(JsonWriter& out, EventKind kind, std::string_view lines);

}  // namespace motet::admin
