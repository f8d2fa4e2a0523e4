// Runs Pacemaker's tools and reads their XML.
#pragma once
#include <string_view>

#include "libs/base/format.h"
#include "tools/motetctl/pacemaker_xml.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl::pacemaker {

inline constexpr std::chrono::seconds kToolLimit{60};

// "20", "20s", "2min" or "500ms".
inline unsigned seconds_in(const std::string& time) {
    char* end = nullptr;
    const auto number = static_cast<unsigned>(std::strtoul(time.c_str(), &end, 10));
    const std::string_view unit = end;
    return unit.starts_with("ms") ? number / 1000 : unit.starts_with('m') ? number * 60 : number;
}

inline Result<std::string> tool(std::vector<std::string> words, std::chrono::seconds limit = kToolLimit) {
    const std::string name = words[0];
    words[0] = "/usr/sbin/" + name;
    const Outcome done = run_one({words}, limit);
    return done.status == 0 ? Result<std::string>(done.output) : Error{formatted("{}: {}", name, done.complaint())};
}

template <class Document>
Result<Document> read_output(Result<Document> (*read)(std::string_view), const std::vector<std::string>& words,
                             std::chrono::seconds limit = kToolLimit) {
    const Result<std::string> xml = tool(words, limit);
    if (!xml) return xml.error();
    Result<Document> document = read(*xml);
    if (!document) return Error{formatted("{}: its answer cannot be read, as {}", words[0], document.error().text)};
    return document;
}

}  // namespace motet::ctl::pacemaker
