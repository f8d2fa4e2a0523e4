// What each syntax says by leaving it out: encryption, and where the cluster's key is. Pure.
#pragma once
#include <string>

#include "libs/config/snapshot.h"

namespace motet::reader {

// In motet.yaml encryption is the default, and whoever does not want it says so; in Corosync's syntax it is the other way
// round.
void set_encryption_defaults(config::Snapshot& snapshot, bool yaml);

// Of a configuration that names none.
std::string default_keyfile(const std::string& file, bool yaml);

}  // namespace motet::reader
