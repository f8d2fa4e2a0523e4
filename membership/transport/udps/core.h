// The transport udps without sockets and clock: greets the peers, seals and opens datagrams, chooses the link to each peer,
// cuts what is longer than a datagram, counts what it refuses.
//
// Until a peer's session is known nothing of it is believed, and nothing is kept or answered for a packet that is not
// authentic. Greetings are authentic under the cluster's key, but may be replayed: they cause an answer of the same size,
// and a question at most every few milliseconds.
#pragma once
#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "membership/transport/udps/network.h"
#include "membership/transport/udps/path.h"
#include "membership/transport/udps/reassembly.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {

enum class Mode : std::uint8_t { passive, active, rr };  // best link, all links, in turn

struct CoreConfig {
    struct Node {
        NodeId id = 0;
        unsigned links = 0;  // bit n: it has link n, and so have we
        unsigned moved = 0;  // and an end of it has another address than before
        bool operator==(const Node&) const = default;
    };
    NodeId self = 0;
    std::string cluster_name;
    std::vector<Node> peers;  // without this node
    struct Link {
        Path::Settings path;
        std::uint8_t priority = 1;  // the highest wins in mode passive
    };
    std::array<Link, kLinksMax> links;
    Mode mode = Mode::passive;
    bool check_sources = true;  // datagrams must come from their sender's address
};

// Why datagrams were not delivered.
enum class Drop : std::uint8_t {
    malformed,
    unknown_sender,
    other_destination,
    unknown_session,
    replayed,
    unauthenticated,
    count_
};

class Core {
public:
    using Handler = std::function<void(ByteView frame)>;

    // `keys` and `network` stay the caller's.
    Core(CoreConfig config, sealed::Keyring& keys, const Session& session, Network& network);

    void start(Instant now);
    // Peers that stay keep what is known of them. Bursts count by the new list from now on.
    void reconfigure(CoreConfig config, Instant now);
    // Beside the key in use.
    Status install_key(sealed::Secret secret);
    // The other key: one that was never in force at once, an old one a moment later. What it sealed may still be on its
    // way.
    void forget_key(Instant now);

    // Sent at flush().
    void multicast(ByteView frame) { send_frame(frame, kToAll); }
    void multicast_to(std::span<const NodeId> members, ByteView frame);
    void unicast(NodeId to, ByteView frame);
    void flush(Instant now);
    // As Transport::leave_out().
    void leave_out(std::span<const NodeId> nodes);
    Received receive(Instant now, const Handler& handler);
    void on_time(Instant now);
    // At every wake-up: the machine may have been restored meanwhile. `wall`: since 1970.
    void on_wall_clock(Instant now, Duration wall);
    Instant deadline() const { return due_; }

    // Frames up to this length travel whole.
    std::size_t frame_max() const { return datagram_ - sealed::kOverhead; }

    // As Transport::ping().
    std::uint64_t ping(NodeId peer, unsigned link, Instant now);

    // Frames are missed, so the paths that have carried long ones are probed.
    void verify_sizes(Instant now);

    // Whether the best link to some peer has become another one since the last call.
    bool take_rerouted() { return std::exchange(rerouted_, false); }

    // Of one link to one peer, for those who watch it.
    struct LinkCounts {
        std::uint64_t pings_received = 0, unauthenticated = 0, send_errors = 0;
        int send_errno = 0;
        LinkState::Kind kinds[4];  // data, ping, pong, path MTU
    };
    struct LinkView {
        NodeId peer;
        std::uint8_t link;
        const Path& path;
        const LinkCounts& counts;
    };
    void each_link(const std::function<void(const LinkView&)>& look) const;
    std::uint64_t dropped(Drop why) const { return dropped_[static_cast<std::size_t>(why)]; }
    std::uint64_t sealed_datagrams() const { return sealed_; }
    std::uint64_t opened_datagrams() const { return opened_; }
    bool knows(NodeId peer) const;
    const Session& session() const { return sealer_.session(); }

private:
    static constexpr std::int32_t kToAll = -1;
    static constexpr std::uint8_t kBestLink = 0xff;
    static constexpr std::size_t kArenaBytes = 1 << 20;  // datagrams waiting for flush(); a full arena flushes by itself
    static constexpr std::size_t kJoinsKept = 4, kJoinMax = 4096;
    static constexpr Duration kJoinAge = milliseconds(100);
    // Questions: the first pause, the longest, and the least time between two that only claims of others cause.
    static constexpr Duration kAskFirst = milliseconds(10), kAskMax = seconds(1), kAskAgain = milliseconds(20),
                              kNonceAge = seconds(1);
    static constexpr Duration kOldKeyOpens = milliseconds(200);
    // Recorded questions of other sessions make links begin anew and joins be repeated: so often in so long a time.
    static constexpr unsigned kWelcomesMax = 4;
    static constexpr Duration kWelcomesPer = milliseconds(50);

