// Lines and tables for a terminal of 80 columns.
#pragma once
#include <string>
#include <string_view>
#include <vector>

namespace motet::ctl {

inline constexpr std::size_t kTerminalWidth = 80;

// The text follows the label, and further lines begin below its first word. A command between backquotes stays on one line
// if it fits there, so that nobody pastes half of it.
std::string hanging(std::string label, std::string_view text);

using Row = std::vector<std::string>;
// The first row has the headings. Columns that do not fit go into a further table, which repeats the first `keys` columns.
std::string table_of(const std::vector<Row>& rows, std::size_t keys);

}  // namespace motet::ctl
