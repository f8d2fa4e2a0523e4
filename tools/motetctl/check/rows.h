// The failures that a cluster may meet next, and what becomes of its quorum, its fencing and its services. Pure.
#pragma once
#include "libs/base/result.h"
#include "tools/motetctl/check/site.h"

namespace motet::check {

// `accepted`: by the administrator's choice it may not be survived. The later one outranks the earlier.
enum class Verdict : std::uint8_t { survived, accepted, unknown, attention };

struct Service {
    enum class Fate : std::uint8_t { stays, shrinks, moves, down };
    std::string name;
    Fate fate = Fate::stays;
    NodeIds to = {};  // 0 is a remote node
};

struct Row {
    enum class Kind : std::uint8_t { node, network, arbiter, room, line };
    enum class Quorum : std::uint8_t { kept, lost, both, unknown };  // `both`: on each side of a split
    enum class Fencing : std::uint8_t { needless, works, watchdog, off, fails, unknown };

    Kind kind = Kind::node;
    std::string name;
    Quorum quorum = Quorum::kept;
    std::optional<NodeIds> lost = NodeIds();  // for the side that goes on; nothing: that cannot be told
    std::int64_t after_ms = 0;                // at most, until that side has its new ring
    Fencing fencing = Fencing::needless;
    std::optional<std::vector<Service>> services = {};  // nothing: that cannot be told
    Verdict verdict = Verdict::survived;
    Verdict worst = Verdict::attention;  // that this row can get
    Words advice = {};

    void note(Verdict found, std::string text);
    // Whether Pacemaker would have to act.
    bool needs_scheduler() const { return lost && (!lost->empty() || quorum == Quorum::lost); }
};

// With all but their fencing and their services.
std::vector<Row> failures_of(const Site& site);
// `then`: what the scheduler makes of the failure, if the row needs that.
void add_services(Row& row, const Site& site, const Pacemaker& pacemaker, const Result<change::Managed>& then);

}  // namespace motet::check
