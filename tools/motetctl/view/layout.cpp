#include "tools/motetctl/view/layout.h"

#include <algorithm>

namespace motet::ctl {
namespace {

constexpr std::size_t kGap = 2;

bool begins_character(char c) { return (c & 0xc0) != 0x80; }

std::size_t columns_of(std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(text, begins_character));
}

// The bytes of the first line. Only a word that is longer than the room is cut.
std::size_t end_of_line(std::string_view text, std::size_t room, bool& in_command) {
    std::size_t space = 0, space_in_command = 0, columns = 0, at = 0;
    for (; at < text.size(); ++at) {
        if (text[at] == ' ') (in_command ? space_in_command : space) = at;
        if (begins_character(text[at]) && ++columns > room) break;
        if (text[at] == '`') in_command = !in_command;
    }
    if (at == text.size()) return at;
    if (space != 0 || space_in_command != 0) in_command = space == 0;
    return space != 0 ? space : space_in_command != 0 ? space_in_command : at;
}

}  // namespace

std::string hanging(std::string label, std::string_view text) {
    const std::size_t indent = std::min(columns_of(label), kTerminalWidth / 2);
    if (columns_of(label) > indent) {
        label.erase(label.find_last_not_of(' ') + 1);
        return hanging("", label) + hanging("    ", text);
    }
    for (bool in_command = false;; label.append(indent, ' ')) {
        const std::size_t end = end_of_line(text, kTerminalWidth - indent, in_command);
        label.append(text.substr(0, end)).append("\n");
        text.remove_prefix(std::min(text.find_first_not_of(' ', end), text.size()));
        if (text.empty()) return label;
    }
}

std::string table_of(const std::vector<Row>& rows, std::size_t keys) {
    std::vector<std::size_t> widths(rows.front().size());
    for (const Row& row : rows)
        for (std::size_t i = 0; i < widths.size(); ++i) widths[i] = std::max(widths[i], columns_of(row.at(i)) + kGap);
    std::string out;
    for (std::size_t next = keys; next < widths.size();) {
        std::vector<std::size_t> shown;
        std::size_t used = 0;
        const auto show = [&](std::size_t column) { shown.push_back(column), used += widths[column]; };
        for (std::size_t key = 0; key < keys; ++key) show(key);
        do show(next++);
        while (next < widths.size() && used + widths[next] <= kTerminalWidth + kGap);
        if (!out.empty()) out += "\n";
        for (const Row& row : rows) {
            for (const std::size_t column : shown)
                out.append(row[column]).append(widths[column] - columns_of(row[column]), ' ');
            out.erase(out.find_last_not_of(' ') + 1).append("\n");
        }
    }
    return out;
}

}  // namespace motet::ctl
