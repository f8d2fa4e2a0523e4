// Counts the memory of all backlogs, and keeps the bodies of events that several of them refer to. Only the bytes of a body
// outlive the process: a successor learns from the backlogs which ones are in use.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/ipc/overflow.h"

namespace motet::ipc {

class EventPool {
public:
    // What the backlogs of some clients take together. A body counts once, however many of them refer to it.
    struct Account {
        std::size_t bytes = 0;
    };
    struct Body {
        std::uint32_t offset = 0, length = 0;
        friend bool operator==(Body, Body) = default;
    };

    explicit EventPool(Overflow& overflow);
    EventPool(const EventPool&) = delete;
    EventPool& operator=(const EventPool&) = delete;

    Overflow& overflow() const { return overflow_; }
    std::size_t bytes() const { return bytes_; }
    static constexpr std::uint32_t cost_of(std::size_t length) {
        return static_cast<std::uint32_t>((length + 15) / 16 * 16);
    }

    // For the bytes that a backlog has to itself.
    void charge(Account& account, std::size_t bytes) { account.bytes += bytes, bytes_ += bytes; }
    void refund(Account& account, std::size_t bytes) { account.bytes -= bytes, bytes_ -= bytes; }

    // The caller holds the new body. Nothing: there is no place or no memory for it.
    std::optional<Body> store(Account& account, std::span<const ByteView> pieces, std::size_t length);
    // Also of a body that a predecessor has stored. False: there can be no such body.
    bool hold(Account& account, Body body);
    void release(Account& account, Body body);
    // Lets find() know a held body by this digest.
    void label(Body body, std::size_t digest);
    // The body with that label, if it has these bytes. The caller holds it.
    std::optional<Body> find(Account& account, std::size_t digest, ByteView bytes);
    ByteView view(Body body) const { return {overflow_.bodies() + body.offset, body.length}; }

    // Every backlog of a predecessor has been taken up, so what nobody holds is needed no more.
    void all_taken_up();

private:
    static constexpr std::uint32_t kWarm = 8U << 20;  // the first bytes keep their pages
    struct Holder {
        Account* account = nullptr;
        std::size_t references = 0;
    };
    struct Held {
        std::uint32_t length = 0;
        std::vector<Holder> holders;
        std::optional<std::size_t> digest = {};
    };
    using Gaps = std::map<std::uint32_t, std::uint32_t>;  // offset, length

    bool occupy(Body body);
    void vacate(Body body);
    void add_gap(std::uint32_t from, std::uint32_t to);
    void remove_gap(Gaps::iterator gap);
    void discard(std::uint64_t from, std::uint64_t to);

    Overflow& overflow_;
    std::unordered_map<std::uint32_t, Held> held_;  // by offset
    std::unordered_map<std::size_t, Body> labelled_;
    Gaps gaps_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> gaps_by_length_;
    std::size_t bytes_ = 0;
    bool taken_up_ = false;
};

}  // namespace motet::ipc
