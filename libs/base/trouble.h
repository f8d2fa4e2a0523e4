// A message of Health. Its text may change; programs and the manual rely on its name.
#pragma once
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/json.h"

namespace motet {

// Each has a section in docs/troubleshooting/health.md.
inline constexpr auto kTroubleNames = std::to_array<std::string_view>(
    {"unnamed",           "not-running",        "not-allowed",        "not-reached",          "stopping",
     "process-hangs",     "process-not-ready",  "stays-alone",        "slow-reader",          "held-mounts",
     "not-quorate",       "no-tie-breaker",     "binding-file",       "node-absent",          "node-unresolved",
     "node-not-joining",  "key-differs",        "ring-forming",       "ring-waits",           "link-down",
     "link-lossy",        "address-family",     "change-unfinished",  "file-changed",         "key-changed",
     "file-refused",      "reload-failed",      "restart-needed",     "settings-differ",      "files-missing",
     "file-fault",        "file-ignored",       "key-exposed",        "log-blocked",          "audit-lost",
     "witness-silent",    "witness-unresolved", "witness-replaced",   "witness-twice",        "witness-cluster-copy",
     "witness-lacks-key", "witness-old-key",    "witness-disk",       "witness-on-node",      "witness-not-stored",
     "device-silent",     "device-no-vote",     "device-outdated",    "node-unclean",         "no-fence-device",
     "pacemaker-offline", "pacemaker-stalled",  "pacemaker-loops",    "pacemaker-other-name", "packet-loss",
     "node-paused",       "token-late",         "member-not-quorate", "timeout-too-long",     "file-missing",
     "clock-slewed",      "link-closed",        "no-fallback"});

class TroubleName {
public:
    TroubleName() = default;
    // A name that is not in the list does not compile.
    consteval TroubleName(const char* name) : name_(kTroubleNames.at(place_of(name))) {}
    // From another process, which may be of another version.
    static TroubleName read(std::string_view name) {
        TroubleName out;
        if (place_of(name) < kTroubleNames.size()) out.name_ = kTroubleNames.at(place_of(name));
        return out;
    }
    std::string str() const { return std::string(name_); }
    bool operator==(const TroubleName&) const = default;

private:
    static constexpr std::size_t place_of(std::string_view name) {
        return static_cast<std::size_t>(std::find(kTroubleNames.begin(), kTroubleNames.end(), name) -
                                        kTroubleNames.begin());
    }
    std::string_view name_ = kTroubleNames[0];
};

struct Trouble {
    TroubleName name;
    std::string text;
    std::string line() const { return text + " [" + name.str() + "]"; }
};
using Troubles = std::vector<Trouble>;

// Two lists of one length, because readers of the first expect only texts.
inline JsonWriter& write_troubles(JsonWriter& out, const Troubles& troubles, std::size_t text_max = std::string::npos) {
    out.open("troubles", '[');
    for (const Trouble& one : troubles) out.value(one.text, text_max);
    out.close().open("trouble_names", '[');
    for (const Trouble& one : troubles) out.value(one.name.str());
    return out.close();
}

}  // namespace motet
