// A configuration as it may be shown to others. It holds no part of the cluster's key, however the file is damaged, since
// nothing is copied but what the parser takes for a setting that Motet defines, and the names of others. Pure.
#pragma once
#include <string>
#include <vector>

namespace motet::reader {

struct Censored {
    std::string text;                  // line for line, so that messages about the file still fit
    std::vector<std::string> secrets;  // what was left out and may be a key or a piece of one
};

Censored censor(const std::string& file, const std::string& text);

}  // namespace motet::reader
