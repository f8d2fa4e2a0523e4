// The part of the transport knet that is the same on libknet and on the simulator's model of it: it feeds Links with
// samples and has their orders carried out.
#pragma once
#include <optional>
#include <utility>
#include <vector>

#include "membership/transport/knet/core/links.h"
#include "membership/transport/transport.h"

namespace motet::transport::knet {

class LinkControl : public Transport {
public:
    std::string describe() const override { return "knet"; }
    bool news() const override { return news_; }
    std::size_t packet_max() const override { return links_.packet_max(); }
    std::size_t ip_packet_size() const override { return links_.ip_packet_size(); }
    std::span<const LinkState> links() const override { return links_.states(); }
    bool take_rerouted() override { return links_.take_rerouted(); }
    void stalled() override { links_.stalled(); }
    void vouch(NodeId peer, Instant answered, Instant session_since) override {
        links_.vouch(peer, answered, session_since);
    }

    void doubt(NodeId peer, Instant now, Instant session_since) override {
        links_.doubt(peer, now, session_since);
        obey();
    }
    std::uint64_t ping(NodeId peer, unsigned link) override {
        const LinkId id{peer, static_cast<std::uint8_t>(link)};
        if (link >= kKnetLinksMax || !links_.ping(id)) return 0;
        obey();
        return sample(id).value_or(Sample{}).kinds[Sample::kPong].rx_packets;
    }
    void stands_still(Instant now) override {
        if (!links_.has_second_link()) return;
        links_.stands_still(samples(true), now);
        obey();
    }
    void on_time(Instant now) override {
        Noted seen = noted();
        const std::vector<Sample> taken = samples(std::exchange(news_, false));
        links_.on_time(taken, std::move(seen), data_mtu(), now);
        obey();
    }

protected:
    // None: libknet lacks the link.
    virtual std::optional<Sample> sample(LinkId id) = 0;
    virtual Noted noted() = 0;
    virtual std::size_t data_mtu() = 0;
    virtual void carry_out(const Order& order) = 0;

    Links links_;
    bool news_ = false;  // libknet reaches other nodes than at the last look

private:
    std::vector<Sample> samples(bool all) {
        std::vector<Sample> taken;
        for (const LinkId id : links_.next_samples(all))
            if (const std::optional<Sample> one = sample(id)) taken.push_back(*one);
        return taken;
    }
    void obey() {
        for (const Order& order : links_.take_orders()) carry_out(order);
    }
};

}  // namespace motet::transport::knet
