// Where a node keeps its state when the configuration names a directory.
#pragma once
#include <string>

namespace motet::supervisor {

// `named`, or `usual` if that cannot be written. State that lies in `usual` is the latest and is moved, because
// ring numbers, incarnations and tracked votes must never go back.
std::string settle_state_dir(const std::string& named, const std::string& usual);

}  // namespace motet::supervisor
