// A damaged file can have the cluster's key anywhere: behind a misspelt name, or wrapped into the next line. So what quotes
// a file, or goes to others, is judged by its looks. Pure.
#pragma once
#include <string>
#include <string_view>

namespace motet::config {

inline constexpr std::string_view kLeftOut = "(left out)";

// Without the long words that look like random bytes in hexadecimal or base64. JSON stays valid.
std::string without_random_words(std::string_view text);

// It has such a word, or gives something to the name "key" in any spelling.
bool may_hold_key(std::string_view text);

}  // namespace motet::config
