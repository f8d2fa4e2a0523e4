// Runs Pacemaker's tools and reads their XML.
#pragma once
#include <string_view>

#include "tools/motetctl/programs.h"

namespace motet::ctl::pacemaker {

inline constexpr std::chrono::seconds kToolLimit{60};

// Pacemaker writes its XML in one way: a blank behind the name, double quotes, and ">" escaped in values.
inline std::vector<std::string_view> tags(std::string_view xml, const std::string& name) {
    std::vector<std::string_view> out;
    for (std::size_t at = 0; (at = xml.find("<" + name + " ", at)) != std::string_view::npos; ++at)
        out.push_back(xml.substr(at, xml.find('>', at) - at));
    return out;
}

inline std::string attribute(std::string_view tag, const std::string& name) {
    const std::size_t at = tag.find(" " + name + "=\"");
    if (at == std::string_view::npos) return "";
    tag.remove_prefix(at + name.size() + 3);
    return std::string(tag.substr(0, tag.find('"')));
}

// An attribute of the node on which an active resource runs.
inline std::string of_its_node(std::string_view xml, std::string_view tag, const std::string& name) {
    return attribute(xml.substr(static_cast<std::size_t>(tag.data() - xml.data()) + tag.size()), name);
}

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
    return done.status == 0 ? Result<std::string>(done.output) : Error{name + ": " + done.complaint()};
}

}  // namespace motet::ctl::pacemaker
