// Whether a node takes part in the cluster. Only a Member can count votes, its own included: in each other state the node
// holds no lease, and so has no quorum (docs/reference/quorum.md, "Why a node has no quorum").
//
//   Starting   -> Withdrawn   start(), after withdraw(). Without that it becomes a Member at once.
//   Withdrawn  -> Member      the next ring has formed
//   Member     -> Withdrawn   withdraw(): the node stops, its disk has failed, or it has hung under sbd
//   Member, Withdrawn -> Isolated   isolate()
//   Isolated   -> Withdrawn   end_isolation()
//   any but Starting -> RolledBack  a voter has proved it
//   RolledBack -> Isolated    the clients have lost quorum, the node is alone, and its new session begins
#pragma once
#include <cstdint>
#include <variant>

namespace motet::node {

// Totem does not run yet. The clients may still count leases that an earlier membership process has given them, so the
// node is normally withdrawn before it starts.
struct Starting {
    bool withdrawn = false;
};

// The node is in a ring or forms one, and holds leases of its members. The count decides whether that is a quorum.
struct Member {};

// It has dropped all leases, and the reason for its lack of quorum is "no-ring" until the next ring has formed.
struct Withdrawn {};

// It is withdrawn and meets nobody, because a worker neither serves its clients nor ends, or for a moment after a rollback.
// The rings that it forms alone are not counted. Lifecycle ends this state when no such reason is left.
struct Isolated {};

// It is isolated because its memory is from an earlier time, as after the restore of a virtual machine's snapshot.
struct RolledBack {
    std::uint64_t next_session = 0;
};

using State = std::variant<Starting, Member, Withdrawn, Isolated, RolledBack>;

}  // namespace motet::node
