// What a configuration says, in a form that can be compared between nodes and changed without its text. Pure.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/ids.h"
#include "libs/config/edits.h"
#include "libs/config/snapshot.h"

namespace motet::change {

using Words = std::vector<std::string>;

inline constexpr unsigned kNextPortOffset = 10;  // from a link's port to where totem.transport_next speaks udps

bool same_address(const std::string& one, const std::string& other);

struct Node {
    NodeId id = 0;
    std::string name;
    Words written;    // its addresses by link, as the file has them; empty text: no such link
    Words addresses;  // the same, numeric where the name resolves
    std::uint64_t votes = 1;

    std::string first_address() const;
    bool has_any(const Words& others) const;
    bool is_called(const std::string& word) const;
};

struct Settings {
    using Keys = std::map<std::string, std::string, std::less<>>;

    // As in a snapshot, but a node's keys have its id in the place of its position, and the cluster's key is left out.
    Keys keys;
    Keys resolved;  // host names
    // The keys of uidgid have the ids of one machine. These are the names in its file.
    Keys user_names;

    static Settings of(const config::Snapshot& snapshot);
    config::Snapshot snapshot() const;
    friend bool operator==(const Settings& one, const Settings& other) { return one.keys == other.keys; }

    std::string get(std::string_view key) const;
    // An empty value erases it.
    void set(const std::string& key, const std::string& value);
    std::uint64_t version() const;
    bool needs_key() const;
    // The same users and groups, with the ids that their names have on the machine of `other`.
    Settings with_ids_of(const Settings& other) const;
    // For people: the key with the name of its user or group in the place of the id.
    std::string as_written(const std::string& key) const;

    std::vector<Node> nodes() const;
    std::optional<Node> node(NodeId id) const;
    std::optional<Node> node_called(const std::string& word) const;
    void add(const Node& node);
    void remove(NodeId id);
    // One node on the loopback address, as packages leave a new machine.
    bool is_starter() const;
};

std::string node_key(NodeId id, std::string_view name);
Words differing_keys(const Settings& one, const Settings& other);
// In what all nodes must have alike, apart from the version.
bool agree(const Settings& one, const Settings& other);
// `own` with the shared settings of `after`, and with its other changes since `before` where `own` was as `before`.
Settings carried_over(const Settings& own, const Settings& before, const Settings& after);
// Whether an item of uidgid in the first is missing from the second, or differs. Both have the ids of one machine.
bool revokes(const Settings& from, const Settings& to);
// Whether the editor can make the one of the other.
bool is_editable(const Settings& from, const Settings& to);
// Without uidgid, whose items travel only with the whole text: the ids in `to` may be those of another machine.
config::Edits edits_between(const config::Snapshot& from, const Settings& to);

// Whether nodes that run with these hear each other, and count each other for quorum.
bool meet(const Settings& one, const Settings& other);
// The keys that a node which runs with the first takes from the second only at a restart.
Words needing_restart(const Settings& running, const Settings& file);

// For people: nodes by their ids, then the other keys.
Words differences(const Settings& before, const Settings& after);

// By a comment in the file a removal that is run again knows its node, and the id is not given out again.
std::string removal_comment(const Node& node);
std::vector<Node> removed_in(std::string_view text);

}  // namespace motet::change
