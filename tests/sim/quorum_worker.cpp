#include "tests/sim/quorum_worker.h"

#include <cstring>
#include <utility>

#include "workers/quorum/terms.h"

namespace motet::sim {
namespace {

namespace client = wire::quorum_client;
constexpr quorum::ConnId kClient = 1, kDeviceClient = 2, kSbd = 3;
constexpr std::uint64_t kPoll = 4;  // the number of that request
constexpr client::DeviceName kDeviceName{"Qdevice"};

config::Snapshot with_times(const File& file, Duration token) {
    config::Snapshot snapshot = file.snapshot();
    snapshot.set("totem.token", std::to_string(token.ms()));
    snapshot.set("totem.token_coefficient", "0");
    return snapshot;
}

template <class T>
ByteView bytes_of(const T& value) {
    return {reinterpret_cast<const std::uint8_t*>(&value), sizeof value};
}

}  // namespace

QuorumWorker::QuorumWorker(NodeId self, const File& file, Duration token, const Plan& plan, Promises& promises,
                           Arbiter& arbiter, Mutator* mutator)
    : self_(self),
      plan_(plan),
      promises_(promises),
      arbiter_(arbiter),
      mutator_(mutator),
      core_(self, quorum::own_file(with_times(file, token))) {}

void QuorumWorker::reload(const File& file, Duration token) {
    inputs_.emplace_back([this, file, token] { core_.on_config(quorum::own_file(with_times(file, token)), true, *this); });
}

void QuorumWorker::work(unsigned deliveries, Instant now) {
    now_ = now;
    for (; deliveries > 0 && !inputs_.empty(); --deliveries) {
        if (!inputs_.front().leases && core_.expires() <= now) core_.on_time(now, *this);
        inputs_.front().call();
        inputs_.pop_front();
        ++cursor_;
    }
    core_.on_time(now, *this);
    if (core_.synchronised() && !std::exchange(subscribed_, true)) subscribe();
    if (poll_due_ <= now) poll_device();
    state_ = core_.state();
}

void QuorumWorker::subscribe() {
    constexpr std::uint32_t kTrackChanges = 2;
    core_.on_connect(kClient);
    core_.on_request(kClient, client::Request::open, 1, bytes_of(client::OpenRequest{}), *this);
    core_.on_request(kClient, client::Request::track_start, 2, bytes_of(client::TrackRequest{.flags = kTrackChanges}),
                     *this);
    core_.on_connect(kSbd);
    core_.on_request(kSbd, client::Request::open, 1, bytes_of(client::OpenRequest{client::Interface::votequorum}), *this);
    if (plan_.device == 0) return;
    core_.on_connect(kDeviceClient);
    core_.on_request(kDeviceClient, client::Request::open, 1, bytes_of(client::OpenRequest{client::Interface::votequorum}),
                     *this);
    core_.on_request(kDeviceClient, client::Request::track_start, 2, bytes_of(client::TrackRequest{.flags = kTrackChanges}),
                     *this);
    core_.on_request(kDeviceClient, client::Request::device_register, 3, bytes_of(kDeviceName), *this);
}

std::optional<bool> QuorumWorker::answers_sbd() {
    if (!subscribed_ || !inputs_.empty() || !core_.rule().has_votes()) return std::nullopt;
    core_.on_request(kSbd, client::Request::info, 2, bytes_of(NodeId{0}), *this);
    return sbd_answered_;
}

void QuorumWorker::poll_device() {
    poll_due_ = now_ + milliseconds(100);
    if (polls_ || !core_.votes().device_registered()) return;
    // A device that has not heard of the new ring goes on polling for the old one. That matters where a worker is late.
    const bool outdated = device_ring_ != core_.votes().ring();
    if (outdated && plan_.supervised == 0) return;
    const std::optional<bool> vote = outdated ? true : arbiter_.ask(self_, device_ring_, device_members_, now_);
    if (!vote) return;
    client::PollRequest poll;
    poll.name = kDeviceName;
    poll.vote = *vote ? 1 : 0;
    poll.ring_rep = device_ring_.rep;
    poll.ring_seq = device_ring_.seq;
    polls_ = true;
    if (mutator_ == nullptr || !mutator_->answers_every_poll()) arbiter_.blocked(self_, true, now_);
    core_.on_request(kDeviceClient, client::Request::device_poll, kPoll, bytes_of(poll), *this);
}

void QuorumWorker::reply(quorum::ConnId conn, std::uint64_t request, std::span<const ByteView> pieces) {
    if (conn == kSbd) sbd_answered_ = Reader(pieces[0]).u32() == static_cast<std::uint32_t>(quorum::Refusal::ok);
    if (conn != kDeviceClient || request != kPoll) return;
    polls_ = false;
    arbiter_.blocked(self_, false, now_);
}

void QuorumWorker::submit_to(node::Node& node, Instant now) {
    for (; !outputs_.empty(); outputs_.pop_front()) outputs_.front()(node, now);
}

std::optional<wire::QuorumState> QuorumWorker::take_quorum_state() {
    if (std::exchange(told_, state_) == state_) return std::nullopt;
    return state_;
}

// --- from membership

void QuorumWorker::lease_table(const wire::LeaseTable& told) {
    wire::LeaseTable table = told;
    if (mutator_ != nullptr) mutator_->leases(table);
    inputs_.emplace_back([this, table] { core_.on_leases(table, *this); }, true);
}

void QuorumWorker::init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
                        std::span<const NodeId> continuing) {
    inputs_.emplace_back(
        [=, this, all = std::vector(members.begin(), members.end()),
         along = std::vector(continuing.begin(), continuing.end())] { core_.on_init(service, round, ring, all, along); });
}

