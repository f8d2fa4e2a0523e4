#include "libs/witness/messages.h"

#include <array>

#include "libs/base/crc32c.h"

namespace motet::witness {
namespace {

constexpr std::uint32_t kRecordFormat = 0x4D545701;
constexpr std::uint64_t kTimeMax = std::uint64_t{1} << 62;
constexpr std::array kFlags{&Request::released, &Request::quorate,   &Request::renews, &Request::majority,
                            &Request::half,     &Request::preferred, &Request::asks,   &Request::counted,
                            &Request::whole,    &Request::serving};
constexpr std::array kAnswerFlags{&Answer::storing,      &Answer::slow_disk,    &Answer::failing_disk,
                                  &Answer::several_keys, &Answer::earlier_key,  &Answer::cluster_copy,
                                  &Answer::longer_lease, &Answer::heeds_serving};

template <class Message, std::size_t N>
std::uint32_t packed(const Message& message, const std::array<bool Message::*, N>& flags) {
    std::uint32_t bits = 0;
    for (std::size_t bit = 0; bit < N; ++bit) bits |= message.*flags[bit] ? 1U << bit : 0;
    return bits;
}

template <class Message, std::size_t N>
void unpack(std::uint32_t bits, Message& message, const std::array<bool Message::*, N>& flags) {
    for (std::size_t bit = 0; bit < N; ++bit) message.*flags[bit] = (bits >> bit & 1) != 0;
}

struct Out {
    Bytes bytes;

    void put(std::uint32_t value) { Writer(bytes).u32(big_endian(value)); }
    void put(std::uint64_t value) { Writer(bytes).u64(big_endian(value)); }
    void put(Duration length) { put(static_cast<std::uint32_t>(length.ms())); }
    void put(Stamp stamp) { all(stamp.session, static_cast<std::uint64_t>(stamp.at.ns)); }
    void put(const std::vector<NodeId>& nodes) {
        put(static_cast<std::uint32_t>(nodes.size()));
        for (const NodeId node : nodes) put(node);
    }
    template <class... Fields>
    const Bytes& all(const Fields&... fields) {
        (put(fields), ...);
        return bytes;
    }
};

struct In {
    explicit In(ByteView bytes) : reader(bytes, kSwapBigEndian) {}
    Reader reader;
    bool sound = true;

    void take(std::uint32_t& value) { value = reader.u32(); }
    void take(std::uint64_t& value) { value = reader.u64(); }
    void take(Duration& length) { length = milliseconds(reader.u32()); }
    void take(Stamp& stamp) { stamp = {reader.u64(), {static_cast<std::int64_t>(std::min(reader.u64(), kTimeMax))}}; }
    void take(std::vector<NodeId>& nodes) {
        const std::uint32_t count = reader.u32();
        nodes.resize(count <= kNodesMax ? count : 0);
        for (NodeId& node : nodes) node = reader.u32();
        sound = sound && count <= kNodesMax && std::ranges::adjacent_find(nodes, std::greater_equal{}) == nodes.end();
    }
    template <class... Fields>
    bool all(Fields&... fields) {
        (take(fields), ...);
        return sound && reader.ok();
    }
};

}  // namespace

Bytes encode(const Request& r) {
    return Out().all(r.node, packed(r, kFlags), r.sent, r.echo, r.number, r.lease, r.ring_seq, r.ring, r.reached,
                     r.signature);
}

Bytes probe() {
    Request request;
    request.ring = request.reached = {0};
    return encode(request);
}

std::optional<Request> decode_request(ByteView bytes) {
    Request r;
    std::uint32_t flags = 0;
    In in(bytes);
    if (!in.all(r.node, flags, r.sent, r.echo, r.number, r.lease, r.ring_seq, r.ring, r.reached, r.signature))
        return std::nullopt;
    unpack(flags, r, kFlags);
    if (!std::ranges::binary_search(r.ring, r.node) || !std::ranges::binary_search(r.reached, r.node)) return std::nullopt;
    return r;
}

Bytes encode(const Answer& a) {
    Out out;
    out.all(static_cast<std::uint32_t>(a.verdict), a.sent, a.echo, a.number, a.lease, a.ring_seq, a.identity,
            packed(a, kAnswerFlags));
    return a.highest != 0 ? out.all(a.highest, a.signature) : out.bytes;
}

std::optional<Answer> decode_answer(ByteView bytes) {
    Answer a;
    In in(bytes);
    std::uint32_t verdict = 0, flags = 0;
    if (!in.all(verdict, a.sent, a.echo, a.number, a.lease, a.ring_seq, a.identity, flags) || a.identity == 0)
        return std::nullopt;
    if (in.reader.remaining() >= sizeof a.highest + sizeof a.signature) in.all(a.highest, a.signature);
    unpack(flags, a, kAnswerFlags);
    a.verdict =
        verdict <= static_cast<std::uint32_t>(Verdict::confirmed) ? static_cast<Verdict>(verdict) : Verdict::refused;
    return a;
}

Bytes encode(const Record& record) {
    Out out;
    return out.all(crc32c(out.all(kRecordFormat, record.ring_seq, record.ring, record.lease)));
}

std::optional<Record> decode_record(ByteView bytes) {
    Record record;
    In in(bytes);
    std::uint32_t format = 0, sum = 0;
    if (!in.all(format, record.ring_seq, record.ring, record.lease) || format != kRecordFormat) return std::nullopt;
    const std::uint32_t expected = crc32c(bytes.first(bytes.size() - in.reader.remaining()));
    return in.all(sum) && sum == expected ? std::optional(record) : std::nullopt;
}

}  // namespace motet::witness
