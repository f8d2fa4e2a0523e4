// Which values of cmap are Motet's own. Pure.
#pragma once
#include <string_view>

namespace motet::config {

// Whether Motet says what the value of this key means. That of any other key, and a command that a site has configured, may
// be a password, and goes into no log or report.
bool defines(std::string_view flat);

}  // namespace motet::config
