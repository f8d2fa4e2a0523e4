// What a worker that takes over has to know, in the formats of all releases.
#include <algorithm>
#include <cstring>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

namespace client = wire::quorum_client;

namespace {
// "MQU1" has neither the settings nor what subscribers were told last; "MQU2" and "MQU3" have no leases; "MQU4" has no
// terms; "MQU5" has no binding files; "MQU6" has no held poll, and the rule twice; "MQU7" has no doubt of the disk.
constexpr std::uint32_t kFormat = 0x4D515538, kWithoutDisk = 0x4D515537, kWithoutPoll = 0x4D515536,
                        kWithoutFiles = 0x4D515535, kWithoutTerms = 0x4D515534, kWithoutLeases = 0x4D515533,
                        kWithoutRingless = 0x4D515532, kOlder = 0x4D515531;

void put(Writer& w, RingId ring) {
    w.u32(ring.rep);
    w.u64(ring.seq);
}
RingId take_ring(Reader& in) {
    const std::uint32_t rep = in.u32();
    return {rep, in.u64()};
}
void put(Writer& w, const std::vector<NodeId>& nodes) {
    w.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId id : nodes) w.u32(id);
}
bool take(Reader& in, std::vector<NodeId>& nodes, std::size_t most = kNodesMax) {
    const std::uint32_t count = in.u32();
    if (!in.ok() || count > most || in.remaining() < std::size_t{count} * 4) return false;
    nodes.resize(count);
    for (NodeId& id : nodes) id = in.u32();
    return true;
}
}  // namespace

void Core::save(Bytes& out) const {
    Writer w(out);
    w.u32(kFormat);
    put(w, settled_ring_);
    put(w, decided_.ring);
    put(w, decided_.members);
    put(w, decided_.states);
    wire::encode_lease_table(leases_, out);
    w.u64(static_cast<std::uint64_t>(timeout_.ns));
    w.u8(look_ != Look::due ? 1 : 0);
    w.u8(look_ == Look::extended ? 2 : look_ == Look::in_time ? 1 : 0);
    comparison_.save(out);
    for (const Instant at : {late_since_, held_until_}) w.u64(static_cast<std::uint64_t>(at.ns));
    w.u64(held_poll_.conn);
    w.u64(held_poll_.request);
    w.bytes({reinterpret_cast<const std::uint8_t*>(&held_poll_.poll), sizeof held_poll_.poll});
    votes_.save(out);
    put(w, ring_);
    for (const auto* nodes : {&members_, &settled_, &joined_, &left_}) put(w, *nodes);
    w.u64(vote_round_);
    for (const bool b : {in_step_, synchronised_, all_motet_, warned_wide_, lapsed_, stalled_}) w.u8(b ? 1 : 0);
    w.u64(pending_.conn);
    w.u64(pending_.request);
    w.u64(dropped_);
    w.u32(static_cast<std::uint32_t>(clients_.size()));
    for (const auto& [conn, c] : clients_) {
        w.u64(conn);
        w.u32(static_cast<std::uint32_t>(c.interface));
        w.u8(c.open ? 1 : 0);
        w.u8(static_cast<std::uint8_t>((c.tracking ? 1 : 0) | (c.device ? 2 : 0)));
        w.u32(c.model);
        w.u64(c.context);
    }
}

// What subscribers were told if no ring is being synchronised.
void Core::complete_older() {
    settled_ring_ = ring_;
    const std::span<const NodeId> members = rule().has_votes() ? votes_.members() : members_;
    decided_ = {rule().has_votes() ? votes_.ring() : ring_, {members.begin(), members.end()}, states()};
}

// Earlier releases kept no count for the providers without votes.
void Core::count_by_list(const Rule& rule) {
    votes_ = Voting(self(), rule);
    if (rule.provider == Provider::none) return;
    votes_.bind(comparison_.unsatisfied(present(settled_)) != nullptr, false, *this);
    if (!settled_.empty()) votes_.init(settled_ring_, settled_, {});
    votes_.activate(*this);
    if (ring_ != settled_ring_) votes_.init(ring_, members_, {});
}

bool Core::is_older(ByteView saved) { return Reader(saved).u32() != kFormat; }

