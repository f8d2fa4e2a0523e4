// What clients ask and what they are told. Payloads lie in memory that the client can change: each is copied once, then read.
#include <algorithm>
#include <cstring>
#include <utility>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

namespace client = wire::quorum_client;
namespace wire_vq = wire::votequorum;

namespace {

enum : std::uint32_t { kOk = 1, kLibrary = 2, kTryAgain = 6, kInvalidParam = 7, kNotExist = 12, kExist = 14 };
enum : std::uint32_t { kTrackCurrent = 1, kTrackChanges = 2, kTrackChangesOnly = 4 };

// The request as a value; false if the payload is not exactly one.
template <class T>
bool read(ByteView payload, T& out) {
    if (payload.size() != sizeof out) return false;
    std::memcpy(&out, payload.data(), sizeof out);
    return true;
}

template <class T>
ByteView bytes_of(const T& value) {
    return {reinterpret_cast<const std::uint8_t*>(&value), sizeof value};
}
ByteView bytes_of_list(std::span<const std::uint32_t> list) {
    return {reinterpret_cast<const std::uint8_t*>(list.data()), list.size_bytes()};
}

std::string_view text_of(const client::DeviceName& name) {
    const void* end = std::memchr(name.text, 0, sizeof name.text);
    const std::size_t length =
        end == nullptr ? sizeof name.text : static_cast<std::size_t>(static_cast<const char*>(end) - name.text);
    return {name.text, length};
}

std::uint32_t info_flags(const Rule& s, bool quorate, std::uint32_t node_flags) {
    const auto when = [](bool on, std::uint32_t flag) { return on ? flag : 0; };
    return when(s.two_node, client::kInfoTwoNode) | when(quorate, client::kInfoQuorate) |
           when(s.wait_for_all, client::kInfoWaitForAll) | when(s.last_man_standing, client::kInfoLastManStanding) |
           when(s.breaks_ties(), client::kInfoAutoTieBreaker) | when(s.allow_downscale, client::kInfoAllowDownscale) |
           when((node_flags & wire_vq::kQdeviceRegistered) != 0, client::kInfoQdeviceRegistered) |
           when((node_flags & wire_vq::kQdeviceAlive) != 0, client::kInfoQdeviceAlive) |
           when((node_flags & wire_vq::kQdeviceCastVote) != 0, client::kInfoQdeviceCastVote) |
           when((node_flags & wire_vq::kQdeviceMasterWins) != 0, client::kInfoQdeviceMasterWins);
}

}  // namespace

void Core::on_connect(ConnId conn) { clients_.emplace(conn, Client{}); }

std::uint32_t Core::service_of(ConnId conn) const {
    const auto found = clients_.find(conn);
    const bool votes = found != clients_.end() && found->second.interface == client::Interface::votequorum;
    return votes ? kVotequorumService : kQuorumService;
}

void Core::on_disconnect(ConnId conn) {
    clients_.erase(conn);
    if (pending_.conn == conn) pending_ = {};
    if (held_poll_.conn == conn) held_poll_ = {};
}

void Core::answer(ConnId conn, std::uint64_t request, std::uint32_t error, ByteView rest) {
    client::Reply reply;
    reply.error = error;
    const ByteView pieces[] = {bytes_of(reply), rest};
    out_->reply(conn, request, pieces);
}

void Core::on_request(ConnId conn, client::Request type, std::uint64_t request, ByteView payload, Output& out) {
    const auto found = clients_.find(conn);
    if (found == clients_.end()) return;
    Client& c = found->second;
    struct Lend {
        Output*& at;
        ~Lend() { at = nullptr; }
    } lend{out_};
    out_ = &out;
    if (type == client::Request::open && !c.open) return open(conn, request, payload);
    if (type == client::Request::finalize) {
        answer(conn, request, kOk);
        return out.close(conn, Output::Close::orderly);
    }
    if (!c.open) return out.close(conn, Output::Close::violation);
    switch (type) {
        case client::Request::get_quorate: {
            const std::uint32_t value = quorate() ? 1 : 0;
            return answer(conn, request, kOk, bytes_of(value));
        }
        case client::Request::track_start: return track(conn, c, request, payload);
        case client::Request::track_stop: {
            const bool was = c.tracking;
            c.tracking = false;
            return answer(conn, request, was || c.interface == client::Interface::quorum ? kOk : kNotExist);
        }
        default: break;
    }
    if (c.interface != client::Interface::votequorum) return out.close(conn, Output::Close::violation);
    vote_request(conn, type, request, payload);
}

