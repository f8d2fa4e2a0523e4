// Between the node's clock and those of the kernel, which a program that corrects the time may slow down or speed up by a
// tenth. Every timer and timeout of the kernel runs on one of those.
#pragma once
#include "libs/loop/loop.h"

namespace motet::loop {

// A timer that is set to this part of a span has gone off within the span.
constexpr Duration safe_part(Duration span) { return span - span / 8; }

// How far the node's clock is ahead of CLOCK_MONOTONIC. It may be behind.
inline Duration lead_over_monotonic() {
    const Instant steered = read_clock(CLOCK_MONOTONIC);
    return monotonic_now() - steered;
}

// Another clock, some milliseconds behind and several times cheaper: for limits that are looked at after every message. Its
// instants can be compared only with each other.
inline Instant coarse_now() { return read_clock(CLOCK_MONOTONIC_COARSE); }

}  // namespace motet::loop
