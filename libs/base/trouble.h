// A message of Health. Its text may change; programs and the manual rely on its name.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace motet {

// The exit statuses of a monitoring plug-in. Critical: the node does not serve, has no quorum, or its services wait for a
// fencing. Warning: it serves, with less reserve than it should have.
enum class Gravity : std::uint8_t { good = 0, warning = 1, critical = 2, unknown = 3 };

// The order in which messages are shown: what may be the cause of others comes before them. The backlog may be due for
// weeks, and must not hide news in the one line of a plug-in.
enum class Rank : std::uint8_t { stop, mounts, process, change, quorum, fencing, news, backlog };

// Whether a command of motetctl waits for the message to end. One that it ignores outlasts its waits, and does not say why
// a step has failed.
enum class Commands : std::uint8_t { wait, ignore };

struct TroubleRow {
    std::string_view name;
    Gravity gravity;
    Rank rank;
    Commands commands;
};

// Each has a section in docs/troubleshooting/health.md.
inline constexpr auto kTroubles = std::to_array<TroubleRow>({
    {"unnamed", Gravity::warning, Rank::news, Commands::wait},
    {"not-running", Gravity::critical, Rank::news, Commands::wait},
    {"not-allowed", Gravity::unknown, Rank::news, Commands::wait},
    {"not-reached", Gravity::warning, Rank::news, Commands::wait},
    {"stopping", Gravity::warning, Rank::stop, Commands::wait},
    {"process-hangs", Gravity::critical, Rank::process, Commands::wait},
    {"process-not-ready", Gravity::critical, Rank::process, Commands::wait},
    {"stays-alone", Gravity::warning, Rank::news, Commands::wait},
    {"slow-reader", Gravity::warning, Rank::news, Commands::wait},
    {"pool-full", Gravity::warning, Rank::news, Commands::ignore},
    {"held-mounts", Gravity::warning, Rank::mounts, Commands::wait},
    {"not-quorate", Gravity::critical, Rank::quorum, Commands::wait},
    {"no-tie-breaker", Gravity::warning, Rank::news, Commands::wait},
    {"locks-wait", Gravity::warning, Rank::backlog, Commands::ignore},
    {"binding-file", Gravity::warning, Rank::news, Commands::wait},
    {"node-absent", Gravity::warning, Rank::news, Commands::wait},
    {"node-unresolved", Gravity::warning, Rank::news, Commands::wait},
    {"node-not-joining", Gravity::warning, Rank::news, Commands::wait},
    {"key-differs", Gravity::warning, Rank::news, Commands::wait},
    {"ring-forming", Gravity::warning, Rank::news, Commands::wait},
    {"ring-waits", Gravity::warning, Rank::news, Commands::wait},
    {"link-down", Gravity::warning, Rank::news, Commands::wait},
    {"link-lossy", Gravity::warning, Rank::news, Commands::wait},
    {"address-family", Gravity::warning, Rank::news, Commands::wait},
    {"change-unfinished", Gravity::warning, Rank::change, Commands::wait},
    {"file-changed", Gravity::warning, Rank::news, Commands::wait},
    {"key-changed", Gravity::warning, Rank::news, Commands::wait},
    {"file-refused", Gravity::warning, Rank::news, Commands::wait},
    {"reload-failed", Gravity::warning, Rank::news, Commands::wait},
    {"restart-needed", Gravity::warning, Rank::backlog, Commands::ignore},
    {"settings-differ", Gravity::warning, Rank::news, Commands::wait},
    {"files-missing", Gravity::warning, Rank::news, Commands::wait},
    {"file-fault", Gravity::warning, Rank::news, Commands::wait},
    {"file-ignored", Gravity::warning, Rank::news, Commands::wait},
    {"key-exposed", Gravity::warning, Rank::news, Commands::wait},
    {"key-unused", Gravity::warning, Rank::news, Commands::wait},
    {"log-blocked", Gravity::warning, Rank::news, Commands::wait},
    {"audit-lost", Gravity::warning, Rank::news, Commands::wait},
    {"witness-silent", Gravity::warning, Rank::news, Commands::wait},
    {"witness-unresolved", Gravity::warning, Rank::news, Commands::wait},
    {"witness-replaced", Gravity::warning, Rank::news, Commands::wait},
    {"witness-twice", Gravity::warning, Rank::news, Commands::wait},
    {"witness-cluster-copy", Gravity::warning, Rank::news, Commands::wait},
    {"witness-lacks-key", Gravity::warning, Rank::news, Commands::wait},
    {"witness-old-key", Gravity::warning, Rank::news, Commands::wait},
    {"witness-disk", Gravity::warning, Rank::news, Commands::wait},
    {"witness-on-node", Gravity::warning, Rank::news, Commands::wait},
    {"witness-not-stored", Gravity::warning, Rank::news, Commands::wait},
    {"device-silent", Gravity::warning, Rank::news, Commands::wait},
    {"device-no-vote", Gravity::warning, Rank::news, Commands::wait},
    {"device-outdated", Gravity::warning, Rank::news, Commands::wait},
    {"node-unclean", Gravity::critical, Rank::fencing, Commands::wait},
    {"no-fence-device", Gravity::warning, Rank::news, Commands::wait},
    {"fence-device-failed", Gravity::warning, Rank::news, Commands::ignore},
    {"service-failed", Gravity::warning, Rank::news, Commands::ignore},
    {"pacemaker-offline", Gravity::warning, Rank::news, Commands::wait},
    {"pacemaker-stalled", Gravity::warning, Rank::news, Commands::wait},
    {"pacemaker-loops", Gravity::warning, Rank::news, Commands::wait},
    {"pacemaker-other-name", Gravity::warning, Rank::news, Commands::wait},
    {"packet-loss", Gravity::warning, Rank::news, Commands::ignore},
    {"node-paused", Gravity::warning, Rank::news, Commands::ignore},
    {"node-lost", Gravity::warning, Rank::news, Commands::ignore},
    {"token-late", Gravity::warning, Rank::news, Commands::ignore},
    {"member-not-quorate", Gravity::warning, Rank::news, Commands::ignore},
    {"timeout-too-long", Gravity::warning, Rank::news, Commands::ignore},
    {"file-missing", Gravity::warning, Rank::news, Commands::wait},
    {"clock-slewed", Gravity::warning, Rank::news, Commands::ignore},
    {"link-closed", Gravity::warning, Rank::news, Commands::wait},
    {"no-fallback", Gravity::warning, Rank::news, Commands::ignore},
});

inline constexpr auto kTroubleNames = [] {
    std::array<std::string_view, kTroubles.size()> names;
    std::ranges::transform(kTroubles, names.begin(), &TroubleRow::name);
    return names;
}();

class TroubleName {
public:
    TroubleName() = default;
    // A name without a row does not compile.
    consteval TroubleName(const char* name) : row_(&kTroubles.at(place_of(name))) {}
    // From another process, which may be of another version.
    static TroubleName read(std::string_view name) {
        TroubleName out;
        if (place_of(name) < kTroubles.size()) out.row_ = &kTroubles.at(place_of(name));
        return out;
    }
    const TroubleRow& row() const { return *row_; }
    std::string str() const { return std::string(row_->name); }
    bool operator==(const TroubleName&) const = default;

private:
    static constexpr std::size_t place_of(std::string_view name) {
        return static_cast<std::size_t>(std::find(kTroubleNames.begin(), kTroubleNames.end(), name) -
                                        kTroubleNames.begin());
    }
    const TroubleRow* row_ = kTroubles.data();
};

struct Trouble {
    TroubleName name;
    std::string text;
    std::string line() const { return text + " [" + name.str() + "]"; }
};
using Troubles = std::vector<Trouble>;

}  // namespace motet
