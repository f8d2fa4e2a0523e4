// What each syntax says by leaving it out: encryption, and where the cluster's key is. Pure.
#pragma once
#include <string>

#include "libs/config/snapshot.h"
#include "reader/document.h"

namespace motet::reader {

// Whether it is for knet, and names neither cipher nor hash nor secauth.
bool is_silent(const config::Snapshot& snapshot);

// The key file whose existence decides, should the file be silent. Empty for YAML.
std::string deciding_keyfile(const Document& document);

// In motet.yaml encryption is the default, and whoever does not want it says so. A silent file in Corosync's syntax is
// encrypted if it `has_key`.
void set_encryption_defaults(config::Snapshot& snapshot, bool yaml, bool has_key);

// Of a configuration that names none.
std::string default_keyfile(const std::string& file, bool yaml);

}  // namespace motet::reader
