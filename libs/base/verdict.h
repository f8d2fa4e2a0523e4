// What motet-sam tells the holder of the watchdog device; the highest one wins.
#pragma once
#include <cstdint>

namespace motet {
enum class Verdict : std::uint8_t { feed, starve, shutdown, reboot };
}  // namespace motet
