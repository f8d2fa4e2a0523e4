// A file in the other syntax with all that stands beside it, checked against what the old one puts into force. Pure.
#pragma once
#include <string>
#include <vector>

#include "reader/compile.h"

namespace motet::reader {

// `path` is the absolute one of the main file. `access_there` are the files of the uidgid.d that will stand beside the
// result. What cannot be carried over is an error in `problems`, and the text is complete only if there is none.
std::string in_other_syntax(const Input& input, const std::string& path, const std::vector<Source>& access_there,
                            Names& names, Problems& problems);

}  // namespace motet::reader
