// Which configuration file is read when none is named: motet/motet.yaml or corosync/corosync.conf below `etc`.
#pragma once
#include <optional>
#include <string>

namespace motet::config {

// In a snapshot: key_fingerprint() of the text that it was read from.
inline constexpr const char* kFileDigest = "motet.digest";
// Lines for Health: what a check would refuse, and a start or a reload has tolerated.
inline constexpr const char* kObjections = "motet.objections";

// motet.yaml, unless it is the packages' starter file as they wrote it and there is a corosync.conf. Empty: neither exists.
std::string default_file(const std::string& etc = MOTET_SYSCONFDIR);

struct IgnoredFile {
    std::string text;    // one line: which file, why, and what to do
    bool newer = false;  // than the one in use, so it is probably the one that somebody wants to take effect
};
// The other of the two files, if `in_use` is one of them and the other holds a real configuration.
std::optional<IgnoredFile> ignored_file(const std::string& in_use, const std::string& etc = MOTET_SYSCONFDIR);

}  // namespace motet::config
