#include "membership/process.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "libs/wire/service.h"

namespace motet {
namespace {

constexpr std::size_t kLoopedBatch = 64;
constexpr loop::Spin::For kAwaited = loop::Spin::For::requests;
constexpr int kReceives = 4;                    // batches of datagrams per round
constexpr std::size_t kLoopedMax = 4096;        // own frames waiting; Totem never has more than a few under way
constexpr unsigned kLookEvery = 32;             // busy rounds between two looks at the other descriptors
constexpr Duration kThrottleMax = milliseconds(100);   // longest pause of receiving for the sake of a slow worker

}  // namespace

void Process::unicast(NodeId to, ByteView frame) {
    if (to == settings_.self().id) loop_back(frame);
    else transport_->unicast(to, frame);
}

bool Process::store_ring_sequence(std::uint64_t seq) {
    // Release 0.4 gives out the tokens of locks as if every member's disk had the sequence, and does not tell of its own.
    const auto relies_on_disks = [](const auto& peer) { return peer.second.report.stored == UINT64_MAX; };
    const bool stored = ring_file_->store(seq) && (seq <= ring_file_->stored() || std::ranges::none_of(node_->heartbeats().peers(), relies_on_disks));
    disk_behind_since_ = stored ? kNever : std::min(disk_behind_since_, now_);
    return stored;
}

bool Process::store_is_pending() { return ring_file_->failure() == 0 && now_ - disk_behind_since_ < settings_.token / 2; }

void Process::follow_disk() {
    if (const int failure = ring_file_->failure(); !std::exchange(store_failed_, failure != 0) && failure != 0)
        MOTET_LOG(error, "%s: cannot be written: %s; mend that, or this node will join no more rings", ring_file_->path().c_str(), std::strerror(failure));
    ring_file_->store_lease(node_->leases().length_to_store(now_));
    node_->on_stored_length(ring_file_->stored_lease());
    if (node_->on_stored(ring_file_->stored())) ring_stored_ = node_->totem().ring().seq;
    if (Link* const link = serving(sync::kQuorum)) link->tell_stored(ring_stored_);
}

void Process::store_grant(NodeId to, Instant until) {
    if (grant_file_) grant_file_->store(to, until);
}

Process::Ended Process::run() {
    if (Ended ended = wait_for_start(); ended.status >= 0) return ended;
    now_ = loop::monotonic_now();
    publish_status();
    // The workers' links are on their way behind the start message; `go` ends them.
    while (!stop_ && !go_) {
        if (!read_control()) return {0, {}};
        // Over udps the nodes greet each other already; other transports keep what comes for the start.
        for (const loop::Ready& ready : go_ ? poller_->look() : poller_->wait(loop::monotonic_now() + milliseconds(100)))
            if (ready.tag == kTagTransport && settings_.transport == config::Transport::udps) transport_->receive([](ByteView) {});
    }
    if (!stop_) go();
    // The death of the engine must look like one. Pacemaker does not fence a node that goes during its own shutdown, so only the
    // others' wait for this node gives sbd the time to reset it.
    while (!orphaned_ && misled_ == nullptr && turn()) {}
    if (misled_ != nullptr)
        return {4, std::string("the membership process has died or hung under ") + misled_ + ", which could mistake a restart for a failure of the other nodes and "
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
    const Phase phase = lifecycle_->phase();
    if (phase != before) transport_->flush();
    if (phase == Phase::ended) {
        if (before >= Phase::running) log_end();
        return false;
    }
    if (phase == Phase::withdrawing || phase == Phase::leaving) {
        await_quorum_worker();
        return true;
    }
    note_late_wakeup();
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

void Process::go() {
    if (ends_for_fencer()) return;
    now_ = loop::monotonic_now();
    Link* const quorum = serving(sync::kQuorum);
    const bool inherited = quorum != nullptr && quorum->inherited();
    if (inherited) take_over(*quorum);
    lifecycle_->start(now_, inherited ? settings_.token + settings_.consensus : Duration{});
}

void Process::before_start() {
    for (auto& [number, link] : links_) take_over(*link);
    MOTET_LOG(notice, "node %u (%s) starts on %s%s, ring sequence %llu; token %lld ms, consensus %lld ms", settings_.self().id,
              settings_.self().name.c_str(), transport_->describe().c_str(), settings_.encrypted ? "" : ", UNENCRYPTED",
              static_cast<unsigned long long>(ring_file_->loaded()), static_cast<long long>(settings_.token.ms()),
              static_cast<long long>(settings_.consensus.ms()));
    WatchedLines::on_start(settings_.transport);
    follow_disk();
}

void Process::await_quorum_worker() {
    listen(false);
    publish();
    wake_workers();
    handle(poller_->wait(std::min(lifecycle_->deadline(), now_ + kTellAgain)));
    now_ = loop::monotonic_now();
    read_quorum_state();
    if (now_ >= status_due_) publish_status();
    listen(true);
}

void Process::read_quorum_state() {
    Link* const link = serving(sync::kQuorum);
    node_->on_votes_needed(link != nullptr ? link->votes_needed() : quorum::Threshold{});
    auto state = link != nullptr ? link->take_quorum_state() : std::nullopt;
    if (!state || (state->stalled && ends_for_fencer())) return;
    state->stalled = state->stalled && fencers().sbd;     // only its watchdog needs the node to stay alone
    node_->on_quorum_state(*state, now_);
}

wire::Fencers Process::fencers() {
    Link* const link = serving(static_cast<std::uint32_t>(wire::Service::cpg));
    return link != nullptr ? link->fencers() : wire::Fencers{};
}

// After a death or a hang, before any client or node hears of another ring.
bool Process::ends_for_fencer() {
    if (misled_ == nullptr) misled_ = fencers().misled_by_partition(settings_.nodes.size(), node_->leases().device_makes_quorum_alone());
    return misled_ != nullptr;
}

bool Process::all_submitted() {
    bool waiting = false;
    for (auto& [number, link] : links_) {
        waiting |= link->drain(*node_, now_, kSubmitBatch);     // one batch: who always has more does not keep us
        waiting |= link->holding() && link->broken() == nullptr;
    }
    return !waiting;
}

bool Process::round() {
    bool worked = false;
    const bool throttle = throttled();
    // Before the frames: what is submitted by now goes out with the token that may be among them. Another worker is first in each
    // round: one that always has more to send must not take all the room.
    auto first = links_.upper_bound(first_link_);
    if (first == links_.end()) first = links_.begin();
    if (first != links_.end()) first_link_ = first->first;
    for (auto at = first; at != links_.end(); ++at) worked |= at->second->drain(*node_, now_, kSubmitBatch);
    for (auto at = links_.begin(); at != first; ++at) worked |= at->second->drain(*node_, now_, kSubmitBatch);
    carry_out_operations();
    if (trial_deadline() <= now_) run_trial();
    read_quorum_state();
    if (misled_ != nullptr) return true;
    if (!throttle) {
        for (std::size_t i = 0; i < kLoopedBatch && !looped_.empty(); ++i) {
            const Bytes frame = std::move(looped_.front());
            looped_.pop_front();
            node_->on_frame(frame, now_);
            worked = true;
            if (unpublished()) break;       // not behind what an idle token still has to do
        }
        if (looped_.size() > kLoopedMax) looped_.clear();   // lost frames, which Totem recovers
        // What follows from a batch is sent at once: waking a worker takes longer than passing the token on. For the same
        // reason the socket is looked at once more when messages have come in: their token is right behind them.
        for (int i = 0; i < kReceives; ++i) {
            const transport::Received got = receive();
            if (got == transport::Received::nothing) break;
            const bool wakes = unpublished();
            publish();
            transport_->flush();
            worked = true;
            if (got == transport::Received::some && (i > 0 || !wakes)) break;
            socket_ready_ = true;
        }
    }
    if (transport_->take_rerouted()) node_->repeat_token(now_);
    const bool nobody_waited = node_->totem().token_rests_here();
    if (node_->deadline() <= now_) {
        node_->on_time(now_);
        worked = true;
    }
    const bool delivered = publish();
    worked |= delivered;
    // Where no other node waits for the token, a client that waits for its own message comes first.
    if (nobody_waited || node_->totem().token_rests_here()) wake_workers();
    if (nobody_waited && delivered && node_->totem().members().size() > 1) yield();
    transport_->flush();
    wake_workers();
    log_events();
    watch_synchronisation();
    worked |= report_broken_links();
    if (!owed_.empty() && now_ >= owed_due_) tell_owed();
    worked |= forward_operations();
    if (now_ >= status_due_ || transport_->news()) publish_status();
    return worked;
}

// A worker that is awake takes its deliveries while the frames are still leaving.
bool Process::publish() {
    bool moved = false;
    const std::size_t admitted = node_->totem().admission(now_);
    for (auto& [number, link] : links_) {
        moved |= link->publish();
        link->admit(admitted);
    }
    return moved;
}

void Process::wake_workers() {
    for (auto& [number, link] : links_) link->wake();
}

void Process::yield() {
    // Who has sent the next message already does not wait for this one.
    if (std::any_of(links_.begin(), links_.end(), [](auto& l) { return l.second->submitted(); })) return;
    const Instant before = loop::monotonic_now();
    if (!yield_policy_.worthwhile(before)) return;
    ::sched_yield();
    yield_policy_.took(before, loop::monotonic_now());
}

bool Process::unpublished() const {
    return std::any_of(links_.begin(), links_.end(), [](const auto& l) { return l.second->unpublished(); });
}

transport::Received Process::receive() {
    if (!socket_ready_) return transport::Received::nothing;    // the poller tells
    const transport::Received got = transport_->receive([this](ByteView frame) {
        // A lease is granted from now on, however long this round has been held up.
        const bool token = frame.size() >= wire::kHeaderSize && frame[wire::kTypeAt] == static_cast<std::uint8_t>(wire::FrameType::orf_token);
        if (token || wire::is_heartbeat(frame)) now_ = loop::monotonic_now();
        heard_.note(frame, now_);
        node_->on_frame(frame, now_);
    });
    socket_ready_ = got == transport::Received::more;
    return got;
}

// A worker that is slow to take its deliveries slows the whole ring down for a while: the token waits here.
bool Process::throttled() {
    bool congested = false;
    for (auto& [id, link] : links_) congested |= link->congested(now_);     // each keeps its own time
    if (!congested) {
        throttling_ = false;
        return false;
    }
    if (!throttling_) {
        throttling_ = true;
        throttled_since_ = now_;
    }
    if (now_ - throttled_since_ < std::min(kThrottleMax, settings_.token_retransmit / 2)) return true;
    throttling_ = false;    // one batch, then the next pause
    return false;
}

void Process::sleep() {
    const bool alone = node_->totem().members().size() <= 1;
    // A submission cannot leave before the token's next visit: while that is certain to come, nobody needs to wake us for it.
    const bool token_will_come = node_->totem().token_rotates() && !alone;
    // Among others their frames come through the kernel, which then had better find a processor at rest; alone a client that
    // waits for each of its messages is the usual case, and to be woken takes longer than all the rest of a message's way.
    if (alone && !throttling_ && spin_.worthwhile(kAwaited)) {
        std::span<const loop::Ready> ready;
        const auto found = [&] { return std::any_of(links_.begin(), links_.end(), [](auto& l) { return l.second->submitted(); }); };
        if (spin_.look_around(kAwaited, found, [&] { return !(ready = poller_->look()).empty(); })) return handle(ready);
    }
    for (auto& [id, link] : links_)
        if (!link->arm(!token_will_come) && link->broken() == nullptr && !throttling_) return;
    Instant until = std::min({node_->deadline(), status_due_, trial_deadline()});
    if (throttling_) until = std::min(until, now_ + milliseconds(2));
    if (!owed_.empty()) until = std::min(until, owed_due_);
    for (auto& [number, link] : links_)
        if (!link->operations().empty() || link->starved()) until = std::min(until, now_ + kTellAgain);
    // Frames that are left waiting must not keep us awake: with real-time priority that could cost the slow worker its CPU.
    listen(!throttling_);
    expected_ = std::max(now_, until);
    const Instant slept_at = loop::monotonic_now();
    const auto ready = poller_->wait(until);
    spin_.slept(kAwaited, loop::monotonic_now() - slept_at);
    handle(ready);
}

void Process::handle(std::span<const loop::Ready> ready) {
    bool control = false, probed = false;
    for (const loop::Ready& r : ready) {
        if (r.tag == kTagTransport) socket_ready_ = true;
        if (r.tag == kTagWitness) {
            now_ = loop::monotonic_now();
            witness_.read(lifecycle_->phase() < node::Lifecycle::Phase::leaving ? node_.get() : nullptr, now_);
        }
        probed |= r.tag == kTagTrial;
        control |= r.tag == kTagControl;
        if (r.tag < kTagLink) continue;
        const auto it = links_.find(static_cast<std::uint32_t>(r.tag - kTagLink));
        if (it == links_.end()) continue;
        it->second->drain_tokens();     // here, before the rings are armed again, never after
        // Reported for ever otherwise; what comes next is the supervisor's to say.
        if (r.hung_up) poller_->remove(it->second->socket());
        // The worker has ended and gets no successor, so it has no clients that could still read "quorate".
        if (r.hung_up && contains(it->second->services(), sync::kQuorum)) node_->detach(it->second.get());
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
                MOTET_LOG(error, "a message of the supervisor came without all of its descriptors: a worker may stay without its link; this process may have too few (LimitNOFILE)");
                continue;
            case control::Received::message: break;
        }
        switch (message.type()) {
            case control::Type::link: take_link(message); break;
            case control::Type::go: go_ = true; break;
            case control::Type::stop: stop_ = true; return true;
            case control::Type::dump: dump(); break;
            case control::Type::key: take_key(message); break;
            case control::Type::config: take_config(message); break;
            default:
                for (const int fd : message.fds) ::close(fd);
        }
    }
    return true;
}

}  // namespace motet
