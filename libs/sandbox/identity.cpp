#include "libs/sandbox/identity.h"

#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <map>

namespace motet::sandbox {
namespace {

constexpr uid_t kFirst = 61184, kLast = 65519;   // systemd's range of dynamic users; its name service knows those in use
constexpr unsigned kTries = 64;

std::uint32_t hash(const std::string& text) {
    std::uint32_t out = 2166136261u;
    for (const char c : text) out = (out ^ static_cast<unsigned char>(c)) * 16777619u;
    return out;
}

// How many ids from this one on exist in the user namespace of the process.
std::uint64_t mapped_from(std::uint64_t id, const char* map) {
    std::ifstream lines(map);
    for (std::uint64_t first = 0, outside = 0, count = 0; lines >> first >> outside >> count;)
        if (id >= first && id - first < count) return first + count - id;
    return lines.is_open() ? 0 : kLast;
}

std::uint64_t mapped_from(uid_t uid, gid_t gid) { return std::min(mapped_from(uid, "/proc/self/uid_map"), mapped_from(gid, "/proc/self/gid_map")); }

}  // namespace

Result<Identity> identity_of(const std::string& user) {
    if (const passwd* entry = getpwnam(user.c_str()); entry != nullptr && mapped_from(entry->pw_uid, entry->pw_gid) != 0)
        return Identity{entry->pw_uid, entry->pw_gid, true};
    const bool usual = mapped_from(kFirst, kFirst) > kLast - kFirst;
    const uid_t first = usual ? kFirst : 1, count = static_cast<uid_t>(std::min<std::uint64_t>(mapped_from(first, first), kLast - kFirst + 1));
    static std::map<uid_t, std::string> given;
    for (unsigned n = 0; n < kTries && count != 0; ++n) {
        const uid_t id = first + (hash(user) + n) % count;
        if (getpwuid(id) == nullptr && getgrgid(id) == nullptr && given.try_emplace(id, user).first->second == user) return Identity{id, id, false};
    }
    return error("neither user %s nor a free id is there", user.c_str());
}

}  // namespace motet::sandbox
