// Which build this is.
#pragma once

namespace motet {

// As etc/packaging/version prints it. The definition is generated, in a library of its own (libversion.la).
const char* version();

}  // namespace motet
