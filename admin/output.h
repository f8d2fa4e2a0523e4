// Writing a record exactly once, though this process may be killed between the write and the note that it is done. The
// kernel keeps that note in the same system call: in a file it is the size, and for anything else sendfile() stores how far
// it has come into the memory that the successor gets.
#pragma once
#include <span>
#include <string_view>

#include "libs/spool/spool.h"

namespace motet::admin {

// Where text for a pipe, a socket or a terminal waits: whole pages of a memory file, mapped at `bytes`.
struct Staging {
    int fd = -1;
    off_t offset = 0;
    std::span<std::uint8_t> bytes = {};
};

// Writes what is still missing of the text of the record at progress.position. It waits as long as it has to; an errno.
int write_once(int fd, std::string_view text, spool::Progress& progress, const Staging& staging = {});
// The bytes of this file that were there before the write in hand.
off_t size_before_write(int fd, const spool::Progress& progress);
int write_whole(int fd, std::string_view text);

}  // namespace motet::admin
