// Reading a file, up to a limit.
#pragma once
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>

#include "libs/base/result.h"
#include "libs/base/unique_fd.h"

namespace motet {

// From where the descriptor stands to the end, or `most` bytes. The error has only the system's words.
inline Result<std::string> read_at_most(int file, std::size_t most) {
    std::string text;
    for (std::array<char, 4096> part{}; text.size() < most;) {
        const ssize_t size = ::read(file, part.data(), std::min(part.size(), most - text.size()));
        if (size == 0) break;
        if (size < 0 && errno != EINTR) return Error{std::strerror(errno)};
        if (size > 0) text.append(part.data(), static_cast<std::size_t>(size));
    }
    return text;
}

// For a file that need not be there: empty if it cannot be read. A FIFO in its place does not make the caller wait.
inline std::string beginning_of(const std::string& path, std::size_t most, int flags = 0) {
    const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | flags));
    Result<std::string> text = read_at_most(file.get(), most);
    return text ? std::move(*text) : std::string();
}

}  // namespace motet
