#include "libs/config/programs.h"

#include <sys/auxv.h>
#include <unistd.h>

#include <climits>
#include <cstdlib>

namespace motet::config {

std::vector<std::string> program_folders() {
    const char* given = getauxval(AT_SECURE) == 0 ? getenv("MOTET_LIBEXECDIR") : nullptr;
    if (given != nullptr && *given != '\0') return {given};
    std::vector<std::string> folders;
    char self[PATH_MAX];
    const ssize_t size = readlink("/proc/self/exe", self, sizeof self - 1);
    if (size > 0) {
        const std::string path(self, static_cast<std::size_t>(size));
        const std::string here = path.substr(0, path.rfind('/'));
        folders.push_back(here);
        if (here.ends_with("/.libs")) folders.push_back(here.substr(0, here.size() - 6));
        folders.push_back(here + "/../libexec/motet/engine");
    }
    folders.emplace_back(MOTET_LIBEXECDIR "/engine");
    return folders;
}

}  // namespace motet::config
