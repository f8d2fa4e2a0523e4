// What the items of uidgid give to users and groups. Pure.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "libs/config/snapshot.h"

namespace motet::config {

// Each may do all that those before it may. The numbers travel from the supervisor to the workers.
enum class Role : std::uint8_t {
    none = 1,
    read,
    member,
    admin,
    root,  // also the user that motet runs as; no item of uidgid gives it
};
std::string_view name(Role role);
// Grants through cmap, for users and again for groups.
inline constexpr std::size_t kGrantsMax = 4096;
// In a snapshot for a reload: the ids of hacluster and haclient.
inline constexpr const char *kPacemakerUser = "motet.pacemaker_user", *kPacemakerGroup = "motet.pacemaker_group";
inline constexpr const char* kSparedUser = "motet.spared_user";  // whose item is not the file's
// With the key of an item behind it, as in uidgid.config.uid.N: the name by which the file calls that user or group.
inline constexpr std::string_view kWrittenName = "motet.written.";
std::optional<Role> role_of_item(std::string_view word);

struct Rights {
    using Words = std::set<std::string, std::less<>>;

    Role role = Role::none;
    Words cpg_groups = {};  // of a member; one that ends with * stands for all that begin so
    Words cmap_prefixes = {};

    bool may_join(std::string_view group) const;
    bool lists_key(std::string_view key) const;
    bool includes(const Rights& other) const;
    // The higher role, and what either lists.
    void add(const Rights& other);
};
Rights::Words words_in(std::string_view list);

// An admin is uidgid.config.uid.N = 1, as with Corosync. Lower roles stand below that name without it, so that a program
// that knows no roles takes them for nobody, and not for an admin.
class Roles {
public:
    enum class Of : std::uint8_t { user, group };

    Roles() = default;
    explicit Roles(const Snapshot& snapshot);
    void add(Of which, std::uint32_t id, const Rights& rights);
    void write(Snapshot& snapshot) const;

    // The user's own item comes before that of his group. Null: the file has neither.
    const Rights* find(std::uint32_t uid, std::uint32_t gid) const;
    const Rights* find(Of which, std::uint32_t id) const;
    using Who = std::pair<Of, std::uint32_t>;
    const std::map<Who, Rights>& items() const { return items_; }

private:
    std::map<Who, Rights> items_;
};

}  // namespace motet::config
