// knet with udps beside it. Choice says for each peer which of them carries its frames, or that both do. knet is also the
// way to Corosync and to nodes without udps. What comes twice Totem drops.
#pragma once
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "membership/transport/configs.h"
#include "membership/transport/transport.h"
#include "membership/transport/udps/choice.h"

namespace motet::transport {

class DualTransport final : public Transport {
public:
    // So long knet may take longer than udps to bring a link up.
    static constexpr Duration kKnetLags = seconds(8);

    DualTransport(std::unique_ptr<Transport> knet, std::unique_ptr<Transport> udps, Configs configs);

    Status reconfigure(const Configs& wanted) override;

    void multicast(ByteView frame) override;
    void multicast_to(std::span<const NodeId> members, ByteView frame) override;
    void unicast(NodeId to, ByteView frame) override;
    void flush() override;
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override;
    bool news() const override { return knet_->news() || udps_->news(); }

    std::size_t frame_max() const override;
    std::size_t packet_max() const override;
    std::size_t ip_packet_size() const override;
    std::uint64_t ping(NodeId peer, unsigned link) override { return knet_->ping(peer, link) + udps_->ping(peer, link); }

    // knet is told only of frames that it has carried. Nobody vouches for its links, since a heartbeat may go over one
    // transport and its answer over the other. udps sees for itself which answers come over it.
    void missed() override { udps_->missed(); }
    void stalled() override;
    void doubt(NodeId peer, Instant now, Instant session_since) override;
    void stands_still(Instant now) override;
    bool take_rerouted() override;
    bool take_reopened() override { return knet_->take_reopened(); }
    void on_time(Instant now) override;

    std::string describe() const override { return "knet and udps"; }
    const Counters& counters() const override;
    // Each as the transport that carries has it, with the other one beside it and the packets of both.
    std::span<const LinkState> links() const override { return links_; }
    Rejected rejected() const override;
    std::vector<HandleStatistic> handle_statistics() const override { return knet_->handle_statistics(); }

    Status install_key(const Crypto& crypto, int key) override;
    Status use_installed_key() override;
    Status forget_old_key() override;

private:
    struct Peer {
        Choice choice;
        Choice::Over over = Choice::Over::knet;  // as it was last followed
    };

    void collect_descriptors();
    void look();
    void follow_choices();
    void merge_links();

    std::unique_ptr<Transport> knet_, udps_;
    Configs configs_;  // in force
    std::vector<int> descriptors_;
    std::map<NodeId, Peer> peers_;                // that are listed
    bool uses_knet_ = false, uses_udps_ = false;  // for some peer
    bool rerouted_ = false;
    Instant now_;  // of the last look
    std::vector<LinkState> links_;
    mutable Counters counters_;
};

}  // namespace motet::transport
