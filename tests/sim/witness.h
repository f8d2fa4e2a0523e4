// The real core of a witness with its disk and keys, a second one with the same key, and the nodes' routes to both.
//
// Addresses 0 and 1 lead to the first machine, and 2 to the second. A key is a number that counts the rotations.
#pragma once
#include <array>
#include <optional>
#include <set>

#include "libs/witness/routes.h"
#include "membership/node/node.h"
#include "tests/sim/mutator.h"
#include "tests/sim/plan.h"
#include "tests/sim/prng.h"
#include "tests/sim/queue.h"
#include "witness/core/entry.h"

namespace motet::sim {

class Witness {
public:
    Witness(const Plan& plan, EventQueue& queue, Mutator* mutator);

    // A new membership process, and what its file has.
    leases::WitnessChoice::Choice begin(NodeId id);
    void send(NodeId from, node::Node& node, ByteView request);
    void on_request(NodeId from, ByteView datagram);
    void on_answer(NodeId to, node::Node& node, ByteView datagram);
    void take_step(const Step& step);
    bool reaches(NodeId id) const { return callers_[id].loss == std::array<std::uint64_t, 2>{}; }

private:
    static constexpr std::size_t kAddresses = 3;

    struct Machine {
        std::optional<witness::Entry> entry;
        witness::Identity identity = 0;
        std::vector<witness::Record> disk{{}};  // all that it has held
        std::optional<witness::Entry::Write> writing;
        Instant written_at;
        std::uint8_t key = 0;
        std::set<std::uint8_t> earlier_keys;
    };
    struct Remembered {
        std::string key;
        leases::WitnessChoice::Choice choice;
        bool operator==(const Remembered&) const = default;
    };
    struct Caller {
        witness::Routes routes;
        std::uint8_t key = 0;
        std::uint64_t name = 1;                       // a bit for each address
        std::array<std::uint64_t, 2> loss{};          // of requests and of answers, per million
        std::array<std::uint64_t, kAddresses> cut{};  // bit 0: requests, bit 1: answers
        Remembered stored;
        std::optional<Remembered> storing;
        Instant stored_at;
    };

    void start(Machine& machine);
    void finish_write(Machine& machine);
    void follow_file(Caller& caller, node::Node& node);
    static void aim(Caller& caller);
    static void change_caller(Caller& caller, const Step& step);
    void carry(NodeId node, Event::Kind way, std::uint8_t address, std::uint8_t key, ByteView message);

    const Plan& plan_;
    EventQueue& queue_;
    Mutator* mutator_;
    Prng chance_;
    std::array<Machine, 2> machines_;
    std::vector<Caller> callers_;  // by node
    Duration write_takes_ = milliseconds(5);
    bool write_fails_ = false;
    std::uint64_t lives_ = 1;
};

}  // namespace motet::sim
