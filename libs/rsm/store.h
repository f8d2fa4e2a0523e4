// A replica's directory: `log`, `end`, `snapshot` and `lock`; docs/internals/rsm.md has their formats. Without a directory
// only snapshots for newcomers are kept, in memory.
#pragma once
#include <functional>
#include <string>

#include "libs/base/unique_fd.h"
#include "libs/rsm/core/replica.h"

// The streams of the application's callbacks. Without a file, `out` keeps up to `most` bytes; it always sums them up.
struct rsm_out {
    int file = -1;
    std::size_t most = 0;
    motet::Bytes buffer = {};
    std::uint64_t size = 0;
    std::uint32_t sum = 0;
    bool failed = false;
    std::uint32_t agreed = 0;  // the version of the state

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
    // With a `parent`, the directory lies in that one's, wherever the process has its working directory by now.
    Opened open(const std::string& directory, Identity fresh, Stored& stored, const Store* parent = nullptr);
    // In the place of open(): changes nothing, and a replica may be using the directory. `stored` has all that was durable
    // before the call; of a damaged directory, what a recovery would go on from.
    Read inspect(const std::string& directory, Stored& stored);
    bool in_use() const;                       // by another process
    bool damaged() const { return damaged_; }  // now, or at an earlier start
    // The administrator has put the file `recover` there. What can be read of a damaged log is then kept.
    bool recovering() const { return recovering_; }
    const std::string& error() const { return error_; }

    // As those of Host.
    void write(const Promise& promise);
    void write(Index index, const Entry& entry);
    bool sync();
    bool rewrite(const Promise& promise, const Log& log, Index snapshot);
    bool save(const Checkpoint& checkpoint, const std::function<bool(rsm_out&)>& state);
    // Makes the folder `before-founding` a directory of its own with that state, as a backup is.
    bool keep_copy(const Checkpoint& checkpoint, const std::function<bool(rsm_out&)>& state);
    std::uint64_t snapshot_size() const { return snapshot_size_; }
    bool read_snapshot(std::uint64_t offset, Bytes& piece);
    void drop_snapshot();
    bool receive(std::uint64_t offset, ByteView piece);
    std::optional<Checkpoint> check_received();
    bool keep_received();
    bool recovered();
    // Makes the record of the log's end durable too. Acknowledgements do not wait for that.
    bool sync_end();
    // The application's part of the stored snapshot.
    rsm_in state() const;

private:
    Read load(Stored& stored);
    bool set_aside(bool keep);
    UniqueFd open_to_read(const char* name) const;
    bool close_frame();
    bool write_frames();
    bool record_end();
    Read load_log(int file, ByteView end_record, Stored& stored);
    Read check_snapshot(int file, Checkpoint& checkpoint);
    UniqueFd create(const char* name);
    bool publish(int file, const char* from, const char* to);
    bool keep_snapshot(UniqueFd file, const char* name);
    bool fail(const char* name, const char* why = nullptr);

    std::string path_, error_;
    bool damaged_ = false, recovering_ = false, end_unsynced_ = false;
    UniqueFd directory_, lock_, log_, end_file_, snapshot_, received_;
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
