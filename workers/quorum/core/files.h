// Which files the members have, and which of them this node has to satisfy besides its own. Pure.
//
// A ring has a set of binding files: at first the node's own. When rings merge, the set of the quorate one stays; if none
// is quorate, the sets are joined. A node is quorate only if its ring satisfies its own file and every binding file, so
// nodes that have met never make two quorate parts, however their files differ. docs/reference/quorum.md has the rules.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "libs/quorum/rule.h"
#include "libs/wire/terms.h"
#include "workers/quorum/core/tally.h"

namespace motet::quorum {

using wire::FileRule;
using wire::Statement;
using wire::Terms;

// This node's configuration, as far as it is no matter of the count.
struct OwnFile {
    Terms terms;  // empty: the node compares nothing
    Rule rule;
    Duration timeout;  // token + consensus
};

// The nodes whose votes are there.
struct Present {
    std::span<const NodeId> nodes;
    bool device = false;
};

class Comparison {
public:
    static constexpr std::size_t kTroublesMax = 16;

    Comparison(NodeId self, const OwnFile& file);

    // A file with another rule or version is an administrator's word, as forget_others() is.
    void set_file(const OwnFile& file);
    // Only the own file is binding from now on.
    void forget_others();

    // What this node says in a synchronisation. `members`: of the ring that it comes from; 0 if that is not quorate.
    // `quorate_ring`: as in Voting. `preferred`: the node that breaks a tie after that ring, or 0.
    std::optional<Statement> state_for_ring(std::uint32_t members, std::uint64_t quorate_ring, NodeId preferred);
    // What it has to say in between; mostly nothing.
    std::optional<Statement> state_news(bool due);

    void on_ring(std::span<const NodeId> continuing);
    void on_statement(NodeId from, const Statement& statement);
    // Once for each ring, when all its members have spoken.
    void merge();
    // At the same point: whether all members have named the same last quorate ring.
    bool name_one_ring(std::size_t members) const;
    NodeId preferred_by_others() const;  // 0: none of them knows that has the same rule
    // A quorate ring is heard outside of this one. `members`: as above.
    void on_outside(const wire::QuorateRing& other, std::uint32_t members, Present present);
    // Drops the files that have been replaced.
    void retire(Present present);
    // Whether a member has come to have this node's rule: then they have to count each other anew.
    bool reconcile();

    // The first binding file, other than the own, that these votes do not satisfy.
    const FileRule* unsatisfied(Present present) const;
    std::vector<const Rule*> other_rules() const;
    // The first binding file that no member has.
    const FileRule* held_by_nobody() const;
    // The members with another rule: their votes are those that this node's file gives them.
    std::vector<NodeId> differing() const;
    Sender sender(NodeId node) const;
    const std::vector<FileRule>& binding() const { return binding_; }
    // A line for each member with other settings: the first key that differs, and the remedy.
    std::vector<std::string> troubles() const;
    NodeId self() const { return own_.holder; }

private:
    struct Peer {
        Statement said;
        bool differs = false;
        bool awaited = true;  // it has not spoken in the present ring
        MOTET_FIELDS(said, differs, awaited)
    };

    Statement statement();
    void bind(const FileRule& file);

    FileRule own_;
    Terms terms_;
    std::vector<FileRule> binding_;  // no two with one rule; empty only without a rule of one's own
    Statement told_;
    std::optional<FileRule> heard_;  // outside, and the members have not been told
    bool merging_ = false;           // from state_for_ring() to merge(), unless an administrator speaks in between
    std::map<NodeId, Peer> peers_;   // members that have stated their terms

    MOTET_FIELDS(own_, terms_, binding_, told_, heard_, merging_, peers_)
    bool is_valid() const { return binding_.size() <= wire::kBindingFilesMax && peers_.size() <= kNodesMax; }
};

}  // namespace motet::quorum
