// The commands that a follower has heard on their way to the leader, so that the leader need only name them.
#pragma once
#include <map>

#include "libs/rsm/core/messages.h"

namespace motet::rsm {

class Proposals {
public:
    // Beyond it all are dropped, and fetched from the leader when it names them.
    static constexpr std::size_t kBytesMax = std::size_t{32} << 20;

    void keep(Entry entry) {
        if (entry.kind != Kind::command || entries_.contains(key(entry))) return;
        if (bytes_ > kBytesMax) *this = {};
        bytes_ += entry.cost();
        entries_[key(entry)] = std::move(entry);
    }

    std::optional<Entry> take(const Entry& named) {
        auto found = entries_.extract(key(named));
        if (!found) return std::nullopt;
        bytes_ -= found.mapped().cost();
        return std::move(found.mapped());
    }

    // That one and the earlier ones of its session.
    void forget_through(const Entry& entry) {
        for (auto at = entries_.lower_bound({entry.session, 0}); at != entries_.end() && at->first <= key(entry);) {
            bytes_ -= at->second.cost();
            at = entries_.erase(at);
        }
    }

private:
    using Key = std::pair<std::uint64_t, std::uint64_t>;
    static Key key(const Entry& entry) { return {entry.session, entry.request}; }

    std::map<Key, Entry> entries_;
    std::size_t bytes_ = 0;
};

}  // namespace motet::rsm
