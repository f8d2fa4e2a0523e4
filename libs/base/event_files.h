// events.log begins with copies of those lines of events.log.old that are to outlast that file.
#pragma once
#include <string_view>

namespace motet {

inline std::string_view without_copies(std::string_view newer, std::string_view older) {
    for (std::size_t end = 0; (end = newer.find('\n')) != std::string_view::npos; newer.remove_prefix(end + 1)) {
        const std::size_t original = older.find(newer.substr(0, end));
        if (original == std::string_view::npos) break;
        older.remove_prefix(original + end);
    }
    return newer;
}

}  // namespace motet
