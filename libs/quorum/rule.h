// What a configuration file takes for a quorum, before anything is changed at run time. libs/config/voting.cpp builds it.
// docs/internals/quorum.md argues from it that two parts are never quorate.
#pragma once
#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "libs/base/fields.h"
#include "libs/base/ids.h"
#include "libs/base/plausible_time.h"
#include "libs/base/time.h"
#include "libs/config/keys.h"

namespace motet::quorum {

using NodeSpan = std::span<const NodeId>;
inline bool among(NodeSpan nodes, NodeId id) { return std::ranges::find(nodes, id) != nodes.end(); }
constexpr std::uint64_t majority_of(std::uint64_t votes) { return votes / 2 + 1; }

inline constexpr NodeId kDeviceVoter = 0;  // a quorum device or a witness; a cluster has one at most

// With `none` every node may always go on. `majority` and `all` give each node one vote, and exchange none.
enum class Provider : std::uint8_t { none, votequorum, majority, all };
enum class Arbiter : std::uint8_t { none, device, witness };
enum class Preference : std::uint8_t { lowest, highest, list };

// The votes that a rule or a count asks for.
struct Threshold {
    std::uint32_t votes = 0;
    NodeId tie_breaker = 0;  // with this node among them, one vote less will do

    bool met_by(std::uint64_t present, NodeSpan nodes) const {
        return present >= votes || (present + 1 == votes && tie_breaker != 0 && among(nodes, tie_breaker));
    }
    bool operator==(const Threshold&) const = default;
    std::uint64_t word() const { return std::uint64_t{tie_breaker} << 32 | votes; }
    static Threshold of(std::uint64_t word) { return {static_cast<std::uint32_t>(word), static_cast<NodeId>(word >> 32)}; }
};

struct Rule {
    struct Node {
        NodeId id = 0;
        std::uint32_t votes = 0;
        friend auto operator<=>(const Node&, const Node&) = default;
        MOTET_FIELDS(id, votes)
    };
    // Nodes tell each other these five, and all of them order files by them in this sequence.
    std::vector<Node> nodes = {};    // ascending
    std::uint32_t device_votes = 0;  // or those of the witness
    std::uint32_t needed = 0;        // of the votes of the list and the device
    NodeId tie_breaker = 0;          // in a ring of all the half with this node goes on; 0: no half does
    bool last_man_standing = false;

    Provider provider = Provider::none;
    Arbiter arbiter = Arbiter::none;
    std::uint32_t expected_votes = 1;  // after a start, the arbiter's included
    std::uint32_t unlisted_votes = 1;  // of a node that the list lacks
    bool two_node = false, wait_for_all = false, auto_tie_breaker = false, allow_downscale = false,
         expected_votes_tracking = false, master_wins = false;
    Preference preference = Preference::lowest;
    std::vector<NodeId> preferred_nodes = {};
    Duration last_man_standing_window = "quorum.last_man_standing_window"_key.by_default();
    Duration device_timeout = "quorum.device.timeout"_key.by_default();  // without a poll for so long, its vote is gone
    Duration device_sync_timeout =
        "quorum.device.sync_timeout"_key.by_default();  // the same while a ring is being synchronised
    friend auto operator<=>(const Rule&, const Rule&) = default;

    MOTET_FIELDS(nodes, device_votes, needed, tie_breaker, last_man_standing, provider, arbiter, expected_votes,
                 unlisted_votes, two_node, wait_for_all, auto_tie_breaker, allow_downscale, expected_votes_tracking,
                 master_wins, preference, preferred_nodes, last_man_standing_window, device_timeout, device_sync_timeout)
    bool is_valid() const {
        return nodes.size() <= kNodesMax && preferred_nodes.size() <= kNodesMax &&
               std::ranges::adjacent_find(nodes, std::greater_equal{}, &Node::id) == nodes.end() &&
               is_plausible(last_man_standing_window) && is_plausible(device_timeout) && is_plausible(device_sync_timeout);
    }

    // As other nodes know it. A file without a provider or a node list binds nobody.
    Rule told() const {
        if (needed == 0 || nodes.empty()) return {};
        return {nodes, device_votes, needed, tie_breaker, last_man_standing};
    }
    bool has_votes() const { return provider == Provider::votequorum; }
    bool has_device() const { return arbiter == Arbiter::device; }
    bool has_witness() const { return arbiter == Arbiter::witness; }
    // With an odd sum nobody can have half of the votes, and a device breaks ties itself.
    bool breaks_ties() const { return auto_tie_breaker && !has_device() && (wait_for_all || expected_votes % 2 == 0); }

    const Node* find(NodeId id) const {
        const auto found = std::ranges::lower_bound(nodes, id, {}, &Node::id);
        return found != nodes.end() && found->id == id ? &*found : nullptr;
    }
    std::uint64_t votes_of(NodeSpan some, bool with_device = false) const {
        std::uint64_t sum = with_device ? device_votes : 0;
        for (const NodeId id : some)
            if (const Node* node = find(id)) sum += node->votes;
        return sum;
    }
    std::uint64_t node_votes() const {
        std::uint64_t sum = 0;
        for (const Node& node : nodes) sum += node.votes;
        return sum;
    }
    // A ring expects the most votes that it has seen.
    std::uint64_t expected_in_ring() const { return std::max<std::uint64_t>(node_votes() + device_votes, expected_votes); }
    Threshold threshold(std::uint64_t expected) const {
        if (provider == Provider::none) return {};
        return {static_cast<std::uint32_t>(two_node ? 1 : provider == Provider::all ? expected : majority_of(expected))};
    }

    bool is_quorum(NodeSpan some, bool with_device) const { return votes_of(some, with_device) >= needed; }
    bool is_majority(NodeSpan some) const { return needed != 0 && votes_of(some) >= majority_of(node_votes()); }
    // Whether these nodes are a quorum, or hold so many votes that all others together are none.
    bool satisfied_by(NodeSpan some, bool with_device) const {
        const std::uint64_t here = votes_of(some, with_device), all = node_votes() + device_votes;
        if (here >= needed) return true;
        // A tie goes by the last quorate ring, which only the holders of the file know.
        return here != 0 && here + needed > all && (here * 2 != all || tie_breaker == 0);
    }
};

}  // namespace motet::quorum
