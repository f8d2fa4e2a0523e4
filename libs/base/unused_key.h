// What Health, the commands and the check of a move say of a node that sends clear text although its key exists.
#pragma once
#include <string>
#include <string_view>

#include "libs/base/format.h"

namespace motet {

inline std::string about_unused_key(std::string_view file, std::string_view key) {
    return formatted(
        "the cluster sends clear text, but {} names no cipher and {} exists, so Motet would encrypt at its next start and "
        "lose the others; on every node, add the line \"crypto_cipher: none\" to the section totem",
        file, key);
}

}  // namespace motet
