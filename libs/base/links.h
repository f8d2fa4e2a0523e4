// For root, in a directory for state or logs that another user may be able to write.
#pragma once
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

namespace motet {

inline constexpr int kLinksFollowedMax = 8;

// Follows links in the place of the file itself, as long as they lie in a directory that only root or this user can write.
// What it returns is to be opened with O_NOFOLLOW, which then refuses any other link.
inline std::string behind_trusted_links(std::filesystem::path path) {
    for (int followed = 0; followed < kLinksFollowedMax; ++followed) {
        std::error_code no_link;
        const std::filesystem::path target = std::filesystem::read_symlink(path, no_link);
        struct stat folder{};
        if (no_link || stat((path.parent_path() / ".").c_str(), &folder) != 0) break;
        if ((folder.st_uid != 0 && folder.st_uid != geteuid()) || (folder.st_mode & (S_IWGRP | S_IWOTH)) != 0) break;
        path = path.parent_path() / target;
    }
    return path;
}

}  // namespace motet
