// What a node tells its witness, when it does so, and what follows from the answers. Pure.
#pragma once
#include <span>
#include <vector>

#include "membership/leases/leases.h"

namespace motet::leases {

class WitnessClient {
public:
    struct Config {
        NodeId self = 0;
        quorum::Rule rule;
        NodeId preferred = 0;
        Duration timeout, join;
    };
    // Totem's, as far as the witness hears of it.
    struct Ring {
        std::uint64_t seq = 0;
        std::span<const NodeId> members;
        bool operational = false, synchronised = false;
        Instant held_since = kNever;  // the first step of its synchronisation is held
        Instant granted_until{};      // the last lease that a member has granted to a node outside
    };

    explicit WitnessClient(Leases& leases) : leases_(leases) {}
    void reconfigure(Config config, bool asks, Instant now);

    // Whether this node runs the service that a split should not move.
    void set_serving(bool is) { serves_ = is; }

    void ask_soon(Instant now) { due_ = asks_ ? now : kNever; }
    Instant deadline() const { return due_; }
    // `reached`: the members with a usable link, ascending and with this node.
    witness::Request ask(const Ring& ring, std::vector<NodeId> reached, Instant now);
    struct Outcome {
        bool chosen = false;    // it comes from the witness whose vote this node takes
        bool new_ring = false;  // has to be formed
    };
    Outcome on_answer(const witness::Answer& answer, const Ring& ring, Instant now);
    // It tells how the witness is.
    const witness::Answer& last_answer() const { return last_; }

    // So long the held step waits for the witness.
    Instant awaited_until(const Ring& ring) const;
    // The tokens of locks follow the sequence, and must be above those of the last quorate ring.
    std::uint64_t least_ring_seq() const { return least_ring_seq_; }

private:
    Leases& leases_;
    Config config_;
    bool asks_ = false;
    bool serves_ = false, said_serving_ = false;
    Instant due_ = kNever;
    Instant excused_at_;  // when a confirmation has last had to wait for a lease, or for the disk of the witness
    witness::Answer last_;
    std::uint64_t least_ring_seq_ = 0;
};

}  // namespace motet::leases
