// motetctl migrate --check: looks at a node of Corosync and changes nothing. It also runs from an unpacked package.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_migrate(const Invocation& invocation);
// What the check says of the site's unit and logrotate, a line each. The package tells it to those who have run no check.
int run_site_notes(const Invocation& invocation);

}  // namespace motet::ctl
