#include "tools/motetctl/invocation.h"

#include <getopt.h>

#include <algorithm>
#include <cstdio>

#include "libs/base/text.h"

namespace motet::ctl {
namespace {

// The option without a value that claims this word as its abbreviation, or null.
const Option* switch_that_claims(const std::string& word, const std::vector<Option>& options) {
    for (const Option& one : options)
        if (one.abbreviation != nullptr && one.value.empty() && word == std::string("--") + one.abbreviation) return &one;
    return nullptr;
}

}  // namespace

Arguments parse(std::vector<std::string> words, const std::vector<Option>& options, std::size_t verbatim_from,
                bool dashed_operands) {
    constexpr int kOperand = 1, kFirstOption = 256;
    std::vector<option> known;
    std::map<std::string, option> claimed;
    std::string letters = "-";
    for (const Option& one : options) {
        const bool has_value = !one.value.empty();
        auto found =
            std::ranges::find_if(known, [&](const option& other) { return std::string_view(other.name) == one.name; });
        if (found == known.end()) {
            found = known.insert(found, {one.name, has_value ? required_argument : no_argument, nullptr,
                                         one.letter != 0 ? one.letter : kFirstOption + static_cast<int>(known.size())});
            if (one.letter != 0) letters += std::string(1, one.letter) + (has_value ? ":" : "");
        }
        if (one.abbreviation != nullptr) claimed[one.abbreviation] = *found;
    }
    for (const auto& [name, meant] : claimed) known.push_back({name.c_str(), meant.has_arg, nullptr, meant.val});
    known.push_back({});
    words.insert(words.begin(), "motetctl");
    std::vector<char*> argv;
    argv.reserve(words.size());
    for (std::string& word : words) argv.push_back(word.data());
    const int argc = static_cast<int>(argv.size());

    Arguments out;
    optind = opterr = 0;  // from the start, without messages of its own
    for (int c = 0, at = 1; out.operands.size() < verbatim_from &&
                            (c = getopt_long(argc, argv.data(), letters.c_str(), known.data(), nullptr)) != -1;
         at = optind) {
        const std::string& word = words[static_cast<std::size_t>(at)];
        const auto found = std::ranges::find(known, c, &option::val);
        if (c == kOperand) {
            out.operands.push_back(word);
        } else if (dashed_operands && !word.starts_with("--") && (found == known.end() || word.size() > 2)) {
            if (optind > at) out.operands.push_back(word);  // getopt_long returns once for each letter of the word.
        } else if (found != known.end()) {
            out.each.emplace(found->name, out.options[found->name] = optarg != nullptr ? optarg : "");
        } else if (const Option* const other = switch_that_claims(word, options)) {
            out.options[other->name] = "";
        } else {
            out.refused.push_back(word);
        }
    }
    out.operands.insert(out.operands.end(), argv.begin() + optind, argv.end());
    return out;
}

int bad_usage(const Invocation& invocation, const std::string& why) {
    const std::string command = invocation.command.empty() ? "" : " " + invocation.command;
    std::fprintf(stderr, "motetctl%s: %s; see motetctl help%s\n", command.c_str(), printable(why).c_str(), command.c_str());
    return 2;
}

}  // namespace motet::ctl
