// What a command of motetctl is given.
#pragma once
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace motet::ctl {

struct Invocation {
    std::vector<std::string> words;  // behind the command's name: operands, and options that are not common to all
    std::string runtime_dir;
    bool json = false;
    int limit_ms = 0;
};

struct Option {
    const char* name;  // without its dashes
    bool has_value = false;
    char letter = 0;  // of its short form, if it has one
};

struct Arguments {
    std::map<std::string, std::string> options;
    std::vector<std::string> operands;
    std::string refused;  // the first option that is unknown or lacks its value

    bool has(const std::string& name) const { return options.contains(name); }
    std::string value(const std::string& name, const std::string& otherwise = "") const {
        return has(name) ? options.at(name) : otherwise;
    }
};

// A command's own words, read by getopt_long. Behind operand number `verbatim_from` all words are operands.
Arguments parse(std::vector<std::string> words, std::initializer_list<Option> options,
                std::size_t verbatim_from = SIZE_MAX);

}  // namespace motet::ctl
