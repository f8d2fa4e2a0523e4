#include "tools/motetctl/config/file_edit.h"

#include <algorithm>

namespace motet::ctl {
namespace {

constexpr std::string_view kBlanks = " \t", kByteOrderMark = "\xef\xbb\xbf";

std::size_t indent_of(std::string_view line) { return std::min(line.find_first_not_of(kBlanks), line.size()); }

std::string_view trimmed(std::string_view text) {
    text.remove_prefix(indent_of(text));
    return text.substr(0, text.find_last_not_of(" \t\r") + 1);
}

bool says_nothing(std::string_view line) {
    line = trimmed(line);
    return line.empty() || line.starts_with('#') || line.starts_with("---") || line == "...";
}

bool is_item(std::string_view line) { return trimmed(line) == "-" || trimmed(line).starts_with("- "); }

std::string_view name_in(std::string_view line) {
    std::string_view name = trimmed(line.substr(0, line.find_first_of(":{")));
    if (name.size() > 2 && (name[0] == '"' || name[0] == '\'')) name = name.substr(1, name.size() - 2);
    return name;
}

// Where a comment behind a value of YAML begins, with its blanks.
std::size_t comment_in(std::string_view line) {
    const std::size_t at = line.find(" #");
    return at == std::string_view::npos ? line.size() : line.find_last_not_of(kBlanks, at) + 1;
}

}  // namespace

bool is_yaml(std::string_view text) {
    for (std::size_t end = 0; !text.empty(); text.remove_prefix(std::min(end + 1, text.size()))) {
        end = std::min(text.find('\n'), text.size());
        const std::string_view line = trimmed(text.substr(0, end));
        if (!says_nothing(line) && line.size() > 1 && line.ends_with('{') && line.find(':') == std::string_view::npos)
            return false;
    }
    return true;
}

FileEdit::FileEdit(std::string_view text)
    : yaml_(is_yaml(text)),
      mark_(text.starts_with(kByteOrderMark) ? kByteOrderMark : ""),
      line_end_(text.find("\r\n") == std::string_view::npos ? "\n" : "\r\n") {
    text.remove_prefix(mark_.size());
    for (std::size_t end = 0; !text.empty(); text.remove_prefix(std::min(end + 1, text.size()))) {
        end = std::min(text.find('\n'), text.size());
        lines_.emplace_back(text.substr(0, end > 0 && text[end - 1] == '\r' ? end - 1 : end));
    }
}

std::string FileEdit::text() const {
    std::string out = mark_;
    for (const std::string& line : lines_) out += line + line_end_;
    return out;
}

// A setting, or a section with all that is in it; comments behind its last line belong to what follows.
FileEdit::Range FileEdit::block(std::size_t first) const {
    Range range{first, first + 1};
    const std::string& head = lines_[first];
    int depth = head.find('{') == std::string::npos ? 0 : 1;
    for (std::size_t i = first + 1; i < lines_.size() && (yaml_ || depth > 0); ++i) {
        const std::string& line = lines_[i];
        if (says_nothing(line)) continue;
        const bool own_item = indent_of(line) == indent_of(head) && is_item(line) && !is_item(head);
        if (yaml_ && indent_of(line) <= indent_of(head) && !own_item) break;
        depth += line.find('{') != std::string::npos ? 1 : trimmed(line) == "}" ? -1 : 0;
        range.end = i + 1;
    }
    return range;
}

std::vector<FileEdit::Range> FileEdit::children(Range parent) const {
    std::vector<Range> out;
    for (std::size_t i = parent.first; i < parent.end;) {
        if (says_nothing(lines_[i]) || trimmed(lines_[i]) == "}")
            ++i;
        else
            i = out.emplace_back(block(i)).end;
    }
    return out;
}

// The last one, which is the one that counts in Corosync's syntax.
FileEdit::Range FileEdit::find(const std::vector<Range>& among, std::string_view name) const {
    const auto found =
        std::find_if(among.rbegin(), among.rend(), [&](Range r) { return name_in(lines_[r.first]) == name; });
    return found == among.rend() ? Range{} : *found;
}

FileEdit::Range FileEdit::section(std::string_view name) const {
    const Range found = find(children({0, lines_.size()}), name);
    if (found.empty()) return found;
    const std::string_view head = lines_[found.first];
    return !yaml_ || trimmed(head.substr(0, comment_in(head))).ends_with(':') ? found : Range{};
}

std::vector<FileEdit::Range> FileEdit::items() const {
    const Range list = section("nodelist");
    std::vector<Range> all = children({list.first + 1, list.end});
    std::erase_if(all, [&](Range r) { return yaml_ ? !is_item(lines_[r.first]) : name_in(lines_[r.first]) != "node"; });
    return all;
}

std::string FileEdit::indent_inside(Range range) const {
    const std::vector<Range> inside = children({range.first + 1, range.end});
    const std::string& model = lines_[inside.empty() ? range.first : inside[0].first];
    return model.substr(0, indent_of(model)) + (inside.empty() ? "  " : "");
}

bool FileEdit::set(std::string_view section_name, std::string_view key, std::string_view value) {
    const Range range = section(section_name);
    if (range.empty()) return false;
    std::string line = indent_inside(range).append(key).append(": ").append(value);
    const std::vector<Range> inside = children({range.first + 1, range.end});
    const Range old = find(inside, key);
    if (!old.empty() && yaml_) line += lines_[old.first].substr(comment_in(lines_[old.first]));
    const auto at = [&](std::size_t i) { return lines_.begin() + static_cast<std::ptrdiff_t>(i); };
    lines_.erase(at(old.first), at(old.end));
    lines_.insert(at(!old.empty() ? old.first : inside.empty() ? range.first + 1 : inside.back().end), line);
    return true;
}

bool FileEdit::erase(std::string_view section_name, std::string_view key) {
    if (section(section_name).empty()) return false;
    // Corosync's syntax lets a key and its section come more than once, and an earlier one would count then.
    std::vector<Range> found;
    for (const Range part : children({0, lines_.size()})) {
        if (name_in(lines_[part.first]) != section_name) continue;
        for (const Range setting : children({part.first + 1, part.end}))
            if (name_in(lines_[setting.first]) == key) found.push_back(setting);
    }
    for (auto old = found.rbegin(); old != found.rend(); ++old)
        lines_.erase(lines_.begin() + static_cast<std::ptrdiff_t>(old->first),
                     lines_.begin() + static_cast<std::ptrdiff_t>(old->end));
    return true;
}

bool FileEdit::add_node(const Settings& settings) {
    const std::vector<Range> all = items();
    if (all.empty()) return false;
    const Range last = all.back();
    const std::string outer = lines_[last.first].substr(0, indent_of(lines_[last.first]));
    std::vector<std::string> item;
    if (!yaml_) item.push_back(outer + "node {");
    for (const auto& [key, value] : settings) {
        const char* quote = yaml_ && key != "nodeid" && key != "quorum_votes" ? "\"" : "";
        std::string line = yaml_ ? outer + (item.empty() ? "- " : "  ") : indent_inside(last);
        item.push_back(line.append(key).append(": ").append(quote).append(value).append(quote));
    }
    if (!yaml_) item.push_back(outer + "}");
    lines_.insert(lines_.begin() + static_cast<std::ptrdiff_t>(last.end), item.begin(), item.end());
    return true;
}

bool FileEdit::remove_node(std::size_t position) {
    const std::vector<Range> all = items();
    if (position >= all.size()) return false;
    const auto first = lines_.begin() + static_cast<std::ptrdiff_t>(all[position].first);
    const auto end = lines_.begin() + static_cast<std::ptrdiff_t>(all[position].end);
    lines_.erase(std::remove_if(first, end, [](const std::string& line) { return !trimmed(line).starts_with('#'); }), end);
    return true;
}

void FileEdit::add_comment(std::string_view comment) { lines_.push_back("# " + std::string(comment)); }

}  // namespace motet::ctl
