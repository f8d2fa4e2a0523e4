// A body takes the smallest gap that fits it, so that a reader which stands still pins no more than its own events.
#include "libs/ipc/event_pool.h"

#include <algorithm>
#include <iterator>

namespace motet::ipc {

EventPool::EventPool(Overflow& overflow) : overflow_(overflow) { add_gap(0, Overflow::kBodies); }

std::optional<EventPool::Body> EventPool::store(Account& account, std::span<const ByteView> pieces, std::size_t length) {
    const auto gap = gaps_by_length_.lower_bound({cost_of(length), 0});
    if (gap == gaps_by_length_.end()) return std::nullopt;
    const Body body{gap->second, static_cast<std::uint32_t>(length)};
    std::uint8_t* to = overflow_.bodies() + body.offset;
    if (!ring::obtain(to, cost_of(length)) || !hold(account, body)) return std::nullopt;
    for (const ByteView piece : pieces) to = std::ranges::copy(piece, to).out;
    return body;
}

bool EventPool::hold(Account& account, Body body) {
    auto found = held_.find(body.offset);
    if (found == held_.end()) {
        if (!occupy(body)) return false;
        found = held_.emplace(body.offset, Held{body.length, {}}).first;
    }
    if (found->second.length != body.length) return false;
    std::vector<Holder>& holders = found->second.holders;
    if (const auto holder = std::ranges::find(holders, &account, &Holder::account); holder != holders.end()) {
        ++holder->references;
    } else {
        holders.push_back({&account, 1});
        account.bytes += cost_of(body.length);
    }
    return true;
}

void EventPool::release(Account& account, Body body) {
    std::vector<Holder>& holders = held_.at(body.offset).holders;
    const auto holder = std::ranges::find(holders, &account, &Holder::account);
    if (--holder->references != 0) return;
    account.bytes -= cost_of(body.length);
    holders.erase(holder);
    if (!holders.empty()) return;
    if (const auto digest = held_.extract(body.offset).mapped().digest) labelled_.erase(*digest);
    vacate(body);
}

void EventPool::label(Body body, std::size_t digest) {
    if (labelled_.emplace(digest, body).second) held_.at(body.offset).digest = digest;
}

std::optional<EventPool::Body> EventPool::find(Account& account, std::size_t digest, ByteView bytes) {
    const auto found = labelled_.find(digest);
    if (found == labelled_.end() || as_text(view(found->second)) != as_text(bytes) || !hold(account, found->second))
        return std::nullopt;
    return found->second;
}

void EventPool::all_taken_up() {
    taken_up_ = true;
    for (const auto& [offset, length] : gaps_) discard(offset, offset + length);
}

bool EventPool::occupy(Body body) {
    const auto next = gaps_.upper_bound(body.offset);
    if (next == gaps_.begin() || body.length == 0 || body.offset != cost_of(body.offset)) return false;
    const auto gap = std::prev(next);
    const std::uint32_t from = gap->first, to = from + gap->second;
    if (std::uint64_t{body.offset} + body.length > to) return false;
    remove_gap(gap);
    add_gap(from, body.offset);
    add_gap(body.offset + cost_of(body.length), to);
    bytes_ += cost_of(body.length);
    return true;
}

void EventPool::vacate(Body body) {
    const std::uint32_t end = body.offset + cost_of(body.length);
    std::uint32_t from = body.offset, to = end;
    if (const auto after = gaps_.find(end); after != gaps_.end()) {
        to += after->second;
        remove_gap(after);
    }
    if (const auto next = gaps_.lower_bound(from); next != gaps_.begin()) {
        if (const auto before = std::prev(next); before->first + before->second == from) {
            from = before->first;
            remove_gap(before);
        }
    }
    add_gap(from, to);
    bytes_ -= cost_of(body.length);
    // Until then a backlog that is taken up later may still refer to these bytes.
    if (!taken_up_) return;
    // Only the chunks that the body has touched can have become empty.
    constexpr std::uint64_t kChunk = Overflow::kChunk;
    discard(std::max<std::uint64_t>(from, body.offset / kChunk * kChunk), std::min<std::uint64_t>(to, end + kChunk - 1));
}

void EventPool::add_gap(std::uint32_t from, std::uint32_t to) {
    if (from == to) return;
    gaps_.emplace(from, to - from);
    gaps_by_length_.emplace(to - from, from);
}

void EventPool::remove_gap(Gaps::iterator gap) {
    gaps_by_length_.erase({gap->second, gap->first});
    gaps_.erase(gap);
}

// Whole chunks only, as each call costs system calls.
void EventPool::discard(std::uint64_t from, std::uint64_t to) {
    constexpr std::uint64_t kChunk = Overflow::kChunk;
    const std::uint64_t first = (std::max<std::uint64_t>(from, kWarm) + kChunk - 1) / kChunk * kChunk;
    const std::uint64_t end = to / kChunk * kChunk;
    if (first < end) overflow_.discard_bodies(first, end - first);
}

}  // namespace motet::ipc
