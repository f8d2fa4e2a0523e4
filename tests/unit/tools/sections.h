// Answers of the daemon as tests write them.
#pragma once
#include <string>

#include "tools/motetctl/request.h"

namespace motet::ctl {

inline std::string section_text(const std::string& name, const std::string& body, int age_ms = 100) {
    return "section " + name + " " + std::to_string(body.size()) + " " + std::to_string(age_ms) + "\n" + body + "\n";
}

}  // namespace motet::ctl
