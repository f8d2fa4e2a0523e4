#include "supervisor/mounts/table.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <utility>

#include "libs/base/text.h"

namespace motet::mounts {
namespace {

constexpr std::array kKernelTrees{"/dev", "/proc", "/sys"};

// The kernel writes blanks and backslashes as a backslash and three octal digits.
std::string unescaped(std::string text) {
    for (std::size_t at = 0; at + 3 < text.size(); ++at) {
        unsigned char letter = 0;
        if (text[at] == '\\' && std::from_chars(&text[at + 1], &text[at + 4], letter, 8).ptr == &text[at + 4])
            text.replace(at, 4, 1, static_cast<char>(letter));
    }
    return text;
}

bool within(const std::string& path, const std::string& folder) {
    return folder == "/" || path == folder || path.starts_with(folder + "/");
}

Paths folders_above(const std::string& path) {
    Paths folders;
    for (std::size_t slash = 0; slash < path.size() && path != "/"; slash = path.find('/', slash + 1))
        folders.push_back(slash == 0 ? "/" : path.substr(0, slash));
    return folders;
}

}  // namespace

Table parse(std::string_view text) {
    constexpr std::ptrdiff_t kBeforeTags = 6;
    Table table;
    for (const std::string& line : lines_of(text)) {
        std::vector<std::string> words = split(line, ' ');
        if (line.ends_with(' ')) words.pop_back();
        if (std::ssize(words) < kBeforeTags) continue;
        const auto dash = std::find(words.begin() + kBeforeTags, words.end(), "-");
        if (words.end() - dash < 4) continue;
        Mount mount{words[0], words[1], words[2], unescaped(words[4]), dash[1], dash[2], {}};
        mount.writable = dash[3].starts_with("rw");
        for (auto tag = words.begin() + kBeforeTags; tag != dash; ++tag) {
            if (tag->starts_with("shared:")) mount.peer_group = *tag;
            mount.slave |= tag->starts_with("master:");
        }
        table.push_back(std::move(mount));
    }
    return table;
}

// Btrfs and ZFS have device numbers like those of file systems in memory.
bool writes_to_disk(const Mount& mount) {
    const bool named = mount.source.starts_with("/dev/") && mount.source != "/dev/fuse";
    return mount.writable && (!mount.device.starts_with("0:") || named || mount.type == "zfs");
}

Copies::Copies(Table inside, const Table& host, Paths needed) : inside_(std::move(inside)), needed_(std::move(needed)) {
    for (std::size_t row = 0; row < inside_.size(); ++row) {
        const Mount& mount = inside_[row];
        row_of_id_.emplace(mount.id, row);
        ++count_at_point_[mount.point];
        ++count_in_group_[mount.peer_group];
        if (mount.parent != mount.id) parents_and_points_.emplace(mount.parent, mount.point);
    }
    for (const Mount& mount : host) {
        host_groups_.insert(mount.peer_group);
        host_devices_.insert(mount.device);
        host_points_and_devices_.emplace(mount.point, mount.device);
    }
}

const Mount* Copies::parent_of(const Mount& mount) const {
    const auto found = row_of_id_.find(mount.parent);
    return found == row_of_id_.end() || mount.parent == mount.id ? nullptr : &inside_[found->second];
}

bool Copies::is_held(const Mount& mount) const {
    const Mount* const parent = parent_of(mount);
    if (parent == nullptr || parent->slave || mount.point == "/") return false;
    // There an umount of ours would reach the host.
    if (!parent->peer_group.empty() && host_groups_.contains(parent->peer_group)) return false;
    if (std::ranges::any_of(needed_, [&](const std::string& path) { return within(path, mount.point); })) return false;
    const auto in = [&](const char* tree) { return within(mount.point, tree); };
    if (!writes_to_disk(mount) && std::ranges::any_of(kKernelTrees, in)) return false;
    if (is_stale(mount)) return true;
    return mount.type != "tmpfs" && !in("/etc") && host_points_and_devices_.contains({mount.point, mount.device});
}

bool Copies::is_stale(const Mount& mount) const { return writes_to_disk(mount) && !host_devices_.contains(mount.device); }

// Whether its mount point leads to it, and not into another mount that covers it.
bool Copies::is_visible(const Mount& mount) const {
    if (parents_and_points_.contains({mount.id, mount.point})) return false;
    return std::ranges::none_of(way_up(mount), [this](const Mount* step) {
        const auto has_sibling = [&](const std::string& at) { return parents_and_points_.contains({step->parent, at}); };
        return parents_and_points_.count({step->parent, step->point}) > 1 ||
               std::ranges::any_of(folders_above(step->point), has_sibling);
    });
}

// An umount below a peer of its parent can take this mount along, and its path then leads to the one that it has covered.
bool Copies::may_go_with_another(const Mount& mount) const {
    const std::string& group = parent_of(mount)->peer_group;
    return !group.empty() && count_in_group_.at(group) > 1 && count_at_point_.at(mount.point) > 1;
}

// The mount itself, its parent, and so on.
std::vector<const Mount*> Copies::way_up(const Mount& mount) const {
    std::vector<const Mount*> way;
    for (const Mount* at = &mount; at != nullptr && way.size() < inside_.size(); at = parent_of(*at)) way.push_back(at);
    return way;
}

Table Copies::stale() const {
    Table found;
    std::ranges::copy_if(inside_, std::back_inserter(found),
                         [this](const Mount& mount) { return is_stale(mount) && is_held(mount); });
    return found;
}

// A mount is detached with all that lies below it.
Paths Copies::next(const std::set<std::string>& failed) const {
    std::set<std::string> dangerous;
    for (const Mount& mount : stale())
        for (const Mount* step : way_up(mount)) dangerous.insert(step->id);
    std::map<std::string, std::vector<const Mount*>> free_at;  // sorted, so a folder comes before what lies in it
    for (const Mount& mount : inside_)
        if (is_held(mount) && !dangerous.contains(mount.id) && !failed.contains(mount.point))
            free_at[mount.point].push_back(&mount);
    std::set<std::string> ready;
    Paths points;
    for (const auto& [point, mounts] : free_at) {
        if (std::ranges::any_of(folders_above(point), [&](const std::string& at) { return ready.contains(at); })) continue;
        const auto top = std::ranges::find_if(mounts, [this](const Mount* mount) { return is_visible(*mount); });
        if (top == mounts.end()) continue;
        ready.insert(point);
        // Where all mounts of a point may go, it does not matter which of them an umount meets.
        if (mounts.size() == count_at_point_.at(point))
            points.insert(points.end(), mounts.size(), point);
        else if (points.empty() || !may_go_with_another(**top))
            points.push_back(point);
    }
    return points;
}

}  // namespace motet::mounts
