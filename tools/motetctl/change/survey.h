// The machines that a command has to do with: which they are, how they are reached, and which belong to this cluster.
#pragma once
#include <functional>

#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/change/request.h"
#include "tools/motetctl/change/soundness.h"

namespace motet::change {

using Index = std::size_t;
using Indexes = std::vector<Index>;

inline constexpr Index kHere = 0;

struct Machine {
    Index index = kHere;
    Node node;                        // as which it was looked for; a newcomer's has no id
    std::optional<std::string> host;  // by which its agent answers
    Reply::Failure failure = Reply::Failure::none;
    Seen seen = {};
    std::optional<Index> same_as = {};  // it has turned out to be that one
    bool ours = false, locked = false;
    bool sought = false;  // its hosts have been tried

    std::string called() const;
    bool usable() const { return seen.reached() && ours; }
    bool stranger() const { return seen.reached() && !ours && !seen.unused(); }
};

class Survey {
public:
    // Looks at this machine and at every node that it, the cluster or the request names. For anything but a look it takes
    // the lock on all that are ours or unused, and sees them as they are under it.
    static Result<Survey> take(Agents& agents, const Request& request);

    std::vector<Machine> machines;
    // Whose configuration is the cluster's: a quorate node, else that with the highest version.
    Index reference = kHere;
    bool assumed = false;  // some machines were not seen; see by_hand.h
    // Of the witness that the command is about, as far as it matters; see look_at_witness().
    Words witness_addresses;
    bool knows_witness = true;  // it is the one whose vote the nodes take

    const Machine& operator[](Index index) const { return machines.at(index); }
    const Seen& here() const { return machines.at(kHere).seen; }
    const Settings& settings() const;
    // The ring of the reference, if that runs.
    const NodeIds& ring() const { return machines.at(reference).seen.ring; }
    bool quorate() const { return machines.at(reference).seen.quorate; }
    // The fingerprint of the cluster's key.
    const std::string& key() const;
    bool is_member(Index index) const;
    // Those that the comments of our files name.
    std::vector<Node> removed() const;

    Index machine_of(const Node& node) const;
    Indexes machines_of(const Settings& settings) const;
    Indexes those(const Indexes& among, const std::function<bool(const Machine&)>& test) const;
    Indexes all() const;
    std::string names(const Indexes& which) const;

    void look(Agents& agents, const Indexes& which, const std::string& waiting);
    // Adds what takes longer to learn: who can be fenced, Pacemaker's status, and which arbiter is asked.
    void examine(Agents& agents, const Request& request);
    // The nodes of the cluster whose word on fencing counts, and this one.
    Sights sights(Index with) const;
    // A reply for each of all(), without touching the machines of other clusters.
    std::vector<Reply> ask_each(Agents& agents, const Action& action, const std::string& waiting) const;

private:
    void add(const Node& node, bool may_be_here);
    void discover(const Request& request);
    void reach(Agents& agents);
    void classify(const Request& request);
    bool belongs(const Machine& machine, bool listed) const;
    Status lock(Agents& agents, const Request& request, const Indexes& which);
};

}  // namespace motet::change
