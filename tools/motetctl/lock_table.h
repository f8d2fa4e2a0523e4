// The replicated state of motetctl lock: for each name a queue, whose first waiter holds the lock while it goes on
// renewing.
#pragma once
#include <deque>
#include <map>
#include <string>

#include "libs/base/bytes.h"

namespace motet::ctl {

class LockTable {
public:
    static constexpr std::size_t kNameMax = 255, kLocksMax = 4096,
                                 kWaitersMax = 1024;  // beyond them a waiter has to ask again
    enum class Operation : std::uint8_t { hold, release, expire };
    struct Command {
        Operation operation = Operation::hold;
        std::string name;
        std::uint64_t waiter = 0;
        std::uint64_t number = 0;  // hold: the lease in ms. expire: Lock::changed as it was seen
        Bytes encode() const;
    };
    struct Lock {
        std::deque<std::uint64_t> waiters;
        std::uint64_t token = 0;    // the index at which the first has taken it; 0 before
        std::uint64_t changed = 0;  // the index of its last renewal, or at which it became the first
        std::uint64_t lease_ms = 0;
    };

    // The token, if this is a `hold` of the holder; else 0.
    std::uint64_t apply(std::uint64_t index, ByteView command);
    Bytes save() const;
    bool restore(ByteView bytes);
    const std::map<std::string, Lock>& locks() const { return locks_; }

private:
    std::map<std::string, Lock> locks_;
};

}  // namespace motet::ctl