void Core::on_lease_request(ConnId conn, std::uint64_t request, Instant since, Instant& device_current, Instant now, Output& out) {
    const auto found = clients_.find(conn);
    if (found == clients_.end()) return;
    if (!found->second.open) return out.close(conn, Output::Close::violation);
    const auto ms = [](Duration time) { return static_cast<std::uint32_t>(std::clamp<std::int64_t>(time.ms(), 0, UINT32_MAX)); };
    // A node that was left out keeps the device's old vote while it waits for a new one.
    if (rule().has_device() && votes_.voters().member_votes() < votes_.last().needed) since = since + rule().device_sync_timeout + timeout_;
    // The other side waits once, but here each further ring begins the wait for the device anew.
    if (!votes_.device_lags()) device_current = now;
    Instant until = quorate() && look_ != Look::extended ? std::min({rule().provider == Provider::none ? kNever : quorate_until(), own_lease_ends(), now + timeout_}) : now;
    if (votes_.device_lags()) until = std::min(until, device_current + rule().device_sync_timeout);
    const client::Reply ok{kOk};
    const client::LeaseReply lease{settled_ring_.seq, quorate(), peer_in_doubt(), ms(now - since), ms(until - now)};
    const ByteView pieces[] = {bytes_of(ok), bytes_of(lease)};
    out.reply(conn, request, pieces);
}

void Core::open(ConnId conn, std::uint64_t request, ByteView payload) {
    client::OpenRequest wish;
    if (!read(payload, wish)) return out_->close(conn, Output::Close::violation);
    const bool votes = wish.interface == client::Interface::votequorum;
    if (!votes && wish.interface != client::Interface::quorum) return out_->close(conn, Output::Close::violation);
    if (!synchronised_) return answer(conn, request, kTryAgain, bytes_of(std::uint32_t{0}));
    if (votes && !rule().has_votes()) return answer(conn, request, kLibrary, bytes_of(std::uint32_t{0}));
    if (!votes && wish.model > 1) return answer(conn, request, kInvalidParam, bytes_of(std::uint32_t{0}));
    Client& c = clients_[conn];
    c.interface = wish.interface;
    c.model = wish.model;
    c.open = true;
    const std::uint32_t type = rule().provider == Provider::none ? 0 : 1;
    answer(conn, request, kOk, bytes_of(type));
}

// The current state is in the queue before the reply: a client that dispatches one event after it finds one.
void Core::track(ConnId conn, Client& c, std::uint64_t request, ByteView payload) {
    client::TrackRequest wish;
    if (!read(payload, wish)) return out_->close(conn, Output::Close::violation);
    const bool votes = c.interface == client::Interface::votequorum;
    const std::uint64_t context = c.context;
    if (votes && !c.tracking) c.context = wish.context;
    if ((wish.flags & (kTrackCurrent | kTrackChanges)) != 0) {
        if (votes) {
            tell_vote_nodelist(conn, c);
            tell_vote_quorum(conn, c);
            for (const auto& [node, info] : extra_info_) tell_extra_info(conn, c, node, info);
        } else {
            if (c.model == 1) tell_nodelist(conn, {}, {});
            tell_quorum(conn);
        }
    }
    const bool subscribe = (wish.flags & (kTrackChanges | kTrackChangesOnly)) != 0;
    // So Corosync says, although it has told what is current.
    const bool twice = c.tracking && (subscribe || (!votes && (wish.flags & kTrackCurrent) != 0));
    if (subscribe) c.tracking = true;
    if (votes && !c.tracking) c.context = context;
    answer(conn, request, twice ? kExist : kOk);
}

