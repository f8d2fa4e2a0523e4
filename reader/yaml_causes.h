// Why a text is no YAML: the parser knows where it gave up, people need to know what they typed. Pure.
#pragma once
#include <string>
#include <string_view>

namespace motet::reader {

struct Cause {
    int line = 0, column = 0;  // from 1; 0: nothing known
    std::string text;          // what it is and what to do
};

// The nearest known cause at or before the line where the parser gave up.
Cause find_cause(std::string_view text, int line);

// Of "token:3000" or "-nodeid", where a blank is missing: what to write; "" if none is.
std::string missing_blank(std::string_view text);

}  // namespace motet::reader
