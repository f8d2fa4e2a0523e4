// What motetctl asks about a text that it holds. The text comes on standard input, because it may hold the cluster's key.
#pragma once
#include <string>

#include "libs/base/result.h"

namespace motet::reader {

// From the name of the file and the standard input to the standard output.
using Request = Result<std::string> (*)(const std::string& file, const std::string& input);

Result<std::string> answer_edit(const std::string& file, const std::string& input);
// The secrets, one a line; an empty line; the censored text.
Result<std::string> answer_censor(const std::string& file, const std::string& input);

// The process stays in the sandbox.
Result<std::string> in_sandbox(Request request, const std::string& file);

}  // namespace motet::reader
