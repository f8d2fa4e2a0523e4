// What a command of motetctl is given.
#pragma once
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace motet::ctl {

// What the shell offers in the place of an operand or of an option's value.
enum class Offer : std::uint8_t { nothing, file, configuration, directory, node, message, key, command, choices };

struct Option {
    const char* name;        // without its dashes
    std::string value = {};  // what the help calls it, or its choices between bars; empty: it takes none
    std::string about = {};  // empty: it is accepted for the scripts that pass it, and listed nowhere
    Offer offer = Offer::nothing;
    char letter = 0;  // of its short form, if it has one
    // This means it although other options begin alike. If two options claim one, the later option has it, unless its value
    // is missing.
    const char* abbreviation = nullptr;
};

struct Arguments {
    std::map<std::string, std::string> options;
    std::multimap<std::string, std::string> each;  // the same, with every value of one that is repeated
    std::vector<std::string> operands;
    std::vector<std::string> refused;  // the options that are unknown or lack their value

    bool has(const std::string& name) const { return options.contains(name); }
    std::string value(const std::string& name, const std::string& otherwise = "") const {
        return has(name) ? options.at(name) : otherwise;
    }
    std::vector<std::string> values(const std::string& name) const {
        std::vector<std::string> all;
        for (const auto& [option, value] : each)
            if (option == name) all.push_back(value);
        return all;
    }
};

struct Invocation {
    std::string command = {};  // with its verb: "node add"
    Arguments given = {};      // only options of that command, and as many operands as it takes
    std::string runtime_dir;
    bool json = false;
    int limit_ms = 0;
};

// Reads words with getopt_long. Behind operand number `verbatim_from` all words are operands. Of two options with one
// name the first counts. With `dashed_operands`, a word with one dash that is none of the options is an operand.
Arguments parse(std::vector<std::string> words, const std::vector<Option>& options, std::size_t verbatim_from = SIZE_MAX,
                bool dashed_operands = false);

// Prints one line that points to the command's help, and returns the exit status for bad usage.
int bad_usage(const Invocation& invocation, const std::string& why);

}  // namespace motet::ctl
