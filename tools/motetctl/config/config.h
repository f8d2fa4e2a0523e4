// motetctl config.
#pragma once
#include <string>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// Exit codes, as motetctl's: 0 done, 1 no answer or nothing there, 2 bad usage.
int run_config(const Invocation& invocation);

// Path of motet-config, which looks at files in its sandbox.
std::string reader_path();

// What "config explain" prints for `name`; `ok` false: nothing of this name, the text says what comes near.
struct Explained {
    std::string text;
    bool ok = true;
};
Explained explain_key(const std::string& name, bool json);

}  // namespace motet::ctl
