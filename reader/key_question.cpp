#include "reader/key_question.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>

namespace motet::reader {

// The zero at the end tells an empty path from the end of the connection.
bool ask_whether_key_exists(int socket, const std::string& path) {
    char exists = 1;
    if (send(socket, path.c_str(), path.size() + 1, MSG_NOSIGNAL) > 0) TEMP_FAILURE_RETRY(recv(socket, &exists, 1, 0));
    return exists != 0;
}

void answer_whether_key_exists(int socket) {
    std::array<char, PATH_MAX + 1> path{};
    if (TEMP_FAILURE_RETRY(recv(socket, path.data(), PATH_MAX, 0)) <= 0) return;
    struct stat file{};
    const char exists = lstat(path.data(), &file) == 0 || (errno != ENOENT && errno != ENOTDIR) ? 1 : 0;
    (void)send(socket, &exists, 1, MSG_NOSIGNAL);
}

}  // namespace motet::reader
