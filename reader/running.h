// What motet-config works out for the supervisor of a node. Pure.
#pragma once
#include <string>
#include <vector>

#include "libs/config/report.h"
#include "libs/config/snapshot.h"

namespace motet::reader {

// `running`: null at a start. The local node and the warnings are left to the caller.
config::Report report_on(const config::Snapshot* running, const config::Snapshot& fresh);

// `messages`: bodies of control::Type::change, each behind its u32 length. The worker that serves cmap has checked them,
// but its word is not taken for it. What is refused gets a line in `errors`.
config::Snapshot with_client_changes(config::Snapshot running, ByteView messages, std::vector<std::string>& errors);

}  // namespace motet::reader
