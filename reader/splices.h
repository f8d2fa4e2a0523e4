// How something is written into a text or taken out of it, in the manner of what stands around it. It goes by the outline
// that the parser has given, and does not know what a key means. Pure.
#pragma once
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reader/document.h"

namespace motet::reader {

// A setting if it has a value, else a section. An item of a YAML list has no name.
struct Entry {
    std::string name;
    std::optional<std::string> value;
    std::vector<Entry> entries;

    bool is_list() const { return !entries.empty() && entries[0].name.empty(); }
};

// Elements are named by their place in the outline, which stays that of the text before.
class Splices {
public:
    // A YAML value without quotes ends where the next lines let it, so a change behind it can change it. `careful` puts
    // those before a change, and new ones, into quotes.
    Splices(std::string_view text, const Document& document, bool careful);

    void set(std::size_t setting, const std::string& value);
    void add(std::size_t parent, const Entry& entry);
    void remove(std::size_t index);  // lines of comment inside it stay
    void add_comment(const std::string& comment);

    std::string result();

private:
    struct Splice {
        std::size_t begin = 0, end = 0;
        std::string text;
    };

    std::size_t line_begin(std::size_t at) const;
    std::size_t line_end(std::size_t at) const;
    std::size_t next_line(std::size_t at) const;
    bool begins_line(std::size_t at) const;
    bool ends_line(std::size_t at) const;
    std::size_t behind_comma(const Element& element) const;
    std::string indent_of(std::size_t at) const;
    std::string step(bool list) const;
    std::string comments_in(std::size_t begin, std::size_t end) const;

    std::string scalar(const std::string& value) const;
    std::string in_brackets(const Entry& entry) const;
    std::string in_lines(const Entry& entry, const std::string& indent, const Element* model) const;

    void replace_value(const Element& setting, const std::string& written);
    void insert_lines(std::size_t at, const std::string& lines);
    void add_first(std::size_t parent, const Entry& entry);
    void add_in_brackets(const Element& before, const Entry& entry);
    void cut(std::size_t begin, std::size_t end);
    void quote_value_before(std::size_t at);

    std::string_view text_;
    const std::vector<Element>& outline_;
    bool yaml_, json_ = false, careful_;
    std::string newline_ = "\n";
    std::vector<Splice> splices_;
};

}  // namespace motet::reader
