#include "libs/config/roles.h"

#include <algorithm>
#include <charconv>

#include "libs/base/text.h"

namespace motet::config {
namespace {

constexpr std::string_view kUsers = "uidgid.config.uid.", kGroups = "uidgid.config.gid.";

std::string as_list(const Rights::Words& words) { return joined(std::vector(words.begin(), words.end()), " "); }

}  // namespace

std::string_view name(Role role) {
    switch (role) {
        case Role::read: return "read";
        case Role::member: return "member";
        case Role::admin: return "admin";
        case Role::root: return "root";
        case Role::none: break;
    }
    return "none";
}

std::optional<Role> role_of_item(std::string_view word) {
    for (const Role role : {Role::read, Role::member, Role::admin})
        if (word == name(role)) return role;
    return std::nullopt;
}

Rights::Words words_in(std::string_view list) {
    std::string with_blanks(list);
    std::ranges::replace(with_blanks, ',', ' ');
    return {std::from_range, words_of(with_blanks)};
}

bool Rights::may_join(std::string_view group) const {
    if (role != Role::member) return role > Role::member;
    return std::ranges::any_of(cpg_groups, [group](std::string_view listed) {
        if (listed == "motet-locks" && group.starts_with("motet-locks/")) return true;  // each lock has groups of its own
        return listed.ends_with('*') ? group.starts_with(listed.substr(0, listed.size() - 1)) : group == listed;
    });
}

bool Rights::lists_key(std::string_view key) const {
    if (role != Role::member) return role > Role::member;
    return std::ranges::any_of(cmap_prefixes, [key](const std::string& prefix) { return key.starts_with(prefix); });
}

bool Rights::includes(const Rights& other) const {
    return role >= other.role &&
           std::ranges::all_of(other.cpg_groups, [this](const std::string& group) { return may_join(group); }) &&
           std::ranges::all_of(other.cmap_prefixes, [this](const std::string& prefix) { return lists_key(prefix); });
}

void Rights::add(const Rights& other) {
    role = std::max(role, other.role);
    cpg_groups.insert(other.cpg_groups.begin(), other.cpg_groups.end());
    cmap_prefixes.insert(other.cmap_prefixes.begin(), other.cmap_prefixes.end());
}

Roles::Roles(const Snapshot& snapshot) {
    for (const auto& [key, value] : snapshot.entries()) {
        if (!key.starts_with(kUsers) && !key.starts_with(kGroups)) continue;
        const char* const last = key.data() + key.size();
        std::uint32_t id = 0;
        const auto [end, problem] = std::from_chars(key.data() + kUsers.size(), last, id);
        if (problem != std::errc{}) continue;
        const Of which = key.starts_with(kUsers) ? Of::user : Of::group;
        if (end == last && snapshot.flag(key)) add(which, id, {.role = Role::admin});
        if (std::string_view(end, last) != ".role") continue;
        const std::string item(key.data(), end);
        add(which, id,
            {.role = role_of_item(value).value_or(Role::none),
             .cpg_groups = words_in(snapshot.get_or(item + ".cpg_groups", "")),
             .cmap_prefixes = words_in(snapshot.get_or(item + ".cmap_prefixes", ""))});
    }
}

void Roles::add(Of which, std::uint32_t id, const Rights& rights) { items_[{which, id}].add(rights); }

void Roles::write(Snapshot& snapshot) const {
    for (const auto& [who, rights] : items_) {
        const std::string item = std::string(who.first == Of::user ? kUsers : kGroups) + std::to_string(who.second);
        if (rights.role == Role::admin) {
            snapshot.set(item, "1");
            continue;
        }
        snapshot.set(item + ".role", std::string(name(rights.role)));
        if (!rights.cpg_groups.empty()) snapshot.set(item + ".cpg_groups", as_list(rights.cpg_groups));
        if (!rights.cmap_prefixes.empty()) snapshot.set(item + ".cmap_prefixes", as_list(rights.cmap_prefixes));
    }
}

const Rights* Roles::find(Of which, std::uint32_t id) const {
    const auto found = items_.find({which, id});
    return found == items_.end() ? nullptr : &found->second;
}

const Rights* Roles::find(std::uint32_t uid, std::uint32_t gid) const {
    const Rights* own = find(Of::user, uid);
    return own != nullptr ? own : find(Of::group, gid);
}

}  // namespace motet::config
