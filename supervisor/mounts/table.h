// The mounts of one namespace, and which of its copies of the host's mounts may be detached. Pure.
#pragma once
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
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
    // `needed`: the mounts on the way to these paths stay, and so do those that confine the namespace's processes.
    Copies(Table inside, const Table& host, Paths needed);

    // The host has unmounted these already. To detach one would write old pages to a disk that another host may own.
    Table stale() const;
    // The mount points to detach next, in this order. That may uncover more.
    Paths next(const std::set<std::string>& failed) const;

private:
    const Mount* parent_of(const Mount& mount) const;
    // The host's umount does not reach it, and nobody needs it.
    bool is_held(const Mount& mount) const;
    bool is_stale(const Mount& mount) const;
    bool is_visible(const Mount& mount) const;
    bool may_go_with_another(const Mount& mount) const;
    std::vector<const Mount*> way_up(const Mount& mount) const;

    using Pair = std::pair<std::string, std::string>;

    Table inside_;
    std::map<std::string, std::size_t> row_of_id_, count_at_point_, count_in_group_;
    std::multiset<Pair> parents_and_points_;
    std::set<std::string> host_groups_, host_devices_;
    std::set<Pair> host_points_and_devices_;
    Paths needed_;
};

}  // namespace motet::mounts
