// corosync-blackbox: has the daemon write its flight recorder, and prints it. Without a daemon it prints the last one that
// was written, which after a crash is the interesting one.
#include <fcntl.h>
#include <qb/qbdefs.h>
#include <qb/qblog.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "libs/base/unique_fd.h"
#include "tools/motetctl/request.h"

namespace {

std::string from_environment(const char* name, const char* otherwise) {
    const char* const given = std::getenv(name);
    return given != nullptr && *given != '\0' ? given : otherwise;
}

}  // namespace

int main(int argc, char**) {
    if (argc > 1) {
        std::fputs(
            "usage: corosync-blackbox\nWrites the flight recorder of the running daemon to a file and prints it. See "
            "corosync-blackbox(8).\n",
            stderr);
        return 1;
    }
    const auto answer =
        motet::ctl::ask(from_environment("MOTET_RUNTIME_DIR", MOTET_RUNDIR), "flight-data", motet::ctl::kConnectLimitMs);
    std::string path = MOTET_STATEDIR "/fdata";
    if (answer && answer->contains("file"))
        path = answer->at("file").body;
    else
        std::fprintf(stderr, "%s\nThis is the last one that was written:\n",
                     answer ? "motet has written no file" : answer.error().text.c_str());
    // The directory may be another user's, so fdata can only name a file beside it, and that file is no link.
    std::error_code no_link;
    if (const std::filesystem::path target = std::filesystem::read_symlink(path, no_link); !no_link)
        path = std::filesystem::path(path).replace_filename(target.filename());
    const motet::UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
    if (!file) {
        std::perror(path.c_str());
        return 1;
    }
    // The end of the file is an error to it; what came before is printed.
    (void)qb_log_blackbox_print_from_file(("/proc/self/fd/" + std::to_string(file.get())).c_str());
    return std::fflush(stdout) == 0 ? 0 : 1;
}
