// The file `log`: its layout, and how it is read with little memory. docs/internals/rsm.md has the format.
#pragma once
#include <memory>

#include "libs/base/crc32c.h"
#include "libs/base/unique_fd.h"
#include "libs/rsm/core/replica.h"

namespace motet::rsm {

inline constexpr std::size_t kBlock = std::size_t{1} << 20;  // of reads and writes
inline constexpr std::uint32_t kLogMagic = 0x4c4d5352;       // "RSML"
inline constexpr std::uint32_t kFormat = 1;
inline constexpr std::size_t kLogHeader = 24, kFrameHeader = 12, kSum = 4, kEndRecord = 16;
enum Record : std::uint8_t { kPromise = 1, kEntry = 2 };

// The salt and the place are part of the sum, so that a command cannot hold what passes for a frame.
inline std::uint32_t frame_seed(std::uint32_t salt, std::uint64_t offset) {
    return salt ^ static_cast<std::uint32_t>(offset);
}

class LogFile : public std::enable_shared_from_this<LogFile> {
public:
    enum class Found : std::uint8_t { whole, damaged, later_format, failed };  // errno says why it has failed

    LogFile(UniqueFd file, std::uint64_t size) : file_(std::move(file)), size_(size) {}

    // Adds the promise and the entries to `stored`, which has the snapshot. Of these it keeps `log_bytes` in memory, and
    // pages the rest in from here. `may_grow`: a replica may be writing to the file.
    Found load(ByteView end_record, std::size_t log_bytes, bool may_grow, Stored& stored);

    // Of a whole log: more frames can follow, since it begins right behind the snapshot and has a promise.
    bool can_be_continued() const { return follows_snapshot_ && continues_ && has_promise_; }
    std::uint32_t salt() const { return salt_; }
    std::uint64_t end() const { return end_; }
    Bytes last_frame();  // empty if it cannot be read again

private:
    // Where a run of consecutive entries begins.
    struct Run {
        Index first = 0;
        std::uint64_t frame = 0;
        std::size_t entries_before = 0;  // in that frame
    };

    Found replay_all(ByteView end_record, std::size_t log_bytes, bool may_grow, Stored& stored);
    bool replay(ByteView records, std::size_t log_bytes, Stored& stored);
    bool has_frame_behind(std::uint64_t offset);
    Log::Page page(Index index);
    // What they return lasts until the next call of either. At least `size` bytes, unless the file ends or fails.
    ByteView bytes_at(std::uint64_t offset, std::size_t size);
    std::optional<ByteView> records_at(std::uint64_t frame);

    UniqueFd file_;
    std::uint64_t size_;
    Bytes buffer_;
    std::uint64_t buffer_at_ = 0;
    std::size_t page_bytes_ = kBlock;  // also of a read
    int error_ = 0;
    std::uint32_t salt_ = 0;
    std::uint64_t last_frame_ = 0, end_ = kLogHeader;
    bool follows_snapshot_ = false, continues_ = false, has_promise_ = false;
    std::vector<Run> runs_;
    std::size_t run_bytes_ = 0;  // of the last one
    Index last_ = 0;
};

}  // namespace motet::rsm
