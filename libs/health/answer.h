// What the processes of a node have published, by their names.
#pragma once
#include <cstdint>
#include <map>
#include <string>

namespace motet::health {

inline constexpr std::int64_t kHangNoticeMs = 3000;  // a page older than this is worth a line

struct Section {
    std::string body;
    std::int64_t age_ms = -1;  // since the writer wrote it; -1: nothing there
};
using Answer = std::map<std::string, Section>;

}  // namespace motet::health
