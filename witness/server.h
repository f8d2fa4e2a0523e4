// The process of a witness: one socket, and a voter for each cluster. It sends nothing but answers.
#pragma once
#include "witness/directory.h"

namespace motet::witness {

// Confines the process and serves until a signal ends it. `address`: numeric; empty: all.
Error serve(const Directory& directory, const std::string& address, std::uint16_t port);

}  // namespace motet::witness
