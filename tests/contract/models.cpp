#include "tests/contract/models.h"

#include <deque>
#include <map>

#include "tests/sim/key_slots.h"
#include "tests/sim/knet.h"
#include "tests/sim/network.h"

namespace motet::contract {
namespace {

using transport::Configs;
using transport::KnetConfig;

// The simulator keeps the keys of a node beside its network.
template <class Base>
class WithKeys final : public Base {
public:
    template <class... Arguments>
    explicit WithKeys(sim::KeySlots& keys, Arguments&&... arguments)
        : Base(std::forward<Arguments>(arguments)...), keys_(keys) {}

    Status install_key(const transport::Crypto& crypto, int key) override { return keys_.install_key(crypto, key); }
    Status use_installed_key() override { return keys_.use_installed_key(); }
    Status forget_old_key() override { return keys_.forget_old_key(); }

private:
    sim::KeySlots& keys_;
};

// Whole frames without links, as in the plans that do not go over knet.
class Frames : public transport::Transport {
public:
    using Send = std::function<void(NodeId to, ByteView frame, bool multicast)>;
    Frames(Send send, KnetConfig& config, std::deque<sim::Frame>& inbox)
        : send_(std::move(send)), config_(config), inbox_(inbox) {}

    void multicast(ByteView frame) override {
        for (const transport::KnetNode& node : config_.nodes)
            if (node.id != config_.self) send_(node.id, frame, true);
    }
    void unicast(NodeId to, ByteView frame) override { send_(to, frame, false); }
    void flush() override {}
    std::span<const int> descriptors() const override { return {}; }
    transport::Received receive(const std::function<void(ByteView)>& handler) override {
        for (const sim::Frame& frame : std::exchange(inbox_, {})) handler(*frame);
        return transport::Received::some;
    }
    const transport::Counters& counters() const override { return counters_; }
    std::string describe() const override { return "frames"; }
    Status reconfigure(const Configs& wanted) override {
        if (wanted.knet.find(config_.self) == nullptr) return error("this node is not in the nodelist");
        config_ = wanted.knet;
        return Done{};
    }

private:
    Send send_;
    KnetConfig& config_;
    std::deque<sim::Frame>& inbox_;
    transport::Counters counters_;
};

class Model final : public Rig {
public:
    explicit Model(const sim::Plan& plan) : plan_(plan), network_(plan, queue_) { links = plan.link.knet; }

    Result<std::unique_ptr<transport::Transport>> open(NodeId self, const Nodes& listed, unsigned key) override {
        Node& node = nodes_.insert_or_assign(self, Node{sim::KeySlots(key), configs(self, listed).knet}).first->second;
        if (links == 0) {
            const auto send = [this, self](NodeId to, ByteView frame, bool multicast) {
                if (understands(to, self) && nodes_.at(to).config.find(self) != nullptr &&
                    nodes_.at(self).config.find(to) != nullptr)
                    network_.send(self, to, std::make_shared<const Bytes>(frame.begin(), frame.end()), multicast);
            };
            return {std::make_unique<WithKeys<Frames>>(node.keys, send, node.config, node.inbox)};
        }
        const auto send = [this, self](NodeId to, const sim::Packet& packet) {
            return network_.send(to, packet, understands(to, self));
        };
        auto made = std::make_unique<WithKeys<sim::Knet>>(
            node.keys, node.config, send, [](const auto&) { return true; }, queue_, plan_.seed + self);
        node.knet = made.get();
        return {std::move(made)};
    }
    void closed(NodeId self) override { nodes_.erase(self); }
    Instant now() const override { return queue_.now(); }
    void pass(Duration time) override {
        const Instant end = now() + time;
        queue_.at(end, {});
        while (!queue_.empty() && queue_.next() <= end) {
            const sim::Event event = queue_.take();
            const auto node = nodes_.find(event.node);
            if (node != nodes_.end() && event.packet) node->second.knet->on_packet(*event.packet);
            if (node != nodes_.end() && event.frame) node->second.inbox.push_back(event.frame);
        }
        for (auto& [id, node] : nodes_)
            if (node.knet != nullptr) node.knet->run_threads();
    }

    Configs configs(NodeId self, const Nodes& listed) override {
        Configs all;
        all.knet.self = self;
        all.knet.mode = static_cast<KnetConfig::Mode>(plan_.link.mode);
        all.knet.crypto = kCrypto;
        for (const NodeId id : listed) {
            transport::KnetNode& node = all.knet.nodes.emplace_back(transport::KnetNode{id, {}});
            for (unsigned link = 0; link < links; ++link)
                node.addresses.at(link) = std::to_string(link) + "." + std::to_string(id);
        }
        return all;
    }
    void spoil(Configs& all, std::uint64_t /*which*/) override {
        std::erase_if(all.knet.nodes, [&](const transport::KnetNode& node) { return node.id == all.knet.self; });
    }
    Status install_key(transport::Transport& transport, unsigned key) override {
        return transport.install_key(kCrypto, static_cast<int>(key));
    }

private:
    struct Node {
        sim::KeySlots keys;
        KnetConfig config;
        std::deque<sim::Frame> inbox{};
        sim::Knet* knet = nullptr;
    };
    bool understands(NodeId to, NodeId from) const {
        return nodes_.contains(to) && nodes_.at(to).keys.accepts(nodes_.at(from).keys.sends());
    }

    sim::Plan plan_;
    sim::EventQueue queue_;
    sim::Network network_;
    std::map<NodeId, Node> nodes_;
};

std::unique_ptr<Rig> model(std::uint64_t seed, std::uint32_t links) {
    sim::Plan plan;
    plan.seed = seed;
    plan.nodes = kNodes;
    plan.link.knet = links;
    plan.link.mode = static_cast<std::uint32_t>(seed / 3 % 3);
    return std::make_unique<Model>(plan);
}

}  // namespace

std::unique_ptr<Rig> model_of_frames(std::uint64_t seed) { return model(seed, 0); }
std::unique_ptr<Rig> model_of_knet(std::uint64_t seed) { return model(seed, 1 + static_cast<std::uint32_t>(seed % 3)); }

}  // namespace motet::contract
