// Why a node leaves its ring of its own accord. It tells the others in its heartbeats; docs/internals/totem.md has the
// rules.
#pragma once
#include <cstdint>

namespace motet::wire {

enum class Departure : std::uint8_t {
    none,
    unknown,
    stop,
    bad_links,
    missing_frames,
    stalled,
    disk,
    late_worker,
    rolled_back,
    booted
};

// To follow "because", said of that node.
inline const char* reason_of(Departure departure) {
    switch (departure) {
        case Departure::stop: return "it is stopped";
        case Departure::bad_links: return "it has bad links to members that reach each other";
        case Departure::missing_frames:
            return "it gets the token, and has missed a message for token + consensus or cannot finish a new ring; look "
                   "for lost packets, a wrong MTU, blocked multicast and overload";
        case Departure::stalled: return "its membership process stood still for token + consensus";
        case Departure::disk: return "it cannot write its state directory";
        case Departure::late_worker: return "one of its workers and its supervisor stood still while the ring changed";
        case Departure::rolled_back: return "its memory was put back to an earlier state, as from a snapshot";
        case Departure::booted:
            return "it has just booted, and waits alone until no lost node can hold a lease from before";
        case Departure::none:
        case Departure::unknown: break;
    }
    return "it has bad links to other members, or its membership process stood still";
}

}  // namespace motet::wire
