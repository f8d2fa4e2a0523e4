// The membership process: drain, step, apply. Everything it decides is decided in membership/node and membership/leases; here are the sockets,
// rings, clock and files around it.
#pragma once
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "libs/control/messages.h"
#include "libs/loop/loop.h"
#include "libs/loop/spin.h"
#include "libs/metrics/status_page.h"
#include "libs/metrics/values.h"
#include "libs/sandbox/identity.h"
#include "membership/yield_policy.h"
#include "membership/leases/grant_file.h"
#include "membership/node/lifecycle.h"
#include "membership/heard.h"
#include "membership/link.h"
#include "membership/lookups.h"
#include "membership/other_family.h"
#include "membership/ring_file.h"
#include "membership/settings.h"
#include "membership/status.h"
#include "membership/status_values.h"
#include "membership/step_watchdog.h"
#include "membership/trial/sockets.h"
#include "membership/wait_lines.h"
#include "membership/watched_lines.h"
#include "membership/witness_contact.h"

namespace motet {

// Tags of the process's poller; a link has kTagLink + the number of its worker.
inline constexpr std::uint64_t kTagControl = 1, kTagTransport = 2, kTagWitness = 3, kTagTrial = 4, kTagLink = 16;
Result<config::Snapshot> read_snapshot(int fd);

class Process final : public node::Transport, public node::Lifecycle::Host {
public:
    struct Options {
        std::string state_dir;
        std::string runtime_dir;   // a supervisor of release 0.3 names none
        std::string node;           // name or id of the local node, empty: found by name or address
        std::optional<sandbox::Identity> become;   // the user to become once the network is open; none: stay
        bool protect = true;        // false: keep every right, for measuring
    };
    // The exit status, and for errors the line that says why.
    struct Ended {
        int status = 0;
        std::string why;
    };

    explicit Process(Options options) : options_(std::move(options)) {}
    Ended run();

private:
    static constexpr std::size_t kSubmitBatch = 128;       // submissions of one worker per round
    static constexpr Duration kTellAgain = milliseconds(10);       // the supervisor's socket was full

    void multicast(ByteView frame) override { transport_->multicast(frame); }
    void unicast(NodeId to, ByteView frame) override;
    void loop_back(ByteView frame) override { looped_.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t seq) override;
    std::uint64_t choose_ring_sequence(std::uint64_t least) override { return ring_file_->choose(least); }
    bool store_is_pending() override;
    void store_grant(NodeId to, Instant until) override;
    void to_witness(ByteView request) override { witness_.send(request); }

    Ended start(control::Message& message);
    Status prepare_devices();
    Status open_transport();
    void take_key(control::Message& message);
    Ended wait_for_start();
    void go();
    bool round();
    bool turn();
    void before_start() override;
    bool all_submitted() override;
    bool publish();
    void wake_workers();
    void yield();
    bool unpublished() const;
    transport::Received receive();
    void handle(std::span<const loop::Ready> ready);
    void await_quorum_worker();
    void read_quorum_state() override;
    wire::Fencers fencers();
    bool ends_for_fencer();
    void follow_disk();
    void take_over(Link& link);
    bool throttled();
    void sleep();
    void note_late_wakeup();
    void listen(bool on);
    bool read_control();
    void take_link(control::Message& message);
    void refuse_link(std::uint32_t number, std::uint64_t incarnation);
    void lose_link(std::uint32_t number, std::uint64_t incarnation);
    Link* serving(std::uint32_t service);
    void watch_synchronisation();
    bool report_broken_links();
    bool forward_operations();
    void take_config(control::Message& message);
    void limit_frames();
    Status reconfigure(const config::Snapshot& snapshot);
    Status reconfigure_transport(const config::TotemSettings& settings);
    void carry_out_operations();
    void change_key(bool use);
    void ask_for_buffers();
    void ask_for_addresses();
    void follow_family();
    void answer_config(std::uint64_t number, const Status& done);
    void tell(const control::Header& header);
    void tell_owed();
    void tell_event(const std::string& text, const EventFields& fields);
    void tell_departure(NodeId node, wire::Departure departure, const std::string& detail);
    void tell_departures();
    void tell_of_wait();
    void log_events();
    void publish_status();
    void write_pages();
    void log_end();
    void dump();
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
    std::uint64_t stalls_told_ = 0;
    std::unique_ptr<RingFile> ring_file_;
    std::optional<GrantFile> grant_file_;
    std::vector<NodeId> unexplained_;   // have left the ring, and have not said why
    Instant explain_until_;
    LongWaits long_waits_;
    std::unique_ptr<node::Node> node_;
    std::unique_ptr<node::Lifecycle> lifecycle_;
    std::map<std::uint32_t, std::unique_ptr<Link>> links_;     // by the supervisor's number of the worker
    std::deque<Bytes> looped_;              // own copies of own frames, in sending order
    std::unique_ptr<metrics::StatusWriter> status_;
    std::uint64_t rdma_incarnation_ = 0;
    std::optional<metrics::ValueWriter> values_;
    StatusValues status_values_;
    LateWakeups late_;
    Instant expected_{};                  // when the loop was to turn again at the latest
    MemberLog members_;
    WatchedLines watched_lines_;
    totem::State told_state_{};         // in a debug line
    Heard heard_;
    Lookups lookups_;
    OtherFamily other_family_;
    WitnessContact witness_;
    std::optional<transport::sealed::Secret> trial_key_;
    struct OpenTrial {
        trial::Trial core;
        std::unique_ptr<trial::Sockets> sockets;
        std::uint64_t ticket;
        Instant end;
        bool told = false;                  // the worker has its verdict
    };
    std::optional<OpenTrial> trial_;
    std::vector<std::string> unenforced_;
    int key_ = -1;                          // the cluster's key, until the transport has it
    // What the supervisor must hear although its socket was full. At most one of a kind and worker.
    std::deque<control::Header> owed_;
    std::string status_text_;
    Instant now_, status_due_, pages_due_{}, pages_at_{}, owed_due_{}, throttled_since_{};
    StepWatchdog step_watchdog_;
    bool throttling_ = false, listening_ = true, socket_ready_ = true, ready_sent_ = false, go_ = false, stop_ = false,
         store_failed_ = false, orphaned_ = false;     // orphaned: the supervisor has ended
    const char* misled_ = nullptr;          // the program for whose sake the node ends
    Instant disk_behind_since_ = kNever;    // too far for the ring that is being formed
    std::uint64_t ring_stored_ = 0;
    Instant formed_at_{};                   // the present ring
    unsigned rounds_ = 0;
    std::uint32_t first_link_ = 0;          // number of the worker that was served first in the last round
    loop::Spin spin_{Duration{}};
    std::string not_in_force_;          // why the last configuration could not be taken
    bool key_lost_ = false;             // a new key came with it, and does not come again
    YieldPolicy yield_policy_;
};

}  // namespace motet
