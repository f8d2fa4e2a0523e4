#include "libs/config/secrets.h"

#include <algorithm>
#include <cstdint>

namespace motet::config {
namespace {

constexpr std::size_t kRandomMin = 24;  // bytes; longer than any number, and than the words in a name
constexpr std::size_t kTurnsMin = 8;    // between small letters, capitals and digits

enum class Sort : std::uint8_t { small, capital, digit, sign, other };

Sort sort_of(char c) {
    if (c >= 'a' && c <= 'z') return Sort::small;
    if (c >= 'A' && c <= 'Z') return Sort::capital;
    if (c >= '0' && c <= '9') return Sort::digit;
    return c == '+' || c == '/' || c == '-' || c == '_' ? Sort::sign : Sort::other;
}

bool looks_random(std::string_view word) {
    std::size_t run = 0, turns = 0;
    for (std::size_t i = 0; i < word.size(); ++i) {
        run = sort_of(word[i]) == Sort::sign ? 0 : run + 1;
        if (run >= kRandomMin) return true;
        if (run > 1 && sort_of(word[i]) != sort_of(word[i - 1])) ++turns;
    }
    return word.size() >= kRandomMin && turns >= kTurnsMin && word[0] != '/';  // temporary folders have such names
}

}  // namespace

std::string without_random_words(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const auto word = static_cast<std::size_t>(std::ranges::find(text, Sort::other, sort_of) - text.begin());
        const std::size_t escape = text.starts_with("\\u") ? 6 : text.starts_with('\\') ? 2 : 1;
        const std::string_view piece = text.substr(0, word > 0 ? word : escape);
        out += looks_random(piece) ? kLeftOut : piece;
        text.remove_prefix(piece.size());
    }
    return out;
}

bool may_hold_key(std::string_view text) {
    std::string small(text);
    for (char& c : small)
        if (sort_of(c) == Sort::capital) c = static_cast<char>(c - 'A' + 'a');
    for (std::size_t at = 0; (at = small.find("key", at)) != small.npos; ++at) {
        const std::size_t next = small.find_first_not_of(" \t\"'", at + 3);
        if (next != small.npos && (small[next] == ':' || small[next] == '=')) return true;
    }
    return without_random_words(text) != text;
}

}  // namespace motet::config
