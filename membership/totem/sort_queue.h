// Frames of one ring by number: a window of 16384 consecutive numbers, each in its slot. What is below the window
// has been delivered everywhere and freed; what is above it does not fit yet.
#pragma once
#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "libs/wire/seq.h"
#include "membership/totem/frame_pool.h"

namespace motet::totem {

class SortQueue {
public:
    static constexpr std::uint32_t kSlots = 16384;  // QUEUE_RTR_ITEMS_SIZE_MAX of Corosync

    explicit SortQueue(FramePool& pool) : pool_(pool), slots_(kSlots) {}

    // Empties the window and moves it: `base` becomes its lowest number.
    void reset(std::uint32_t base) {
        for (; used_ > 0; --used_, ++base_) {
            drop(slots_[base_ % kSlots]);
            slots_[base_ % kSlots].misses = 0;
        }
        base_ = base;
    }
    std::uint32_t base() const { return base_; }
    // The highest number that was freed.
    std::uint32_t released() const { return base_ - 1; }
    bool covers(std::uint32_t seq) const { return seq - base_ < kSlots; }

    const Frame* find(std::uint32_t seq) const {
        return covers(seq) ? slots_[seq % kSlots].frame.get() : nullptr;
    }
    // The frame's number must be covered and its slot empty.
    const Frame& insert(FramePtr frame) {
        const std::uint32_t seq = frame->seq;
        Slot& slot = slots_[seq % kSlots];
        slot.frame = std::move(frame);
        slot.misses = 0;
        slot.answers = slot.passes = 0;
        ++count_;
        use(seq);
        return *slot.frame;
    }
    // Visits at which the frame was noticed to be missing; `seq` must be covered.
    std::uint32_t count_miss(std::uint32_t seq) {
        use(seq);
        return ++slots_[seq % kSlots].misses;
    }

    std::uint32_t misses(std::uint32_t seq) const { return slots_[seq % kSlots].misses; }

    // Whether this node sends the frame again, now that somebody asks for it. Who asks once more may not hear this node, so the
    // more often it has answered, the more requests it leaves to other members.
    bool answers(std::uint32_t seq) {
        Slot& slot = slots_[seq % kSlots];
        if (slot.passes > 0) {
            --slot.passes;
            return false;
        }
        slot.passes = std::min(slot.answers++, kPassesMax);
        return true;
    }
    // How often it has.
    std::uint32_t answered(std::uint32_t seq) const { return slots_[seq % kSlots].answers; }

    void free_up_to(std::uint32_t seq) {
        if (wire::seq_lt(seq, base_)) return;
        for (std::uint32_t left = seq - base_ < kSlots ? seq - base_ + 1 : 0; left > 0; --left, ++base_) {
            drop(slots_[base_ % kSlots]);
            slots_[base_ % kSlots].misses = 0;
            if (used_ > 0) --used_;
        }
    }
    std::uint32_t count() const { return count_; }

private:
    static constexpr std::uint16_t kPassesMax = 8;
    struct Slot {
        FramePtr frame;
        std::uint32_t misses = 0;
        std::uint16_t answers = 0, passes = 0;
    };
    void drop(Slot& slot) {
        if (!slot.frame) return;
        pool_.give(std::move(slot.frame));
        --count_;
    }

    void use(std::uint32_t seq) { used_ = std::min(std::max(used_, seq - base_ + 1), kSlots); }

    FramePool& pool_;
    std::vector<Slot> slots_;
    std::uint32_t base_ = 1;
    std::uint32_t used_ = 0;    // slots from `base_` on that may hold something: a new ring begins without a walk through all
    std::uint32_t count_ = 0;
};

}  // namespace motet::totem
