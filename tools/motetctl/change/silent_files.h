// A file that names no cipher is encrypted if its key exists at a start, whatever the ring does. Pure.
#pragma once
#include <optional>
#include <string>

#include "tools/motetctl/change/plan.h"

namespace motet::change {

// Why the command must wait until the files name their cipher; nothing if every start would do as the ring does.
std::optional<std::string> against_silent_files(const Survey& survey, const Request& request);

}  // namespace motet::change
