#include "reader/splices.h"

#include <algorithm>

#include "libs/base/format.h"
#include "reader/text.h"

namespace motet::reader {

using Kind = Element::Kind;

Splices::Splices(std::string_view text, const Document& document, bool careful)
    : text_(text), outline_(document.outline), yaml_(document.yaml), careful_(careful && document.yaml) {
    const Element& top = outline_[0];
    json_ = top.kind == Kind::brackets && !top.children.empty() && text_[outline_[top.children[0]].begin] == '"';
    if (text_.substr(0, next_line(0)).ends_with("\r\n")) newline_ = "\r\n";
}

std::size_t Splices::line_begin(std::size_t at) const { return text_.substr(0, at).rfind('\n') + 1; }

std::size_t Splices::next_line(std::size_t at) const { return std::min(text_.find('\n', at), text_.size() - 1) + 1; }

std::size_t Splices::line_end(std::size_t at) const {
    const std::string_view rest = text_.substr(at, next_line(at) - at);
    return at + rest.size() - (rest.ends_with("\r\n") ? 2 : rest.ends_with('\n') ? 1 : 0);
}

bool Splices::begins_line(std::size_t at) const { return trimmed(text_.substr(0, at).substr(line_begin(at))).empty(); }

bool Splices::ends_line(std::size_t at) const {
    const std::string_view rest = trimmed(text_.substr(at, line_end(at) - at));
    return rest.empty() || rest[0] == '#';
}

// Its end if its comma is on another line, or if it has none.
std::size_t Splices::behind_comma(const Element& element) const {
    return element.comma && *element.comma < line_end(element.end) ? *element.comma + 1 : element.end;
}

// What brings a new line to the same column. No-break spaces, which Corosync's syntax bears, are not passed on.
std::string Splices::indent_of(std::size_t at) const {
    const std::size_t begin = line_begin(at);
    const std::size_t end = yaml_ ? at : std::min(text_.find_first_not_of(" \t\xc2\xa0", begin), text_.size());
    std::string indent;
    for (const char c : text_.substr(begin, end - begin))
        if (c != '\xc2') indent += c == '\t' ? '\t' : ' ';
    return indent;
}

// By how much the file indents the entries of a section, or the dashes of a list.
std::string Splices::step(bool list) const {
    for (const Element& element : outline_) {
        if (element.kind != Kind::lines || element.list != list || element.path.empty() || element.children.empty())
            continue;
        const std::string outer = indent_of(element.begin), inner = indent_of(outline_[element.children[0]].begin);
        if (inner.starts_with(outer)) return inner.substr(outer.size());
    }
    return list ? step(false) : yaml_ ? "  " : "\t";
}

// The whole lines of comment between two places.
std::string Splices::comments_in(std::size_t begin, std::size_t end) const {
    std::string out;
    for (std::size_t at = next_line(begin); at < end && next_line(at) <= end; at = next_line(at)) {
        const std::string_view line = text_.substr(at, next_line(at) - at);
        const auto has_it = [at](const Element& e) { return e.kind == Kind::value && e.inside < at && at < e.end; };
        if (trimmed(line).starts_with('#') && std::ranges::none_of(outline_, has_it)) out += line;
    }
    return out;
}

std::string Splices::scalar(const std::string& value) const {
    if (!yaml_) return value;
    const bool number = value == "0" || (value.find_first_not_of("0123456789") == value.npos && !value.starts_with('0'));
    return careful_ || (json_ && !number) ? yaml_quoted(value) : yaml_scalar(value);
}

std::string Splices::in_brackets(const Entry& entry) const {
    const std::string name = entry.name.empty() ? "" : (json_ ? yaml_quoted(entry.name) : yaml_scalar(entry.name)) + ": ";
    if (entry.value) return name + scalar(*entry.value);
    std::string inside;
    for (const Entry& inner : entry.entries) inside += (inside.empty() ? "" : ", ") + in_brackets(inner);
    return name + (entry.is_list() ? "[" + inside + "]" : "{" + inside + "}");
}

// `model`: the entry before it, if there is one.
std::string Splices::in_lines(const Entry& entry, const std::string& indent, const Element* model) const {
    const std::string head = indent + (yaml_ ? yaml_scalar(entry.name) : entry.name);
    if (entry.value) return formatted("{}: {}{}", head, scalar(*entry.value), newline_);
    const bool item = entry.name.empty();
    if (item && (entry.entries.empty() || (model != nullptr && model->kind == Kind::brackets)))
        return formatted("{}- {}{}", indent, in_brackets(entry), newline_);

    std::string deeper = indent + (item ? "  " : step(entry.is_list()));
    if (model != nullptr && (item || !yaml_) && !model->children.empty())
        deeper = indent_of(outline_[model->children[0]].begin);
    if (item) deeper.resize(std::max(deeper.size(), indent.size() + 2), ' ');
    std::string inside;
    for (const Entry& inner : entry.entries) inside += in_lines(inner, deeper, nullptr);
    if (item) return inside.replace(indent.size(), 1, "-");
    return yaml_ ? head + ":" + newline_ + inside : head + " {" + newline_ + inside + indent + "}" + newline_;
}

void Splices::replace_value(const Element& setting, const std::string& written) {
    const std::size_t header_end = line_end(setting.inside);
    const bool block = yaml_ && (text_[setting.inside] == '|' || text_[setting.inside] == '>') && header_end < setting.end;
    if (!block) return splices_.push_back({setting.inside, setting.end, written});
    // A comment may stand behind the mark.
    splices_.push_back({setting.inside, text_.find_first_not_of("+-0123456789", setting.inside + 1), written});
    splices_.push_back({header_end, line_end(setting.end), ""});
}

void Splices::set(std::size_t setting, const std::string& value) {
    const Element& old = outline_[setting];
    if (old.kind != Kind::value) return;  // of an unknown key; the result shows that it was not set
    const bool quoted = yaml_ && (text_[old.inside] == '"' || text_[old.inside] == '\'');
    replace_value(old, (old.inside == old.end ? " " : "") + (quoted ? yaml_quoted(value) : scalar(value)));
}

// `at`: the beginning of a line, or the end of the text.
void Splices::insert_lines(std::size_t at, const std::string& lines) {
    quote_value_before(at);
    splices_.push_back({at, at, (line_begin(at) == at ? "" : newline_) + lines});
}

void Splices::add(std::size_t parent, const Entry& entry) {
    const Element& section = outline_[parent];
    if (section.children.empty()) return add_first(parent, entry);
    // A setting joins the settings, in front of the sections that follow them.
    const auto found = std::find_if(section.children.rbegin(), section.children.rend(),
                                    [&](std::size_t child) { return entry.value && outline_[child].kind == Kind::value; });
    const Element& before = outline_[found == section.children.rend() ? section.children.back() : *found];
    if (section.kind == Kind::brackets) return add_in_brackets(before, entry);
    if (section.kind == Kind::pair) {
        splices_.push_back({section.inside, section.inside, "{"});
        return splices_.push_back({section.end, section.end, ", " + in_brackets(entry) + "}"});
    }
    const std::string indent = indent_of(before.begin);
    std::size_t at = next_line(before.end);
    // Comments that are indented further belong to the entry before.
    for (; at < text_.size(); at = next_line(at)) {
        const std::size_t first = text_.find_first_not_of(" \t", at);
        if (first == text_.npos || text_[first] != '#' || first - at <= indent.size()) break;
    }
    insert_lines(at, in_lines(entry, indent, &before));
}

void Splices::add_first(std::size_t parent, const Entry& entry) {
    const Element& section = outline_[parent];
    if (section.kind == Kind::brackets)
        return splices_.push_back({section.inside + 1, section.inside + 1, in_brackets(entry)});
    if (parent == 0) return insert_lines(text_.size(), in_lines(entry, "", nullptr));
    const std::string indent = indent_of(section.begin);
    if (!yaml_) return insert_lines(line_begin(section.end), in_lines(entry, indent + step(false), nullptr));

    const bool in_flow = outline_[section.parent].kind != Kind::lines;
    std::string written;
    if (text_[section.inside - 1] != ':') written = !in_flow && text_[section.begin] == '?' ? newline_ + indent + ":" : ":";
    if (in_flow) written += " " + in_brackets({"", std::nullopt, {entry}});
    splices_.push_back({section.inside, section.end, written + comments_in(section.inside, section.end)});
    if (!in_flow) insert_lines(next_line(section.end), in_lines(entry, indent + step(section.list), nullptr));
}

void Splices::add_in_brackets(const Element& before, const Entry& entry) {
    const std::size_t end = behind_comma(before);
    if (!begins_line(before.begin) || !ends_line(end)) {
        quote_value_before(before.end);
        return splices_.push_back({before.end, before.end, ", " + in_brackets(entry)});
    }
    const bool has_comma = end != before.end;
    insert_lines(next_line(end), indent_of(before.begin) + in_brackets(entry) + (has_comma ? "," : "") + newline_);
    if (!has_comma) splices_.push_back({end, end, ","});
}

// Out of the middle of a line.
void Splices::cut(std::size_t begin, std::size_t end) {
    const std::string comments = comments_in(begin, end);
    splices_.push_back({begin, end, comments.empty() ? "" : newline_ + comments + indent_of(end)});
}

void Splices::remove(std::size_t index) {
    const Element &element = outline_[index], &parent = outline_[element.parent];
    const auto self = std::ranges::find(parent.children, index);
    const bool first = self == parent.children.begin(), last = self + 1 == parent.children.end();
    const std::size_t end = behind_comma(element);
    quote_value_before(element.begin);
    if (yaml_ && first && last && parent.kind != Kind::brackets) {
        splices_.push_back({element.begin, element.begin, "{}"});
        return cut(element.begin, end);
    }
    // One comma goes with it: its own, or that before the last entry.
    const std::optional<std::size_t> comma = element.comma || first ? element.comma : outline_[*(self - 1)].comma;
    if (comma && *comma + 1 != end) splices_.push_back({*comma, *comma + 1, ""});

    if (begins_line(element.begin) && ends_line(end))
        splices_.push_back({line_begin(element.begin), next_line(end), comments_in(element.begin, end)});
    else if (parent.kind == Kind::lines && !last)
        cut(element.begin, outline_[*(self + 1)].begin);  // the next one moves up behind the dash
    else if (last || ends_line(end))
        cut(text_.find_last_not_of(' ', element.begin - 1) + 1, end);
    else
        cut(element.begin, text_.find_first_not_of(' ', end));
}

void Splices::add_comment(const std::string& comment) {
    insert_lines(text_.size(), formatted("# {}{}", comment, newline_));
}

void Splices::quote_value_before(std::size_t at) {
    if (!careful_) return;
    const auto before = std::find_if(outline_.rbegin(), outline_.rend(), [at](const Element& element) {
        return element.kind == Kind::value && element.end <= at;
    });
    if (before == outline_.rend() || text_[before->inside] == '"' || text_[before->inside] == '\'') return;
    if (std::ranges::find(splices_, before->inside, &Splice::begin) == splices_.end())
        replace_value(*before, yaml_quoted(before->value));
}

std::string Splices::result() {
    std::ranges::stable_sort(splices_, {}, &Splice::begin);
    std::string out;
    std::size_t at = 0;
    for (const Splice& splice : splices_) {
        if (splice.begin > at) out += text_.substr(at, splice.begin - at);
        out += splice.text;
        at = std::max(at, splice.end);
    }
    return out.append(text_.substr(at));
}

}  // namespace motet::reader
