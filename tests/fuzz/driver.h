// What the targets share: choices drawn from the input, and a log that goes nowhere.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "libs/base/assert.h"
#include "libs/base/bytes.h"
#include "libs/base/log.h"

namespace motet::fuzz {

// The input as a sequence of choices; zeros behind its end.
class Draw {
public:
    explicit Draw(ByteView bytes) : rest_(bytes) {}

    bool more() const { return !rest_.empty(); }
    std::uint8_t u8() {
        if (rest_.empty()) return 0;
        const std::uint8_t value = rest_[0];
        rest_ = rest_.subspan(1);
        return value;
    }
    std::uint16_t u16() { return static_cast<std::uint16_t>(u8() | u8() << 8); }
    std::uint32_t u32() { return u16() | std::uint32_t{u16()} << 16; }
    std::uint64_t u64() { return u32() | std::uint64_t{u32()} << 32; }
    std::uint32_t below(std::uint32_t n) { return u8() % n; }   // n <= 256
    bool one_in(std::uint32_t n) { return below(n) == n - 1; }  // not at the end of the input
    // Small numbers mostly, and those at which arithmetic breaks.
    std::uint64_t number() {
        constexpr std::array<std::uint64_t, 24> kEdges{255,
                                                       256,
                                                       32767,
                                                       32768,
                                                       65535,
                                                       65536,
                                                       0x7fffffff,
                                                       0x80000000,
                                                       0xfffffffe,
                                                       0xffffffff,
                                                       0x100000000,
                                                       0x7fffffffffffffff,
                                                       0x8000000000000000,
                                                       0xffffffffffffffff,
                                                       1u << 20,
                                                       (1u << 20) + 1,
                                                       (1u << 20) - 1024,
                                                       16384,
                                                       4096,
                                                       4097,
                                                       3689348814741910323u,
                                                       0x7ffffffffffffff0,
                                                       1000000,
                                                       86400000};
        const std::uint8_t first = u8();
        if (first < 200) return first;
        if (first < 200 + kEdges.size()) return kEdges[first - 200];
        return first < 240 ? u16() : first < 250 ? u32() : u64();
    }
    ByteView bytes(std::size_t most) {
        const std::size_t size = std::min({std::size_t{u8()}, most, rest_.size()});
        const ByteView out = rest_.first(size);
        rest_ = rest_.subspan(size);
        return out;
    }
    std::string_view text(std::size_t most) { return as_text(bytes(most)); }
    ByteView rest() { return std::exchange(rest_, {}); }
    // A few bytes changed, cut or added, one time in four.
    Bytes damaged(Bytes bytes) {
        if (!one_in(4)) return bytes;
        for (std::uint32_t i = below(4); i > 0 && !bytes.empty(); --i) {
            const std::size_t at = u16() % bytes.size();
            bytes[at] = u8();
        }
        if (one_in(4) && !bytes.empty()) bytes.resize(u16() % bytes.size());
        if (one_in(8)) bytes.insert(bytes.end(), below(17), 0x41);
        return bytes;
    }

private:
    ByteView rest_;
};

template <class T>
Bytes record(const T& value, ByteView behind = {}) {
    Bytes out(sizeof value);
    std::memcpy(out.data(), &value, sizeof value);
    out.insert(out.end(), behind.begin(), behind.end());
    return out;
}
inline Bytes operator+(Bytes a, ByteView b) {
    a.insert(a.end(), b.begin(), b.end());
    return a;
}

}  // namespace motet::fuzz

// Lines are made, as the product makes them, and dropped.
extern "C" __attribute__((used)) inline int LLVMFuzzerInitialize(int*, char***) {
    motet::log::set_level(motet::log::Level::debug);
    motet::log::set_sink([](motet::log::Level, std::string_view, const motet::EventFields&) {});
    return 0;
}
