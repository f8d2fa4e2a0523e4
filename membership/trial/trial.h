// Whether this node would still reach the other members with another table of links
// (docs/internals/decisions/013-links-are-tried-before-a-reload.md). Pure.
//
// A member is tried if a link to it changes or goes, and is shown by one link of the new table. A new link shows it by
// answers to probes: more than half of the small ones, and then a large one. A link that stays is the transport's, and
// shows it by an answer to the transport's own ping; if nothing measures its path, it is probed as well. The members try at
// the same time, and answer each other's probes.
#pragma once
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/config/link_table.h"
#include "membership/trial/probe.h"

namespace motet::trial {

// One link of the new table, from this node to another member.
struct Route {
    NodeId peer = 0;
    std::uint8_t link = 0;
    std::string own, address;
    std::uint16_t port = 0;
    bool stays = false;       // the transport has it already
    std::string obstacle;     // why it cannot be tried
    bool unmeasured = false;  // it stays, and the transport sends packets of a fixed size

    bool is_probed() const { return (!stays || unmeasured) && obstacle.empty(); }
};

struct Plan {
    NodeId self = 0;
    std::vector<Route> routes;
    std::set<NodeId> to_show;
};

// `unreached`: members that this node does not reach now either.
Plan plan_trial(NodeId self, const config::LinkTable& now, const config::LinkTable& next, std::span<const NodeId> members,
                const std::set<NodeId>& unreached);

class Network {
public:
    virtual ~Network() = default;
    // Returns why it could not be sent, or nothing.
    virtual std::string send(const Route& route, const Probe& probe) = 0;
    // Bytes of the datagrams that the transport would send over it.
    virtual std::uint32_t datagram_size(const Route& route) = 0;
    // Of a link that stays: has the transport ping it soon, and returns how many of its pings have been answered so far.
    virtual std::uint64_t ping(const Route& route) = 0;
};

class Trial {
public:
    // Two trials, as after two requests that follow each other, are refused within ten seconds.
    static constexpr Duration kLimit = seconds(4);
    static constexpr Duration kProbeEvery = milliseconds(20);
    static constexpr unsigned kAnswersNeeded = 10;  // so that a link which loses most packets does not pass by luck

    Trial(Plan plan, std::uint64_t id, std::uint64_t nonce, Instant now);

    void on_time(Instant now, Network& network);
    Instant deadline() const { return verdict_ ? kNever : due_; }
    // Of an authentic datagram that has come to this node's new address. Probes are answered after the verdict, too.
    void on_probe(const Probe& probe, Network& network);

    // Empty: every member is shown. Otherwise who is not, and why.
    const std::optional<std::string>& verdict() const { return verdict_; }
    const Plan& plan() const { return plan_; }

private:
    struct Progress {
        std::uint32_t sent = 0, answers = 0, first_answered = 0, last_answered = 0;
        std::uint32_t large = 0;             // the size of the last large probe
        std::optional<std::uint64_t> pongs;  // of a link that stays, at the beginning
        bool pinged = false;                 // and they have become more
        std::string send_error;

        bool passes_small() const { return answers >= kAnswersNeeded && 2 * answers > last_answered - first_answered + 1; }
    };

    void try_route(const Route& route, Progress& progress, bool last, Network& network);
    std::string failure() const;
    static std::string cause(const Route& route, const Progress& progress);

    Plan plan_;
    std::vector<Progress> progress_;  // of each route
    std::set<NodeId> open_;           // not shown yet
    std::uint64_t id_, nonce_;
    Instant due_, end_;
    std::optional<std::string> verdict_;
};

}  // namespace motet::trial
