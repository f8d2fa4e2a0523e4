// What a node is told at its start and at each reload.
#pragma once
#include <cstdint>
#include <map>
#include <string>

#include "libs/quorum/rule.h"
#include "membership/leases/witness_choice.h"
#include "membership/sync/sync.h"
#include "membership/totem/config.h"

namespace motet::node {

struct Config {
    totem::Config totem;
    bool votequorum = true;  // announce votes (service 5) although no worker serves it here
    std::uint32_t votes = 1, expected_votes = 1;
    quorum::Rule rule;
    std::string witness;                           // tells it from the one before; empty: none is asked
    leases::WitnessChoice::Choice witness_choice;  // as an earlier process has stored it for this witness
    NodeId preferred = 0;                          // its half wins at the witness; 0: that with the lowest id
    std::map<NodeId, Instant> granted;  // until when earlier processes of this node have granted leases, or may have
    std::uint64_t stopped_in = 0;       // the sequence of its last ring, if the last process has ended in order
    std::uint64_t config_version = 0;   // totem.config_version, 0: absent
    bool outdated_stays = true;         // false: the node is stopped when its first ring with others has a higher version
    ServiceSet further = 0;             // ids besides Corosync's that take part in synchronisation
    // After membership has stalled under sbd. Pacemaker takes a lost node for reset after a while, even if it is back by
    // then and runs resources. So long is enough for sbd to reset a node without quorum, with a watchdog of up to 25 s.
    Duration stay_alone = seconds(30);
    sync::Round rounds_from = 0;   // rounds are numbered from here: they must not be those of an earlier process
    std::uint64_t session = 1;     // tells this process from all others of the node, also across a reboot; not 0
    Duration device_sync_timeout;  // for which the count of votes may wait for a quorum device

    Duration timeout() const { return totem.token + totem.consensus; }
};

}  // namespace motet::node
