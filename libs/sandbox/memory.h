// Keeps a process in memory. A page that has to come from a disk can take seconds, and after a change of the ring all
// nodes wait for the slowest process.
#pragma once
#include <string>

namespace motet::sandbox {

// Locks all that is mapped, now and later. Code and data of the program and its libraries are read at once, as some of it
// is first needed when a ring breaks; other memory is taken as it is used.
// Under a limit that cannot be lifted only code and data are locked, as far as they fit, and the result says why. It is
// empty otherwise.
std::string lock_memory();

}  // namespace motet::sandbox
