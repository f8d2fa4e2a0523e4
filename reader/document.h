// What both syntaxes come down to before anybody asks what a key means: settings in their sections, with places.
#pragma once
#include <string>
#include <vector>

#include "reader/problems.h"

namespace motet::reader {

struct Setting {
    std::string name, value;
    Place at;             // of the name
};

// One occurrence of a section; "" is the top of the file.
struct Part {
    std::string path;     // as in the schema: "totem", "nodelist.node"
    std::size_t parent = 0;   // index of the part it stands in
    Place at;
    std::vector<Setting> settings;
};

struct Document {
    std::vector<Part> parts;   // in the order of the file; parts[0] is the top
    bool yaml = true;
};

inline constexpr std::size_t kFileMax = 1u << 20;       // bytes
inline constexpr std::size_t kDepthMax = 16;            // sections inside sections
inline constexpr std::size_t kSettingsMax = 20'000;     // keys of one file

enum class Syntax { yaml, corosync };
// By the text: sections in braces are Corosync's syntax, headings with a colon YAML. `otherwise` where it shows neither.
Syntax syntax_of(const std::string& text, Syntax otherwise);

// In the syntax that the text shows. Without a single part if nothing could be made of it.
Document parse(const std::string& file, std::string text, Syntax otherwise, Problems& problems);

// The two parsers; their text is UTF-8 as far as it is not Corosync's, has \n as line ends and no byte-order mark.
Document parse_yaml(const std::string& file, const std::string& text, Problems& problems);
Document parse_corosync(const std::string& file, const std::string& text, Problems& problems);

}  // namespace motet::reader
