// The heartbeat's layout behind the common header. Bytes behind the last field are left to later releases.
#include "libs/wire/heartbeat.h"

#include <algorithm>
#include <functional>

#include "libs/base/crc32c.h"

namespace motet::wire {
namespace {

constexpr RingId kTag{0x4D484231, 0};  // no ring has the sequence 0
// Stands for an empty Heartbeat::stored if other fields follow.
constexpr std::uint64_t kNotStored = UINT64_MAX;
enum : std::uint8_t {
    kAnswer = 1,
    kWantsLease = 2,
    kReleased = 4,
    kAdmits = 8,
    kSteppedAside = 16,
    kQuorate = 32,
    kNoList = 64,
    kEnded = 128
};

Malformed read_nodes(Reader& in, std::vector<NodeId>& nodes) {
    const std::uint32_t count = in.u32();
    if (!in.ok()) return Malformed::truncated;
    if (count > kNodesMax) return Malformed::count;
    if (in.remaining() < count * sizeof(NodeId)) return Malformed::truncated;
    nodes.resize(count);
    for (NodeId& node : nodes) node = in.u32();
    return std::ranges::adjacent_find(nodes, std::greater_equal{}) == nodes.end() ? Malformed::none : Malformed::value;
}

void write_nodes(Writer& out, std::span<const NodeId> nodes) {
    out.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId node : nodes) out.u32(node);
}

bool tells_of_waits(const Heartbeat& beat) {
    return beat.wait.node != 0 || !beat.ended_sessions.empty() || !beat.may_be_quorate.empty() || beat.witness ||
           beat.highest_probe != 0 || beat.links;
}

Malformed read_waits(Reader& in, Heartbeat& beat) {
    beat.wait.node = in.u32();
    beat.wait.ms = in.u32();
    const std::uint8_t count = in.u8();
    if (count > Heartbeat::kEndedMax) return Malformed::count;
    beat.ended_sessions.resize(count);
    for (Heartbeat::Ended& ended : beat.ended_sessions) {
        ended.node = in.u32();
        ended.session = in.u64();
        if (in.ok() && ended.session == 0) return Malformed::value;
    }
    return read_nodes(in, beat.may_be_quorate);
}

void write_waits(Writer& out, const Heartbeat& beat) {
    out.u32(beat.wait.node);
    out.u32(beat.wait.ms);
    out.u8(static_cast<std::uint8_t>(beat.ended_sessions.size()));
    for (const Heartbeat::Ended& ended : beat.ended_sessions) {
        out.u32(ended.node);
        out.u64(ended.session);
    }
    write_nodes(out, beat.may_be_quorate);
}

Malformed read_witness(Reader& in, WitnessReport& report) {
    report.chosen = in.u64();
    const std::uint8_t count = in.u8();
    if (count > WitnessReport::kHeardMax) return Malformed::count;
    report.heard.resize(count);
    for (WitnessReport::Heard& heard : report.heard) heard = {in.u64(), in.u64()};
    return in.ok() ? Malformed::none : Malformed::truncated;
}

void write_witness(Writer& out, const WitnessReport& report) {
    out.u64(report.chosen);
    out.u8(static_cast<std::uint8_t>(report.heard.size()));
    for (const WitnessReport::Heard& heard : report.heard) {
        out.u64(heard.identity);
        out.u64(heard.session);
    }
}

}  // namespace

std::uint32_t digest(std::span<const NodeId> nodes) {
    Bytes bytes;
    for (const NodeId node : nodes)
        for (int shift = 0; shift < 32; shift += 8) bytes.push_back(static_cast<std::uint8_t>(node >> shift));
    return std::max(crc32c(bytes), 1U);
}

FrameRole role_of(ByteView frame) {
    // Asked of every frame.
    if (frame.size() < kHeaderSize || frame[kTypeAt] != static_cast<std::uint8_t>(FrameType::hold_cancel))
        return FrameRole::totem;
    auto [header, in, why] = open_frame(frame, FrameType::hold_cancel);
    if (why != Malformed::none || read_ring_id(in) != kTag || !in.ok()) return FrameRole::totem;
    return (in.u8() & kAnswer) != 0 ? FrameRole::answer : FrameRole::probe;
}

