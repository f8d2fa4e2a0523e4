// What a node tells the other members of itself, for `motetctl cluster status`. They may be of another release.
#pragma once
#include "libs/status/kinds.h"

namespace motet::status {

struct Summary {
    std::string release, key_fingerprint;
    std::uint64_t config_version = 0;
    bool file_changed = false, key_changed = false, quorate = false;
    std::int64_t health = -1;  // a Gravity
    Warnings<> troubles;
    std::vector<std::string> restart_needed_for;
    MOTET_FIELDS(release, key_fingerprint, config_version, file_changed, key_changed, quorate, health, troubles,
                 restart_needed_for)
};

}  // namespace motet::status
