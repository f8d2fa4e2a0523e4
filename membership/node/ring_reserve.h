// Which ring sequences a node may use while its disk is behind, so that it neither waits nor makes a ring id twice. Pure.
//
// A process begins above what the disk has, and makes no ring until the disk has kAhead more. Up to that number it makes
// rings whose sequence is no multiple of 4. Beyond it, it takes the multiples of 4 of one residue class, which that number
// selects. A later process has a higher number on disk: so it has another class, or begins beyond the reach of this one.
#pragma once
#include <algorithm>
#include <cstdint>

namespace motet::node {

class RingReserve {
public:
    static constexpr std::uint64_t kAhead = 1024;  // a new ring adds 4 as a rule
    static constexpr std::uint64_t kStep = 4, kClasses = kAhead / kStep, kReach = (kClasses - 2) * kAhead;

    explicit RingReserve(std::uint64_t loaded)
        : loaded_(loaded), reached_(loaded), stored_(loaded), wanted_(loaded + kAhead) {}

    // For Totem, which presents the next number as its former ring.
    std::uint64_t first() const { return ordinary(loaded_ + 1) - 1; }
    // The sequence of a ring that this node makes.
    std::uint64_t choose(std::uint64_t least) const {
        if (ordinary(least) <= stored_) return ordinary(least);
        const std::uint64_t residue = stored_ / kAhead % kClasses * kStep;
        return least + (residue + kAhead - least % kAhead) % kAhead;
    }
    // False: not until the disk has wanted().
    bool enter(std::uint64_t seq) {
        if (seq + kAhead / 2 > wanted_) wanted_ = seq + kAhead;
        if (stored_ == loaded_ || seq > stored_ + kReach) return false;
        reached_ = std::max(reached_, seq);
        return true;
    }
    // With an earlier wanted(), once the disk has it.
    void on_stored(std::uint64_t seq) { stored_ = std::max(stored_, seq); }

    std::uint64_t wanted() const { return wanted_; }
    std::uint64_t stored() const { return stored_; }
    // What an orderly end may leave on the disk.
    std::uint64_t reached() const { return reached_; }

private:
    static std::uint64_t ordinary(std::uint64_t seq) { return seq % kStep == 0 ? seq + 1 : seq; }

    std::uint64_t loaded_, reached_, stored_, wanted_;
};

}  // namespace motet::node