void QuorumWorker::process(std::uint32_t service, sync::Round round) {
    inputs_.emplace_back([=, this] { core_.on_process(service, round, *this); });
}

void QuorumWorker::activate(std::uint32_t service, sync::Round round) {
    inputs_.emplace_back([=, this] { core_.on_activate(service, round, *this); });
}

void QuorumWorker::abort(std::uint32_t service, sync::Round round) {
    inputs_.emplace_back([=, this] { core_.on_abort(service, round); });
}

void QuorumWorker::complete(RingId ring, bool all_motet) {
    inputs_.emplace_back([=, this] {
        synchronised_ = ring;
        core_.on_complete(ring, all_motet, *this);
    });
}

void QuorumWorker::message(NodeId from, ByteView body, bool foreign_order, bool) {
    inputs_.emplace_back(
        [=, this, copy = Bytes(body.begin(), body.end())] { core_.on_message(from, copy, foreign_order, *this); });
}

// --- from the core

void QuorumWorker::submit(ByteView message) {
    outputs_.emplace_back([copy = Bytes(message.begin(), message.end())](node::Node& node, Instant now) {
        node.submit(kServices, copy, Guarantee::agreed, true, true, now);
    });
}

void QuorumWorker::submit_sync(quorum::Round round, ByteView message) {
    outputs_.emplace_back([round, copy = Bytes(message.begin(), message.end())](node::Node& node, Instant now) {
        node.submit_sync(kServices, round, copy, now);
    });
}

void QuorumWorker::sync_done(std::uint32_t service, quorum::Round round) {
    outputs_.emplace_back([=](node::Node& node, Instant now) { node.sync_done(service, round, now); });
}

void QuorumWorker::event(quorum::ConnId, client::Event type, std::span<const ByteView> pieces) {
    if (type == client::Event::vote_nodelist) {
        device_ring_ = core_.votes().ring();
        device_members_.assign(core_.votes().members().begin(), core_.votes().members().end());
        poll_due_ = now_ + milliseconds(1);
    }
    if (type != client::Event::quorum) return;
    client::RingEvent event;
    std::memcpy(&event, pieces[0].data(), sizeof event);
    Promises::Notice notice{event.quorate != 0, {event.rep, event.seq}, {}};
    Reader members(pieces[1]);
    for (std::uint32_t i = 0; i < event.members; ++i) notice.members.push_back(members.u32());
    members_ = event.members;
    promises_.notified(self_, std::move(notice), now_);
}

}  // namespace motet::sim
