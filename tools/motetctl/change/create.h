// motetctl create: configuration and key of a new cluster.
#pragma once
#include "libs/config/new_cluster.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// Exit codes as motetctl's.
int run_create(const Invocation& invocation);

// A word such as NAME=ADDRESS; a name alone is looked up.
Result<config::NewNode> node_with_address(const std::string& word);

}  // namespace motet::ctl
