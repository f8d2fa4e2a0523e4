// What a site has arranged for Corosync in systemd and logrotate, and what becomes of it with Motet's packages. Pure.
#pragma once
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "tools/motetctl/migrate/steps.h"

namespace motet::migrate {

struct SiteFile {
    std::string path, text;
    bool packaged = false;  // it is as Debian's corosync has installed it
};

struct Site {
    std::vector<std::string> unit;     // the lines of `systemctl show` for corosync.service
    std::string unit_copy;             // the path of a corosync.service that takes the place of the packaged one
    std::string edited_unit;           // the path of the packaged one, if it differs from the package
    std::vector<SiteFile> drop_ins;    // those that systemd applies
    std::vector<SiteFile> rotations;   // the files of logrotate, without Motet's
    std::vector<std::string> logs;     // the files that kOwnRotation names in kLogFolders
    bool log_folders_are_one = false;  // by a link or a mount
    bool runs_systemd = false;
};

inline constexpr std::string_view kUnitChanged = "NeedDaemonReload=yes";
inline constexpr const char* kOwnRotation = "/etc/logrotate.d/10-motet";
// Where Corosync's logs usually are.
inline constexpr std::array kLogFolders{"/var/log/cluster/", "/var/log/corosync/"};

// Adds notes, and an obstacle for what cannot work.
void judge_site(const Site& site, Steps& steps);

}  // namespace motet::migrate
