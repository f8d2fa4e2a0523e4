// Events that the releases 397fc09 and 355fe9d stored have a text only. Their wording no longer changes, so their fields
// can be read from it.
#pragma once
#include "tools/motetctl/fields.h"

namespace motet::ctl {

// Gives such an event the fields of docs/reference/motetctl-json.md; one that has fields stays as it is.
void add_fields(Json& event);

}  // namespace motet::ctl
