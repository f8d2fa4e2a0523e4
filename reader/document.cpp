// From the bytes of a file to the right parser: what people, editors and shells put around a text is taken off here, or named.
#include "reader/document.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "libs/base/format.h"
#include "reader/text.h"

namespace motet::reader {
namespace {

constexpr std::string_view kMark = "\xef\xbb\xbf";   // byte-order mark of UTF-8

bool is_utf16(std::string_view text) {
    if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) return true;
    // Without a mark: every other byte of plain text is zero.
    return text.size() >= 4 && ((text[0] == '\0') != (text[1] == '\0')) && ((text[2] == '\0') != (text[3] == '\0'));
}

// Without what no configuration contains; false and one problem otherwise.
bool plausible(const std::string& file, std::string& text, Problems& problems) {
    if (text.size() > kFileMax) {
        problems.fail({file}, "",
                      formatted("larger than {} bytes; this is not a configuration file, name the right one", kFileMax));
        return false;
    }
    if (is_utf16(text)) {
        problems.fail({file, 1, 1}, "", "saved as UTF-16, which Windows editors call Unicode and PowerShell writes; save it as UTF-8");
        return false;
    }
    int line = 1;
    std::size_t begin = 0;
    bool past_name = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const auto c = static_cast<unsigned char>(text[i]);
        if (c == '\n') ++line, begin = i + 1;
        past_name = c != '\n' && (past_name || c == '#' || c == ':');
        if ((c < 0x20 && c != '\n' && c != '\r' && c != '\t') || c == 0x7f) {
            const Place at{file, line, static_cast<int>(i - begin) + 1};
            const char* const why = "not text: a control character; remove it";
            // Corosync bears them in comments and values, and the zeros that a power cut leaves at the end.
            const bool zeros = c == 0 && text.find_first_not_of(std::string_view("\0\r\n", 3), i) == text.npos;
            if (!problems.tolerant || !(zeros || (c != 0 && past_name))) return problems.fail(at, "", why), false;
            problems.object(at, "", why, "the node runs with this fault");
            if (zeros) text.resize(i);
        }
    }
    return true;
}

}  // namespace

Plain::Plain(std::string saved) : text(std::move(saved)), lone_cr(text.find('\n') == text.npos && text.find('\r') != text.npos) {
    while (std::string_view(text).substr(mark.size()).starts_with(kMark)) mark += kMark;
    text.erase(0, mark.size());
    if (lone_cr) std::replace(text.begin(), text.end(), '\r', '\n');
}

std::string Plain::as_saved() const {
    std::string saved = mark + text;
    if (lone_cr) std::replace(saved.begin(), saved.end(), '\n', '\r');
    return saved;
}

// The first line that can stand in one of them only decides. In YAML a colon stands in front of every brace.
Syntax syntax_of(const std::string& text, Syntax otherwise) {
    std::string_view rest = text;
    while (!rest.empty()) {
        const std::size_t end = std::min(rest.find_first_of("\r\n"), rest.size());
        const std::string_view raw = rest.substr(0, end), line = trimmed(raw);
        rest.remove_prefix(std::min(end + 1, rest.size()));
        if (line.empty() || line[0] == '#' || is_fence(line)) continue;
        if (line[0] == '{') return otherwise;     // YAML written as JSON, or a section without a name
        if (line[0] == '-' || line[0] == '%' || line[0] == '?' || line[0] == '[') return Syntax::yaml;
        const std::size_t colon = line.find(':'), brace = line.find('{');
        if (brace < colon) return line.find(',') < brace ? Syntax::yaml : Syntax::corosync;   // "}, {a: 1}" goes on in a list
        if (colon == line.size() - 1 || (colon != line.npos && trimmed(line.substr(colon + 1)).starts_with('#'))) return Syntax::yaml;
    }
    return otherwise;
}

Document parse(const std::string& file, std::string text, Syntax otherwise, Problems& problems) {
    if (!plausible(file, text, problems)) return {};
    text = Plain(std::move(text)).text;
    return syntax_of(text, otherwise) == Syntax::yaml ? parse_yaml(file, text, problems) : parse_corosync(file, text, problems);
}

}  // namespace motet::reader
