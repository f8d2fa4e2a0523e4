// The step of a synchronisation that waits before its service may take it. Three do, one after the other.
//
// The first step, before any client hears of the ring, waits until the nodes that were left out can no longer count this
// node's vote, and until this node's clients can read whether it has lost quorum with them. Motet's own step, the one
// behind the count of votes, waits until they can read that count: no message of the ring is delivered before.
//
// The step of quorum waits until the clients of cpg can read their new groups, which is Corosync's order. dlm_controld
// stops a lockspace when its group changes, and closes the connection to a node when quorum reports it gone. A lock request
// between the two in the other order crashes GFS2.
//
// That step also waits on a node that is about to stop for its outdated file. Once the others have sent their votes, they
// must take the ring as possibly counted, and would lose a tie or votes that were set by hand.
#pragma once
#include <cstdint>
#include <utility>

#include "membership/detector/heartbeats.h"
#include "membership/leases/witness_client.h"
#include "membership/node/config.h"
#include "membership/totem/totem.h"

namespace motet::node {

inline constexpr std::uint32_t kNobody = UINT32_MAX;

// The part of one service in one synchronisation.
struct Step {
    std::uint32_t service = kNobody;
    sync::Round round = 0;
    friend bool operator==(const Step&, const Step&) = default;
};

// Why a ring that has formed is not counted yet, for the log and the status. It may end sooner.
struct Wait {
    enum class For : std::uint8_t { nothing, lease, inherited_lease, member, outsiders, witness, device };
    For reason = For::nothing;
    NodeId at = 0, node = 0;  // the member that waits, and for whom
    Instant until;
};

class HeldStep {
public:
    HeldStep(const Config& config, const totem::Totem& totem, const sync::Sync& sync, leases::Leases& leases,
             leases::WitnessClient& witness, detector::Heartbeats& heartbeats)
        : config_(config), totem_(totem), sync_(sync), leases_(leases), witness_(witness), heartbeats_(heartbeats) {}

    static bool waits(std::uint32_t service) {
        return service == sync::kCmap || service == sync::kQuorum || service == sync::kMotet;
    }
    void hold(Step step, Instant now);
    // Its service is kNobody while none is held.
    Step step() const { return step_; }
    Step release() { return std::exchange(step_, {}); }

    // A message of cmap tells the config_version of its sender, which counts until a ring with others is synchronised.
    void compare_version(ByteView message, bool foreign_order);
    void on_synchronised_with_others() { version_ = Version::checked; }

    // The longest wait of the step for other nodes or for the witness. Node adds the waits for its own workers.
    Wait wait(Instant now) const;
    // Whether this outsider may break the ring while the first step waits.
    bool may_interrupt(NodeId node, Instant now) const;
    leases::WitnessClient::Ring ring_for_witness() const;

private:
    enum class Version : std::uint8_t { unchecked, outdated, checked };

    leases::Wait granted() const;

    const Config& config_;
    const totem::Totem& totem_;
    const sync::Sync& sync_;
    leases::Leases& leases_;
    leases::WitnessClient& witness_;
    detector::Heartbeats& heartbeats_;
    Step step_;
    Instant since_{};
    Version version_ = Version::unchecked;
};

}  // namespace motet::node
