#include "supervisor/children/programs.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "libs/config/programs.h"
#include "libs/sandbox/room.h"

namespace motet::supervisor {
namespace {

constexpr const char* kReader = "motet-config";
constexpr std::array kNeeded{kReader, "motet-membership", "motet-cpg", "motet-confdb", "motet-quorum", "motet-sam"};
// A node keeps its ring without these.
constexpr std::array kOthers{"motet-admin", "motet-flight-data", "motet-metrics", "motet-mounts", "motet-namesake"};

}  // namespace

UniqueFd hold(const std::string& path, int access_mode) {
    const UniqueFd file(access(path.c_str(), access_mode) == 0 ? ::open(path.c_str(), O_PATH | O_CLOEXEC) : -1);
    return UniqueFd(fcntl(file.get(), F_DUPFD_CLOEXEC, sandbox::kRoomFd + sandbox::kRoomFdsMax));
}

Result<Programs> Programs::find() {
    const std::vector<std::string> folders = config::program_folders();
    const auto found =
        std::ranges::find_if(folders, [](const std::string& at) { return !!hold(at + "/" + kReader, X_OK); });
    return open(found == folders.end() ? folders.back() : *found);
}

Result<Programs> Programs::open(const std::string& folder) {
    Programs programs{.folder = folder, .held = {}};
    const auto take = [&](const char* name, int access_mode) {
        UniqueFd file = hold(folder + "/" + name, access_mode);
        return file && programs.held.emplace(name, std::move(file)).second;
    };
    for (const char* name : kNeeded)
        if (!take(name, X_OK))
            return error(
                "%s/%s: not there or not executable. Install all of Motet, or point MOTET_LIBEXECDIR at the directory of "
                "that program.",
                folder.c_str(), name);
    for (const char* name : kOthers) take(name, X_OK);
    take(kServiceLibrary, R_OK);
    return programs;
}

Program Programs::operator[](const std::string& name) const {
    const auto found = held.find(name);
    return {folder + "/" + name, found == held.end() ? -1 : found->second.get()};
}

}  // namespace motet::supervisor
