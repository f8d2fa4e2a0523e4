#include "tools/motetctl/unit_options.h"

#include <getopt.h>

#include <algorithm>
#include <vector>

namespace motet::ctl {
namespace {

// Takes the text up to the first of `ends` outside quotes, without those quotes and without escaped line ends.
std::string take(std::string_view& text, std::string_view ends, bool quotes_anywhere) {
    std::string out;
    bool may_quote = true;
    for (char quote = 0; !text.empty() && (quote != 0 || !ends.contains(text[0])); text.remove_prefix(1)) {
        const char c = text[0];
        if (c == '\\' && quote != '\'' && text.size() > 1) {
            text.remove_prefix(1);
            if (text[0] != '\n') out += text[0];
        } else if (c == quote) {
            quote = 0;
        } else if (quote == 0 && may_quote && (c == '"' || c == '\'')) {
            quote = c;
        } else {
            out += c;
            may_quote = quotes_anywhere || quote != 0 || (may_quote && (c == ' ' || c == '\t'));
        }
    }
    return out;
}

void skip(std::string_view& text, std::string_view these) {
    text.remove_prefix(std::min(text.find_first_not_of(these), text.size()));
}

}  // namespace

void add_variables(std::string_view file, std::map<std::string, std::string>& variables) {
    for (skip(file, " \t\r\n"); !file.empty(); skip(file, " \t\r\n")) {
        const bool is_comment = file[0] == '#' || file[0] == ';';
        const std::size_t end = std::min(file.find_first_of(is_comment ? "\n" : "=\n"), file.size());
        const std::string name(file.substr(0, std::min(end, file.find_first_of(" \t"))));
        file.remove_prefix(end);
        if (!file.starts_with('=')) continue;
        file.remove_prefix(1);
        variables[name] = take(file, "\r\n", false);
    }
}

UnitOptions unit_options(std::string_view value) {
    constexpr std::string_view kBlanks = " \t\r\n";
    std::vector<std::string> words{"motet"};
    for (skip(value, kBlanks); !value.empty(); skip(value, kBlanks)) words.push_back(take(value, kBlanks, true));
    std::vector<char*> argv;
    argv.reserve(words.size());
    for (std::string& word : words) argv.push_back(word.data());
    // The engine's other long options change nothing here, as their values begin with no dash.
    constexpr option kLong[] = {{"config", required_argument, nullptr, 'c'},
                                {"node", required_argument, nullptr, 'n'},
                                {"state-dir", required_argument, nullptr, 's'},
                                {}};
    UnitOptions out;
    optind = 0;
    for (int c = 0; (c = getopt_long(static_cast<int>(argv.size()), argv.data(), "-:c:l:", kLong, nullptr)) != -1;) {
        if (c == 'c') out.config = optarg;
        if (c == 'n') out.node = optarg;
        if (c == 's') out.state_dir = optarg;
    }
    return out;
}

}  // namespace motet::ctl
