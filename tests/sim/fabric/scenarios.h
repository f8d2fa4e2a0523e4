// Histories of a fabric that are written down instead of drawn.
#pragma once
#include <optional>
#include <string_view>
#include <vector>

#include "tests/sim/fabric/member.h"

namespace motet::sim::fabric {

struct Strike {
    std::string_view fault;  // its name in faults.cpp
    NodeId node;
    unsigned link;
    Duration at, lasts;
    std::optional<Duration> restart = {};  // of that node
};

// Faults that overlap. Unless the ring may break, packets pass on some link throughout.
struct Episode {
    bool may_break;
    std::vector<Strike> strikes;
};

struct Layout {
    bool roce = false;
    NodeId nodes = 2;
    unsigned links = 1;
    bool one_device = false;
    Settings settings;
};

struct Scenario {
    const char* name;
    Layout layout;
    std::vector<Episode> episodes;
};

// Each of them has shown a fault.
inline std::vector<Scenario> scenarios() {
    using Multicast = transport::rdma::Multicast;
    const auto once = [](std::string_view fault, NodeId node, Duration lasts) {
        return Episode{true, {{fault, node, 0, {}, lasts}}};
    };
    const auto harmless = [](std::string_view fault, NodeId node, Duration lasts) {
        return Episode{false, {{fault, node, 0, {}, lasts}}};
    };
    return {
        {"an interface is replaced long before the manager changes",
         {.nodes = 3, .settings = {seconds(2), Multicast::never}},
         {once("an address moves to another interface", 2, seconds(1)), harmless("the manager changes", 2, seconds(10))}},
        {"an interface is replaced before a join",
         {.settings = {seconds(1), Multicast::required}},
         {once("an interface is made anew", 1, milliseconds(400)),
          once("a switch forgets a member of the group", 1, seconds(1))}},
        {"an interface is replaced before a query",
         {.links = 2, .one_device = true, .settings = {seconds(1), Multicast::automatic}},
         {{true,
           {{"a port gets another LID or MAC", 2, 1, milliseconds(1000), seconds(4)},
            {"an interface is made anew", 2, 1, milliseconds(1260), milliseconds(390)}}}}},
        {"an adapter that has hung sends old reports",
         {.roce = true, .nodes = 4, .settings = {milliseconds(4660), Multicast::automatic}},
         {{true,
           {{"a bond fails over", 4, 0, milliseconds(1030), seconds(55)},
            {"a device goes", 2, 0, milliseconds(2380), milliseconds(57'600)},
            {"an adapter hangs", 4, 0, milliseconds(4880), milliseconds(77'700)},
            {"an address goes", 3, 0, milliseconds(5970), milliseconds(12'860)}}}}},
    };
}

}  // namespace motet::sim::fabric
