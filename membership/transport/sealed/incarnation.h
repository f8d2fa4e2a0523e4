// Numbers for the sessions of a node's process, each larger than all before it.
#pragma once
#include <cstdint>
#include <string>

#include "libs/base/result.h"
#include "libs/base/time.h"

namespace motet::transport::sealed {

// Since 1970.
Duration wall_clock();

// More than every earlier session used, stored in the file at `path` (decimal) before it returns, whatever the clock says.
// Keys and counters of encryption are never used twice because of it.
Result<std::uint64_t> next_incarnation(const std::string& path, std::uint64_t clock_ns);

}  // namespace motet::transport::sealed
