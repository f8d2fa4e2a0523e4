// Corosync's own syntax: sections in braces, "key: value" lines, comment lines.
#include <algorithm>
#include <string_view>

#include "libs/base/format.h"
#include "libs/config/schema.h"
#include "reader/document.h"
#include "reader/text.h"

namespace motet::reader {
namespace {

constexpr std::size_t kLineMax = 510;   // bytes

class CorosyncParser {
public:
    CorosyncParser(const std::string& file, const std::string& text, Document& out, Problems& problems)
        : file_(file), text_(text), out_(out), problems_(problems) {
        out_.outline.emplace_back().end = text.size();
        out_.parts.push_back({"", 0, {file, 1, 1}, {}});
        open_.push_back(0);
    }

    // False when nothing after this line could be understood.
    bool line(std::string_view raw, int number) {
        if (raw.size() > kLineMax)
            return fail(number, 1, formatted("Line too long: {} bytes, at most {}; shorten it", raw.size(), kLineMax));
        const std::string_view text = trimmed(raw);
        if (text.empty() || text[0] == '#') return true;
        const int column = static_cast<int>(text.data() - raw.data()) + 1;
        const std::size_t brace = text.find('{');
        const std::size_t colon = text.find(':');
        // In this order Corosync looks for them too: a { in a value is taken for a section.
        if (brace != text.npos) return open(text, brace, number, column);
        if (colon != text.npos) return setting(text, colon, number, column);
        if (text.find('}') != text.npos) return close(text, number, column);
        return fail(number, column, "Line is not opening or closing section or key value; " + remedy(text));
    }

    void end(int last_line) {
        if (open_.size() == 1) return;
        const Part& part = out_.parts[open_.back()];
        fail(last_line, 1,
             formatted("Missing closing brace of the section \"{}\" opened in line {}; add }}", part.path, part.at.line));
    }

private:
    bool fail(int number, int column, std::string text) {
        problems_.fail({file_, number, column}, "", std::move(text));
        return false;
    }

    std::size_t offset(std::string_view piece) const { return static_cast<std::size_t>(piece.data() - text_.data()); }

    // In the section that is open.
    std::size_t add_element(Element::Kind kind, const std::string& name, std::string_view line, std::string_view value) {
        const std::size_t index = out_.outline.size(), parent = out_.parts[open_.back()].element;
        Element& element = out_.outline.emplace_back();
        element.kind = kind;
        element.name = name;
        element.begin = offset(line);
        element.inside = offset(value);
        element.end = element.inside + value.size();
        element.parent = parent;
        out_.outline[parent].children.push_back(index);
        return index;
    }

    static std::string remedy(std::string_view text) {
        if (is_fence(text)) return "it came along when the text was copied, remove it";
        if (const auto odd = find_odd(text)) return formatted("it has {}, remove that", odd->what);
        return "write \"key: value\", \"section {\" or \"}\"";
    }

    // A name with an invisible character looks right. To ignore it could switch quorum off, and to refuse it would keep a node down.
    std::string meant(std::string_view name, int number, int column) {
        const auto odd = find_odd(name);
        if (!odd) return std::string(name);
        std::string plain(name);
        std::erase_if(plain, [](unsigned char c) { return c < ' ' || c > '~'; });
        plain = std::string(trimmed(plain));
        if (plain.empty()) plain = "_";
        problems_.warn({file_, number, column + static_cast<int>(odd->at)}, "",
                       formatted("the name has {}; it is read as \"{}\". Remove that character", odd->what, plain));
        return plain;
    }

    bool open(std::string_view text, std::size_t brace, int number, int column) {
        const std::string_view behind = trimmed(text.substr(brace + 1));
        if (behind.starts_with('#')) return fail(number, column + static_cast<int>(brace) + 1, "a comment needs a line of its own; put it there");
        if (!behind.empty())
            return fail(number, column + static_cast<int>(brace) + 1, "Extra characters after opening bracket '{'; put them on a line of their own");
        std::string_view written = trimmed(text.substr(0, brace));
        while (written.ends_with(':')) written = trimmed(written.substr(0, written.size() - 1));   // "quorum: {", as Corosync reads it
        const std::string name = meant(written, number, column);
        if (name.empty()) return fail(number, column, "a section without a name; write it before {");
        if (open_.size() >= kDepthMax)
            return fail(number, column, formatted("nested deeper than {} levels; close sections before", kDepthMax));
        if (out_.parts.size() >= kSettingsMax)
            return fail(number, column, formatted("more than {} sections; remove what is not needed", kSettingsMax));
        const std::string& outer = out_.parts[open_.back()].path;
        const std::size_t element = add_element(Element::Kind::lines, name, text, text.substr(brace));
        out_.outline[element].path = outer.empty() ? name : outer + "." + name;
        out_.parts.push_back({out_.outline[element].path, open_.back(), {file_, number, column}, {}, element});
        open_.push_back(out_.parts.size() - 1);
        return true;
    }

    bool close(std::string_view text, int number, int column) {
        if (text.find('#') != text.npos && trimmed(text.substr(0, text.find('#'))) == "}")
            return fail(number, column, "a comment needs a line of its own; put it there");
        if (text != "}") return fail(number, column, "Extra characters before or after closing bracket '}'; put them on a line of their own");
        if (open_.size() == 1) return fail(number, column, "Unexpected closing brace; remove it or open a section before it");
        out_.outline[out_.parts[open_.back()].element].end = offset(text) + text.size();
        open_.pop_back();
        return true;
    }

    bool setting(std::string_view text, std::size_t colon, int number, int column) {
        const std::string name = meant(trimmed(text.substr(0, colon)), number, column);
        if (name.empty()) {
            problems_.object({file_, number, column}, "", "a value without a key; write the key before the colon", "the line is ignored");
            return problems_.tolerant;
        }
        if (++settings_ > kSettingsMax)
            return fail(number, column, formatted("more than {} keys; remove what is not needed", kSettingsMax));
        const std::string_view value = trimmed(text.substr(colon + 1));
        const std::size_t element = add_element(Element::Kind::value, name, text, value);
        out_.outline[element].value = value;
        out_.parts[open_.back()].settings.push_back({name, std::string(value), {file_, number, column}, element});
        return true;
    }

    const std::string& file_;
    const std::string& text_;
    Document& out_;
    Problems& problems_;
    std::vector<std::size_t> open_;
    std::size_t settings_ = 0;
};

}  // namespace

Document parse_corosync(const std::string& file, const std::string& text, Problems& problems) {
    Document document;
    document.yaml = false;
    CorosyncParser parser(file, text, document, problems);
    int number = 0;
    for (std::size_t begin = 0; begin < text.size();) {
        const std::size_t end = std::min(text.find('\n', begin), text.size());
        std::string_view raw(text.data() + begin, end - begin);
        if (raw.ends_with('\r')) raw.remove_suffix(1);
        // A broken line is reported and skipped; if it was a brace, the count would be wrong from here on.
        if (!parser.line(raw, ++number) && raw.find_first_of("{}") != raw.npos) return document;
        begin = end + 1;
    }
    parser.end(std::max(number, 1));
    return document;
}

}  // namespace motet::reader
