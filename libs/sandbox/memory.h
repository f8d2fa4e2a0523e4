// Keeps membership in memory: a page that has to come from a disk can take seconds, and the ring waits no longer than the
// token does.
#pragma once
#include <string>

namespace motet::sandbox {

// All that is mapped, now and later. Code and data of the program and its libraries are read at once, as some of it is
// first needed when a ring breaks; other memory is taken as it is used. Empty, or why only code and data were.
std::string lock_memory();

}  // namespace motet::sandbox
