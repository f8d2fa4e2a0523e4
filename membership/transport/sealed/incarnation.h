// Numbers for the sessions of a node's process, each larger than all before it.
#pragma once
#include <cstdint>
#include <string>

#include "libs/base/result.h"

namespace motet::transport::sealed {

// More than every earlier session used, stored in the file at `path` (decimal) before it returns, whatever the clock says.
// Keys and counters of encryption are never used twice because of it.
Result<std::uint64_t> next_incarnation(const std::string& path, std::uint64_t clock_ns);

}  // namespace motet::transport::sealed
