// The membership process: drain, step, apply. Everything it decides is decided in membership/node and membership/leases;
// here are the sockets, rings, clock and files around it.
#pragma once
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "libs/base/budget.h"
#include "libs/control/inquiry_line.h"
#include "libs/control/messages.h"
#include "libs/loop/loop.h"
#include "libs/loop/spin.h"
#include "libs/sandbox/identity.h"
#include "membership/addresses/addresses.h"
#include "membership/node/lifecycle.h"
#include "membership/observers/reporting.h"
#include "membership/process/hints.h"
#include "membership/process/settings.h"
#include "membership/process/yield_policy.h"
#include "membership/store/grant_file.h"
#include "membership/store/ring_file.h"
#include "membership/transport/key_change.h"
#include "membership/trial/sockets.h"
#include "membership/witness/witness_contact.h"
#include "membership/workers/worker_links.h"

namespace motet {

// Tags of the process's poller; a link has kTagLink + the number of its worker.
inline constexpr std::uint64_t kTagControl = 1, kTagTransport = 2, kTagWitness = 3, kTagTrial = 4, kTagInquiries = 5,
                               kTagLink = 16;
Result<config::Snapshot> read_snapshot(int fd);

class Process final : public node::Transport, public node::Lifecycle::Host {
public:
    struct Options {
        std::string state_dir;
        std::string runtime_dir;
        std::string node;                         // name or id of the local node, empty: found by name or address
        std::optional<sandbox::Identity> become;  // the user to become once the network is open; none: stay
        bool protect = true;                      // false: keep every right, for measuring
    };
    // The exit status, and for errors the line that says why.
    struct Ended {
        int status = 0;
        std::string why;
    };

    explicit Process(Options options) : options_(std::move(options)) {}
    Ended run();

private:
    void multicast(ByteView frame) override { transport_->multicast(frame); }
    void multicast_to(std::span<const NodeId> members, ByteView frame) override {
        transport_->multicast_to(members, frame);
    }
    void unicast(NodeId to, ByteView frame) override;
    void loop_back(ByteView frame) override { looped_.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t seq) override;
    std::uint64_t choose_ring_sequence(std::uint64_t least) override { return ring_file_->choose(least); }
    bool store_is_pending() override;
    void store_grant(NodeId to, Instant until) override;
    void to_witness(ByteView request) override { witness_.send(request); }
    std::uint64_t sign(std::uint64_t session, std::uint64_t number) override { return witness_.sign(session, number); }

    Ended start(control::Message& message);
    Status prepare_devices();
    Status open_transport();
    void take_key(control::Message& message);
    Ended wait_for_start();
    void before_withdrawal() override;
    bool round();
    bool turn();
    void before_start() override;
    bool all_submitted() override;
    void yield();
    transport::Received receive();
    void handle(std::span<const loop::Ready> ready);
    void await_quorum_worker();
    void follow_disk();
    bool throttled();
    void sleep();
    void listen(bool on);
    bool read_control();
    void take_config(control::Message& message);
    void limit_frames();
    Status reconfigure(const config::Snapshot& snapshot);
    Status reconfigure_transport(const config::TotemSettings& settings);
    bool carry_out(const WorkerLink::Operation& operation);
    void ask_for_buffers();
    void answer_config(std::uint64_t number, const Status& done);
    void tick();
    // inquiries.cpp
    bool carries_inquiry(NodeId peer, ByteView contents) const;
    void send_inquiries();
    // False: it is another frame.
    bool take_inquiry(ByteView frame);
    // link_trial.cpp
    void derive_trial_key();
    std::set<NodeId> unreached_members() const;
    void begin_trial(std::uint64_t ticket, ByteView request);
    Instant trial_deadline() const;
    void run_trial();
    void end_trial(std::string_view why);
    void tell_verdict(std::uint64_t ticket, std::string_view failure);

    Options options_;
    std::unique_ptr<loop::Poller> poller_;
    config::TotemSettings settings_;
    std::unique_ptr<transport::Transport> transport_;
    TransportHints hints_;
    std::unique_ptr<RingFile> ring_file_;
    std::optional<GrantFile> grant_file_;
    std::unique_ptr<node::Node> node_;
    Outbox outbox_;
    std::unique_ptr<WorkerLinks> links_;
    std::unique_ptr<node::Lifecycle> lifecycle_;
    evidence::Interfaces interfaces_;
    node::MemberLog members_;
    std::unique_ptr<Reporting> reporting_;
    std::unique_ptr<Addresses> addresses_;
    std::deque<Bytes> looped_;  // own copies of own frames, in sending order
#ifdef HAVE_RDMA
    transport::RdmaStart rdma_start_;
#endif
    WitnessContact witness_;
    std::optional<control::InquiryLine> inquiry_line_;
    Budget inquiries_sent_{2048, microseconds(100)};  // more than a sound motet-admin sends
    std::optional<transport::sealed::Secret> trial_key_;
    struct OpenTrial {
        trial::Trial core;
        std::unique_ptr<trial::Sockets> sockets;
        std::uint64_t ticket;
        Instant end;
        bool told = false;  // the worker has its verdict
    };
    std::optional<OpenTrial> trial_;
    std::vector<std::string> unenforced_;
    int key_ = -1;  // the cluster's key, until the transport has it
    Instant now_, tick_due_, throttled_since_{};
    bool throttling_ = false, listening_ = true, socket_ready_ = true, go_ = false, stop_ = false, store_failed_ = false,
         orphaned_ = false;               // orphaned: the supervisor has ended
    Instant disk_behind_since_ = kNever;  // too far for the ring that is being formed
    std::uint64_t ring_stored_ = 0;
    unsigned rounds_ = 0;
    loop::Spin spin_{Duration{}};
    std::optional<transport::KeyChange> key_change_;
    bool key_lost_ = false;  // a new key came with it, and does not come again
    YieldPolicy yield_policy_;
};

}  // namespace motet
