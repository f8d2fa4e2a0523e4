// Datagrams between simulated nodes: delay, loss, duplication, reordering, one-way cuts and partitions per directed link.
#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/ids.h"
#include "tests/sim/libknet.h"
#include "tests/sim/links.h"
#include "tests/sim/plan.h"
#include "tests/sim/prng.h"
#include "tests/sim/queue.h"

namespace motet::sim {

class Network {
public:
    static constexpr std::size_t kPacket = 1400;    // bytes of a frame in one packet
    static constexpr std::uint32_t kHeaders = 100;  // around them
    static constexpr std::size_t kKnetLinks = 3;

    Network(const Plan& plan, EventQueue& queue);

    void send(NodeId from, NodeId to, const Frame& frame, bool multicast);
    // Over a link of knet. Without `understood` it leaves the node, and nobody takes it.
    Sent send(NodeId to, const Packet& packet, bool understood);
    // To the node itself: never lost, always in order.
    void send_self(NodeId node, std::uint64_t generation, const Frame& frame);

    // In a plan with machines: what a node sends leaves when its processor has got to it.
    void receive(NodeId node, std::size_t bytes) { spend(node, plan_.receive_ns, bytes), encipher(node, bytes); }
    void encipher(NodeId node, std::size_t bytes);
    Instant busy_until(NodeId node) const { return std::max(busy_until_[node], queue_.now()); }

    void partition(const std::vector<std::vector<std::uint32_t>>& components);
    void cut(NodeId from, NodeId to, bool blocked);
    void set_loss(NodeId from, NodeId to, std::uint32_t per_million);   // to 0: all
    void set_link_loss(NodeId from, NodeId to, std::uint32_t number, std::uint32_t per_million);   // to 0: all
    void set_interface(NodeId node, std::uint32_t number, std::uint32_t mtu) { interfaces_[node].at(number) = mtu; }   // 0: down
    void set_deaf(NodeId node, bool deaf);
    void set_mtu(NodeId from, NodeId to, std::uint32_t bytes);          // to 0: all; 0 bytes: no limit
    void set_lag(NodeId from, NodeId to, std::uint32_t us);             // to 0: all
    void set_jitter(NodeId from, NodeId to, std::uint32_t us);          // to 0: all
    void heal();    // also takes loss, duplication and reordering away
    bool is_dead(NodeId from, NodeId to);
    // Frames of every kind pass, but for at most so many in a million.
    bool carries(NodeId from, NodeId to, std::uint32_t loss);
    // When a packet of knet was last lost or repeated on this path; zero: never.
    Instant failed_at(NodeId from, NodeId to) { return link(from, to).failed_at; }
    void note_failure(NodeId from, NodeId to) { link(from, to).failed_at = queue_.now(); }
    std::uint64_t frames() const { return frames_; }

private:
    struct Link {
        bool cut = false;
        std::uint32_t loss = 0, mtu = 0, lag_us = 0, jitter_us = 0;
        std::array<std::uint32_t, kKnetLinks> knet_loss{};
        Instant last{}, failed_at{};
        std::array<Instant, kKnetLinks> port_free{};    // a queue for each sender, since only the holder of the token sends much
    };
    Link& link(NodeId from, NodeId to) { return links_[from * (nodes_ + 1) + to]; }
    // When the last packet of a frame has passed card and port; nothing if one is lost.
    std::optional<Instant> transmit(NodeId from, NodeId to, std::uint32_t number, std::size_t bytes);
    bool blocks(NodeId from, NodeId to, std::size_t bytes, bool multicast);
    bool pass(NodeId from, std::size_t bytes, const Event& event);
    void arrive(NodeId from, const Event& event, Instant sent);

    void spend(NodeId node, std::uint32_t ns, std::size_t bytes);

    const Plan plan_;
    std::uint32_t nodes_;
    LinkProfile profile_;
    EventQueue& queue_;
    Prng chance_;
    std::vector<Link> links_;
    std::optional<Links> two_links_;    // the faults of links_ hit both
    std::vector<std::uint32_t> component_;
    std::vector<bool> deaf_;
    std::vector<std::array<Instant, kKnetLinks>> card_free_;
    std::vector<std::array<std::uint32_t, kKnetLinks>> interfaces_;
    std::vector<Instant> busy_until_;
    std::uint64_t frames_ = 0;
};

}  // namespace motet::sim
