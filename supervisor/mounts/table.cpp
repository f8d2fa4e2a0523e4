#include "supervisor/mounts/table.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <utility>

namespace motet::mounts {
namespace {

constexpr std::array kKernelTrees{"/dev", "/proc", "/sys"};

std::vector<std::string> split(std::string_view text, char between) {
    std::vector<std::string> parts;
    for (std::size_t from = 0, end = 0; from < text.size(); from = end + 1) {
        end = std::min(text.find(between, from), text.size());
        parts.emplace_back(text.substr(from, end - from));
    }
    return parts;
}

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

}  // namespace

Table parse(std::string_view text) {
    constexpr std::ptrdiff_t kBeforeTags = 6;
    Table table;
    for (const std::string& line : split(text, '\n')) {
        const std::vector<std::string> words = split(line, ' ');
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

Copies::Copies(Table inside, Table host, Paths needed, bool in_use)
    : inside_(std::move(inside)), host_(std::move(host)), needed_(std::move(needed)), in_use_(in_use) {}

const Mount* Copies::parent_of(const Mount& mount) const {
    const auto found = std::ranges::find(inside_, mount.parent, &Mount::id);
    return found == inside_.end() || found->id == mount.id ? nullptr : &*found;
}

bool Copies::is_held(const Mount& mount) const {
    const Mount* const parent = parent_of(mount);
    if (parent == nullptr || parent->slave || mount.point == "/") return false;
    // There an umount of ours would reach the host.
    if (!parent->peer_group.empty() && std::ranges::count(host_, parent->peer_group, &Mount::peer_group) != 0) return false;
    if (std::ranges::any_of(needed_, [&](const std::string& path) { return within(path, mount.point); })) return false;
    const auto in = [&](const char* tree) { return within(mount.point, tree); };
    if (!writes_to_disk(mount) && std::ranges::any_of(kKernelTrees, in)) return false;
    if (!in_use_ || is_stale(mount)) return true;
    const auto same = [&](const Mount& other) { return other.point == mount.point && other.device == mount.device; };
    return mount.type != "tmpfs" && !in("/etc") && std::ranges::any_of(host_, same);
}

bool Copies::is_stale(const Mount& mount) const {
    return writes_to_disk(mount) && std::ranges::count(host_, mount.device, &Mount::device) == 0;
}

// Whether its mount point leads to it, and not into another mount that covers it.
bool Copies::is_visible(const Mount& mount) const {
    return std::ranges::none_of(inside_, [&](const Mount& other) {
        if (!within(mount.point, other.point) || has_below(other, mount)) return false;
        if (other.parent == mount.id) return true;
        return std::ranges::any_of(inside_, [&](const Mount& sibling) {
            return sibling.parent == other.parent && within(sibling.point, other.point) && has_below(sibling, mount);
        });
    });
}

// A mount counts as below itself.
bool Copies::has_below(const Mount& top, const Mount& mount) const {
    const Mount* at = &mount;
    for (std::size_t depth = 0; at != nullptr && depth < inside_.size(); ++depth, at = parent_of(*at))
        if (at->id == top.id) return true;
    return false;
}

Table Copies::held() const {
    Table found;
    std::ranges::copy_if(inside_, std::back_inserter(found), [this](const Mount& mount) { return is_held(mount); });
    return found;
}

Table Copies::stale() const {
    Table found;
    std::ranges::copy_if(inside_, std::back_inserter(found),
                         [this](const Mount& mount) { return is_stale(mount) && is_held(mount); });
    return found;
}

// A mount is detached with all that lies below it.
std::optional<std::string> Copies::next(const Paths& failed) const {
    const Table dangerous = stale();
    for (const Mount& mount : inside_) {
        if (!is_held(mount) || std::ranges::count(failed, mount.point) != 0 || !is_visible(mount)) continue;
        if (std::ranges::none_of(dangerous, [&](const Mount& one) { return has_below(mount, one); })) return mount.point;
    }
    return std::nullopt;
}

}  // namespace motet::mounts
