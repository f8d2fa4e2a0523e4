// Some events that earlier releases stored have a text only. Their wording no longer changes, so their fields
// can be read from it.
#pragma once
#include "tools/motetctl/fields.h"

namespace motet::ctl {

// Gives such an event the fields of motetctl-json(5); one that has fields stays as it is.
void add_fields(Json& event);

}  // namespace motet::ctl