    struct OneLink {
        Path path;
        LinkCounts counts;
    };
    struct Peer {
        Peer(NodeId node, const sealed::Keyring& keys) : id(node), opener(keys) {}
        NodeId id;
        std::array<std::unique_ptr<OneLink>, kLinksMax> links;
        Opener opener;
        Reassembly reassembly;
        bool knows_us = false;  // it has asked, and so can open what we send
        bool left_out = false;  // of multicasts
        Session answered;       // who asked last
        // Our question.
        bool asking = false;
        sealed::Nonce nonce{};
        Instant nonce_at{};
        Duration pause = kAskFirst;
        Instant ask_due = kNever, asked{};
        unsigned welcomes = 0;
        Instant welcomes_since{};
        std::uint64_t highest_incarnation = 0;
        bool stale = false;             // its next answer says which frames are old, also of a session that is known
        std::uint8_t turn = 0;          // of mode rr
        std::uint8_t best = kBestLink;  // when it was last looked after
    };
    struct Waiting {
        std::uint32_t offset, length;
        std::int32_t to;
        std::uint8_t link;
        wire::FrameRole role = wire::FrameRole::totem;
        bool for_members = false;
    };
    struct Join {
        Bytes frame;
        Instant at;  // when it left; not yet: 0
    };

    void drop_key();
    void flush();
    void send_frame(ByteView frame, std::int32_t to);
    bool seal(std::size_t stream, sealed::Class kind, std::int32_t to, std::uint8_t link, std::span<const ByteView> plain,
              bool follows = false);
    std::uint8_t* room(std::size_t size);
    void queue(std::size_t size, std::int32_t to, std::uint8_t link);
    void add_bursts(std::size_t first, std::size_t last);
    void add_burst(const Waiting& head, std::uint32_t length, std::uint32_t segment, std::uint32_t peer);
    void add_over(const Waiting& head, std::uint32_t length, std::uint32_t segment, std::uint32_t peer, std::uint8_t link);
    void after_sending();
    std::uint8_t best_link(const Peer& peer) const;
    void measure();

    void ask(std::uint32_t peer);
    bool greets_with(unsigned slot) const;
    void ask_soon(Peer& peer);
    void look_after(std::uint32_t peer);
    void send_ping(std::uint32_t peer, std::uint8_t link, const Path::Due& due);
    void on_datagram(const Arrived& arrived, const Handler& handler);
    void on_greeting(const Arrived& arrived, bool answer);
    void on_question(const Arrived& arrived, std::uint32_t peer, const sealed::Greeting& question, unsigned slot);
    void on_answer(std::uint32_t peer, const sealed::Greeting& answer);
    void on_ping(std::uint32_t peer, std::uint8_t link, ByteView payload, std::size_t size);
    void on_part(Peer& peer, const sealed::Envelope& envelope, ByteView payload, const Handler& handler);
    void send_joins(std::uint32_t peer);
    static sealed::Receipt receipt_for(const Peer& peer, std::uint8_t link);
    void on_receipt(const Peer& peer, std::uint8_t link, ByteView bytes);
    void end_session_in_time();
    void doubt_windows();
    void renew(std::uint64_t above);
    std::optional<std::uint32_t> find(NodeId id) const;
    void drop(Drop why) { ++dropped_[static_cast<std::size_t>(why)]; }
    // Never in the past: how late on_time() comes is judged by it.
    void wake_by(Instant when) { due_ = std::min(due_, std::max(when, now_)); }
    void refuse(Peer& peer, std::uint8_t link);

    CoreConfig config_;
    sealed::Keyring& keys_;
    Instant old_key_until_ = kNever;
    Sealer sealer_;
    sealed::Lifetime lifetime_;
    Network& network_;
    const std::uint64_t cluster_;
    std::vector<std::unique_ptr<Peer>> peers_;  // ascending, as the ring goes round
    std::size_t behind_next_ = 0;               // the one after the next in the ring
    std::vector<NodeId> members_;               // as in the last multicast_to()
    bool for_members_ = false;                  // during it
    Instant now_{}, due_{}, looked_{};
    std::size_t datagram_ = PathMtu::kUsual;  // what every path in use carries
    std::vector<std::uint8_t> arena_;
    std::size_t used_ = 0;
    std::vector<Waiting> waiting_;
    std::vector<Burst> bursts_;
    std::deque<Join> joins_;
    std::array<std::uint64_t, static_cast<std::size_t>(Drop::count_)> dropped_{};
    std::uint64_t sealed_ = 0, opened_ = 0;
    std::uint32_t random_;
    bool rerouted_ = false;
};

}  // namespace motet::transport::udps
