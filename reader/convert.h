// A configuration in the other syntax, with what it puts into force: values are written as they are understood, and what one syntax
// says by leaving it out is written where the other needs it. Comments are not carried over.
#pragma once
#include <string>

#include "reader/document.h"

namespace motet::reader {

struct Converted {
    std::string text;
    std::vector<std::string> remarks;   // what has no counterpart, one line each
};

// `file`: absolute path of what is converted; beside it, or at Corosync's place, lies the key that it does not name.

// To motet.yaml. Keys that would be unknown there get the prefix x-.
Converted to_yaml(const Document& document, const std::string& file, bool keyfile_exists = false);
// To corosync.conf.
Converted to_corosync(const Document& document, const std::string& file);

}  // namespace motet::reader