bool Core::restore(ByteView bytes) {
    Reader in(bytes);
    Core next = *this;
    const std::uint32_t format = in.u32();
    const bool with_poll = format == kFormat || format == kWithoutDisk;
    const bool with_files = with_poll || format == kWithoutPoll;
    const bool with_leases = with_files || format == kWithoutFiles || format == kWithoutTerms;
    if (!with_leases && format != kWithoutLeases && format != kWithoutRingless && format != kOlder) return false;
    Rule in_force = rule();
    if (format != kOlder) {
        if (!with_poll && !restore_rule(in, self(), in_force)) return false;
        next.settled_ring_ = take_ring(in);
        next.decided_.ring = take_ring(in);
        if (!take(in, next.decided_.members) || !take(in, next.decided_.states, 2 * (kVotersMax + 1))) return false;
        if (!with_poll) in.skip(8 + 8 + 1);  // a timer
    }
    if (with_leases) {
        const auto leases = format == kFormat ? wire::decode_lease_table(in)
                            : with_poll       ? wire::decode_lease_table_without_disk(in)
                            : with_files      ? wire::decode_lease_table_without_device(in)
                                              : wire::decode_lease_table_head(in);
        if (!leases) return false;
        next.leases_ = *leases;
    }
    if (with_files) {
        next.timeout_.ns = std::clamp<std::int64_t>(static_cast<std::int64_t>(in.u64()), 0, std::int64_t{1} << 60);
        const std::uint8_t looked = in.u8(), when = in.u8();
        next.look_ = looked == 0 ? Look::due : when == 2 ? Look::extended : when == 1 ? Look::in_time : Look::late;
        if (!next.comparison_.restore(in)) return false;
    }
    if (with_poll) {
        for (Instant* at : {&next.late_since_, &next.held_until_})
            if (const std::uint64_t ns = in.u64(); ns < std::uint64_t{1} << 62) at->ns = static_cast<std::int64_t>(ns);
        next.held_poll_.conn = in.u64();
        next.held_poll_.request = in.u64();
        const ByteView poll = in.bytes(sizeof next.held_poll_.poll);
        if (!in.ok()) return false;
        std::memcpy(&next.held_poll_.poll, poll.data(), poll.size());
    }
    if (Terms terms; format == kWithoutFiles && (!read_terms(in, terms) || !next.comparison_.restore_ranked(in)))
        return false;
    if (!next.votes_.restore(in)) return false;
    next.votes_.witness_grants(has_witness_in(next.leases_.entries));
    next.ring_ = take_ring(in);
    for (auto* nodes : {&next.members_, &next.settled_, &next.joined_, &next.left_})
        if (!take(in, *nodes)) return false;
    next.vote_round_ = in.u64();
    if (!with_poll) in.skip(1);
    for (bool* b : {&next.in_step_, &next.synchronised_, &next.all_motet_, &next.warned_wide_}) *b = in.u8() != 0;
    if (format == kWithoutLeases) in.skip(1);
    if (with_leases)
        for (bool* b : {&next.lapsed_, &next.stalled_}) *b = in.u8() != 0;
    next.pending_.conn = in.u64();
    next.pending_.request = in.u64();
    next.dropped_ = in.u64();
    const std::uint32_t clients = in.u32();
    constexpr std::size_t kEntry = 8 + 4 + 1 + 1 + 4 + 8;
    if (!in.ok() || clients > kClientsMax || in.remaining() != std::size_t{clients} * kEntry) return false;
    for (std::uint32_t i = 0; i < clients; ++i) {
        const ConnId conn = in.u64();
        Client c;
        const std::uint32_t interface = in.u32();
        if (conn == 0 || interface > 2) return false;
        c.interface = static_cast<client::Interface>(interface);
        c.open = in.u8() != 0;
        const std::uint8_t uses = in.u8();
        c.tracking = (uses & 1) != 0;
        c.device = (uses & 2) != 0;
        c.model = in.u32();
        c.context = in.u64();
        next.clients_.emplace(conn, c);
    }
    if (format == kOlder) next.complete_older();
    if (!with_poll && !in_force.has_votes()) next.count_by_list(in_force);
    next.noted_ = next.reason();
    *this = std::move(next);
    return true;
}

}  // namespace motet::quorum
