// What happens to a fabric.
#pragma once
#include <span>

#include "tests/sim/fabric/model.h"

namespace motet::sim::fabric {

struct Fault {
    const char* name;
    enum class On : std::uint8_t { both, infiniband, roce } on;
    // `nothing`: packets still pass between all addresses in use. `group`: all but those to the group.
    enum class Breaks : std::uint8_t { nothing, group, link, device } breaks;
    // It is over after that time.
    void (*strike)(Port& port, Duration lasts);
};

std::span<const Fault> faults();
// The adapter of this port and its other ports are plugged in.
void add_device(Port& port);

}  // namespace motet::sim::fabric