Decoded<Heartbeat> decode_heartbeat(ByteView frame) {
    Decoded<Heartbeat> out;
    auto [header, in, why] = open_frame(frame, FrameType::hold_cancel);
    if (why != Malformed::none) return {{}, why};
    Heartbeat& beat = *out;
    beat.header = header;
    const RingId tag = read_ring_id(in);
    const std::uint8_t flags = in.u8();
    beat.answer = (flags & kAnswer) != 0;
    beat.wants_lease = (flags & kWantsLease) != 0;
    beat.released = (flags & kReleased) != 0;
    beat.admits = (flags & kAdmits) != 0;
    beat.quorate = (flags & kQuorate) != 0;
    beat.ended = (flags & kEnded) != 0;
    beat.session = in.u64();
    beat.probe.session = in.u64();
    beat.probe.number = in.u64();
    beat.probe.sent.ns = static_cast<std::int64_t>(in.u64());
    beat.lease_ms = in.u32();
    std::vector<NodeId> reachable;
    if (const Malformed list = read_nodes(in, reachable); list != Malformed::none) return {{}, list};
    const auto reason = static_cast<Departure>(in.u8());
    if (!read_quorate_ring(in, beat.quorate_ring)) return {{}, Malformed::value};
    beat.has_reachable = in.u32();
    if (!in.ok()) return {{}, Malformed::truncated};
    // The sender leaves out the fields at the end that have nothing to say.
    if (in.remaining() >= sizeof(std::uint64_t))
        if (const std::uint64_t stored = in.u64(); stored != kNotStored) beat.stored = stored;
    if (in.remaining() >= sizeof(std::uint64_t)) beat.probes_sent = in.u64();
    constexpr std::size_t kLeastOfWaits = 13, kLeastOfWitness = 9, kLeastOfLinks = 15;
    if (in.remaining() >= kLeastOfWaits) {
        if (const Malformed waits = read_waits(in, beat); waits != Malformed::none) return {{}, waits};
        if (in.remaining() >= kLeastOfWitness)
            if (const Malformed report = read_witness(in, beat.witness.emplace()); report != Malformed::none)
                return {{}, report};
        // It is shorter than any report of witnesses, and so cannot be taken for one.
        if (in.remaining() >= sizeof(std::uint64_t)) beat.highest_probe = in.u64();
        if (in.remaining() >= kLeastOfLinks) {
            if (in.u8() == 0) beat.witness.reset();
            if (const Malformed links = read_link_reports(in, beat.links.emplace()); links != Malformed::none)
                return {{}, links};
        }
    }
    if ((flags & kSteppedAside) != 0) beat.departure = std::max(reason, Departure::unknown);
    if (tag != kTag || beat.session == 0 || beat.probe.sent.ns < 0) return {{}, Malformed::value};
    if ((flags & kNoList) == 0) beat.reachable = std::move(reachable);
    return out;
}

void encode_heartbeat(const Heartbeat& beat, Bytes& out) {
    encode_header(beat.header, out);
    Writer w(out);
    write_ring_id(w, kTag);
    w.u8((beat.answer ? kAnswer : 0) | (beat.wants_lease ? kWantsLease : 0) | (beat.released ? kReleased : 0) |
         (beat.admits ? kAdmits : 0) | (beat.departure != Departure::none ? kSteppedAside : 0) |
         (beat.quorate ? kQuorate : 0) | (beat.reachable ? 0 : kNoList) | (beat.ended ? kEnded : 0));
    w.u64(beat.session);
    w.u64(beat.probe.session);
    w.u64(beat.probe.number);
    w.u64(static_cast<std::uint64_t>(beat.probe.sent.ns));
    w.u32(beat.lease_ms);
    write_nodes(w, beat.reachable ? std::span<const NodeId>(*beat.reachable) : std::span<const NodeId>());
    w.u8(static_cast<std::uint8_t>(beat.departure));
    write_quorate_ring(w, beat.quorate_ring);
    w.u32(beat.has_reachable);
    const bool waits = tells_of_waits(beat);
    if (beat.stored || beat.probes_sent != 0 || waits) w.u64(beat.stored.value_or(kNotStored));
    if (beat.probes_sent != 0 || waits) w.u64(beat.probes_sent);
    if (waits) write_waits(w, beat);
    if (beat.witness || beat.links) write_witness(w, beat.witness.value_or(WitnessReport{}));
    if (beat.highest_probe != 0 || beat.links) w.u64(beat.highest_probe);
    if (!beat.links) return;
    w.u8(beat.witness ? 1 : 0);  // An empty report has only kept its place.
    write_link_reports(w, *beat.links);
}

}  // namespace motet::wire
