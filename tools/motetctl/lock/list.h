// motetctl lock --list: who holds each lock, and who waits for it.
#pragma once
#include "tools/motetctl/lock/links.h"

namespace motet::ctl::lock {

cs_error_t print_locks(bool json, Duration patience);

}  // namespace motet::ctl::lock
