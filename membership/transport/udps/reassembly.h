// Puts the parts of long frames of one sender together again, in whatever order they come. Only authentic parts get here.
// Pure.
#pragma once
#include <array>
#include <cstdint>
#include <optional>

#include "libs/base/bytes.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {

class Reassembly {
public:
    static constexpr std::size_t kFrames = 4;  // under way at once; the oldest gives way, and Totem has it sent again

    // `counter`: of the part's datagram. The whole frame, valid until the next call, if this was its last missing part.
    std::optional<ByteView> add(const Part& part, std::uint64_t counter, ByteView bytes);
    void clear();

private:
    struct Frame {
        std::uint64_t first = 0;  // counter of its part 0; 0: free
        std::uint32_t total = 0, got = 0;
        std::uint16_t piece = 0;
        Bytes bytes;
    };
    std::array<Frame, kFrames> frames_;
    std::size_t last_ = 0;
};

}  // namespace motet::transport::udps
