#include "libs/metrics/values.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>

#include "libs/metrics/value_area.h"

namespace motet::metrics {
void publish(std::span<std::uint8_t> area, const Head& head, ByteView bytes) {
    // A predecessor may have died in the middle: the sequence is made odd, whatever it was.
    const std::uint64_t writing = sequence_of(area).load(std::memory_order_relaxed) | 1;
    sequence_of(area).store(writing, std::memory_order_relaxed);
    std::atomic_thread_fence(std::memory_order_release);
    std::memcpy(area.data() + sizeof writing, &head, sizeof head);
    if (!bytes.empty()) std::memcpy(area.data() + kHeader, bytes.data(), bytes.size());
    sequence_of(area).store(writing + 1, std::memory_order_release);
}

void ValueWriter::begin() {
    staged_.clear();
    entries_ = left_out_ = 0;
}

void ValueWriter::put(ValueType type, std::string_view name, ByteView value) {
    const std::size_t cost = 4 + name.size() + value.size();
    if (name.empty() || name.size() > kValueNameMax || value.size() > kValueTextMax || kHeader + staged_.size() + cost > area_.size()) {
        ++left_out_;
        return;
    }
    staged_.resize(staged_.size() + cost);
    const std::span entry = std::span(staged_).last(cost);
    entry[0] = static_cast<std::uint8_t>(type);
    entry[1] = static_cast<std::uint8_t>(name.size());
    store_at(entry, 2, static_cast<std::uint16_t>(value.size()));
    std::ranges::copy(value, std::ranges::copy(as_bytes(name), entry.begin() + 4).out);
    ++entries_;
}

void ValueWriter::text(std::string_view name, std::string_view value) { put(ValueType::text, name, as_bytes(value)); }

void ValueWriter::commit(std::int64_t now_ns) {
    if (area_.size() < kHeader) return;
    if (staged_ == published_ && values_sequence(area_) != 0) {
        std::atomic_ref(*reinterpret_cast<std::uint64_t*>(area_.data() + sizeof(std::uint64_t))).store(static_cast<std::uint64_t>(now_ns), std::memory_order_relaxed);
        return;
    }
    publish(area_, {static_cast<std::uint64_t>(now_ns), static_cast<std::uint32_t>(getpid()), static_cast<std::uint32_t>(staged_.size()), entries_, left_out_},
            staged_);
    published_.swap(staged_);
}

std::uint64_t values_sequence(std::span<const std::uint8_t> area) {
    return area.size() < kHeader ? 0 : sequence_of(area).load(std::memory_order_acquire) & ~std::uint64_t{1};
}

}  // namespace motet::metrics
