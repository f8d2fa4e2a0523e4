#include "supervisor/machine/cpu_group.h"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <string>

#include "libs/base/unique_fd.h"

namespace motet::supervisor {
namespace {

bool enter(const std::string& file) {
    const UniqueFd group(open(file.c_str(), O_WRONLY | O_CLOEXEC));
    const std::string pid = std::to_string(getpid()) + "\n";
    return group && write(group.get(), pid.data(), pid.size()) == static_cast<ssize_t>(pid.size());
}

}  // namespace

// Version 1 has a tree for the processors alone; of version 2 there is one for everything.
bool enter_root_group(const std::string& root) {
    return access((root + "/cpu/tasks").c_str(), F_OK) == 0 ? enter(root + "/cpu/tasks") : enter(root + "/cgroup.procs");
}

// Lines are "number:controllers:path"; version 2 has number 0 and no controllers.
CpuGroup::CpuGroup(const std::string& root) : root_(root) {
    std::ifstream groups("/proc/self/cgroup");
    for (std::string line; std::getline(groups, line);) {
        const std::size_t first = line.find(':'), second = line.find(':', first + 1);
        if (first == line.npos || second == line.npos) continue;
        const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",",
                          path = line.substr(second + 1);
        if (controllers.find(",cpu,") != controllers.npos)
            before_ = root_ + "/cpu" + path + "/tasks";
        else if (line.starts_with("0::") && before_.empty())
            before_ = root_ + path + "/cgroup.procs";
    }
}

void CpuGroup::come_back() const {
    if (!before_.empty()) (void)enter(before_);
}

}  // namespace motet::supervisor
