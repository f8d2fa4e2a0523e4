// What this node states about its configuration when it meets others.
#pragma once
#include "libs/config/snapshot.h"
#include "workers/quorum/core/files.h"

namespace motet::quorum {

// Files that mean the same give the same terms, whatever their syntax, their order, and the defaults that they spell out.
wire::Terms terms_of(const config::Snapshot& in_force);
OwnFile own_file(const config::Snapshot& in_force);

}  // namespace motet::quorum
