// The entries that a replica has: those behind base(), up to last(). After a restart the oldest of them may be paged out.
// They stay in the file, since that can be far longer than what the replica had in memory while it ran.
#pragma once
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <ranges>

#include "libs/base/assert.h"
#include "libs/rsm/core/messages.h"

namespace motet::rsm {

class Log {
public:
    struct Page {
        Index first = 0;
        std::vector<Entry> entries = {};
        bool has(Index index) const { return index >= first && index - first < entries.size(); }
    };
    // Gives a page with that entry, or an empty one if the file cannot be read.
    using Pager = std::function<Page(Index)>;

    Log() = default;
    explicit Log(const Checkpoint& checkpoint) : base_(checkpoint.index), paged_(base_), base_term_(checkpoint.term) {
        configs_[base_] = checkpoint.config;
    }

    Index base() const { return base_; }
    Index last() const { return paged_ + entries_.size(); }
    std::size_t bytes() const { return bytes_; }  // in memory
    std::uint64_t bytes_paged_out() const { return bytes_paged_out_; }
    bool is_paged(Index index) const { return index > base_ && index <= paged_; }

    // Has to succeed before at() is called for an entry that may be paged out. It ends the life of such an entry.
    bool fetch(Index index) const {
        if (!is_paged(index) || page_.has(index)) return true;
        page_ = {};
        page_ = pager_(index);
        return page_.has(index);
    }
    const Entry& at(Index index) const {
        MOTET_ASSERT(index > base_ && index <= last() && (index > paged_ || page_.has(index)));
        return index > paged_ ? entries_[index - paged_ - 1] : page_.entries[index - page_.first];
    }
    Term term_at(Index index) const {
        if (index == base_) return base_term_;
        return is_paged(index) ? std::prev(paged_terms_.upper_bound(index))->second : at(index).term;
    }
    bool has(Index index, Term term) const { return index >= base_ && index <= last() && term_at(index) == term; }

    // A configuration counts from the moment it is in the log. An empty log has one without voters.
    const Config& config() const { return configs_.rbegin()->second; }
    Index config_index() const { return configs_.rbegin()->first; }
    const Config& config_at(Index index) const { return std::prev(configs_.upper_bound(index))->second; }
    // The one in force at that index, and all later ones.
    auto configs_from(Index index) const {
        return std::ranges::subrange(std::prev(configs_.upper_bound(index)), configs_.end()) | std::views::values;
    }

    // The data of the entries of the kind `nodes` behind that index.
    auto nodes_behind(Index index) const {
        return std::ranges::subrange(nodes_.upper_bound(index), nodes_.end()) | std::views::values;
    }

    // In the place of whatever is at `index` and behind it.
    void put(Index index, Entry entry) {
        MOTET_ASSERT(index > base_ && index <= last() + 1);
        for (; last() >= index && !entries_.empty(); entries_.pop_back()) bytes_ -= entries_.back().cost();
        if (index <= paged_) {
            paged_ = index - 1;
            paged_terms_.erase(paged_terms_.lower_bound(index), paged_terms_.end());
            release_pager();
        }
        configs_.erase(configs_.lower_bound(index), configs_.end());
        nodes_.erase(nodes_.lower_bound(index), nodes_.end());
        if (entry.kind == Kind::config) configs_[index] = decoded<Config>(entry.data).value_or(Config{});
        if (entry.kind == Kind::nodes) nodes_[index] = entry.data;
        bytes_ += entry.cost();
        entries_.push_back(std::move(entry));
    }

    void drop_oldest() {
        base_term_ = term_at(base_ + 1);
        if (base_ == paged_) pop_front();
        if (configs_.contains(++base_)) configs_.erase(configs_.begin());
        nodes_.erase(base_);
        release_pager();
    }

    // For the one who reads the file: first the entries leave the memory, and at the end it says how they come back.
    void page_out_beyond(std::size_t bytes) {
        while (bytes_ > bytes) {
            const Entry& oldest = entries_.front();
            if (paged_terms_.empty() || paged_terms_.rbegin()->second != oldest.term)
                paged_terms_[paged_ + 1] = oldest.term;
            bytes_paged_out_ += oldest.cost();
            pop_front();
        }
    }
    void page_in_by(Pager pager) {
        pager_ = std::move(pager);
        release_pager();
    }

private:
    void pop_front() {
        bytes_ -= entries_.front().cost();
        entries_.pop_front();
        ++paged_;
    }
    // The pager keeps its file on the disk, also after that was replaced.
    void release_pager() {
        if (base_ != paged_ || !pager_) return;
        pager_ = {};
        page_ = {};
        paged_terms_.clear();
    }

    Index base_ = 0, paged_ = 0;  // entries_ begins behind paged_, which is at least base_
    Term base_term_ = 0;
    std::deque<Entry> entries_;
    std::size_t bytes_ = 0;
    std::uint64_t bytes_paged_out_ = 0;
    std::map<Index, Config> configs_{{0, {}}};  // the one in force at base(), and all later ones
    std::map<Index, Bytes> nodes_;
    std::map<Index, Term> paged_terms_;  // by the first entry of each
    Pager pager_;
    mutable Page page_;
};

}  // namespace motet::rsm
