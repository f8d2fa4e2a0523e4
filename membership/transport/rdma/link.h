// One RDMA link of this node: its device, its peers, the multicast group or the fan-out in its place. A state machine around
// a Fabric; the caller brings the time. What goes wrong with the device closes everything, in order, and opens it again later.
#pragma once
#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "membership/transport/common/watch.h"
#include "membership/transport/rdma/fabric.h"
#include "membership/transport/rdma/path.h"
#include "membership/transport/rdma/peer.h"
#include "membership/transport/rdma/protocol.h"
#include "membership/transport/rdma/slots.h"
#include "membership/transport/transport.h"

namespace motet::transport::rdma {

enum class Multicast : std::uint8_t {
    automatic,   // the group while everybody hears it, fan-out otherwise
    required,    // nothing is sent to all without the group
    never,       // always fan-out
};

struct LinkConfig {
    NodeId self = 0;
    std::uint8_t number = 0;
    std::string cluster_name;
    std::string group;                          // numeric multicast address
    Multicast multicast = Multicast::automatic;
    FabricConfig fabric;
    struct Node {
        NodeId id;
        std::string address;
    };
    std::vector<Node> peers;                    // without this node
    Duration probe_period = seconds(1);
    Duration poll{};                            // so long after a completion the next one is looked for without sleeping
};

// Why datagrams were not delivered, and queries not answered.
enum class Drop : std::uint8_t {
    truncated, not_ours, unknown_sender, other_destination, plaintext, unknown_key, unknown_life, replayed, forged, malformed_probe, bad_query, count_
};
const char* name(Drop why);

struct LinkCounters {
    std::uint64_t sent_group = 0, sent_unicast = 0, bytes_sent = 0, posts = 0;
    std::uint64_t no_slot = 0, too_long = 0, send_failures = 0, no_target = 0;
    std::uint64_t received = 0, bytes_received = 0, own = 0;
    std::uint64_t reopens = 0, joins = 0, queries = 0;
    std::array<std::uint64_t, static_cast<std::size_t>(Drop::count_)> dropped{};
    std::uint64_t of(Drop why) const { return dropped[static_cast<std::size_t>(why)]; }
};

class Link {
public:
    static constexpr std::size_t kBatch = 256;                  // completions in one receive()
    static constexpr std::uint32_t kSlots = 512;                // buffers for sends
    static constexpr Duration kRejoinFirst = seconds(2), kRejoinMax = seconds(30);
    static constexpr unsigned kMissedMax = 3;                   // probe periods

    // `keys` null: plaintext. They, and nothing else, are shared with other links; drop_key() is called when one goes.
    Link(LinkConfig config, const Keyring* keys, std::uint64_t incarnation, std::unique_ptr<Fabric> fabric);
    ~Link();
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;

    // The first opening: an error is final. What is only missing is none: it is tried again by itself, once a period.
    Status open(Instant now);
    void on_time(Instant now);
    // At every wake-up: the machine may have been restored meanwhile. `wall`: since 1970.
    void on_wall_clock(Instant now, Duration wall);
    // False: it cannot leave over this link now. Sent at flush().
    bool multicast(ByteView frame);
    bool unicast(NodeId to, ByteView frame);
    void flush();
    // True: the batch was full, or it is time to look again without sleeping; no descriptor tells of what comes until it is false.
    bool receive(Instant now, const std::function<void(ByteView frame)>& handler);

    // The key of this slot goes.
    void drop_key(unsigned slot);
    std::size_t number() const { return config_.number; }
    void set_address(NodeId id, const std::string& address);   // of a peer
    void set_probe_period(Duration period) { config_.probe_period = period; }

    bool up() const { return open_ && !port_down_; }
    // Changes when descriptors() may be new ones.
    unsigned generation() const { return generation_; }
    std::span<const int> descriptors() const { return fabric_->descriptors(); }
    // In the last three probe periods the peer was heard, and has said that it hears this node.
    bool reaches(NodeId peer) const;
    std::size_t peers_reached() const;
    // Largest frame that every peer known so far can take, bytes; 0: the link has never been open.
    std::size_t frame_max() const;
    bool uses_group() const { return group_.handle != kNoHandle && !fanning_out_; }
    const LinkCounters& counters() const { return counters_; }
    // Not in plaintext.
    const Session& session() const { return sealer_->session(); }
    std::vector<LinkState> states() const;
    std::string describe() const;

private:
    struct Peer {
        NodeId id;
        std::string address;
        Query query;
        LinkWatch watch;
        Path path{};
        LinkSample sample{.enabled = true};
        Ticket ticket = 0;
        Nonce nonce{};
        Target target{};                        // the last one known: replaced when a newer one is proved
        std::uint64_t incarnation = 0;          // 0: none proved yet
        std::uint64_t highest_incarnation = 0;
        std::uint64_t highest_counter = 0;      // of that process, in any of its sessions
        std::optional<Opener> opener{};         // none in plaintext
        std::array<ReplayWindow, 3> windows{};  // in plaintext, by class
        bool stale = false;                     // its next answer says which datagrams are old, also of a known session
        std::uint32_t mtu = 0;                  // announced; 0: not yet
        bool refusal_said = false, ask_with_other = false;
    };