void Core::tell_nodelist(ConnId conn, std::span<const NodeId> joined, std::span<const NodeId> left) {
    client::RingEvent event;
    event.seq = settled_ring_.seq;
    event.rep = settled_ring_.rep;
    event.quorate = quorate() ? 1 : 0;
    event.members = static_cast<std::uint32_t>(settled_.size());
    event.joined = static_cast<std::uint32_t>(joined.size());
    event.left = static_cast<std::uint32_t>(left.size());
    const ByteView pieces[] = {bytes_of(event), bytes_of_list(settled_), bytes_of_list(joined), bytes_of_list(left)};
    out_->event(conn, client::Event::nodelist, pieces);
}

void Core::tell_quorum(ConnId conn) {
    client::RingEvent event;
    event.quorate = quorate() ? 1 : 0;
    std::span<const NodeId> members;
    if (rule().provider != Provider::none) {  // without one Corosync names no ring and no members
        members = decided_.members;
        event.seq = decided_.ring.seq;
        event.rep = decided_.ring.rep;
        event.members = static_cast<std::uint32_t>(members.size());
    }
    const ByteView pieces[] = {bytes_of(event), bytes_of_list(members)};
    out_->event(conn, client::Event::quorum, pieces);
}

void Core::tell_vote_nodelist(ConnId conn, const Client& c) {
    client::VoteEvent event;
    event.context = c.context;
    event.seq = votes_.ring().seq;
    event.rep = votes_.ring().rep;
    event.entries = static_cast<std::uint32_t>(votes_.members().size());
    const ByteView pieces[] = {bytes_of(event), bytes_of_list(votes_.members())};
    out_->event(conn, client::Event::vote_nodelist, pieces);
}

std::vector<std::uint32_t> Core::states() const {
    std::vector<std::uint32_t> pairs;
    for (const Voter& v : votes_.voters().all) {
        pairs.push_back(v.id);
        pairs.push_back(static_cast<std::uint32_t>(v.state));
    }
    if (votes_.device_registered()) pairs.insert(pairs.end(), {0, 0});
    return pairs;
}

void Core::tell_vote_quorum(ConnId conn, const Client& c) {
    if (c.device && late_since_ != kNever) return;  // it would pass that on, and its server would wait for it anew
    client::VoteEvent event;
    event.context = c.context;
    event.seq = decided_.ring.seq;
    event.rep = decided_.ring.rep;
    event.value = quorate() ? 1 : 0;
    const std::vector<std::uint32_t> pairs = votes_.counting() ? decided_.states : states();
    event.entries = static_cast<std::uint32_t>(pairs.size() / 2);
    const ByteView pieces[] = {bytes_of(event), bytes_of_list(pairs)};
    out_->event(conn, client::Event::vote_quorum, pieces);
}

void Core::send_info(ConnId conn, std::uint64_t request, NodeId node) {
    client::InfoReply info;
    // sbd hears of a lost quorum through Pacemaker, which needs a new ring for that. A failure of this call it notices itself.
    // It asks for node 0. So does corosync-qdevice, which ends at a failure, and for which the next ring may be waiting.
    if (hides_from_sbd() && node == 0 && !clients_[conn].device) return answer(conn, request, kTryAgain, bytes_of(info));
    const Voters& voters = votes_.voters();
    const Voter* const voter = voters.find(node == 0 ? self() : node);
    if (voter == nullptr) return answer(conn, request, kNotExist, bytes_of(info));
    std::uint32_t flags = voter->id == self() ? votes_.flags() : voter->flags;
    // Corosync's interface has one place for a voter that is no node. pcs reads it to tell whether a node may stop.
    // A device that still runs after the change to a witness has no vote.
    constexpr std::uint32_t kVoting = wire_vq::kQdeviceAlive | wire_vq::kQdeviceCastVote;
    if (rule().has_witness()) flags = (flags & ~kVoting) | wire_vq::kQdeviceRegistered;
    if (votes_.local().witness_grants) flags |= kVoting;
    const std::string device = rule().has_witness() ? "Witness" : votes_.device_name();
    info.node_id = voter->id;
    info.node_state = static_cast<std::uint32_t>(voter->state);
    info.node_votes = voter->votes;
    info.node_expected_votes = voter->expected_votes;
    info.highest_expected = voters.highest_expected();
    info.total_votes = votes_.total_votes();
    info.quorum = votes_.last().needed;
    info.flags = info_flags(rule(), quorate(), flags) | (extra_info_.contains(voter->id) ? client::kInfoQdeviceHasExtraInfo : 0);
    info.qdevice_votes = rule().has_witness() ? 1 : voters.device_votes;
    std::memcpy(info.qdevice_name, device.data(), std::min(device.size(), sizeof info.qdevice_name - 1));
    answer(conn, request, kOk, bytes_of(info));
}

