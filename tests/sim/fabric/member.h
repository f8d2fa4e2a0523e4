// A membership process on a machine of the fabric: the real transport under the real node, and a client that sends now and
// then.
#pragma once
#include "membership/node/node.h"
#include "membership/process/standstill.h"
#include "membership/transport/rdma/rdma.h"
#include "tests/sim/fabric/model.h"

namespace motet::sim::fabric {

struct Settings {
    Duration token;
    transport::rdma::Multicast multicast = transport::rdma::Multicast::automatic;
    bool encrypted = true;
    Duration timeout() const { return token + token * 6 / 5; }
};

class Member final : private node::Transport, private node::Service {
public:
    // `ring_sequence` is the machine's disk.
    Member(Machine& machine, const Settings& settings, std::uint64_t& ring_sequence);
    ~Member() override;
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    Instant deadline() const;
    void run();

    bool shows_up(NodeId peer, unsigned link) const;
    std::size_t ring_size() const { return node_->totem().members().size(); }
    std::uint64_t members_lost() const { return members_lost_; }
    Instant delivered_at() const { return delivered_at_; }

private:
    bool readable() const;
    void tick();
    void send_message();

    void multicast(ByteView frame) override { transport_->multicast(frame); }
    void unicast(NodeId to, ByteView frame) override {
        to == machine_.id ? loop_back(frame) : transport_->unicast(to, frame);
    }
    void loop_back(ByteView frame) override { looped_.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t seq) override { return ring_sequence_ = seq, true; }

    void sync_started() override {}
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t, sync::Round round) override { step_ = round; }
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId, bool) override {}
    void message(NodeId, ByteView, bool, bool) override { delivered_at_ = world().now; }

    Machine& machine_;
    std::uint64_t& ring_sequence_;
    std::unique_ptr<transport::Transport> transport_;
    std::unique_ptr<node::Node> node_;
    Standstill standstill_;
    std::deque<Bytes> looped_;
    std::optional<sync::Round> step_;
    Instant tick_due_, message_due_, delivered_at_;
    std::uint64_t members_lost_ = 0;
    bool more_ = false;
};

}  // namespace motet::sim::fabric
