// Changes the text of a configuration, in either syntax, at the places that its parser reports. Pure.
#pragma once
#include <string>

#include "libs/base/result.h"
#include "libs/config/edits.h"

namespace motet::reader {

// The text has to parse; it need not pass the checks. The result has been parsed again and has the settings that were asked
// for and no others. `file` is the name of the text, for messages and where it shows no syntax. The error is one line.
Result<std::string> edit(const std::string& file, const std::string& text, const config::Edits& edits);

}  // namespace motet::reader