    void follow_interface();
    void act(Peer& peer, Query::Do what, Instant now);
    void on_event(const Event& event, Instant now);
    void on_answered(Peer& peer, const Event& event, Instant now);
    void on_asked(const Event& event, Instant now);
    void on_condition(Condition condition, Instant now);
    void replace(Target& kept, const Target& newer);
    void forget_replaced();
    Status try_to_open(Instant now);
    void stay_closed(const std::string& why);
    void fail(const std::string& why, bool removed);
    void shut(bool removed);
    void send_probes(Instant now);
    void watch(Instant now);
    bool carries(const Peer& peer) const;
    Duration silence_max() const { return config_.probe_period * kMissedMax; }
    // link_group.cpp
    bool group_works() const;
    void keep_group(Instant now);
    void join_soon();
    void on_joined(const Target& group, Instant now);
    void on_join_failed(int status);
    void decide_mode(Instant now);
    // link_traffic.cpp
    void on_datagram(ByteView datagram, std::uint32_t source, Instant now, const std::function<void(ByteView)>& handler);
    void on_probe(Peer& peer, const Envelope& envelope, ByteView payload, Instant now);
    bool send(Class kind, NodeId to, std::span<const Target> targets, ByteView payload);
    void collect_sends();
    void break_link(const char* why);
    void repost();
    bool drop(Drop why) { ++counters_.dropped[static_cast<std::size_t>(why)]; return false; }
    bool plaintext() const { return keys_ == nullptr; }
    // Under any key that is accepted; `slot`: which.
    std::optional<Greeting> read(ByteView greeting, const Context& context, unsigned& slot) const;
    const Secret* secret(unsigned slot) const { return plaintext() ? nullptr : keys_->at(slot); }
    unsigned sending() const { return plaintext() ? 0 : keys_->sending(); }
    Nonce salt() const { return plaintext() ? Nonce{} : sealer_->session().salt; }
    void learn(Peer& peer, const Greeting& answer);
    void end_session_in_time(Instant now);
    void on_receipt(Peer& peer, const Receipt& receipt, Instant now);
    bool accepts(std::uint8_t key_id) const;
    std::optional<ByteView> open(Peer& peer, const Envelope& envelope, ByteView datagram, Instant now);
    std::size_t overhead() const { return plaintext() ? kEnvelopeSize : kOverhead; }
    Peer* find(NodeId id);
    const Peer* find(NodeId id) const { return const_cast<Link*>(this)->find(id); }
    Peer* holder(Ticket ticket);

    LinkConfig config_;
    const Keyring* keys_;
    const std::uint64_t incarnation_, cluster_;
    std::unique_ptr<Fabric> fabric_;
    std::optional<Sealer> sealer_;              // of what we send; its one stream has the link's number
    Lifetime lifetime_;
    std::uint64_t counter_ = 0;                 // in plaintext
    std::uint64_t outrun_by_ = 0;               // the highest later process of this node that a peer has told of
    std::vector<Peer> peers_;
    Opened opened_;
    bool open_ = false, port_down_ = false, broken_ = false, denied_said_ = false;
    std::string broken_why_, closed_why_;
    unsigned generation_ = 0;
    Target group_;
    bool joined_ = false;                       // as the kernel has it
    bool fanning_out_ = false, join_said_ = false, fan_out_said_ = false;
    Instant join_due_{}, fans_out_since_ = kNever, reopen_due_{}, probe_due_{}, completed_{};
    Duration rejoin_ = kRejoinFirst;
    // Handles that sends may still refer to, each until so many slots are retired. At most kSlots.
    std::deque<std::pair<Handle, std::uint64_t>> replaced_;
    Ticket tickets_ = 0;
    SendSlots slots_;
    std::vector<Send> staged_;
    std::vector<Target> targets_;
    std::vector<std::uint32_t> reposts_;
    std::vector<Completion> completions_, pending_, polled_;   // of this batch, of the next, just polled
    Bytes plain_, probe_;
    LinkCounters counters_;
};

}  // namespace motet::transport::rdma
