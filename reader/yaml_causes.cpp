#include "reader/yaml_causes.h"

#include <algorithm>
#include <cctype>
#include <vector>

#include "libs/base/format.h"
#include "libs/config/secrets.h"
#include "reader/text.h"

namespace motet::reader {
namespace {

bool is_name(std::string_view word) {
    return !word.empty() && std::all_of(word.begin(), word.end(), [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
    });
}

// Messages reach the log. A line without a colon may be the rest of a key that was wrapped.
std::string shown(std::string_view line) {
    constexpr std::size_t kShownMax = 40;  // bytes
    return std::string(config::may_hold_key(line) || line.find(':') == line.npos ? config::kLeftOut
                                                                                 : line.substr(0, kShownMax));
}

std::string_view without_comment(std::string_view line) {
    const std::size_t hash = line.starts_with('#') ? 0 : line.find(" #");
    return line.substr(0, hash);
}

// What may stand far in front of the place where the parser gives up, and what is only a cause beside it.
Cause cause_in(std::string_view line, int number, bool near) {
    const auto at = [number](std::size_t column, std::string text) {
        return Cause{number, static_cast<int>(column) + 1, std::move(text)};
    };
    const std::size_t first = std::min(line.find_first_not_of(" \t"), line.size());
    if (const std::size_t tab = line.substr(0, first).find('\t');
        tab != line.npos && first < line.size() && line[first] != '#')
        return at(tab, "indented with a tab; use blanks");
    const std::string_view code = without_comment(line);
    if (!near) return {};
    if (is_fence(code)) return at(first, "this line came along when the text was copied; remove it");
    if (const auto odd = find_odd(code)) return at(odd->at, odd->what + "; replace it");
    if (const std::string glued = missing_blank(trimmed(code)); !glued.empty()) return at(first, glued);
    if (trimmed(code).ends_with('{') && code.find(':') == code.npos)
        return at(first, "a section of Corosync's syntax; write a colon and indent its keys below it");
    return {};
}

// Where the list item and the name of a line begin; both the same without a dash.
struct Columns {
    std::size_t item = 0, name = 0;
    bool blank = true;
};

Columns columns_of(std::string_view line) {
    line = without_comment(line);
    const std::size_t item = line.find_first_not_of(" \t\r");
    if (item == line.npos) return {};
    std::size_t name = item;
    while (line.substr(name).starts_with("- ")) name = std::min(line.find_first_not_of(' ', name + 1), line.size());
    return {item, name, false};
}

// A name that does not stand below those that it belongs to.
std::string misplaced(const std::vector<std::string_view>& lines, std::size_t index) {
    const Columns own = columns_of(lines[index]);
    if (own.blank || without_comment(lines[index]).find(':') == std::string_view::npos) return "";
    std::string_view first_below;  // of the section that the line is in
    for (std::size_t i = index; i > 0; --i) {
        const Columns above = columns_of(lines[i - 1]);
        if (above.blank) continue;
        if (above.item == own.item || above.name == own.item) return "";
        std::string_view text = trimmed(without_comment(lines[i - 1]));
        if (own.item == own.name) text.remove_prefix(std::min(above.name - above.item, text.size()));
        if (above.item > own.item) {
            first_below = text;
            continue;
        }
        if (text.ends_with(':') && above.name < own.item) {
            if (first_below.empty()) return "";
            text = first_below;
        }
        return formatted("stands in another column than the lines it belongs to; begin it below \"{}\"", shown(text));
    }
    return "";
}

}  // namespace

Cause find_cause(std::string_view text, int line) {
    std::vector<std::string_view> lines;
    while (!text.empty() && lines.size() < static_cast<std::size_t>(std::max(line, 0))) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        lines.push_back(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    constexpr std::size_t kNear = 3;  // lines
    for (std::size_t i = lines.size(); i > 0; --i)
        if (Cause cause = cause_in(lines[i - 1], static_cast<int>(i), lines.size() - i < kNear); cause.line > 0)
            return cause;
    for (std::size_t i = lines.size(), end = i - std::min(i, kNear); i > end; --i)
        if (std::string text_of = misplaced(lines, i - 1); !text_of.empty())
            return {static_cast<int>(i), static_cast<int>(columns_of(lines[i - 1]).item) + 1, std::move(text_of)};
    return {};
}

std::string missing_blank(std::string_view text) {
    text = text.substr(0, text.find('\n'));
    if (text.size() > 1 && text[0] == '-' && std::isalpha(static_cast<unsigned char>(text[1])) != 0 &&
        text.find(':') != text.npos)
        return formatted("a blank is missing behind the dash; write \"- {}\"", shown(text.substr(1)));
    if (text.starts_with("- ")) text.remove_prefix(2);
    const std::size_t colon = text.find(':');
    if (colon == text.npos || colon + 1 >= text.size() || text[colon + 1] == ' ' || !is_name(text.substr(0, colon)))
        return "";
    // The parser joins such lines with blanks: the value ends where the next name begins.
    std::string_view value = text.substr(colon + 1);
    if (const std::size_t next = value.find(':'); next != value.npos) value = value.substr(0, value.rfind(' ', next));
    return formatted("a blank is missing behind the colon; write \"{}: {}\"", text.substr(0, colon),
                     config::may_hold_key(text) ? config::kLeftOut : value.substr(0, 40));
}

}  // namespace motet::reader
