// What both syntaxes come down to before anybody asks what a key means: settings in their sections, with places.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "reader/problems.h"

namespace motet::reader {

// Where a setting, a section, a list or one of its items stands, in bytes of the Plain text.
struct Element {
    enum class Kind : std::uint8_t {
        value,
        nothing,     // YAML: a name alone
        lines,       // a section or list with an entry on each line
        brackets,    // YAML: {a: 1, b: 2} or [a, b]
        pair,        // YAML: the item in [a: 1]
    };
    Kind kind = Kind::lines;
    bool list = false;
    std::string path;                   // of a section or list, as in the schema; YAML's list of nodes is "nodelist"
    std::size_t begin = 0;              // of its name or dash
    std::size_t inside = 0, end = 0;    // of its value
    std::optional<std::size_t> comma;   // behind it, in brackets
    std::size_t parent = 0;
    std::vector<std::size_t> children;
    std::string name, value;
};

struct Setting {
    std::string name, value;
    Place at;             // of the name
    std::size_t element = 0;
};

// One occurrence of a section; "" is the top of the file.
struct Part {
    std::string path;     // as in the schema: "totem", "nodelist.node"
    std::size_t parent = 0;   // index of the part it stands in
    Place at;
    std::vector<Setting> settings;
    std::size_t element = 0;
};

struct Document {
    std::vector<Part> parts;   // in the order of the file; parts[0] is the top
    std::vector<Element> outline;   // likewise; to be relied on only where the parser has found no fault
    bool yaml = true;
};

inline constexpr std::size_t kFileMax = 1u << 20;       // bytes
inline constexpr std::size_t kDepthMax = 16;            // sections inside sections
inline constexpr std::size_t kSettingsMax = 20'000;     // keys of one file

// A text as the parsers get it, and what was taken off it.
struct Plain {
    explicit Plain(std::string saved);
    std::string as_saved() const;

    std::string text;
    std::string mark;       // of the byte order
    bool lone_cr = false;   // the line ends of old Macintoshes, which are \n in `text`
};

enum class Syntax { yaml, corosync };
// By the Plain text: sections in braces are Corosync's syntax, headings with a colon YAML. `otherwise` where it shows neither.
Syntax syntax_of(const std::string& text, Syntax otherwise);

// In the syntax that the text shows. Without a single part if nothing could be made of it.
Document parse(const std::string& file, std::string text, Syntax otherwise, Problems& problems);

// The two parsers; their text is UTF-8 as far as it is not Corosync's, has \n as line ends and no byte-order mark.
Document parse_yaml(const std::string& file, const std::string& text, Problems& problems);
Document parse_corosync(const std::string& file, const std::string& text, Problems& problems);

}  // namespace motet::reader
