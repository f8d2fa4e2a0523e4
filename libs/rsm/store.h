// A replica's directory: `log`, `end`, `snapshot` and `lock`; docs/internals/rsm.md has their formats. Without a directory
// only snapshots for newcomers are kept, in memory.
#pragma once
#include <functional>
#include <memory>
#include <string>

#include "libs/base/sha256.h"
#include "libs/base/unique_fd.h"
#include "libs/rsm/core/replica.h"
#include "libs/rsm/directory_lock.h"
#include "libs/rsm/log_file.h"

// The streams of the application's callbacks. Without a file, `out` keeps up to `most` bytes; it always sums them up.
struct rsm_out {
    int file = -1;
    std::size_t most = 0;
    motet::Bytes buffer = {};
    std::uint64_t size = 0;
    std::uint32_t sum = 0;
    bool failed = false;
    std::uint32_t agreed = 0;         // the version of the state
    motet::Sha256* digest = nullptr;  // gets all bytes too

    bool write(motet::ByteView bytes);
    bool flush();
    bool set_layout(std::uint32_t version);  // before anything is written
};

struct rsm_in {
    int file = -1;
    std::uint64_t offset = 0, end = 0;  // of what has not been read from the file
    motet::Bytes buffer = {};
    std::size_t taken = 0;
    std::uint32_t layout = 0;

    bool read(std::span<std::uint8_t> bytes);
};

namespace motet::rsm {

class Store {
public:
    enum class Opened : std::uint8_t { ok, in_use, failed };

    enum class Read : std::uint8_t { whole, damaged, failed };

    // What is damaged is set aside, and the replica begins without state under `fresh`, its new identity.
    // `log_bytes` of the entries are in memory afterwards.
    Opened open(const std::string& directory, Identity fresh, Stored& stored, std::size_t log_bytes = kDefaultLogBytes);
    // In the place of open(): changes nothing, and a replica may be using the directory. `stored` has all that was durable
    // before the call; of a damaged directory, what a recovery would go on from.
    Read inspect(const std::string& directory, Stored& stored);
    bool in_use() const { return DirectoryLock::is_taken(directory_.get()); }
    // It was opened before a fork, and this is the child.
    bool is_inherited() const { return lock_ && !lock_->held(); }
    bool damaged() const { return damaged_; }  // now, or at an earlier start
    // The administrator has put the file `recover` there. What can be read of a damaged log is then kept.
    bool recovering() const { return recovering_; }
    // Or the file `found`, and there is no state yet.
    bool founding() const { return founding_; }
    const std::string& error() const { return error_; }

    // As those of Host.
    void write(const Promise& promise);
    void write(Index index, const Entry& entry);
    bool sync();
    bool rewrite(const Promise& promise, const Log& log, Index snapshot);
    bool save(const Checkpoint& checkpoint, const std::function<bool(rsm_out&)>& state);
    std::uint64_t snapshot_size() const { return snapshot_size_; }
    bool read_snapshot(std::uint64_t offset, Bytes& piece);
    void drop_snapshot();
    bool receive(std::uint64_t offset, ByteView piece);
    std::optional<Checkpoint> check_received();
    bool keep_received();
    void drop_received();
    bool remove_word(const char* file);
    // Makes the record of the log's end durable too. Acknowledgements do not wait for that.
    bool sync_end();
    // The application's part of the stored snapshot.
    rsm_in state() const;

private:
    Read load(Stored& stored, std::size_t log_bytes, std::shared_ptr<LogFile>& log);
    bool resume(LogFile& log);
    void remove_unfinished();
    bool set_aside(bool keep);
    UniqueFd open_to_read(const char* name) const;
    bool close_frame();
    bool write_frames(bool durably);
    bool record_end();
    Read check_snapshot(int file, Checkpoint& checkpoint);
    UniqueFd create(const char* name);
    bool publish(int file, const char* from, const char* to);
    bool keep_snapshot(UniqueFd file, const char* name);
    bool fail(const char* name, const char* why = nullptr);

    std::string path_, error_;
    bool damaged_ = false, recovering_ = false, founding_ = false, end_unsynced_ = false;
    std::unique_ptr<DirectoryLock> lock_;
    UniqueFd directory_, log_, end_file_, snapshot_, received_;
    std::uint64_t snapshot_size_ = 0;
    std::uint64_t handed_out_ = 0;  // of the snapshot, from its beginning and without a gap
    std::uint32_t handed_out_sum_ = 0;
    std::uint32_t salt_ = 0;                          // another for each log
    std::uint32_t layout_ = 0, received_layout_ = 0;  // of the snapshot that is restored, and of the next
    std::uint64_t end_ = 0, zeroed_ = 0;              // of the log's frames, and of the zeros behind them
    Bytes records_;                                   // of the next frame
    Bytes frames_;                                    // up to end_, and not written yet
};

}  // namespace motet::rsm