void Core::answer_poll(const HeldPoll& held) {
    const client::PollRequest& poll = held.poll;
    const bool had_vote = present({}).device;
    const Refusal refusal = votes_.poll_device(text_of(poll.name), poll.vote != 0, {poll.ring_rep, poll.ring_seq}, *this);
    if (had_vote && !present({}).device) check_leases();
    answer(held.conn, held.request, static_cast<std::uint32_t>(refusal));
}

void Core::release_poll() {
    if (held_poll_.conn != 0) answer_poll(std::exchange(held_poll_, {}));
}

void Core::vote_request(ConnId conn, client::Request type, std::uint64_t request, ByteView payload) {
    const auto refuse = [&] { out_->close(conn, Output::Close::violation); };
    const auto say = [&, had_vote = present({}).device](Refusal refusal) {
        if (had_vote && !present({}).device) check_leases();
        answer(conn, request, static_cast<std::uint32_t>(refusal));
    };
    std::uint32_t number = 0;
    std::uint32_t two[2] = {};
    client::DeviceName name;
    if (type == client::Request::device_register || type == client::Request::device_poll) clients_[conn].device = true;
    switch (type) {
        case client::Request::info: return read(payload, number) ? send_info(conn, request, number) : refuse();
        case client::Request::set_expected: {
            if (!read(payload, number)) return refuse();
            const Refusal refusal = votes_.set_expected(number, *this);
            if (refusal == Refusal::ok) peer_given_up_ = votes_.members().size() == 1 && number == votes_.total_votes();
            return say(refusal);
        }
        case client::Request::set_votes: return read(payload, two) ? say(votes_.set_votes(two[0], two[1], *this)) : refuse();
        case client::Request::cancel_wait_for_all: Voting::cancel_wait_for_all(*this); return say(Refusal::ok);
        case client::Request::device_register: {
            if (!read(payload, name)) return refuse();
            if (const auto refusal = votes_.register_device(text_of(name), *this)) return say(*refusal);
            pending_ = {conn, request};
            return;
        }
        case client::Request::device_unregister: {
            if (!read(payload, name)) return refuse();
            const Refusal refusal = votes_.unregister_device(text_of(name), *this);
            if (refusal == Refusal::ok && extra_info_.erase(self()) != 0) send_extra_info();
            return say(refusal);
        }
        case client::Request::set_extra_info: return say(set_extra_info(payload));
        case client::Request::get_extra_info: return read(payload, number) ? answer_extra_info(conn, request, number) : refuse();
        case client::Request::device_rename: {
            client::DeviceName names[2];
            if (!read(payload, names)) return refuse();
            return say(votes_.rename_device(text_of(names[0]), text_of(names[1]), *this));
        }
        case client::Request::device_poll: {
            client::PollRequest poll;
            if (!read(payload, poll)) return refuse();
            vote_held_back_ = poll.vote != 0 && leases_.device != wire::LeaseTable::Device::counts;
            if (vote_held_back_) poll.vote = 0;
            release_poll();     // a client that has waited in vain asks again
            // A vote that is taken back must not count any longer, so that is never held. A poll for an old ring takes none back.
            const bool takes_back = poll.vote == 0 && present({}).device && RingId{poll.ring_rep, poll.ring_seq} == votes_.ring();
            if (!holds_polls() || takes_back) return answer_poll({conn, request, poll});
            held_poll_ = {conn, request, poll};
            return;
        }
        case client::Request::device_master_wins: {
            client::MasterWinsRequest wish;
            if (!read(payload, wish)) return refuse();
            return say(votes_.master_wins(text_of(wish.name), wish.allow != 0, *this));
        }
        default: return refuse();
    }
}

}  // namespace motet::quorum
