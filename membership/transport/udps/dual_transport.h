// knet with udps beside it. A node that is heard over udps gets its frames over that, and any other over knet. So knet is
// the way to Corosync and to nodes without udps, and the fallback for all others. What comes twice Totem drops.
#pragma once
#include <memory>
#include <string>
#include <vector>

#include "membership/transport/configs.h"
#include "membership/transport/transport.h"

namespace motet::transport {

class DualTransport final : public Transport {
public:
    // So long knet may take longer than udps to bring a link up.
    static constexpr Duration kKnetLags = seconds(8);

    DualTransport(std::unique_ptr<Transport> knet, std::unique_ptr<Transport> udps, Configs configs);

    Status reconfigure(const Configs& wanted) override;

    void multicast(ByteView frame) override;
    void unicast(NodeId to, ByteView frame) override { (hears(to) ? udps_ : knet_)->unicast(to, frame); }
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
    void stalled() override;
    void doubt(NodeId peer, Instant now, Instant session_since) override;
    void stands_still(Instant now) override;
    bool take_rerouted() override;
    bool take_reopened() override { return knet_->take_reopened(); }
    void on_time(Instant now) override;

    std::string describe() const override { return "knet and udps"; }
    const Counters& counters() const override;
    // Each as udps has it if it is up there, and otherwise as knet has it; with the packets of both.
    std::span<const LinkState> links() const override { return links_; }
    Rejected rejected() const override;
    std::vector<HandleStatistic> handle_statistics() const override { return knet_->handle_statistics(); }

    Status install_key(const Crypto& crypto, int key) override;
    Status use_installed_key() override;
    Status forget_old_key() override;

private:
    bool hears(NodeId peer) const;
    bool uses_knet() const { return heard_.size() < peers_; }
    void collect_descriptors();
    void follow_udps();
    void merge_links();

    std::unique_ptr<Transport> knet_, udps_;
    Configs configs_;  // in force
    std::vector<int> descriptors_;
    std::vector<NodeId> heard_;  // over udps, ascending
    std::size_t peers_ = 0;      // that are listed
    bool rerouted_ = false;
    Instant now_;  // of the last look
    std::vector<LinkState> links_;
    mutable Counters counters_;
};

}  // namespace motet::transport
