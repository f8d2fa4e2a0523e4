// Which members go by the same configuration as this node, and what follows where they do not. Pure.
//
// Each node states its terms when a ring forms, and when they change. Two nodes that meet with different rules for quorum
// do not count each other's votes, and the one whose rules rank lower is overruled: it has no quorum, in any ring, until
// the difference is gone. Nodes that came along together are never set apart, as they differ for a moment in every reload.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/wire/terms.h"

namespace motet::quorum {

using wire::Statement;
using wire::Terms;

class Comparison {
public:
    static constexpr std::size_t kTroublesMax = 16;

    explicit Comparison(NodeId self) : self_(self) {}

    // What the others have to be told; nothing if they know all that matters to them and it is not `due` anyway.
    std::optional<Statement> state(const Terms& terms, bool quorate, bool due);
    void set_terms(const Terms& terms) { own_.terms = terms; }

    void on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing);
    void on_statement(NodeId from, const Statement& statement);
    // Whoever has said nothing by now runs Corosync or an older release, and counts as ever.
    void on_complete() { newcomers_.clear(); }
    // Members that are no longer apart; they have not been listened to, nor have they listened.
    std::vector<NodeId> reconcile();
    // With the statements of a whole ring only: half of them may say the opposite.
    void judge();

    bool apart(NodeId node) const;
    bool overruled() const { return overruled_by_.has_value(); }
    // Why it is overruled.
    std::string reason() const;
    // A line for each member with other settings: the first key that differs, and the remedy.
    std::vector<std::string> troubles() const;

    void save(Bytes& out) const;
    bool restore(Reader& in);

private:
    struct Peer {
        Statement said;
        bool apart = false;
    };
    struct Winner {
        NodeId node = 0;
        Terms terms;
    };

    NodeId self_;
    Statement own_, told_;
    std::map<NodeId, Peer> peers_;  // members that have stated their terms
    std::vector<NodeId> newcomers_;
    std::optional<Winner> overruled_by_;
};

}  // namespace motet::quorum
