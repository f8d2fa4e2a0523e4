#include "reader/censor.h"

#include <algorithm>
#include <cctype>
#include <ranges>
#include <set>

#include "libs/base/format.h"
#include "libs/config/key_file.h"
#include "libs/config/schema.h"
#include "libs/config/secrets.h"
#include "reader/compile.h"
#include "reader/text.h"

namespace motet::reader {
namespace {

// Of each byte. What the parser says nothing about is punctuation, a comment, or not understood.
constexpr char kUnseen = ' ', kShown = 's', kHidden = 'h';
constexpr char kUnplaced = 'u';  // it is hidden, but no sign of damage

// In any section, as a line of a damaged file has none.
bool is_known(const std::string& name) {
    return !name.empty() && !config::may_hold_key(name) &&
           std::ranges::any_of(config::sections(), [&name](const config::Section& section) {
               return config::find_key(section.path, name) != nullptr ||
                      (formatted(".{}.", section.path)).find(formatted(".{}.", name)) != std::string::npos;
           });
}

bool is_motets(const Part& part, const Setting& setting) {
    const std::string section = part.path == "logging.logging_daemon" ? "logging.logger_subsys" : part.path;
    const config::Key* key = config::find_key(section, setting.name);
    return key != nullptr && !key->name.starts_with("exec_");
}

// In YAML, the rest of a key that was wrapped into the next line is a name without a value.
bool is_foreign_name(const Element& element) {
    const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.'; };
    return element.end > element.inside && std::ranges::all_of(element.name, fits) && !config::may_hold_key(element.name);
}

bool is_harmless(const Element& setting, std::string_view written) {
    return written.size() < config::kKeyBytesMin && !written.contains('\n') &&
           !config::may_hold_key(formatted("{}: {}", setting.name, written));
}

std::string verdicts_on(std::string_view text, const Document& document, bool whole) {
    std::set<std::size_t> motets;
    for (const Part& part : document.parts)
        for (const Setting& setting : part.settings)
            if (whole && is_motets(part, setting)) motets.insert(setting.element);
    std::string verdicts(text.size(), kUnseen);
    const auto give = [&verdicts](std::size_t at, std::size_t size, char verdict) {
        verdicts.replace(at, size, size, verdict);
    };
    for (const auto& [index, element] : document.outline | std::views::enumerate) {
        const std::string_view head = text.substr(element.begin, element.inside - std::min(element.begin, element.inside));
        const bool is_name = is_known(element.name) || (whole && is_foreign_name(element));
        if (const std::size_t at = head.find(element.name); at != head.npos && is_name)
            give(element.begin + at, element.name.size(), kShown);
        if (element.kind != Element::Kind::value) continue;
        const std::string_view written = text.substr(element.inside, element.end - element.inside);
        const char if_harmless = motets.contains(static_cast<std::size_t>(index)) ? kShown
                                 : !whole && is_known(element.name)               ? kUnplaced
                                                                                  : kHidden;
        give(element.inside, written.size(), is_harmless(element, written) ? if_harmless : kHidden);
    }
    return verdicts;
}

// A file with a fault is parsed line by line: the fault may have put a key into any other value. Its values are left out,
// since a line alone may be in a foreign section.
std::string verdicts_on(const std::string& file, const std::string& text) {
    const Syntax syntax = syntax_of(text, syntax_by_name(file));
    Problems problems;
    if (const Document document = parse(file, text, syntax, problems); problems.ok())
        return verdicts_on(text, document, true);
    std::string verdicts;
    for (std::size_t lines = 0; verdicts.size() < text.size() && lines < kSettingsMax; ++lines) {
        const std::size_t end = std::min(text.find('\n', verdicts.size()), text.size() - 1) + 1;
        const std::string line = text.substr(verdicts.size(), end - verdicts.size());
        verdicts += verdicts_on(line, (syntax == Syntax::yaml ? parse_yaml : parse_corosync)(file, line, problems), false);
    }
    verdicts.resize(text.size(), kHidden);
    return verdicts;
}

bool speaks_of_key(std::string comment) {
    for (char& c : comment) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return comment.find("key") != comment.npos;
}

class Censor {
public:
    // Without its \n.
    void add(std::string_view line, std::string_view verdicts) {
        constexpr std::string_view kPunctuation = " \t\r:,{}[]\"'-?.~";
        std::size_t first = line.npos, end = 0, comment = 0;
        bool damaged = false;
        for (; comment < line.size() && !(verdicts[comment] == kUnseen && line[comment] == '#'); ++comment) {
            const bool blank = line[comment] == ' ' || line[comment] == '\r';
            const bool punctuation = verdicts[comment] == kUnseen && kPunctuation.find(line[comment]) != line.npos;
            if (verdicts[comment] == kShown || blank || punctuation) continue;
            first = std::min(first, comment);
            end = comment + 1;
            damaged = damaged || verdicts[comment] != kUnplaced;
        }
        const bool only_comment = trimmed(line).starts_with('#');
        // A key goes on in the lines below it, until one is empty or a good setting.
        in_key_ = config::may_hold_key(line) || (damaged && end - first >= config::kKeyBytesMin) ||
                  (in_key_ && (damaged || only_comment)) ||
                  speaks_of_key(std::string(line.substr(damaged ? first : comment)));
        if (damaged && in_key_) out.secrets.emplace_back(line.substr(first, end - first));

        std::string shown(line);
        // A comment may be a setting that was switched off.
        if (comment < line.size()) shown.replace(comment, shown.npos, "# " + std::string(config::kLeftOut));
        if (first != line.npos) shown.replace(first, end - first, config::kLeftOut);
        out.text += shown + "\n";
    }

    Censored out;

private:
    bool in_key_ = false;
};

}  // namespace

Censored censor(const std::string& file, const std::string& text) {
    const Plain plain(text);
    const std::string verdicts = verdicts_on(file, plain.text);
    Censor censor;
    for (std::size_t at = 0; at < plain.text.size();) {
        const std::size_t size = std::min(plain.text.find('\n', at), plain.text.size()) - at;
        censor.add(std::string_view(plain.text).substr(at, size), std::string_view(verdicts).substr(at, size));
        at += size + 1;
    }
    return std::move(censor.out);
}

}  // namespace motet::reader
