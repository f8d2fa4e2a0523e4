// Where a run can be falsified on purpose, to prove that the oracle notices: between cores and observer, and at the
// edges of the cores. The default changes nothing.
#pragma once
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/wire/heartbeat.h"
#include "libs/wire/leases.h"
#include "membership/transport/knet/core/orders.h"
#include "tests/sim/observer.h"

namespace motet::sim {

// What the membership process tells the cpg worker, as it waits in the delivery ring.
struct FeedRecord {
    enum class Kind : std::uint8_t { sync_started, init, process, activate, abort, complete, message } kind;
    sync::Round round = 0;
    RingId ring{};
    std::vector<NodeId> members{}, continuing{};
    bool all_motet = false;
    NodeId from = 0;
    Bytes body{};
    bool foreign_order = false, of_predecessor = false;
    bool transitional = false;    // white box: Totem is in a transitional configuration
    bool again = false;           // white box: an own message, from a successor of the membership process that had sent it
};

class Mutator {
public:
    virtual ~Mutator() = default;
    // Appends what the client is to have seen instead of `event`.
    virtual void seen(Seen event, std::vector<Seen>& out) { out.push_back(std::move(event)); }
    // False: the worker never gets it.
    virtual bool fed(NodeId, FeedRecord&) { return true; }
    // What really goes to Totem for a message of a client.
    virtual Guarantee submitted(NodeId, Guarantee guarantee) { return guarantee; }
    // What a quorum worker is told of its leases.
    virtual void leases(wire::LeaseTable&) {}
    // What arrives instead of a heartbeat.
    virtual void heartbeat(wire::Heartbeat&) {}
    // A new membership process that does not wait out what its predecessors have granted.
    virtual bool forgets_grants() { return false; }
    // One that takes the leases from before a boot for no longer than its own.
    virtual bool forgets_length() { return false; }
    // One that waits for so much longer.
    virtual Duration longer_inherited() { return {}; }
    // A quorum worker whose device is never kept waiting.
    virtual bool answers_every_poll() { return false; }
    // A witness that confirms rings at once after its start.
    virtual bool witness_skips_wait() { return false; }
    // Nodes cannot tell two witnesses apart.
    virtual bool witnesses_look_alike() { return false; }
    // A new membership process does not know the key that has last worked at the witness.
    virtual bool forgets_witness_key() { return false; }
    // A node that uses a new key, and only that, before the others have it.
    virtual bool switches_at_once(NodeId) { return false; }
    // A membership process that says at once that new links carry.
    virtual bool skips_trial() { return false; }
    // One that goes on without a worker as soon as it has told the supervisor.
    virtual bool awaits_no_confirmation() { return false; }
    // False: libknet never gets this order.
    virtual bool obeys(const transport::knet::Order&) { return true; }
    // A supervisor that leaves a broken link to the successor of a dead worker.
    virtual bool cuts_only_running_workers() { return false; }
};

}  // namespace motet::sim
