// What one run consists of, fixed before it starts: cluster, clients and a list of timed steps. A plan is drawn from a
// seed or read from a scenario file, and has one text form, so that a shrunk failure is a scenario.
#pragma once
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/result.h"
#include "libs/base/time.h"
#include "tests/sim/file.h"

namespace motet::sim {

// The processes of a node. All but the last are children of the supervisor, in the order of its plan.
using Process = std::uint32_t;
inline constexpr Process kMembership = 0, kCpg = 1, kConfdb = 2, kQuorum = 3, kSam = 4, kForeign = 5, kAdmin = 6, kSupervisor = 7, kProcesses = 8;
inline constexpr std::array kProcessNames{"membership", "cpg", "confdb", "quorum", "sam", "foreign", "admin", "supervisor"};
inline constexpr std::uint32_t kForeignService = 33;
enum class Fault : std::uint8_t {
    stopped,      // It is late, but can be killed, and its successor runs.
    paging,       // It waits for a disk and cannot die, and so does its successor.
    no_start,     // No successor can be started.
    killed,
    state_lost,   // It dies, and its successor starts empty.
    overflow,     // Membership has no more room for its deliveries.
};
inline constexpr std::array kFaultNames{"stopped", "paging", "no-start", "killed", "state-lost", "overflow"};

enum class Act : std::uint8_t {
    start,           // node: start or restart it
    crash,           // node: power off
    leave_ring,      // node: stop in order
    pause,           // node, a: for so many microseconds
    hang,            // node, a: only its membership process pauses
    roll_back,       // node, a: as pause, and the voters have seen probes and requests that it no longer knows of
    partition,       // components
    heal,            // all links and partitions
    cut, mend,       // node -> other, one way
    deaf, hear,      // node: no multicasts reach it, tokens do
    loss,            // node -> other (0: all), a: per million
    link_loss,       // with several links: node -> other (0: all), b: over this one, a: per million
    interface,       // over knet: node, other: a link, a: the MTU of its interface; 0: it is down
    slow,            // node, a: longest worker delay in microseconds; 0: quick again
    starve,          // node, a: a frame takes it so many microseconds, in a plan with processors; 0: as long as the others
    disk_fails, disk_works,   // node: its ring sequence cannot be stored
    disk_hangs,      // node: no write ends until disk_works or its next membership process; it has sequences in reserve
    mtu,             // node -> other (0: all), a: longer frames are lost; 0: none
    lag,             // node -> other (0: all), a: frames wait so many microseconds in a queue that others fill
    jitter,          // node -> other (0: all), a: each frame takes up to so many microseconds more, and may be overtaken
    witness_loss,    // node (0: all), other: 1 its requests, 2 the answers, 0 both; a: per million
    witness_path,    // node (0: all), other: an address; a: 1 it loses all requests, 2 all answers, 3 both
    witness_name,    // node (0: all) finds the addresses with the bits of a
    witness_rekey,   // node (0: all) has the cluster's key number a
    serve,           // node, other: 1 it runs the service that the witness prefers, 0 no longer
    witness_disk,    // a write takes a microseconds; other 1: and fails
    witness_add,     // it gets key number a, and restarts
    witness_second, witness_reinstall,   // another machine gets the key; the first one does, on an empty disk
    witness_stop, witness_start, witness_wipe, witness_restore,   // the last two start it with an empty or an older disk
    device_loss,     // node: it no longer reaches the server of the quorum device
    token,           // node, a: milliseconds, b: a TokenChange
    replace_worker,  // node: the cpg worker dies with its clients and a new one takes over
    replace_membership,  // node, a: the membership process dies; so many microseconds later another serves the worker
    fault,           // in a supervised plan: node, other: a Process, b: a Fault, a: for so many microseconds
    new_key,         // node: all nodes have a new key in their files, and this one reloads
    give,            // node, a: this file is on its disk from now on
    reload,          // node: the members of its ring put their files into force
    edit,            // node: its file has addresses in the network a and the setting b from now on; c: the reader refuses it
    limit_network,   // node -> other (0: all): the network a carries frames of up to b bytes only
    ask,             // node: a client asks the core of a reload
    join, leave, finalize, disconnect,   // node.client (join: a = group)
    multicast,       // node.client: a bytes, b times, c flags
    parts,           // node.client: a bytes in all, b bytes per part, c flags
};
enum class TokenChange : std::uint8_t { file, cmap, reload };   // from the next start on; until the next start; both
inline constexpr std::uint32_t kFlagSafe = 1, kFlagSync = 2, kFlagAwaited = 4;   // SAFE; with a reply (zero-copy send); the next call waits for its delivery

// A step may wait for a situation of a node once its time has come.
enum class When : std::uint8_t { always, synchronising, gather, commit, recovery, operational, sending, counted, reading, trying, applying, switching, voting };

struct Step {
    std::int64_t at_us = 0;
    When when = When::always;
    std::uint32_t when_node = 0;
    Act act = Act::heal;
    std::uint32_t node = 0, client = 0, other = 0;
    std::uint64_t a = 0, b = 0, c = 0;
    std::vector<std::vector<std::uint32_t>> components;
};

struct LinkProfile {
    std::uint32_t loss = 0, duplicate = 0, reorder = 0;   // per million
    std::uint32_t delay_us = 60, jitter_us = 40, reorder_us = 2000;
    // Lines with a rate: each node's card, which never drops, then a switch port with a queue. `loss` is then that of each packet.
    std::uint32_t mbit = 0, narrow_mbit = 0, queue_kib = 128;   // 0: no limit; of the port to node 2, if it is slower
    std::uint32_t narrow_up_mbit = 0;                      // of the card of node 2, if it is slower
    std::uint32_t two = 0;                                 // 1: there are two links, and udps chooses between them
    std::uint32_t knet = 0, mode = 0, clear = 0;           // so many links of knet; passive, active or rr; 1: without encryption
    std::uint32_t mtu = 1500, knet_mtu = 0;                // of knet's interfaces; the setting
    bool fifo = true;                                      // without reordering, a later frame never overtakes
};

struct Expectation {
    std::string figure;
    bool at_least = true;      // otherwise: exactly
    std::uint64_t value = 0;
};

// These nodes have counted a new, quorate ring so long after a failure.
struct Cost {
    std::int64_t from_us = 0, most_us = 0;
    std::vector<std::uint32_t> nodes;
};

struct Plan {
    std::uint64_t seed = 1;                  // of delays and losses; it chooses no setting
    std::string name;
    std::uint32_t nodes = 3;                 // ids 1..nodes
    std::uint32_t clients_per_node = 2;      // slots 1..n
    std::uint32_t token_ms = 300, coefficient_ms = 0;
    std::uint32_t heavy = 0;                 // the node that has two votes
    std::uint32_t tie_breaker = 0, by_list = 0;   // 1: auto_tie_breaker, 2: with the highest node; the provider `majority`
    std::uint32_t two_node = 0, wait_for_all = 0, last_man = 0, device = 0;   // as in File
    std::uint32_t witness_us = 0, prefer = 0;   // the longest way to the witness, 0: there is none; the preferred node
    std::uint32_t first_seq = 0;             // of the messages and tokens of each ring
    std::uint32_t boots = 0, cold = 0;       // 1: every crash is one of the machine; the first start follows a boot
    std::uint32_t quick_rest = 1;            // 0: the token rests as beside Corosync
    std::uint32_t read_us = 150'000;         // that the daemon takes at most for a step of a reload
    std::uint32_t outdated = 0;              // 1: a node that meets a higher config_version holds its count back, to be stopped
    std::uint32_t disk_ms = 0;               // that a write takes; 0: each sequence is stored at once
    std::uint32_t netmtu = 1500, window = 50, max_messages = 17, miss_count = 5, fail_recv = 2500;
    bool cancel_hold = false;
    bool reuse_pids = false;                 // a client keeps its pid when it connects again
    std::uint32_t socket_frames = 400;       // the socket buffer of a node that is paused, or waits for a processor
    std::uint32_t worker_delay_us = 40;
    std::uint32_t processors = 0;            // that the nodes share; 0: handling a frame takes no time
    std::uint32_t frame_cost_us = 14;        // of a processor, to send one frame to one node, and as much to receive it
    // In place of those two, each node has a machine of its own. Nanoseconds that it takes to wake up; to receive and to send a frame
    // of one packet; for each further packet; and to encipher or decipher a packet, which it does once for all copies.
    std::uint32_t wake_ns = 0, receive_ns = 0, send_ns = 0, packet_ns = 0, cipher_ns = 0;
    std::uint32_t relay = 1;                 // 0: never, 1: in a busy ring, 2: whenever it may
    std::uint32_t as_corosync = 0;           // 1: the ring sends by Corosync's rules, for a comparison of speed
    std::uint32_t supervised = 0;            // 1: a supervisor starts the processes, and clients join group 1 whenever they can
    std::uint32_t fencers = 0;               // that run on supervised nodes: wire::Fencers::word()
    std::uint32_t halves = 0;                // 1: Progress is also owed to a half with the tie breaker or the witness
    std::uint32_t settles = 0;               // 1: Settling is promised
    std::uint32_t stay_alone_ms = 0;         // after membership has hung; 0: token + consensus, which a healed cluster has time for
    std::vector<File> files;                 // numbered from 1; file 0, which all have at first, follows from the settings above
    std::vector<std::uint32_t> late;         // nodes that no step-less start touches
    LinkProfile link;
    std::int64_t end_us = 0;                 // then everything is healed
    std::vector<Step> steps;                 // ascending at_us
    std::vector<Expectation> expect;
    std::vector<Cost> costs;
    // Patience: from then on these nodes stay together and quorate.
    std::vector<std::uint32_t> keep;
    std::int64_t keep_from_us = 0, keep_until_us = 0;   // 0: to the end
    // Order, in a plan with files: from then on, when the nodes have met. 0: not promised.
    std::int64_t met_us = 0;
    // Progress: from then on one quorate ring of all nodes but one stands. 0: not promised.
    std::int64_t steady_from_us = 0;
    std::vector<std::uint32_t> outside;      // instead of one node, that ring may lack these
    // Flow: by then every message has reached every process. 0: not promised.
    std::int64_t flows_us = 0;

