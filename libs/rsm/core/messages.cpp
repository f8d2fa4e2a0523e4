#include "libs/rsm/core/messages.h"

#include <algorithm>
#include <type_traits>

namespace motet::rsm {
namespace {

constexpr std::uint32_t kMagic = 0x314d5352;  // "RSM1"
// A report with an open offer has a type of its own. A replica that would not compare data cannot read it, and founds
// nothing while a member of the group seems silent.
constexpr std::uint32_t kOfferType = 10;
static_assert(std::variant_size_v<Body> == kOfferType);

// Each body names its fields once, for both directions.
template <class T, class F>
bool fields(T& b, [[maybe_unused]] F each) {
    using Plain = std::remove_const_t<T>;
    if constexpr (std::is_same_v<Plain, Report>)
        return each(b.role, b.led, b.caught_up, b.durable, b.damaged, b.version, b.vote, b.match, b.last_term, b.last,
                    b.needs, b.checked, b.checksum, b.applied, b.beat);
    if constexpr (std::is_same_v<Plain, Propose>) return each(b.first, b.entries);
    if constexpr (std::is_base_of_v<Append, Plain>) return each(b.previous, b.previous_term, b.commit, b.oldest, b.entries);
    if constexpr (std::is_same_v<Plain, Fetch>) return each(b.match, b.last, b.last_term);
    if constexpr (std::is_same_v<Plain, FetchSnapshot>) return each(b.donor, b.at_least, b.index, b.offset);
    if constexpr (std::is_same_v<Plain, Piece>) return each(b.to, b.index, b.offset, b.size, b.data);
    if constexpr (std::is_same_v<Plain, Probe>) return each(b.id);
    if constexpr (std::is_same_v<Plain, Echo>) return each(b.id, b.last);
    if constexpr (std::is_same_v<Plain, Offer>) return each(b.named, b.digest);
    return true;
}

template <class T>
void put_field(Writer& out, const T& value) {
    if constexpr (std::is_same_v<T, Bytes>) {
        out.u32(static_cast<std::uint32_t>(value.size()));
        out.bytes(value);
    } else if constexpr (std::is_same_v<T, std::vector<Entry>>) {
        out.u32(static_cast<std::uint32_t>(value.size()));
        for (const Entry& entry : value) put(out, entry);
    } else if constexpr (sizeof(T) == 1) {
        out.u8(static_cast<std::uint8_t>(value));
    } else if constexpr (sizeof(T) == 4) {
        out.u32(value);
    } else {
        out.u64(value);
    }
}

template <class T>
bool get_field(Reader& in, T& value) {
    if constexpr (std::is_same_v<T, Bytes>) {
        const std::uint32_t size = in.u32();
        if (size > kDataMax) return false;
        const ByteView bytes = in.bytes(size);
        value.assign(bytes.begin(), bytes.end());
    } else if constexpr (std::is_same_v<T, std::vector<Entry>>) {
        for (std::uint32_t left = in.u32(); left > 0; --left)
            if (!get(in, value.emplace_back())) return false;
    } else if constexpr (sizeof(T) == 1) {
        const std::uint8_t byte = in.u8();
        const std::uint8_t most = std::is_same_v<T, Role>   ? static_cast<std::uint8_t>(Role::leader)
                                  : std::is_same_v<T, Kind> ? static_cast<std::uint8_t>(Kind::config)
                                                            : 1;
        if (byte > most) return false;
        value = static_cast<T>(byte);
    } else if constexpr (sizeof(T) == 4) {
        value = in.u32();
    } else {
        value = in.u64();
    }
    return in.ok();
}

auto putter(Writer& out) {
    return [&out](const auto&... values) { return (put_field(out, values), ...), true; };
}
auto getter(Reader& in) {
    return [&in](auto&... values) { return (get_field(in, values) && ...); };
}

template <std::size_t N = 0>
bool get_body(Reader& in, std::size_t type, Body& body) {
    if constexpr (N == std::variant_size_v<Body>)
        return false;
    else
        return type == N ? fields(body.emplace<N>(), getter(in)) : get_body<N + 1>(in, type, body);
}

}  // namespace

Bytes encode(const Message& message) {
    Bytes bytes;
    Writer out(bytes);
    const Report* report = std::get_if<Report>(&message.body);
    const bool open = report != nullptr && report->offer && report->offer->open;
    const auto type = open ? kOfferType : static_cast<std::uint32_t>(message.body.index());
    putter(out)(kMagic, type, message.from, message.origin, message.term);
    std::visit([&out](const auto& body) { fields(body, putter(out)); }, message.body);
    if (report != nullptr) {
        put(out, report->nodes);
        out.u64(report->generation);
        if (report->offer) fields(*report->offer, putter(out));
    }
    return bytes;
}

// Bytes behind the known fields are left to later releases.
std::optional<Message> decode_message(ByteView bytes) {
    constexpr Term kTermMax = Term{1} << 62;  // so that the next one is higher
    Reader in(bytes);
    Message message;
    std::uint32_t magic = 0, type = 0;
    if (!getter(in)(magic, type, message.from, message.origin, message.term) || magic != kMagic) return std::nullopt;
    if (message.from == 0 || message.term > kTermMax) return std::nullopt;
    if (!get_body(in, type == kOfferType ? 0 : type, message.body)) return std::nullopt;
    if (Report* report = std::get_if<Report>(&message.body)) {
        if (!get(in, report->nodes) || !getter(in)(report->generation)) return std::nullopt;
        if (in.remaining() != 0 && !fields(report->offer.emplace(), getter(in))) return std::nullopt;
        if (report->offer) report->offer->open = type == kOfferType;
    }
    return message;
}

void put(Writer& out, const Entry& entry) { putter(out)(entry.term, entry.kind, entry.session, entry.request, entry.data); }

bool get(Reader& in, Entry& entry) {
    if (!getter(in)(entry.term, entry.kind, entry.session, entry.request, entry.data)) return false;
    if (entry.kind == Kind::nodes) return decoded<std::vector<NodeId>>(entry.data).has_value();
    return entry.kind != Kind::config || decoded<Config>(entry.data).has_value();
}

void put(Writer& out, const Config& config) {
    putter(out)(config.origin, config.generation, config.version, config.durable,
                static_cast<std::uint32_t>(config.voters.size()));
    for (const Voter& voter : config.voters) putter(out)(voter.node, voter.identity);
}

bool get(Reader& in, Config& config) {
    std::uint32_t count = 0;
    if (!getter(in)(config.origin, config.generation, config.version, config.durable, count)) return false;
    if (count == 0 || count > kVotersMax) return false;
    config.voters.resize(count);
    return std::ranges::all_of(config.voters, [&in](Voter& voter) { return getter(in)(voter.node, voter.identity); });
}

void put(Writer& out, const Checkpoint& checkpoint) {
    putter(out)(checkpoint.index, checkpoint.term);
    put(out, checkpoint.config);
    put(out, checkpoint.nodes);
}

bool get(Reader& in, Checkpoint& checkpoint) {
    return getter(in)(checkpoint.index, checkpoint.term) && checkpoint.index <= kIndexMax && get(in, checkpoint.config) &&
           get(in, checkpoint.nodes);
}

void put(Writer& out, const std::vector<NodeId>& nodes) {
    out.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId node : nodes) out.u32(node);
}

bool get(Reader& in, std::vector<NodeId>& nodes) {
    const std::uint32_t count = in.u32();
    if (count == 0 || count > kVotersMax) return false;
    nodes.resize(count);
    for (NodeId& node : nodes) node = in.u32();
    return in.ok() && nodes[0] != 0 && std::ranges::adjacent_find(nodes, std::greater_equal<>()) == nodes.end();
}

}  // namespace motet::rsm
