// The events that are kept: the newest ones, and of older ones those around each change of the members. So no flood of
// other events pushes an absence or its evidence out. Pure.
#pragma once
#include <cstddef>
#include <deque>
#include <string>
#include <vector>

namespace motet::admin {

class KeptEvents {
public:
    static constexpr std::size_t kNewestMax = 512;
    static constexpr std::size_t kLastingBytesMax = std::size_t{256} * 1024;  // beyond them the oldest no longer last

    void add(std::string line);
    // Both oldest first.
    std::vector<std::string> all() const;
    std::string lasting() const;

private:
    struct Entry {
        std::string line;
        bool telling = false, lasts = false;
        bool present_ring = false;  // the next absence will need it
    };
    void make_last(Entry& entry);
    void keep_what_led_here();

    std::deque<Entry> entries_;
    std::size_t lasting_bytes_ = 0, following_ = 0;
};

}  // namespace motet::admin
