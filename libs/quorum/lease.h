// What all voters that grant leases have in common: members and the witness.
#pragma once
#include "libs/base/time.h"

namespace motet::quorum {

// How long a lease of this length binds the one who grants it. The holder's quorum worker needs a moment to tell its
// clients, and the two clocks may differ by 0.2 %.
constexpr Duration binding(Duration length) { return length + milliseconds(250) + length / 500; }

}  // namespace motet::quorum
