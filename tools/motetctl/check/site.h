// What motetctl cluster check knows of a cluster, all of it learnt on one node. Pure.
#pragma once
#include <compare>

#include "tools/motetctl/change/seen.h"

namespace motet::check {

using change::Words;
using ctl::NodeIds;

enum class Known : std::uint8_t { no, unknown, yes };

struct Member {
    std::string name;
    std::uint32_t votes = 1;
    Known has_arbiter = Known::unknown;  // the witness or quorum device would vote with it
    bool tells_links = false;            // all of its links that are down are in Site::down
};

struct Link {
    NodeId low = 0, high = 0;
    unsigned network = 0;
    friend auto operator<=>(const Link&, const Link&) = default;
};

struct Site {
    NodeId self = 0;
    std::map<NodeId, Member> members;  // of the ring
    quorum::Threshold threshold;       // as the engine has it now
    quorum::Arbiter arbiter = quorum::Arbiter::none;
    std::uint32_t arbiter_votes = 0;
    NodeId preferred = 0;  // by the witness, unless one half alone is serving
    NodeIds serving;       // empty too if the witness does not heed that
    bool resets_last_of_pair = false;
    std::int64_t timeout_ms = 0;  // T
    std::set<unsigned> networks;
    std::set<Link> down;
    std::vector<NodeIds> rooms;

    NodeIds without(const NodeIds& lost) const;
    std::string names(const NodeIds& nodes) const;
};

struct Pacemaker {
    struct Device {
        Known works = Known::unknown;
        std::string why;  // not, or why that is unknown; to follow the device's name
    };
    struct Target {
        bool watchdog = false;
        std::vector<Words> ways = {};  // any of them will do, and each needs all its devices
        bool has_levels = false;
    };

    std::string unseen;   // why it runs in the ring and cannot be asked here; then the rest means nothing
    change::Managed now;  // when it has done what it is about to do
    std::map<std::string, Device> devices;
    std::map<NodeId, Target> targets;
    std::set<std::string> known_here = {};  // the devices that the fencer of this node has without a start
};

}  // namespace motet::check
