// The simulator's only source of chance: a 64-bit generator (splitmix64) that gives the same draws on every machine.
#pragma once
#include <cstdint>

namespace motet::sim {

// Numbers that are close give results that have nothing in common.
constexpr std::uint64_t scrambled(std::uint64_t z) {
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

class Prng {
public:
    // A generator of its own for each purpose, so that draws for one thing do not shift those for another. Without the
    // scrambling, a seed would draw the numbers of the seed before it, from the second one on.
    Prng(std::uint64_t seed, std::uint64_t purpose) : state_(scrambled(seed) * kStep + purpose * 0xd1342543de82ef95ull) { next(); }

    std::uint64_t next() { return scrambled(state_ += kStep); }
    // 0 .. n-1; 0 for n = 0.
    std::uint64_t below(std::uint64_t n) {
        return n == 0 ? 0 : static_cast<std::uint64_t>((static_cast<unsigned __int128>(next()) * n) >> 64);
    }
    // Both ends included.
    std::int64_t between(std::int64_t low, std::int64_t high) {
        return low + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(high - low) + 1));
    }
    bool percent(unsigned p) { return below(100) < p; }
    bool per_million(unsigned p) { return p != 0 && below(1000000) < p; }

private:
    static constexpr std::uint64_t kStep = 0x9e3779b97f4a7c15ull;
    std::uint64_t state_;
};

}  // namespace motet::sim
