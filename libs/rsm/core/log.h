// The entries that a replica has in memory: those behind base(), up to last().
#pragma once
#include <algorithm>
#include <deque>
#include <map>

#include "libs/base/assert.h"
#include "libs/rsm/core/messages.h"

namespace motet::rsm {

class Log {
public:
    Log() = default;
    explicit Log(const Checkpoint& checkpoint) : base_(checkpoint.index), base_term_(checkpoint.term) {
        configs_[base_] = checkpoint.config;
    }

    Index base() const { return base_; }
    Index last() const { return base_ + entries_.size(); }
    std::size_t bytes() const { return bytes_; }
    const Entry& at(Index index) const {
        MOTET_ASSERT(index > base_ && index <= last());
        return entries_[index - base_ - 1];
    }
    Term term_at(Index index) const { return index == base_ ? base_term_ : at(index).term; }
    bool has(Index index, Term term) const { return index >= base_ && index <= last() && term_at(index) == term; }

    // A configuration counts from the moment it is in the log. An empty log has one without voters.
    const Config& config() const { return configs_.rbegin()->second; }
    Index config_index() const { return configs_.rbegin()->first; }
    const Config& config_at(Index index) const { return std::prev(configs_.upper_bound(index))->second; }

    // No entry of the kind `nodes` is behind it.
    Index nodes_index() const { return nodes_index_; }

    // In the place of whatever is at `index` and behind it.
    void put(Index index, Entry entry) {
        MOTET_ASSERT(index > base_ && index <= last() + 1);
        for (; last() >= index; entries_.pop_back()) bytes_ -= entries_.back().cost();
        configs_.erase(configs_.lower_bound(index), configs_.end());
        if (entry.kind == Kind::config) configs_[index] = decoded<Config>(entry.data).value_or(Config{});
        nodes_index_ = entry.kind == Kind::nodes ? index : std::min(nodes_index_, index - 1);
        bytes_ += entry.cost();
        entries_.push_back(std::move(entry));
    }

    void drop_oldest() {
        base_term_ = entries_.front().term;
        bytes_ -= entries_.front().cost();
        entries_.pop_front();
        if (configs_.contains(++base_)) configs_.erase(configs_.begin());
    }

private:
    Index base_ = 0, nodes_index_ = 0;
    Term base_term_ = 0;
    std::deque<Entry> entries_;
    std::size_t bytes_ = 0;
    std::map<Index, Config> configs_{{0, {}}};  // the one in force at base(), and all later ones
};

}  // namespace motet::rsm
