// Values in the supervisor's status that programs compare, those of other releases too. So their words cannot change.
#pragma once

namespace motet {

// Among the keys of restart_needed_for after an upgrade.
inline constexpr const char* kOutdatedMembership = "the program motet-membership";
// As last_reload. A supervisor that takes over learns from it whether the last reload has succeeded.
inline constexpr const char* kReloadDone = "done";

}  // namespace motet
