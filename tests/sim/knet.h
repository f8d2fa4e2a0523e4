// The transport knet on the model of libknet. Its decisions are those of the product.
#pragma once
#include <deque>
#include <functional>

#include "membership/transport/knet/core/link_control.h"
#include "tests/sim/libknet.h"

namespace motet::sim {

class Knet : public transport::knet::LinkControl {
public:
    using Order = transport::knet::Order;
    // Sees each order first. False: libknet does not get it.
    using Watch = std::function<bool(const Order&)>;

    Knet(const transport::KnetConfig& config, Libknet::Send send, Watch watch, const EventQueue& clock, std::uint64_t seed);

    void multicast(ByteView frame) override { multicast_to({}, frame); }
    void multicast_to(std::span<const NodeId> members, ByteView frame) override {
        if (links_.reaches_any()) send(0, frame, members);
    }
    void unicast(NodeId to, ByteView frame) override {
        if (links_.reaches(to)) send(to, frame);
    }
    void flush() override {}
    std::span<const int> descriptors() const override { return {}; }
    transport::Received receive(const std::function<void(ByteView)>& handler) override;
    const transport::Counters& counters() const override { return counters_; }
    Status reconfigure(const transport::Configs& wanted) override;

    // For libknet's threads.
    void on_packet(const Packet& packet);
    void run_threads();
    Instant measurement_failed_at() const { return library_.failed_at(); }
    bool uses_a_link_to(NodeId id) const { return links_.reaches(id); }
    std::uint64_t mistaken() const { return library_.mistaken(); }
    Instant threads_due() const { return library_.deadline(); }

private:
    std::optional<transport::knet::Sample> sample(Libknet::LinkId id) override { return library_.sample(id); }
    transport::knet::Noted noted() override;
    std::size_t data_mtu() override { return library_.data_mtu(); }
    void carry_out(const Order& order) override;
    void configure(const transport::KnetConfig& config);
    void send(NodeId to, ByteView frame, std::span<const NodeId> members = {});

    const EventQueue& clock_;
    Watch watch_;
    Libknet library_;
    std::deque<Frame> received_;
    transport::Counters counters_;
};

}  // namespace motet::sim
