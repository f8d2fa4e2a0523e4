// Keeps every other replica out of a directory, in this process or another.
//
// The lock belongs to the open file, so it lasts while the program opens and closes that file for itself. A child of fork()
// would share it, and keep the successor of a dead replica out. So the child closes it. The directory itself is locked
// too, because somebody may take the file `lock` for a leftover and remove it.
#pragma once
#include <cstdint>

#include "libs/base/unique_fd.h"

namespace motet::rsm {

class DirectoryLock {
public:
    enum class Taken : std::uint8_t { yes, in_use, failed };  // errno says why it has failed

    DirectoryLock() = default;
    DirectoryLock(const DirectoryLock&) = delete;
    DirectoryLock& operator=(const DirectoryLock&) = delete;
    ~DirectoryLock();

    Taken take(int directory);
    bool held() const { return static_cast<bool>(file_); }  // never in a child
    static bool is_taken(int directory);

private:
    static void close_all();

    UniqueFd file_, directory_;
};

}  // namespace motet::rsm
