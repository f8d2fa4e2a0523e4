// The file of a node's ring sequence on a disk whose writes take time, with the product's rule for using it.
#pragma once
#include "libs/base/time.h"
#include "membership/node/ring_reserve.h"

namespace motet::sim {

class SlowDisk {
public:
    // A start waits for its first write.
    SlowDisk(std::uint64_t& on_disk, Duration write) : on_disk_(on_disk), write_(write), reserve_(on_disk) {
        on_disk_ = writing_ = reserve_.wanted();
    }

    // What the next process reads if the machine keeps running.
    void flush() { on_disk_ = reserve_.wanted(); }

    node::RingReserve& at(Instant now) {
        if (now < written_at_) return reserve_;
        reserve_.on_stored(on_disk_ = writing_);
        writing_ = reserve_.wanted();
        if (writing_ != on_disk_) written_at_ = now + write_;
        return reserve_;
    }

private:
    std::uint64_t& on_disk_;
    Duration write_;
    node::RingReserve reserve_;
    std::uint64_t writing_ = 0;
    Instant written_at_;
};

}  // namespace motet::sim
