#include "tools/motetctl/invocation.h"

#include <getopt.h>

#include <algorithm>

namespace motet::ctl {

Arguments parse(std::vector<std::string> words, std::initializer_list<Option> options, std::size_t verbatim_from) {
    constexpr int kOperand = 1, kFirstOption = 256;
    std::vector<option> known;
    std::string letters = "-";
    for (const Option& one : options) {
        known.push_back({one.name, one.has_value ? required_argument : no_argument, nullptr,
                         one.letter != 0 ? one.letter : kFirstOption + static_cast<int>(known.size())});
        if (one.letter != 0) letters += std::string(1, one.letter) + (one.has_value ? ":" : "");
    }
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
        else if (out.refused.empty())
            out.refused = words[static_cast<std::size_t>(at)];
    }
    out.operands.insert(out.operands.end(), argv.begin() + optind, argv.end());
    return out;
}

}  // namespace motet::ctl
