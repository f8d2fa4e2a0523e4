// Whether one life of a child counts as hung. Pure: the supervisor and the simulator both run it, once a second.
#pragma once
#include <algorithm>
#include <optional>

#include "supervisor/children/stall.h"

namespace motet::supervisor {

class HangWatch {
public:
    static constexpr Duration kSilenceDefault = seconds(10);
    static constexpr Duration kStuckMax = seconds(3);  // for a worker that has work and does none
    enum class Child : std::uint8_t { membership, worker, admin };
    // A child publishes its page at least every second, and a worker counts what it takes in.
    struct Look {
        std::uint64_t page_written = 0, inputs = 0;
        bool has_work = false;
        Duration used{};  // processor time since its start
        bool runnable = false, waits_for_disk = false;
    };
    struct Hang {
        bool has_work = false;  // Otherwise it is only silent.
        Duration lasting;
    };

    // The other nodes wait for membership for `timeout`, and the supervisor does not give it up sooner.
    static Duration limit(Child child, Duration silence, Duration timeout) {
        if (child == Child::membership) return std::max(silence, timeout);
        return child == Child::admin ? std::min(silence, kStuckMax) : silence;
    }
    std::optional<Hang> look(Child child, const Look& seen, Duration limit, Instant now) {
        // A disk is no excuse for membership: at its limit the other nodes have given this one up, whatever it waits for.
        const bool held_up = seen.runnable || (seen.waits_for_disk && child != Child::membership);
        if (stuck_.look(now, {seen.inputs, seen.has_work, seen.used, held_up}, std::min(limit, kStuckMax)))
            return Hang{true, stuck_.lasting(now)};
        if (silent_.look(now, {seen.page_written, true, seen.used, held_up}, limit))
            return Hang{false, silent_.lasting(now)};
        return std::nullopt;
    }
    void begin_anew() { *this = {}; }

private:
    Stall silent_, stuck_;
};

}  // namespace motet::supervisor
