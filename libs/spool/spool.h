// The spool: a ring of records in shared memory, which the supervisor writes and motet-admin reads. It outlives
// motet-admin, and so does each destination's position in it. The supervisor never waits: it overwrites the oldest records,
// and a reader that has fallen so far behind finds that out.
#pragma once
#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "libs/base/time.h"
#include "libs/ring/segment.h"
#include "libs/spool/record.h"

namespace motet::spool {

inline constexpr std::uint64_t kCapacity = std::uint64_t{4} << 20;  // bytes
inline constexpr std::size_t kTextMax = 16384;                      // of each text of a record; more is cut
// Pages of any size that Linux has lie wholly in one part.
inline constexpr std::uint64_t kPartSize = std::uint64_t{64} << 10;
inline constexpr std::uint64_t kSpoolSize = kPartSize + kCapacity, kProgressSize = 2 * kPartSize;

enum class Destination : std::uint8_t { errors, system_log, log_files, events, audit };
inline constexpr std::size_t kDestinations = 5;

// motet-admin writes these at the beginning of a memory of their own. The supervisor reads `position` only.
struct Progress {
    std::atomic<std::uint64_t> position;  // everything before it is written
    std::uint64_t next;                   // the number that the next record is expected to have
    std::uint64_t lost, lost_told;
    Instant lost_at;
    // The write in hand, for a successor: see admin/output.h.
    std::atomic<std::uint64_t> writing;  // position + 1
    std::uint64_t inode;
    off_t size_before, sent;
};
using AllProgress = std::array<Progress, kDestinations>;

struct Ends {
    std::atomic<std::uint64_t> head, tail;  // positions only grow
    std::atomic<std::uint32_t> changes;     // readers sleep on it
    std::uint64_t records, audits;
};

class Spool {
public:
    // The descriptor stays the caller's, and open.
    static Result<Spool> map(int fd, bool writable);

    std::uint64_t head() const { return ends().head; }
    std::uint64_t tail() const { return ends().tail; }
    std::uint64_t records() const { return ends().records; }

    // For the supervisor. Without memory the record is lost, as if it had been overwritten.
    void append(Record record);
    // Gives the memory of the records before `position` back.
    void discard(std::uint64_t position);

    struct Read {
        Record record;
        std::uint64_t position = 0, next = 0;
    };
    // The first record that is still there, from `position` on.
    std::optional<Read> read(std::uint64_t position) const;
    // Until something is behind `position`, or wake() is called.
    void wait(std::uint64_t position, Duration most) const;
    void wake() const;

private:
    Spool(int fd, ring::Memory memory) : fd_(fd), memory_(std::move(memory)) {}
    Ends& ends() const { return *reinterpret_cast<Ends*>(memory_.data()); }
    bool copy(std::uint64_t position, void* bytes, std::size_t size, bool in) const;
    void drop_before(std::uint64_t position);

    int fd_;
    ring::Memory memory_;
};

}  // namespace motet::spool
