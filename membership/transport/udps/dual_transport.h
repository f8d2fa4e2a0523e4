// Two transports at once, while a running ring moves from one to the other, node by node: whoever is heard over the new one
// is sent to over it, the others over the old one. What comes twice Totem drops.
#pragma once
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "membership/transport/configs.h"
#include "membership/transport/transport.h"

namespace motet::transport {

class DualTransport final : public Transport {
public:
    DualTransport(std::unique_ptr<Transport> before, std::unique_ptr<Transport> next, Configs configs)
        : before_(std::move(before)), next_(std::move(next)), configs_(std::move(configs)) {
        collect_descriptors();
    }

    Status reconfigure(const Configs& wanted) override {
        Status done = before_->reconfigure(wanted);
        if (!done) return done;
        done = next_->reconfigure(wanted);
        if (done)
            configs_ = wanted;
        else
            (void)before_->reconfigure(configs_);
        collect_descriptors();
        return done;
    }

    void multicast(ByteView frame) override {
        if (heard_.size() < peers_) before_->multicast(frame);
        if (!heard_.empty()) next_->multicast(frame);
    }
    void unicast(NodeId to, ByteView frame) override { (hears(to) ? next_ : before_)->unicast(to, frame); }
    void flush() override {
        before_->flush();
        next_->flush();
    }
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override {
        return std::max(before_->receive(handler), next_->receive(handler));
    }
    bool news() const override { return before_->news() || next_->news(); }
    const Counters& counters() const override {
        const Counters &a = before_->counters(), &b = next_->counters();
        counters_ = {a.datagrams_sent + b.datagrams_sent,
                     a.bytes_sent + b.bytes_sent,
                     a.send_calls + b.send_calls,
                     a.send_errors + b.send_errors,
                     a.datagrams_received + b.datagrams_received,
                     a.bytes_received + b.bytes_received,
                     a.receive_calls + b.receive_calls,
                     a.dropped_unlisted + b.dropped_unlisted,
                     a.dropped_truncated + b.dropped_truncated,
                     b.last_send_errno != 0 ? b.last_send_errno : a.last_send_errno,
                     std::max(a.failures_in_a_row(), b.failures_in_a_row()),
                     a.datagrams_sent + b.datagrams_sent};
        return counters_;
    }
    std::string describe() const override {
        return before_->describe() + ", moving to " + next_->describe() + ": " + std::to_string(heard_.size()) + " of " +
               std::to_string(peers_) + " nodes";
    }
    std::size_t frame_max() const override { return next_->frame_max(); }
    std::size_t packet_max() const override { return next_->packet_max(); }
    std::size_t ip_packet_size() const override { return before_->ip_packet_size(); }
    std::uint64_t ping(NodeId peer, unsigned link) override { return before_->ping(peer, link) + next_->ping(peer, link); }
    void stalled() override { before_->stalled(); }
    void doubt(NodeId peer, Instant now, Instant session_since) override { before_->doubt(peer, now, session_since); }
    void stands_still(Instant now) override { before_->stands_still(now); }
    bool take_rerouted() override { return next_->take_rerouted() || before_->take_rerouted(); }
    bool take_reopened() override { return before_->take_reopened(); }
    void on_time(Instant now) override {
        before_->on_time(now);
        next_->on_time(now);
        heard_.clear();
        peers_ = 0;
        NodeId last = 0;
        for (const LinkState& link : next_->links()) {  // those of one peer follow each other
            peers_ += link.peer != last;
            last = link.peer;
            if (link.connected && !hears(link.peer)) heard_.push_back(link.peer);
        }
    }
    // Of the one that carries the ring.
    std::span<const LinkState> links() const override { return (heard_.size() < peers_ ? before_ : next_)->links(); }
    Rejected rejected() const override { return (heard_.size() < peers_ ? before_ : next_)->rejected(); }
    std::vector<HandleStatistic> handle_statistics() const override { return before_->handle_statistics(); }

    Status install_key(const Crypto& crypto, int key) override {
        Status done = before_->install_key(crypto, key);
        if (!done) return done;
        done = next_->install_key(crypto, key);
        if (!done) (void)before_->forget_old_key();
        return done;
    }
    Status use_installed_key() override {
        Status done = before_->use_installed_key();
        return done ? next_->use_installed_key() : done;
    }
    Status forget_old_key() override {
        Status done = before_->forget_old_key();
        return done ? next_->forget_old_key() : done;
    }

private:
    bool hears(NodeId peer) const { return std::find(heard_.begin(), heard_.end(), peer) != heard_.end(); }
    void collect_descriptors() {
        descriptors_.assign(before_->descriptors().begin(), before_->descriptors().end());
        descriptors_.insert(descriptors_.end(), next_->descriptors().begin(), next_->descriptors().end());
    }

    std::unique_ptr<Transport> before_, next_;
    Configs configs_;  // in force
    std::vector<int> descriptors_;
    std::vector<NodeId> heard_;  // over the new one
    std::size_t peers_ = 1;      // until they are counted nobody is heard
    mutable Counters counters_;
};

}  // namespace motet::transport
