// Totem's parameters with Corosync's names and defaults. Values are effective ones: whoever fills this in
// has applied the derivations (token coefficient, token_retransmit, hold, consensus) and the range checks.
#pragma once
#include <cstdint>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "libs/config/keys.h"

namespace motet::totem {

struct Config {
    NodeId self = 0;
    std::vector<NodeId> nodes;              // all configured nodes, this one included

    Duration token = "totem.token"_key.by_default();  // effective, coefficient included
    Duration token_retransmit = milliseconds(714);
    Duration hold = milliseconds(561);
    Duration consensus = milliseconds(3600);
    Duration join = "totem.join"_key.by_default();
    Duration send_join{};                   // upper bound of a random delay before a join; 0: none
    Duration merge = "totem.merge"_key.by_default();
    Duration max_network_delay = "totem.max_network_delay"_key.by_default();
    std::uint32_t heartbeat_failures_allowed = 0;  // 0: no heartbeat
    std::uint32_t fail_recv_const = "totem.fail_recv_const"_key.by_default();  // rotations
    std::uint32_t seqno_unchanged_const = "totem.seqno_unchanged_const"_key.by_default();
    bool quick_rest = false;                // in a ring of Motet nodes only: kQuickRest rotations, and at whoever sent last
    std::uint32_t miss_count_const = "totem.miss_count_const"_key.by_default();  // token visits
    bool quick_requests = false;            // in a ring of Motet nodes only, 2 in its place
    std::uint32_t window_size = "totem.window_size"_key.by_default();  // mcasts per rotation, whole ring
    std::uint32_t max_messages = "totem.max_messages"_key.by_default();  // mcasts per token visit
    bool adaptive_window = false;           // in a ring of Motet nodes only, congestion control in place of the two above
    // `never`: the transport has a multicast of its own. `always`: only in tests, where rings are small and quiet.
    enum class Relay : std::uint8_t { never, when_busy, always } relay = Relay::never;
    std::uint32_t netmtu = 1500;            // bytes; frame body is netmtu - 90
    bool cancel_token_hold_on_retransmit = false;
    bool block_unlisted = true;             // drop frames whose system_from is not in `nodes`
    std::uint32_t first_seq = 0;            // every ring begins behind it; not 0 only in tests of the wrap
    std::uint64_t random_seed = 1;          // for send_join only
};

}  // namespace motet::totem
