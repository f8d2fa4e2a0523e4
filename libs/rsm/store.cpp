#include "libs/rsm/store.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/crc32c.h"

namespace {

using motet::Bytes;
using motet::ByteView;
using motet::rsm::kBlock;

// A snapshot's header ends with a u32 1 and the version of its layout, or with zeros if it does not name one.
constexpr std::size_t kSnapshotHeader = 512, kLayoutAt = kSnapshotHeader - 8;

bool write_at(int file, std::uint64_t offset, ByteView bytes) {
    while (!bytes.empty()) {
        const ssize_t done = pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
        if (done < 0 && errno == EINTR) continue;
        if (done <= 0) return false;
        bytes = bytes.subspan(static_cast<std::size_t>(done));
        offset += static_cast<std::uint64_t>(done);
    }
    return true;
}

bool read_at(int file, std::uint64_t offset, std::span<std::uint8_t> bytes) {
    while (!bytes.empty()) {
        const ssize_t done = pread(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
        if (done < 0 && errno == EINTR) continue;
        if (done <= 0) return false;
        bytes = bytes.subspan(static_cast<std::size_t>(done));
        offset += static_cast<std::uint64_t>(done);
    }
    return true;
}

std::uint64_t size_of(int file) {
    struct stat st{};
    return fstat(file, &st) == 0 ? static_cast<std::uint64_t>(st.st_size) : 0;
}

}  // namespace

bool rsm_out::write(ByteView bytes) {
    sum = motet::crc32c(bytes, sum);
    if (digest != nullptr) digest->add(bytes);
    if (file < 0) {
        if (most != 0 && bytes.size() > most - buffer.size()) return false;
        if (most != 0) buffer.insert(buffer.end(), bytes.begin(), bytes.end());
        return true;
    }
    if (buffer.size() + bytes.size() > kBlock) flush();
    if (bytes.size() < kBlock) {
        buffer.insert(buffer.end(), bytes.begin(), bytes.end());
    } else {
        failed = failed || !write_at(file, size, bytes);
        size += bytes.size();
    }
    return !failed;
}

bool rsm_out::flush() {
    failed = failed || !write_at(file, size, buffer);
    size += buffer.size();
    buffer.clear();
    return !failed;
}

bool rsm_out::set_layout(std::uint32_t version) {
    if (file < 0) return most == 0;  // a checksum has no header
    if (size != 0 || buffer.size() != kSnapshotHeader) return false;
    buffer.resize(kLayoutAt);
    motet::Writer out(buffer);
    out.u32(1);
    out.u32(version);
    sum = motet::crc32c(buffer);
    return true;
}

bool rsm_in::read(std::span<std::uint8_t> bytes) {
    if (bytes.size() > buffer.size() - taken + (end - offset)) return false;
    while (!bytes.empty()) {
        if (taken == buffer.size()) {
            buffer.resize(std::min<std::uint64_t>(kBlock, end - offset));
            taken = 0;
            if (!read_at(file, offset, buffer)) return buffer.clear(), false;
            offset += buffer.size();
        }
        const std::size_t count = std::min(bytes.size(), buffer.size() - taken);
        std::memcpy(bytes.data(), buffer.data() + taken, count);
        taken += count;
        bytes = bytes.subspan(count);
    }
    return true;
}

namespace motet::rsm {
namespace {

constexpr std::uint32_t kSnapshotMagic = 0x534d5352;  // "RSMS"
constexpr const char* kUnreadable = "it cannot be read a second time; check the disk";
constexpr const char* kLaterFormat = "written by a later release of libmotet-rsm; upgrade it";

}  // namespace

// Every failure stops the replica. What it could not finish would keep the disk full for all other programs.
bool Store::fail(const char* name, const char* why) {
    if (error_.empty())
        error_ = (path_.empty() ? "" : path_ + "/") + name + ": " + (why != nullptr ? why : std::strerror(errno));
    remove_unfinished();
    return false;
}

void Store::remove_unfinished() {
    received_.reset();
    if (!lock_ || !lock_->held()) return;
    for (const char* name : {"snapshot.new", "snapshot.received", "log.new"}) unlinkat(directory_.get(), name, 0);
}

Store::Opened Store::open(const std::string& directory, Identity fresh, Stored& stored, std::size_t log_bytes) {
    path_ = directory;
    salt_ = static_cast<std::uint32_t>(fresh) | 1U;
    stored = {};
    stored.promise.identity = fresh;
    if (path_.empty()) return Opened::ok;
    const bool made = mkdir(directory.c_str(), 0700) == 0;
    directory_ = UniqueFd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory_) return fail("lock"), Opened::failed;
    auto lock = std::make_unique<DirectoryLock>();
    const DirectoryLock::Taken taken = lock->take(directory_.get());
    if (taken == DirectoryLock::Taken::in_use) return fail("lock", "another replica uses this directory"), Opened::in_use;
    if (taken == DirectoryLock::Taken::failed) return fail("lock"), Opened::failed;
    lock_ = std::move(lock);
    if (made) fsync(UniqueFd(openat(directory_.get(), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get());
    remove_unfinished();

    recovering_ = faccessat(directory_.get(), "recover", F_OK, 0) == 0;
    std::shared_ptr<LogFile> log;
    const Read read = load(stored, log_bytes, log);
    if (read == Read::failed) return Opened::failed;
    if (read == Read::damaged) {
        if (recovering_ && stored.log.last() == 0)
            return fail("recover", "nothing can be read to go on from"), Opened::failed;
        if (!set_aside(recovering_)) return Opened::failed;
        if (!recovering_) {
            drop_snapshot();
            stored = {};
        }
        stored.promise = {fresh, stored.promise.term, 0};
    } else if (log && log->can_be_continued()) {
        log_ = UniqueFd(openat(directory_.get(), "log", O_RDWR | O_CLOEXEC | O_NOFOLLOW));
    }
    damaged_ = faccessat(directory_.get(), "damaged", F_OK, 0) == 0;
    founding_ = faccessat(directory_.get(), "found", F_OK, 0) == 0;
    if (stored.log.last() != 0 && std::exchange(founding_, false) && !remove_word("found")) return Opened::failed;
    return (log_ ? resume(*log) : rewrite(stored.promise, stored.log, stored.snapshot.index)) ? Opened::ok : Opened::failed;
}

// A copy would need room that the replica did not need while it ran. The last frame is written again, because a failed
// fdatasync() leaves it readable although the disk lacks it.
bool Store::resume(LogFile& log) {
    salt_ = log.salt();
    end_ = log.end();
    zeroed_ = std::clamp<std::uint64_t>(size_of(log_.get()), end_, end_ + kBlock);
    Bytes tail = log.last_frame();
    if (tail.empty()) return fail("log", kUnreadable);
    const std::uint64_t offset = end_ - tail.size();
    Writer(tail).zeros(zeroed_ - end_);
    if (ftruncate(log_.get(), static_cast<off_t>(zeroed_)) != 0 || !write_at(log_.get(), offset, tail) ||
        fdatasync(log_.get()) != 0 || fsync(directory_.get()) != 0)
        return fail("log");
    return record_end() && sync_end();
}

Store::Read Store::inspect(const std::string& directory, Stored& stored) {
    stored = {};
    directory_ = UniqueFd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory_) return fail(directory.c_str()), Read::failed;
    path_ = directory;
    recovering_ = faccessat(directory_.get(), "recover", F_OK, 0) == 0;
    damaged_ = faccessat(directory_.get(), "damaged", F_OK, 0) == 0;
    std::shared_ptr<LogFile> log;
    return load(stored, kBlock, log);
}

// It does not wait where a FIFO has that name.
UniqueFd Store::open_to_read(const char* name) const {
    return UniqueFd(openat(directory_.get(), name, O_RDONLY | O_CLOEXEC | O_NONBLOCK));
}

// Nothing that was set aside before is replaced: it may be the last copy. With `keep` the files stay in their place too.
bool Store::set_aside(bool keep) {
    const int at = directory_.get();
    std::string folder = "damaged";
    for (int number = 2; mkdirat(at, folder.c_str(), 0700) != 0; ++number) {
        if (errno != EEXIST) return fail(folder.c_str());
        folder = "damaged/" + std::to_string(number);
    }
    // The mark first: the rest looks like a directory that was never used.
    if (fsync(at) != 0) return fail("damaged");
    for (const char* name : {"log", "snapshot", "end"}) {
        const std::string to = folder + "/" + name;
        if ((keep ? linkat(at, name, at, to.c_str(), 0) : renameat(at, name, at, to.c_str())) != 0 && errno != ENOENT)
            return fail(name);
    }
    return true;
}

bool Store::remove_word(const char* file) {
    return (unlinkat(directory_.get(), file, 0) == 0 && fsync(directory_.get()) == 0) || fail(file);
}

// Only after the frames are durable, so a log that is shorter than this says was damaged, not torn.
bool Store::record_end() {
    if (!end_file_)
        end_file_ = UniqueFd(openat(directory_.get(), "end", O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    Bytes record;
    Writer out(record);
    out.u32(salt_);
    out.u64(end_);
    out.u32(crc32c(record));
    end_unsynced_ = true;
    return (end_file_ && write_at(end_file_.get(), 0, record)) || fail("end");
}

bool Store::sync_end() { return !std::exchange(end_unsynced_, false) || fdatasync(end_file_.get()) == 0 || fail("end"); }

// A replica writes the snapshot, then the log that follows it, then the record of that log's end. Taken in the opposite
// order they fit together also while it runs: the log has all that the record covers, and begins no later than the
// snapshot.
Store::Read Store::load(Stored& stored, std::size_t log_bytes, std::shared_ptr<LogFile>& log) {
    const UniqueFd end = open_to_read("end");
    Bytes end_record(kEndRecord);
    if (!end || !read_at(end.get(), 0, end_record)) end_record.assign(kEndRecord, 0);
    UniqueFd file = open_to_read("log");
    if (!file && errno != ENOENT) return fail("log"), Read::failed;
    snapshot_ = open_to_read("snapshot");
    if (!snapshot_ && errno != ENOENT) return fail("snapshot"), Read::failed;
    if (snapshot_) {
        if (const Read read = check_snapshot(snapshot_.get(), stored.snapshot); read != Read::whole) return read;
        layout_ = stored.snapshot.layout.value_or(stored.snapshot.config.version);
        snapshot_size_ = size_of(snapshot_.get());
        stored.log = Log(stored.snapshot);
    }
    if (!file) return snapshot_ || end ? Read::damaged : Read::whole;
    const std::uint64_t size = size_of(file.get());
    log = std::make_shared<LogFile>(std::move(file), size);
    const LogFile::Found found = log->load(end_record, log_bytes, !lock_, stored);
    if (found == LogFile::Found::later_format) return fail("log", kLaterFormat), Read::failed;
    if (found == LogFile::Found::failed) return fail("log"), Read::failed;
    return found == LogFile::Found::whole ? Read::whole : Read::damaged;
}

Store::Read Store::check_snapshot(int file, Checkpoint& checkpoint) {
    const std::uint64_t size = size_of(file);
    if (size < kSnapshotHeader + kSum) return Read::damaged;
    std::uint32_t sum = 0;
    Bytes block;
    for (std::uint64_t offset = 0; offset < size - kSum; offset += block.size()) {
        block.resize(std::min<std::uint64_t>(kBlock, size - kSum - offset));
        if (!read_at(file, offset, block)) return fail("snapshot"), Read::failed;
        sum = crc32c(block, sum);
    }
    Bytes header(kSnapshotHeader), written(kSum);
    if (!read_at(file, 0, header) || !read_at(file, size - kSum, written)) return fail("snapshot"), Read::failed;
    Reader in(header);
    if (Reader(written).u32() != sum || in.u32() != kSnapshotMagic) return Read::damaged;
    if (in.u32() != kFormat) return fail("snapshot", kLaterFormat), Read::failed;
    if (Reader stamp(ByteView(header).subspan(kLayoutAt)); stamp.u32() != 0) checkpoint.layout = stamp.u32();
    return get(in, checkpoint) && checkpoint.index != 0 ? Read::whole : Read::damaged;
}

void Store::write(const Promise& promise) {
    if (!directory_) return;
    Writer out(records_);
    out.u8(kPromise);
    for (const std::uint64_t field : {promise.identity, promise.term, promise.vote}) out.u64(field);
}

void Store::write(Index index, const Entry& entry) {
    if (!directory_) return;
    Writer out(records_);
    out.u8(kEntry);
    out.u64(index);
    put(out, entry);
}

bool Store::sync() {
    if (records_.empty()) return true;
    const std::uint64_t durable = end_;
    if (close_frame() && write_frames(true)) return record_end();
    (void)!ftruncate(log_.get(), static_cast<off_t>(durable));
    return false;
}

bool Store::close_frame() {
    if (records_.size() > UINT32_MAX) return fail("log", "more than 4 GiB in one write");
    Writer out(frames_);
    const std::uint32_t sum = crc32c(records_, frame_seed(salt_, end_));
    for (const std::uint32_t field : {salt_, static_cast<std::uint32_t>(records_.size()), sum}) out.u32(field);
    out.bytes(records_);
    end_ += kFrameHeader + records_.size();
    records_.clear();
    return true;
}

bool Store::write_frames(bool durably) {
    Bytes frames = std::exchange(frames_, {});
    const std::uint64_t offset = end_ - frames.size();
    // Where the file's blocks exist already, the file system has nothing of its own to write with each frame.
    if (durably && end_ > zeroed_) {
        Writer(frames).zeros(kBlock);
        zeroed_ = end_ + kBlock;
    }
    return (write_at(log_.get(), offset, frames) && (!durably || fdatasync(log_.get()) == 0)) || fail("log");
}

// A frame for each entry, so that a recovery loses only what lies behind a damaged one.
bool Store::rewrite(const Promise& promise, const Log& log, Index snapshot) {
    if (!directory_) return true;
    salt_ += 2;
    Bytes header;
    Writer out(header);
    out.u32(kLogMagic);
    out.u32(kFormat);
    out.u64(snapshot);
    out.u32(salt_);
    out.u32(crc32c(header));
    log_ = create("log.new");
    bool ok = (log_ && write_at(log_.get(), 0, header)) || fail("log.new");
    end_ = zeroed_ = header.size();
    records_.clear();
    write(promise);
    for (Index index = snapshot + 1; ok && index <= log.last(); ++index) {
        ok = close_frame() && (frames_.size() < kBlock || write_frames(false)) &&
             (log.fetch(index) || fail("log", kUnreadable));
        if (ok) write(index, log.at(index));
    }
    ok = ok && close_frame() && write_frames(true) && publish(log_.get(), "log.new", "log") && record_end() && sync_end();
    if (!ok) log_.reset();  // or the file would keep its room
    return ok;
}

UniqueFd Store::create(const char* name) {
    if (!directory_) return UniqueFd(memfd_create(name, MFD_CLOEXEC));
    return UniqueFd(openat(directory_.get(), name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
}

bool Store::publish(int file, const char* from, const char* to) {
    if (!directory_) return true;
    return (fsync(file) == 0 && renameat(directory_.get(), from, directory_.get(), to) == 0 &&
            fsync(directory_.get()) == 0) ||
           fail(to);
}

bool Store::keep_snapshot(UniqueFd file, const char* name) {
    if (!publish(file.get(), name, "snapshot")) return false;
    snapshot_ = std::move(file);
    handed_out_ = handed_out_sum_ = 0;
    snapshot_size_ = size_of(snapshot_.get());
    return true;
}

bool Store::save(const Checkpoint& checkpoint, const std::function<bool(rsm_out&)>& state) {
    UniqueFd file = create("snapshot.new");
    if (!file || !sync()) return fail("snapshot.new");  // the log first: its term must not be behind the snapshot's
    Bytes header, sum;
    Writer out(header);
    out.u32(kSnapshotMagic);
    out.u32(kFormat);
    put(out, checkpoint);
    header.resize(kSnapshotHeader);
    rsm_out stream{.file = file.get(), .agreed = checkpoint.config.version};
    stream.write(header);
    if (checkpoint.layout) stream.set_layout(*checkpoint.layout);
    if (!state(stream) && !stream.failed) return fail("snapshot.new", "the application's save has failed");
    Writer(sum).u32(stream.sum);
    if (!stream.write(sum) || !stream.flush()) return fail("snapshot.new");
    return keep_snapshot(std::move(file), "snapshot.new");
}

// The pieces are summed up as they go, so the check costs no read of its own. What cannot be read fails it as zeros.
bool Store::read_snapshot(std::uint64_t offset, Bytes& piece) {
    if (!read_at(snapshot_.get(), offset, piece)) std::ranges::fill(piece, 0);
    if (offset == 0) handed_out_ = handed_out_sum_ = 0;
    if (offset > handed_out_ || offset + piece.size() <= handed_out_) return true;
    handed_out_sum_ = crc32c(ByteView(piece).subspan(handed_out_ - offset), handed_out_sum_);
    handed_out_ = offset + piece.size();
    // Any bytes with their CRC behind them have the same CRC, so that of no bytes with their CRC, which is 0.
    return handed_out_ < snapshot_size_ || handed_out_sum_ == crc32c(Bytes(kSum));
}

void Store::drop_snapshot() {
    snapshot_.reset();
    snapshot_size_ = 0;
}

bool Store::receive(std::uint64_t offset, ByteView piece) {
    if (offset == 0) received_ = create("snapshot.received");
    if (!received_ || !write_at(received_.get(), offset, piece)) return fail("snapshot.received");
    // Written out as it comes, or the final fsync() would hold up the other replicas on this disk.
    if (directory_)
        sync_file_range(received_.get(), static_cast<off_t>(offset), static_cast<off_t>(piece.size()),
                        SYNC_FILE_RANGE_WRITE);
    return true;
}

std::optional<Checkpoint> Store::check_received() {
    Checkpoint checkpoint;
    if (check_snapshot(received_.get(), checkpoint) != Read::whole) return std::nullopt;
    received_layout_ = checkpoint.layout.value_or(checkpoint.config.version);
    return checkpoint;
}

bool Store::keep_received() {
    layout_ = received_layout_;
    return keep_snapshot(std::move(received_), "snapshot.received");
}

void Store::drop_received() {
    if (received_) remove_unfinished();
}

rsm_in Store::state() const {
    return {.file = snapshot_.get(), .offset = kSnapshotHeader, .end = snapshot_size_ - kSum, .layout = layout_};
}

}  // namespace motet::rsm
