// The one shape of a document that both syntaxes can hold and read alike.
#pragma once
#include <string>
#include <vector>

#include "reader/document.h"

namespace motet::reader {

// Puts the same into force as `document`. Each section stands once and inside the one that its path names, nodes at the
// top; each link and subsystem is one item; no name stands twice in a part. What has no place in that is left out, with a
// line in `remarks`.
Document canonical(const Document& document, std::vector<std::string>& remarks);

// What stands before the names of its settings in a snapshot: "totem.interface.1.". Items that are known by their place in
// a list get the path of the list.
std::string prefix_of(const Part& written);

}  // namespace motet::reader
