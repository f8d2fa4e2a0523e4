// The mounts of one namespace, and which of its copies of the host's mounts may be detached. Pure.
#pragma once
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace motet::mounts {

struct Mount {
    std::string id, parent, device, point, type, source;
    std::string peer_group;  // empty: not shared
    bool slave = false;
    bool writable = false;  // the file system, not this mount of it
};
using Table = std::vector<Mount>;
using Paths = std::vector<std::string>;

// Of /proc/PID/mountinfo.
Table parse(std::string_view text);

// Its unmount writes to a disk.
bool writes_to_disk(const Mount& mount);

class Copies {
public:
    // `needed`: the mounts on the way to these paths stay. `in_use`: processes still open files in this namespace, so
    // the mounts that confine them stay too.
    Copies(Table inside, Table host, Paths needed, bool in_use);

    // The host's umount does not reach these, and nobody needs them.
    Table held() const;
    // The host has unmounted these already. To detach one would write old pages to a disk that another host may own.
    Table stale() const;
    // The mount point to detach next.
    std::optional<std::string> next(const Paths& failed) const;

private:
    const Mount* parent_of(const Mount& mount) const;
    bool is_held(const Mount& mount) const;
    bool is_stale(const Mount& mount) const;
    bool is_visible(const Mount& mount) const;
    bool has_below(const Mount& top, const Mount& mount) const;

    Table inside_, host_;
    Paths needed_;
    bool in_use_;
};

}  // namespace motet::mounts
