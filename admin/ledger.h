// The entries of the audit log that are kept. When it is full, the user who has most entries of one action loses one, so a
// flood pushes out only itself: the oldest that he has repeated since, or else his oldest. Refusals, which anybody can
// cause, have a room of their own. Pure.
#pragma once
#include <array>
#include <cstddef>
#include <deque>
#include <map>
#include <string>

namespace motet::admin {

class Ledger {
public:
    static constexpr std::size_t kAllowedMax = 384, kRefusedMax = 128;

    struct Entry {
        std::string line;
        bool allowed = false;
        std::string share, what;  // user and action; that with request and subject
    };

    // An event of the kind "audit". Other lines are ignored.
    void add(std::string line);
    // Oldest first.
    const std::deque<Entry>& entries() const { return entries_; }

private:
    struct Room {
        std::map<std::string, std::size_t> shares, whats;
        std::size_t entries = 0;
    };
    void make_room(bool allowed);

    std::deque<Entry> entries_;
    std::array<Room, 2> rooms_;  // refused, allowed
};

}  // namespace motet::admin
