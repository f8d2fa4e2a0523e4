// Reads the files of systemd and logrotate that bear on the engine. The files count and not what systemd has loaded,
// because the installation makes it load them again.
#pragma once
#include "tools/motetctl/migrate/site_files.h"

namespace motet::migrate {

Site this_site();

}  // namespace motet::migrate
