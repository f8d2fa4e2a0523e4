// What the agent asks of the cfg service of its node.
#pragma once
#include <string>

#include "libs/base/result.h"
#include "libs/config/link_table.h"

namespace motet::ctl {

// `untried`: links change without their trial.
Status reload_ring(const std::string& runtime_dir, bool untried);

// Every member has to be asked at the same time. `digest`: of the file on the disk, if that has these links.
// Returns why this node would not reach another member, or nothing. An error: it could not be tried.
Result<std::string> try_links(const std::string& runtime_dir, const config::LinkTable& links, const std::string& digest);

}  // namespace motet::ctl
