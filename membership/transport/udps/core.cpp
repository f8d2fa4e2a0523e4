// Frames: sealing and sending, opening and putting together. Greetings, pings and links are in core_links.cpp, new
// sessions in core_renewal.cpp.
#include "membership/transport/udps/core.h"

#include <algorithm>
#include <cerrno>

#include "libs/wire/header.h"
#include "membership/transport/common/segments.h"

namespace motet::transport::udps {

Core::Core(CoreConfig config, sealed::Keyring& keys, const Session& session, Network& network)
    : keys_(keys),
      sealer_(keys, session),
      network_(network),
      cluster_(sealed::hash_of(config.cluster_name)),
      arena_(kArenaBytes),
      random_(config.self * 2654435761u | 1) {
    reconfigure(std::move(config), {});
}

// --- sending

void Core::unicast(NodeId to, ByteView frame) {
    if (const auto peer = find(to)) send_frame(frame, static_cast<std::int32_t>(*peer));
}

void Core::multicast_to(std::span<const NodeId> members, ByteView frame) {
    if (!std::ranges::equal(members, members_)) {
        flush();
        members_.assign(members.begin(), members.end());
    }
    for_members_ = true;
    send_frame(frame, kToAll);
    for_members_ = false;
}

void Core::leave_out(std::span<const NodeId> nodes) {
    for (const auto& peer : peers_) peer->left_out = std::ranges::binary_search(nodes, peer->id);
}

void Core::send_frame(ByteView frame, std::int32_t to) {
    if (frame.size() > kFrameMax || frame.size() < wire::kHeaderSize) return;
    if (to == kToAll && frame.size() <= kJoinMax && frame[3] == static_cast<std::uint8_t>(wire::FrameType::join)) {
        if (joins_.size() == kJoinsKept) joins_.pop_front();
        joins_.push_back({Bytes(frame.begin(), frame.end()), {}});
    }
    // Nobody could open it.
    if (to == kToAll && std::none_of(peers_.begin(), peers_.end(), [](const auto& peer) { return peer->knows_us; })) return;
    if (frame.size() <= frame_max()) {
        const sealed::Class kind = to == kToAll ? sealed::Class::multicast : sealed::Class::unicast;
        if (seal(kFrames, kind, to, kBestLink, std::span(&frame, 1))) waiting_.back().role = wire::role_of(frame);
        return;
    }
    const std::size_t piece = frame_max() - kPartSize;
    Part part{.total = static_cast<std::uint32_t>(frame.size()), .piece = static_cast<std::uint16_t>(piece)};
    for (std::size_t at = 0; at < frame.size(); at += piece, ++part.index) {
        const auto front = encode(part);
        const ByteView plain[] = {front, frame.subspan(at, std::min(piece, frame.size() - at))};
        if (!seal(kFrames, sealed::Class::part, to, kBestLink, plain, at != 0)) return;
    }
}

std::uint8_t* Core::room(std::size_t size) {
    if (used_ + size > arena_.size()) flush();
    return arena_.data() + used_;
}

void Core::queue(std::size_t size, std::int32_t to, std::uint8_t link) {
    waiting_.push_back({static_cast<std::uint32_t>(used_), static_cast<std::uint32_t>(size), to, link,
                        wire::FrameRole::totem, for_members_});
    used_ += size;
}

bool Core::seal(std::size_t stream, sealed::Class kind, std::int32_t to, std::uint8_t link, std::span<const ByteView> plain,
                bool follows) {
    std::size_t size = sealed::kOverhead;
    for (const ByteView piece : plain) size += piece.size();
    const std::span<std::uint8_t> out(room(size), size);
    if (!sealer_.seal(stream, kind, to == kToAll ? 0 : peers_[static_cast<std::size_t>(to)]->id, plain, out, follows))
        return false;
    queue(size, to, link);
    ++sealed_;
    return true;
}

void Core::flush(Instant now) {
    now_ = now;
    for (Join& join : joins_)
        if (join.at == Instant{}) join.at = now;
    flush();
}

void Core::flush() {
    if (waiting_.empty()) return;
    // Runs of datagrams for the same destination, whose sizes are equal except for a smaller last one, become one burst.
    std::size_t first = 0;
    for (std::size_t i = 1; i <= waiting_.size(); ++i) {
        const Waiting& head = waiting_[first];
        const bool joins = i < waiting_.size() && waiting_[i].to == head.to && waiting_[i].link == head.link &&
                           waiting_[i].role == head.role && waiting_[i].for_members == head.for_members &&
                           Run::takes(waiting_[i].offset - head.offset, head.length, waiting_[i].length);
        if (joins) continue;
        add_bursts(first, i);
        first = i;
    }
    if (!bursts_.empty()) network_.send(arena_, bursts_);
    waiting_.clear();
    used_ = 0;
    after_sending();
    bursts_.clear();
}

void Core::add_bursts(std::size_t first, std::size_t last) {
    const Waiting& head = waiting_[first];
    const std::uint32_t length = waiting_[last - 1].offset + waiting_[last - 1].length - head.offset;
    if (head.to != kToAll) return add_burst(head, length, head.length, static_cast<std::uint32_t>(head.to));
    // The next in the ring comes last: the frames and the token behind them wake it once.
    for (std::size_t i = 0; i < peers_.size(); ++i)
        add_burst(head, length, head.length, static_cast<std::uint32_t>((behind_next_ + i) % peers_.size()));
}

void Core::add_burst(const Waiting& head, std::uint32_t length, std::uint32_t segment, std::uint32_t peer) {
    if (head.link != kBestLink) return add_over(head, length, segment, peer, head.link);
    Peer& p = *peers_[peer];
    if (!p.knows_us) return;  // it could not open it
    if (p.left_out && head.to == kToAll) return;
    const bool member = std::ranges::binary_search(members_, p.id);
    if (head.for_members && !member) return;
    if (config_.mode == Mode::passive)
        if (const std::uint8_t best = best_link(p); best != kBestLink) return add_over(head, length, segment, peer, best);
    if (config_.mode == Mode::rr)
        for (std::uint8_t i = 0; i < kLinksMax; ++i) {
            p.turn = static_cast<std::uint8_t>((p.turn + 1) % kLinksMax);
            if (p.links[p.turn] && p.links[p.turn]->path.up() && !p.links[p.turn]->path.doubtful(now_))
                return add_over(head, length, segment, peer, p.turn);
        }
    // Every link that is up, and if none is, every one that may be. A member may get frames though none of its answers
    // arrives, and its ring then works as long as it gets the token.
    const bool any = std::any_of(p.links.begin(), p.links.end(), [](const auto& l) { return l && l->path.up(); });
    for (std::uint8_t link = 0; link < kLinksMax; ++link)
        if (p.links[link] && (any ? p.links[link]->path.up() : member || p.links[link]->path.hopeful(now_)))
            add_over(head, length, segment, peer, link);
}

void Core::add_over(const Waiting& head, std::uint32_t length, std::uint32_t segment, std::uint32_t peer,
                    std::uint8_t link) {
    bursts_.push_back({.offset = head.offset, .length = length, .segment = segment, .peer = peer, .link = link});
    if (head.link != kBestLink) return;  // pings count for themselves
    OneLink& l = *peers_[peer]->links[link];
    l.path.used(segment, head.role, now_);
    wake_by(l.path.deadline());
    l.counts.kinds[0].tx_packets += (length + segment - 1) / segment;
    l.counts.kinds[0].tx_bytes += length;
}

void Core::after_sending() {
    bool smaller = false;
    for (const Burst& burst : bursts_) {
        if (burst.failed == 0) continue;
        OneLink& l = *peers_[burst.peer]->links[burst.link];
        if (burst.failed == EMSGSIZE) {
            l.path.refused(burst.segment);
            smaller = true;
            continue;
        }
        ++l.counts.send_errors;
        ++l.counts.kinds[0].tx_errors;
        l.counts.send_errno = burst.failed;
        if (burst.failed != ENOBUFS && burst.failed != EAGAIN) l.path.failed();
    }
    if (smaller) {
        due_ = now_;
        measure();
    }
}

// --- receiving

Received Core::receive(Instant now, const Handler& handler) {
    now_ = now;
    const Received got = network_.receive([&](const Arrived& arrived) { on_datagram(arrived, handler); });
    if (now >= due_) on_time(now);
    return got;
}

void Core::refuse(Peer& peer, std::uint8_t link) {
    drop(Drop::unauthenticated);
    if (peer.links[link]) ++peer.links[link]->counts.unauthenticated;
}

void Core::on_datagram(const Arrived& arrived, const Handler& handler) {
    const std::string_view magic = as_text(ByteView(arrived.bytes).first(std::min<std::size_t>(arrived.bytes.size(), 4)));
    if (magic == kProtocol.question || magic == kProtocol.answer) return on_greeting(arrived, magic == kProtocol.answer);
    const auto envelope = sealed::decode(kProtocol, arrived.bytes);
    if (!envelope || arrived.bytes.size() < sealed::kOverhead) return drop(Drop::malformed);
    const auto found = find(envelope->from);
    if (!found || (config_.check_sources && arrived.peer != *found)) return drop(Drop::unknown_sender);
    if (envelope->to != 0 && envelope->to != config_.self) return drop(Drop::other_destination);
    Peer& peer = *peers_[*found];
    if (!peer.links[arrived.link]) return drop(Drop::unknown_sender);
    if (envelope->plaintext) return refuse(peer, arrived.link);
    const bool ping = envelope->kind == sealed::Class::probe;
    Opener::Refused why{};
    const std::size_t size = arrived.bytes.size();
    const auto payload = peer.opener.open(ping ? arrived.link : kFrames, *envelope, arrived.bytes, why);
    if (why == Opener::Refused::unknown_session) {
        drop(Drop::unknown_session);
        return ask_soon(peer);
    }
    if (!payload) return why == Opener::Refused::replayed ? drop(Drop::replayed) : refuse(peer, arrived.link);
    ++opened_;
    peer.highest_incarnation = std::max(peer.highest_incarnation, envelope->incarnation);
    if (ping) return on_ping(*found, arrived.link, *payload, size);
    LinkState::Kind& data = peer.links[arrived.link]->counts.kinds[0];
    ++data.rx_packets;
    data.rx_bytes += size;
    if (envelope->kind == sealed::Class::part) return on_part(peer, *envelope, *payload, handler);
    if (wire::role_of(*payload) == wire::FrameRole::answer)
        for (const auto& link : peer.links)
            if (link) link->path.heartbeat_answered(now_);
    handler(*payload);
}

void Core::on_part(Peer& peer, const sealed::Envelope& envelope, ByteView payload, const Handler& handler) {
    const auto part = decode_part(payload);
    if (!part) return drop(Drop::malformed);
    if (const auto frame = peer.reassembly.add(*part, envelope.counter, payload.subspan(kPartSize))) handler(*frame);
}

}  // namespace motet::transport::udps