    bool has_machines() const { return send_ns != 0; }
    Duration token() const { return milliseconds(token_ms + (nodes > 2 ? nodes - 2 : 0) * coefficient_ms); }
    Duration consensus() const { return milliseconds(token().ms() * 12 / 10); }
    Duration timeout() const { return token() + consensus(); }
    Duration longest_token() const;          // that any node has at any time
    Duration longest_timeout() const { return longest_token() + milliseconds(longest_token().ms() * 12 / 10); }
    Duration stay_alone() const { return stay_alone_ms != 0 ? milliseconds(stay_alone_ms) : timeout(); }
    File file(std::size_t number) const;
    std::uint32_t votes_of(const std::vector<std::uint32_t>& some) const;
    std::uint32_t votes_in_all() const { return nodes + (heavy != 0 ? 1 : 0); }
};

Plan draw_plan(std::uint64_t seed);
Plan draw_load(std::uint64_t seed);            // for every fiftieth
Plan draw_operation(std::uint64_t seed);       // for every fourth
Plan draw_sites(std::uint64_t seed);           // for another fourth
Plan draw_witness(std::uint64_t seed);         // in place of every fourth of those, and for all from kWitnessSeeds on
inline constexpr std::uint64_t kWitnessSeeds = 1'000'000'000'000;
Plan draw_reloads(std::uint64_t seed);         // for every sixteenth, and for all from kReloadSeeds up to kWitnessSeeds
inline constexpr std::uint64_t kReloadSeeds = 500'000'000'000;
Plan draw_leases(std::uint64_t seed);          // for another sixteenth, and for all from kLeaseSeeds up to kReloadSeeds
inline constexpr std::uint64_t kLeaseSeeds = 400'000'000'000;
Plan draw_processes(std::uint64_t seed);       // for another sixteenth, and for all from kProcessSeeds up to kLeaseSeeds
inline constexpr std::uint64_t kProcessSeeds = 300'000'000'000;
Plan draw_rollbacks(std::uint64_t seed);       // for every thirty-second, and for all from kRollbackSeeds up to kProcessSeeds
inline constexpr std::uint64_t kRollbackSeeds = 200'000'000'000;
Plan draw_knet(std::uint64_t seed);            // for half of the seeds over knet; the others are drawn as all the rest
inline constexpr std::uint64_t kKnetSeeds = 100'000'000'000;   // these go over knet up to kRollbackSeeds, and so does every eleventh below
Plan draw_long_frames(std::uint64_t seed);     // in place of one in 25 below kRollbackSeeds
Plan draw_graph(std::uint64_t seed);           // in place of one in ten of the others
Plan draw_busy(std::uint64_t seed);            // in place of one in 25 of the others
Plan draw_lasting_fault(std::uint64_t seed);   // for every third of the others
std::string to_text(const Plan& plan);
std::string to_text(const Step& step);
Result<Plan> parse_plan(std::string_view text);

}  // namespace motet::sim
