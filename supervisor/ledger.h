// The lines of the record that are kept. When it is full, the user who has most lines of one action loses his oldest, so a
// flood pushes out only itself; and refusals, which anybody can cause, have a room of their own. Pure.
#pragma once
#include <cstddef>
#include <deque>
#include <map>
#include <string>

namespace motet::supervisor {

class Ledger {
public:
    static constexpr std::size_t kAllowedMax = 384, kRefusedMax = 128;

    // A JSON object in which "allowed", "uid" and "action" follow each other, and then "role". Other lines are ignored.
    void add(std::string line);
    // Oldest first.
    const std::deque<std::string>& lines() const { return lines_; }

private:
    struct Room {
        std::map<std::string, std::size_t, std::less<>> shares;
        std::size_t lines = 0;
    };
    void make_room(Room& room);

    std::deque<std::string> lines_;
    Room allowed_, refused_;
};

}  // namespace motet::supervisor
