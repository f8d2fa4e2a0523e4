// motetctl explain: a section of the manual's page about Health. The page is built in, as a machine may lack the manual.
#pragma once
#include <string>
#include <string_view>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

extern const char* const kHealthPage;
extern const char* const kHealthPageFolder;  // where it is installed

// As plain text, with links as paths. Empty if there is no such section.
std::string explanation(std::string_view name);
int run_explain(const Invocation& invocation);

}  // namespace motet::ctl
