// How a child gets into the namespaces that the supervisor has made for it.
#pragma once
#include <cstdint>
#include <string>

#include "libs/sandbox/room.h"

namespace motet::sandbox {

// It enters what it finds at kRoomFd and above, single-threaded and before it gives up any right; the
// descriptors are closed.
//   whole: with the empty root. Nothing can be opened by name from here on.
//   rest:  all but the root, which is left for leave_files(): for a process that still has files to open.
enum class Entering : std::uint8_t { whole, rest };
// Empty: it is in its room. Otherwise the reason why not, for the report; an error is a room that was given and cannot be
// entered.
Result<std::string> enter_room(Entering how);
// After Entering::rest, also with threads running: the root becomes the room's. False: there is none.
Result<bool> leave_files();

}  // namespace motet::sandbox
