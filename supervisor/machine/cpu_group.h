// Kernels with CONFIG_RT_GROUP_SCHED refuse real-time scheduling in every control group that has no share of it, and
// systemd gives none: there only the root group is left. As Corosync does it (system.move_to_root_cgroup).
#pragma once
#include <string>

namespace motet::supervisor {

// This process, and so what it starts. False: it has stayed where it was. `root`: where control groups are mounted.
bool enter_root_group(const std::string& root = "/sys/fs/cgroup");
// Back to the group that /proc/self/cgroup named before, if the other did not help.
class CpuGroup {
public:
    explicit CpuGroup(const std::string& root = "/sys/fs/cgroup");
    bool leave() const { return enter_root_group(root_); }
    void come_back() const;

private:
    std::string root_, before_;
};

}  // namespace motet::supervisor
