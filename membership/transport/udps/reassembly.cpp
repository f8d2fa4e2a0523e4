#include "membership/transport/udps/reassembly.h"

namespace motet::transport::udps {

std::optional<ByteView> Reassembly::add(const Part& part, std::uint64_t counter, ByteView bytes) {
    if (counter <= part.index) return std::nullopt;
    const std::uint64_t first = counter - part.index;
    std::size_t at = last_;
    for (std::size_t i = 0; i < kFrames && frames_[at].first != first; ++i) at = (at + 1) % kFrames;
    if (frames_[at].first != first) {
        for (std::size_t i = 0; i < kFrames; ++i)
            if (frames_[i].first < frames_[at].first) at = i;
        if (frames_[at].first > first) return std::nullopt;  // older than all that are under way
        Frame& frame = frames_[at];
        frame.first = first;
        frame.total = part.total;
        frame.piece = part.piece;
        frame.got = 0;
        if (frame.bytes.empty()) frame.bytes.resize(kFrameMax);
    }
    last_ = at;
    Frame& frame = frames_[at];
    if (frame.total != part.total || frame.piece != part.piece) return std::nullopt;
    std::copy(bytes.begin(), bytes.end(), frame.bytes.begin() + static_cast<std::ptrdiff_t>(part.offset()));
    frame.got += static_cast<std::uint32_t>(bytes.size());  // no part comes twice: its counter would
    if (frame.got != frame.total) return std::nullopt;
    frame.first = 0;
    return ByteView(frame.bytes).first(frame.total);
}

void Reassembly::clear() {
    for (Frame& frame : frames_) frame = {};
}

}  // namespace motet::transport::udps
