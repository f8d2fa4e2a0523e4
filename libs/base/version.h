// Which build this is.
#pragma once

namespace motet {

// As etc/packaging/version prints it. The definition is generated, in a library of its own (libversion.la).
const char* version();

// The release whose protocols, libraries and tools Motet answers to; pcs and crmsh decide by it what a node can do.
inline constexpr const char* kCorosyncVersion = "3.2.0";

}  // namespace motet
