// The reader trusts nothing on the page: the writer may be broken, hostile or dead in the middle of a write.
#include "libs/metrics/value_reader.h"

#include <algorithm>
#include <cstring>

#include "libs/metrics/value_area.h"

namespace motet::metrics {
namespace {

constexpr int kAttemptsMax = 64;  // a writer publishes a few times a second; more tries would only meet a dead one
constexpr std::uint8_t kTypeMax = 11;

bool read(std::span<const std::uint8_t> area, Head& head, Bytes& bytes) {
    if (area.size() < kHeader) return false;
    for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
        const std::uint64_t before = sequence_of(area).load(std::memory_order_acquire);
        if (before == 0) return false;
        if ((before & 1) != 0) continue;
        std::memcpy(&head, area.data() + sizeof before, sizeof head);
        const std::size_t length = std::min<std::size_t>(head.length, area.size() - kHeader);
        bytes.assign(area.begin() + kHeader, area.begin() + static_cast<std::ptrdiff_t>(kHeader + length));
        std::atomic_thread_fence(std::memory_order_acquire);
        if (sequence_of(area).load(std::memory_order_relaxed) == before) return length == head.length;
    }
    return false;
}

// 0: of any length.
std::size_t size_of(std::uint8_t type) {
    constexpr std::size_t kSizes[kTypeMax + 1] = {0, 1, 1, 2, 2, 4, 4, 8, 8, 4, 8, 0};
    return kSizes[type];
}

}  // namespace

std::optional<Values> read_values(std::span<const std::uint8_t> area, std::string_view but) {
    Head head;
    Bytes bytes;
    if (!read(area, head, bytes)) return std::nullopt;
    Values values;
    values.written_ns = static_cast<std::int64_t>(head.written_ns);
    values.pid = head.pid;
    values.left_out = head.extra;
    Reader in(bytes);
    for (std::uint32_t i = 0; i < head.entries; ++i) {
        const std::uint8_t type = in.u8(), name_length = in.u8();
        const std::uint16_t length = in.u16();
        const std::string_view name = as_text(in.bytes(name_length)), value = as_text(in.bytes(length));
        if (!in.ok() || type == 0 || type > kTypeMax || name.empty() || length > kValueTextMax) return std::nullopt;
        if (const std::size_t size = size_of(type); size != 0 && size != length) return std::nullopt;
        if (but.empty() || !name.starts_with(but))
            values.all.push_back({std::string(name), static_cast<ValueType>(type), std::string(value)});
    }
    if (in.remaining() != 0) return std::nullopt;
    return values;
}

std::optional<Connections> read_connections(std::span<const std::uint8_t> area) {
    Head head;
    Bytes bytes;
    if (!read(area, head, bytes) || head.entries > kConnectionValuesMax ||
        bytes.size() != head.entries * sizeof(ConnectionValues))
        return std::nullopt;
    Connections out;
    out.closed = head.written_ns;
    out.all.resize(head.entries);
    if (!bytes.empty()) std::memcpy(out.all.data(), bytes.data(), bytes.size());
    for (ConnectionValues& one : out.all) one.process[sizeof one.process - 1] = '\0';
    return out;
}

}  // namespace motet::metrics
