#include "tools/motetctl/invocation.h"

#include <getopt.h>

#include <algorithm>
#include <cstdio>

#include "libs/base/text.h"

namespace motet::ctl {

Arguments parse(std::vector<std::string> words, const std::vector<Option>& options, std::size_t verbatim_from) {
    constexpr int kOperand = 1, kFirstOption = 256;
    std::vector<option> known;
    std::map<std::string, option> initials;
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
        if (one.owns_initial) initials[std::string(1, one.name[0])] = *found;
    }
    for (const auto& [initial, meant] : initials) known.push_back({initial.c_str(), meant.has_arg, nullptr, meant.val});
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
        if (c == kOperand)
            out.operands.emplace_back(optarg);
        else if (const auto found = std::ranges::find(known, c, &option::val); found != known.end())
            out.options[found->name] = optarg != nullptr ? optarg : "";
        else
            out.refused.push_back(words[static_cast<std::size_t>(at)]);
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
