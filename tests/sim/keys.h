// Reloads at one simulated node: their real core and the real trial of links, the daemon that reads the file for them, and
// what the transport sends with and accepts. A key is a number.
#pragma once
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "membership/node/node.h"
#include "membership/transport/key_change.h"
#include "membership/trial/trial.h"
#include "tests/sim/addresses.h"
#include "tests/sim/key_slots.h"
#include "tests/sim/mutator.h"
#include "tests/sim/network.h"
#include "workers/confdb/reload/reload.h"

namespace motet::sim {

class Keys final : public node::Service, private cfg::Output, private trial::Network {
public:
    struct Around {
        History& history;
        Addresses& addresses;
        sim::Network& network;
        const Edit& on_disk;
        Edit started_with;
    };

    // `file`: the key in the file, which a node that starts knows alone.
    Keys(NodeId self, std::uint64_t life, const std::unique_ptr<node::Node>& node, std::vector<NodeId> nodes,
         std::uint32_t file, Mutator* mutator, const Around& around)
        : around_(around),
          edit_(around.started_with),
          self_(self),
          nodes_(std::move(nodes)),
          node_(node),
          mutator_(mutator),
          core_(self, life),
          file_(file),
          in_force_(file),
          slots_(file) {
        change_.emplace(slots_);
        core_.on_verdict(0, {}, *this);
    }

    // Comes into force with a reload.
    void replace_file(std::uint32_t key) { file_ = key; }
    void reload() {
        around_.addresses.on_request(self_, members_);
        core_.ask(0, 0, *this);
    }
    bool outdated() const { return in_force_ != file_ || !slots_.holds_only(in_force_) || edit_ != around_.on_disk; }
    bool holds_two_keys() const { return !slots_.holds_only(in_force_); }
    std::string_view stage() const { return core_.stage(); }
    bool idle() const { return stage() == "none"; }
    const Edit& edit() const { return edit_; }
    std::uint32_t network() const { return edit_.network; }
    // Only where links are tried; the rest has time until the next event.
    Instant deadline() const { return trial_ ? std::min(trial_->deadline(), core_.deadline()) : kNever; }
    void on_probe(const trial::Probe& probe) {
        if (trial_) trial_->on_probe(probe, *this);
    }
    std::string describe() const;

    std::uint32_t in_force() const { return in_force_; }
    std::uint32_t sends() const { return slots_.sends(); }
    bool accepts(std::uint32_t key) const { return slots_.accepts(key); }
    // Another membership process has been given the key in force, and no other.
    void transport_replaced() {
        slots_ = KeySlots(in_force_);
        changed_in_ = 0;
        change_.emplace(slots_);
        trial_.reset();
    }
    // The worker has lost its state. The daemon and the transport keep theirs.
    void worker_replaced(std::uint64_t life) {
        core_ = cfg::Reload(self_, life);
        core_.on_verdict(0, {}, *this);
        submitted_.clear();
    }
    // Sequence of the ring in which the key in force came into force; 0: in none.
    std::uint64_t changed_in() const { return changed_in_; }

    // A ring is being synchronised; `continuing`: members that came along from the last one.
    void synchronise(std::span<const NodeId> members, std::span<const NodeId> continuing) {
        members_ = {members.begin(), members.end()};
        core_.on_ring(members, continuing, *this);
    }
    // This is membership's part, which needs no worker.
    void finish_key_change(Instant now);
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
    std::string send(const trial::Route& route, const trial::Probe& probe) override;
    std::uint32_t datagram_size(const trial::Route&) override { return sim::Network::kPacket; }
    std::uint64_t ping(const trial::Route&) override { return 0; }
    void install_key();
    void try_links(Instant now);

    struct Submission {
        Bytes message;
        Guarantee guarantee;
    };
    struct Asked {
        cfg::Operation what;
        std::uint64_t number;
        Addresses::Question question;
        std::set<NodeId> members;
    };

    Around around_;
    Edit edit_, prepared_edit_;
    Addresses::Question question_;  // the last one that was delivered
    Asked read_for_{};
    std::set<NodeId> members_;
    std::optional<std::string> to_try_;
    std::uint64_t trial_ticket_ = 0;  // 0: the core has the verdict
    std::optional<trial::Trial> trial_;
    NodeId self_;
    std::vector<NodeId> nodes_;
    const std::unique_ptr<node::Node>& node_;
    Mutator* mutator_;
    cfg::Reload core_;
    std::deque<Submission> submitted_;
    std::deque<Asked> asked_;
    std::uint32_t file_, in_force_;
    std::uint32_t prepared_ = 0;  // 0: none
    std::uint64_t changed_in_ = 0;
    KeySlots slots_;
    std::optional<transport::KeyChange> change_;
    Instant now_;
    std::string said_;
};

}  // namespace motet::sim
