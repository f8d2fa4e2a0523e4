// The cluster's key at one simulated node: the real core of a reload, the daemon that reads the key file for it, and what
// the transport sends with and accepts. A key is a number.
#pragma once
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "membership/node/node.h"
#include "tests/sim/mutator.h"
#include "workers/confdb/reload/reload.h"

namespace motet::sim {

class Keys final : public node::Service, private cfg::Output {
public:
    // `file`: the key in the file, which a node that starts knows alone.
    Keys(NodeId self, std::uint64_t life, const std::unique_ptr<node::Node>& node, std::vector<NodeId> nodes,
         std::uint32_t file, Mutator* mutator)
        : self_(self),
          nodes_(std::move(nodes)),
          node_(node),
          mutator_(mutator),
          core_(self, life),
          file_(file),
          in_force_(file),
          sends_(file) {}

    // Comes into force with a reload.
    void replace_file(std::uint32_t key) { file_ = key; }
    void reload() { core_.ask(0, 0, *this); }
    bool outdated() const { return in_force_ != file_ || sends_ != in_force_ || old_ != 0; }
    bool idle() const { return std::string_view(core_.stage()) == "none"; }
    std::string describe() const;

    std::uint32_t in_force() const { return in_force_; }
    std::uint32_t sends() const { return sends_; }
    bool accepts(std::uint32_t key) const { return key == in_force_ || (key == old_ && old_ != 0); }
    // Another membership process has been given the key in force, and no other.
    void transport_replaced() {
        sends_ = in_force_;
        old_ = 0;
        changed_in_ = 0;
    }
    // Sequence of the ring in which the key in force came into force; 0: in none.
    std::uint64_t changed_in() const { return changed_in_; }

    // A ring is being synchronised; `continuing`: members that came along from the last one.
    void synchronise(std::span<const NodeId> members, std::span<const NodeId> continuing) {
        core_.on_ring(members, continuing, *this);
    }
    void submit_all(Instant now);
    // The daemon has something to do; does the next of it.
    bool has_work() const { return !asked_.empty(); }
    void work();

    void sync_started() override { core_.on_sync_started(); }
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t, sync::Round) override {}
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId ring, bool all_motet) override;
    void message(NodeId from, ByteView body, bool foreign_order, bool of_predecessor) override;

private:
    void submit(ByteView message, Guarantee guarantee) override {
        submitted_.push_back({{message.begin(), message.end()}, guarantee});
    }
    void reply(cfg::ConnId, std::uint64_t, std::span<const ByteView>) override {}
    void event(cfg::ConnId, wire::cfg_client::Event, std::span<const ByteView>) override {}
    void close(cfg::ConnId, Close) override {}
    void operate(cfg::Operation what, std::uint64_t number, std::string_view text) override;
    void reload_begins() override {}
    void reload_ends(cfg::Code, std::string_view) override {}
    void say(cfg::Say, std::string_view text) override { said_ = text; }

    struct Submission {
        Bytes message;
        Guarantee guarantee;
    };
    struct Asked {
        cfg::Operation what;
        std::uint64_t number;
    };

    NodeId self_;
    std::vector<NodeId> nodes_;
    const std::unique_ptr<node::Node>& node_;
    Mutator* mutator_;
    cfg::Reload core_;
    std::deque<Submission> submitted_;
    std::deque<Asked> asked_;
    std::uint32_t file_, in_force_, sends_;
    std::uint32_t old_ = 0, prepared_ = 0;  // 0: none
    std::uint64_t changed_in_ = 0;
    std::string said_;
};

}  // namespace motet::sim
