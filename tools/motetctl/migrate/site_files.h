// What a site has arranged for Corosync in systemd, and what becomes of it with Motet's packages. Pure.
#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "tools/motetctl/migrate/steps.h"

namespace motet::migrate {

struct SiteFile {
    std::string path, text;
};

struct Site {
    std::vector<std::string> unit;   // the lines of `systemctl show` for corosync.service
    std::string unit_copy;           // the path of a corosync.service that takes the place of the packaged one
    std::string edited_unit;         // the path of the packaged one, if it differs from the package
    std::vector<SiteFile> drop_ins;  // those that systemd applies
    bool runs_systemd = false;
};

inline constexpr std::string_view kUnitChanged = "NeedDaemonReload=yes";

// Adds notes, and an obstacle for what cannot work.
void judge_site(const Site& site, Steps& steps);

}  // namespace motet::migrate
