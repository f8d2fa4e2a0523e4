#include "membership/process/process.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "libs/base/log.h"

namespace motet {
namespace {

constexpr std::size_t kLoopedBatch = 64;
constexpr loop::Spin::For kAwaited = loop::Spin::For::requests;
constexpr int kReceives = 4;                          // batches of datagrams per round
constexpr std::size_t kLoopedMax = 4096;              // own frames waiting; Totem never has more than a few under way
constexpr unsigned kLookEvery = 32;                   // busy rounds between two looks at the other descriptors
constexpr Duration kThrottleMax = milliseconds(100);  // longest pause of receiving for the sake of a slow worker

}  // namespace

void Process::unicast(NodeId to, ByteView frame) {
    if (to == settings_.self().id)
        loop_back(frame);
    else
        transport_->unicast(to, frame);
}

bool Process::store_ring_sequence(std::uint64_t seq) {
    const bool stored = ring_file_->store(seq);
    disk_behind_since_ = stored ? kNever : std::min(disk_behind_since_, now_);
    return stored;
}

bool Process::store_is_pending() { return ring_file_->failure() == 0 && now_ - disk_behind_since_ < settings_.token / 2; }

void Process::follow_disk() {
    if (const int failure = ring_file_->failure(); !std::exchange(store_failed_, failure != 0) && failure != 0)
        MOTET_LOG(error, "%s: cannot be written: %s; mend that, or this node will join no more rings",
                  ring_file_->path().c_str(), std::strerror(failure));
    ring_file_->store_lease(node_->leases().length_to_store(now_));
    node_->on_stored_length(ring_file_->stored_lease());
    if (node_->disk_doubted_since() != 0 && ring_file_->answers(static_cast<std::uint64_t>(node_->disk_doubted_at().ns)))
        node_->on_disk_written(now_);
    if (node_->on_stored(ring_file_->stored())) ring_stored_ = node_->totem().ring().seq;
    if (WorkerLink* const link = links_->serving(sync::kQuorum)) link->tell_stored(ring_stored_);
}

void Process::store_grant(NodeId to, Instant until) { grant_file_->store(to, until); }

Process::Ended Process::run() {
    if (Ended ended = wait_for_start(); ended.status >= 0) return ended;
    now_ = loop::monotonic_now();
    tick();
    // The workers' links are on their way behind the start message; `go` ends them.
    while (!stop_ && !go_) {
        if (!read_control()) return {0, {}};
        // Over udps the nodes greet each other already; other transports keep what comes for the start.
        for (const loop::Ready& ready : go_ ? poller_->look() : poller_->wait(loop::monotonic_now() + milliseconds(100)))
            if (ready.tag == kTagTransport && settings_.transport == config::Transport::udps)
                transport_->receive([](ByteView) {});
    }
    now_ = loop::monotonic_now();
    if (!stop_) lifecycle_->start(now_);
    // The death of the engine must look like one. Pacemaker does not fence a node that goes during its own shutdown, so
    // only the others' wait for this node gives sbd the time to reset it.
    while (!orphaned_ && turn()) {
    }
    if (const char* const misled = lifecycle_->misled())
        return {4,
                std::string(links_->workers().blocking() != 0 ? "a worker and the supervisor have hung"
                                                              : "the membership process has died or hung") +
                    " under " + misled +
                    ", which could mistake a restart for a failure of the other nodes and "
                    "fence them. This node stops instead, and should be fenced; if no fencing follows, reboot the machine"};
    return {0, {}};
}

// False: the node has ended.
bool Process::turn() {
    using Phase = node::Lifecycle::Phase;
    now_ = loop::monotonic_now();
    const Phase before = lifecycle_->phase();
    if (stop_) lifecycle_->stop(now_);
    lifecycle_->advance(now_);
    if (lifecycle_->misled() != nullptr) return false;
    const Phase phase = lifecycle_->phase();
    if (phase != before) transport_->flush();
    if (phase == Phase::ended) {
        if (before >= Phase::running) reporting_->log_end();
        return false;
    }
    if (phase == Phase::withdrawing || phase == Phase::leaving) {
        await_quorum_worker();
        return true;
    }
    reporting_->note_late_wakeup(now_);
    if (round()) {
        // Among others the token comes through the poller; alone it comes through `looped_`.
        const bool token_by_poller = !socket_ready_ && node_->totem().members().size() > 1;
        if (++rounds_ % kLookEvery == 0 || token_by_poller) handle(poller_->look());
    } else if (phase == Phase::draining) {
        handle(poller_->wait(std::min(node_->deadline(), now_ + milliseconds(5))));
    } else {
        sleep();
    }
    return true;
}

void Process::before_withdrawal() {
    if (WorkerLink* const quorum = links_->serving(sync::kQuorum)) links_->take_over(*quorum);
}

void Process::before_start() {
    links_->take_over_all();
    MOTET_LOG(notice, "node %u (%s) starts on %s%s, ring sequence %llu; token %lld ms, consensus %lld ms",
              settings_.self().id, settings_.self().name.c_str(), transport_->describe().c_str(),
              settings_.encrypted ? "" : ", UNENCRYPTED", static_cast<unsigned long long>(ring_file_->loaded()),
              static_cast<long long>(settings_.token.ms()), static_cast<long long>(settings_.consensus.ms()));
    WatchedLines::on_start(settings_.transport);
    follow_disk();
}

void Process::await_quorum_worker() {
    listen(false);
    links_->publish(now_);
    links_->wake();
    handle(poller_->wait(std::min(lifecycle_->deadline(), now_ + Outbox::kRetry)));
    now_ = loop::monotonic_now();
    lifecycle_->read_quorum_state(now_);
    if (now_ >= tick_due_) tick();
    listen(true);
}

// One batch: who always has more does not keep us.
bool Process::all_submitted() { return !links_->drain(now_) && !links_->holding(); }

bool Process::round() {
    const bool throttle = throttled();
    // Before the frames: what is submitted by now goes out with the token that may be among them.
    bool worked = links_->drain(now_);
    if (trial_deadline() <= now_) run_trial();
    lifecycle_->read_quorum_state(now_);
    if (lifecycle_->misled() != nullptr) return true;
    if (!throttle) {
        for (std::size_t i = 0; i < kLoopedBatch && !looped_.empty(); ++i) {
            const Bytes frame = std::move(looped_.front());
            looped_.pop_front();
            node_->on_frame(frame, now_);
            worked = true;
            if (links_->unpublished()) break;  // not behind what an idle token still has to do
        }
        if (looped_.size() > kLoopedMax) looped_.clear();  // lost frames, which Totem recovers
        // What follows from a batch is sent at once: waking a worker takes longer than passing the token on. For the same
        // reason the socket is looked at once more when messages have come in: their token is right behind them.
        for (int i = 0; i < kReceives; ++i) {
            const transport::Received got = receive();
            if (got == transport::Received::nothing) break;
            const bool wakes = links_->unpublished();
            links_->publish(now_);
            transport_->flush();
            worked = true;
            if (got == transport::Received::some && (i > 0 || !wakes)) break;
            socket_ready_ = true;
        }
    }
    hints_.follow_token(*node_, *transport_, now_);
    const bool nobody_waited = node_->totem().token_rests_here();
    if (node_->deadline() <= now_) {
        node_->on_time(now_);
        worked = true;
    }
    const bool delivered = links_->publish(now_);
    worked |= delivered;
    // Where no other node waits for the token, a client that waits for its own message comes first.
    if (nobody_waited || node_->totem().token_rests_here()) links_->wake();
    if (nobody_waited && delivered && node_->totem().members().size() > 1) yield();
    transport_->flush();
    links_->wake();
    const std::vector<node::Event> events = node_->take_events();
    for (const node::Event& event : events) members_.note(event);
    if (const std::optional<detector::Choice> parting = node_->take_parting()) reporting_->on_parting(*parting);
    reporting_->log_events(node_->take_departure(), events, now_);
    if (!events.empty()) tick_due_ = now_;
    outbox_.on_time(now_);
    worked |= links_->forward_operations();
    if (now_ >= tick_due_ || transport_->news()) tick();
    return worked;
}

void Process::limit_frames() {
    const std::size_t most = transport_->frame_max();
    node_->limit_frames(most != 0 ? most : SIZE_MAX, transport_->packet_max());
}

// What the parts have to tell each other a few times a second.
void Process::tick() {
    tick_due_ = now_ + TransportHints::kLookEvery;
    key_change_->on_time(now_);
    follow_disk();
    hints_.look(*node_, *transport_, now_);
    if (transport_->take_reopened()) ask_for_buffers();
    if (!trial_) addresses_->follow_family(now_);
    addresses_->follow_names(members_, witness_.lookup(*node_, now_), now_);
    if (!stop_) witness_.follow(*node_, now_);
    limit_frames();
    reporting_->publish(links_->late(), now_);
}

void Process::yield() {
    // Who has sent the next message already does not wait for this one.
    if (links_->submitted()) return;
    const Instant before = loop::monotonic_now();
    if (!yield_policy_.worthwhile(before)) return;
    ::sched_yield();
    yield_policy_.took(before, loop::monotonic_now());
}

transport::Received Process::receive() {
    if (!socket_ready_) return transport::Received::nothing;  // the poller tells
    const transport::Received got = transport_->receive([this](ByteView frame) {
        if (take_inquiry(frame)) return;
        // A lease is granted from now on, however long this round has been held up.
        const bool token = frame.size() >= wire::kHeaderSize &&
                           frame[wire::kTypeAt] == static_cast<std::uint8_t>(wire::FrameType::orf_token);
        if (token || wire::is_heartbeat(frame)) now_ = loop::monotonic_now();
        reporting_->on_frame(frame, now_);
        node_->on_frame(frame, now_);
    });
    socket_ready_ = got == transport::Received::more;
    return got;
}

// A worker that is slow to take its deliveries slows the whole ring down for a while: the token waits here.
bool Process::throttled() {
    if (!links_->congested(now_)) {
        throttling_ = false;
        return false;
    }
    if (!throttling_) {
        throttling_ = true;
        throttled_since_ = now_;
    }
    if (now_ - throttled_since_ < std::min(kThrottleMax, settings_.token_retransmit / 2)) return true;
    throttling_ = false;  // one batch, then the next pause
    return false;
}

void Process::sleep() {
    const bool alone = node_->totem().members().size() <= 1;
    // A submission cannot leave before the token's next visit: while that is certain to come, nobody needs to wake us for
    // it.
    const bool token_will_come = node_->totem().token_rotates() && !alone;
    // Among others their frames come through the kernel, which then had better find a processor at rest; alone a client
    // that waits for each of its messages is the usual case, and to be woken takes longer than all the rest of a message's
    // way.
    if (alone && !throttling_ && spin_.worthwhile(kAwaited)) {
        std::span<const loop::Ready> ready;
        const auto found = [&] { return links_->submitted(); };
        if (spin_.look_around(kAwaited, found, [&] { return !(ready = poller_->look()).empty(); })) return handle(ready);
    }
    if (!links_->arm(!token_will_come) && !throttling_) return;
    Instant until = std::min(
        {node_->deadline(), lifecycle_->deadline(), tick_due_, trial_deadline(), outbox_.deadline(), hints_.deadline()});
    if (throttling_) until = std::min(until, now_ + milliseconds(2));
    if (links_->needs_polling()) until = std::min(until, now_ + Outbox::kRetry);
    // Frames that are left waiting must not keep us awake: with real-time priority that could cost the slow worker its CPU.
    listen(!throttling_);
    reporting_->expect_turn(std::max(now_, until));
    const Instant slept_at = loop::monotonic_now();
    const auto ready = poller_->wait(until);
    spin_.slept(kAwaited, loop::monotonic_now() - slept_at);
    handle(ready);
}

void Process::handle(std::span<const loop::Ready> ready) {
    // First, so that nothing is said about workers that end with the supervisor.
    orphaned_ |= std::ranges::any_of(ready, [](const loop::Ready& r) { return r.tag == kTagControl && r.hung_up; });
    if (orphaned_) return;
    bool control = false, probed = false;
    for (const loop::Ready& r : ready) {
        if (r.tag == kTagTransport) socket_ready_ = true;
        if (r.tag == kTagWitness) {
            now_ = loop::monotonic_now();
            witness_.read(lifecycle_->phase() < node::Lifecycle::Phase::leaving ? node_.get() : nullptr, now_);
        }
        if (r.tag == kTagInquiries) send_inquiries();
        probed |= r.tag == kTagTrial;
        control |= r.tag == kTagControl;
        if (r.tag >= kTagLink) links_->on_ready(r, now_);
    }
    if (probed && trial_) trial_->sockets->receive(trial_->core);
    // Last: it may bring a new link under the number of one that has hung up.
    if (control && !read_control()) orphaned_ = true;
}

void Process::listen(bool on) {
    if (on == listening_) return;
    listening_ = on;
    for (const int fd : transport_->descriptors()) (void)!poller_->modify(fd, kTagTransport, {.read = on});
}

bool Process::read_control() {
    for (int i = 0; i < 64; ++i) {
        control::Message message;
        switch (control::receive(control::kChildFd, true, message)) {
            case control::Received::nothing: return true;
            case control::Received::closed: return false;
            case control::Received::malformed:
                MOTET_LOG(error,
                          "a message of the supervisor came without all of its descriptors: this process may have too few "
                          "(LimitNOFILE)");
                if (message.type() == control::Type::link) links_->on_unusable(message.as<control::Link>(), now_);
                continue;
            case control::Received::message: break;
        }
        switch (message.type()) {
            case control::Type::link: links_->on_message(message, now_); break;
            case control::Type::go: go_ = true; break;
            case control::Type::stop: stop_ = true; return true;
            case control::Type::dump:
                reporting_->dump();
                links_->dump();
                break;
            case control::Type::key: take_key(message); break;
            case control::Type::config: take_config(message); break;
            case control::Type::inquiry_line:
                if (!inquiry_line_) inquiry_line_.emplace(*poller_, kTagInquiries);
                inquiry_line_->take(message);
                break;
            default:
                for (const int fd : message.fds) ::close(fd);
        }
    }
    return true;
}

}  // namespace motet
