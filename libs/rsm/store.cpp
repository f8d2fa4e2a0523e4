#include "libs/rsm/store.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/crc32c.h"

namespace {

using motet::Bytes;
using motet::ByteView;

constexpr std::size_t kBlock = std::size_t{1} << 20;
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

constexpr std::uint32_t kLogMagic = 0x4c4d5352, kSnapshotMagic = 0x534d5352;  // "RSML", "RSMS"
constexpr std::uint32_t kFormat = 1;
constexpr std::size_t kLogHeader = 24, kFrameHeader = 12, kSum = 4, kEndRecord = 16;
enum Record : std::uint8_t { kPromise = 1, kEntry = 2 };

// The salt and the place are part of the sum, so that a command cannot hold what passes for a frame.
std::uint32_t frame_sum(ByteView records, std::uint32_t salt, std::uint64_t offset) {
    return crc32c(records, salt ^ static_cast<std::uint32_t>(offset));
}

std::optional<ByteView> frame_at(ByteView file, std::size_t offset, std::uint32_t salt) {
    Reader in(file.subspan(offset));
    if (in.u32() != salt) return std::nullopt;
    const std::uint32_t size = in.u32(), sum = in.u32();
    const ByteView records = in.bytes(size);
    return in.ok() && size != 0 && frame_sum(records, salt, offset) == sum ? std::optional(records) : std::nullopt;
}

// Nothing if the record is missing, damaged or about another log.
std::optional<std::uint64_t> recorded_end(ByteView record, std::uint32_t salt) {
    Reader in(record);
    const bool ours = in.u32() == salt;
    const std::uint64_t end = in.u64();
    return ours && in.u32() == crc32c(record.first(kEndRecord - kSum)) ? std::optional(end) : std::nullopt;
}

// A log may be older than the snapshot: its entries behind that one count only if they follow the same history.
bool replay(ByteView records, Stored& stored, bool& continues) {
    for (Reader in(records); in.remaining() > 0;) {
        const std::uint8_t record = in.u8();
        if (record == kPromise) {
            stored.promise.identity = in.u64();
            stored.promise.term = in.u64();
            stored.promise.vote = in.u64();
            if (!in.ok() || stored.promise.identity == 0) return false;
            continue;
        }
        const Index index = in.u64();
        Entry entry;
        if (record != kEntry || !get(in, entry)) return false;
        if (index <= stored.snapshot.index) {
            if (stored.snapshot.index == 0) return false;
            continues = index == stored.snapshot.index && entry.term == stored.snapshot.term;
            stored.log = Log(stored.snapshot);
        } else if (continues) {
            if (index > stored.log.last() + 1) return false;
            stored.log.put(index, std::move(entry));
        }
    }
    return true;
}

}  // namespace

bool Store::fail(const char* name, const char* why) {
    if (error_.empty())
        error_ = (path_.empty() ? "" : path_ + "/") + name + ": " + (why != nullptr ? why : std::strerror(errno));
    return false;
}

Store::Opened Store::open(const std::string& directory, Identity fresh, Stored& stored, const Store* parent) {
    path_ = parent == nullptr ? directory : parent->path_ + "/" + directory;
    const int at = parent == nullptr ? AT_FDCWD : parent->directory_.get();
    salt_ = static_cast<std::uint32_t>(fresh) | 1U;
    stored = {};
    stored.promise.identity = fresh;
    if (path_.empty()) return Opened::ok;
    const bool made = mkdirat(at, directory.c_str(), 0700) == 0;
    directory_ = UniqueFd(openat(at, directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (directory_) lock_ = UniqueFd(openat(directory_.get(), "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!lock_) return fail("lock"), Opened::failed;
    // A lock of the process: a child that it has forked does not keep its successor out.
    if (struct flock all{.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0, .l_pid = 0};
        fcntl(lock_.get(), F_SETLK, &all) != 0)
        return fail("lock", "another process uses this directory"), Opened::in_use;
    if (made) fsync(UniqueFd(openat(directory_.get(), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get());

    recovering_ = faccessat(directory_.get(), "recover", F_OK, 0) == 0;
    const Read read = load(stored);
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
    }
    damaged_ = faccessat(directory_.get(), "damaged", F_OK, 0) == 0;
    return rewrite(stored.promise, stored.log, stored.snapshot.index) ? Opened::ok : Opened::failed;
}

Store::Read Store::inspect(const std::string& directory, Stored& stored) {
    stored = {};
    directory_ = UniqueFd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory_) return fail(directory.c_str()), Read::failed;
    path_ = directory;
    recovering_ = faccessat(directory_.get(), "recover", F_OK, 0) == 0;
    damaged_ = faccessat(directory_.get(), "damaged", F_OK, 0) == 0;
    return load(stored);
}

bool Store::in_use() const {
    struct flock all{.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0, .l_pid = 0};
    return fcntl(open_to_read("lock").get(), F_GETLK, &all) == 0 && all.l_type != F_UNLCK;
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

bool Store::recovered() {
    return (unlinkat(directory_.get(), "recover", 0) == 0 && fsync(directory_.get()) == 0) || fail("recover");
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
Store::Read Store::load(Stored& stored) {
    const UniqueFd end = open_to_read("end");
    Bytes end_record(kEndRecord);
    if (!end || !read_at(end.get(), 0, end_record)) end_record.assign(kEndRecord, 0);
    const UniqueFd log = open_to_read("log");
    if (!log && errno != ENOENT) return fail("log"), Read::failed;
    snapshot_ = open_to_read("snapshot");
    if (!snapshot_ && errno != ENOENT) return fail("snapshot"), Read::failed;
    if (snapshot_) {
        if (const Read read = check_snapshot(snapshot_.get(), stored.snapshot); read != Read::whole) return read;
        layout_ = stored.snapshot.layout.value_or(stored.snapshot.config.version);
        snapshot_size_ = size_of(snapshot_.get());
        stored.log = Log(stored.snapshot);
    }
    if (log) return load_log(log.get(), end_record, stored);
    return snapshot_ || end ? Read::damaged : Read::whole;
}

Store::Read Store::load_log(int file, ByteView end_record, Stored& stored) {
    Bytes bytes(size_of(file));
    if (!read_at(file, 0, bytes)) return fail("log"), Read::failed;
    Reader in(bytes);
    const std::uint32_t magic = in.u32(), format = in.u32();
    const Index base = in.u64();
    const std::uint32_t salt = in.u32(), sum = in.u32();
    if (!in.ok() || magic != kLogMagic || sum != crc32c(ByteView(bytes).first(kLogHeader - kSum))) return Read::damaged;
    if (format != kFormat) return fail("log", "written by a later release of libmotet-rsm; upgrade it"), Read::failed;
    if (base > stored.snapshot.index) return Read::damaged;
    bool continues = base == stored.snapshot.index;
    std::size_t offset = kLogHeader;
    for (std::optional<ByteView> records; (records = frame_at(bytes, offset, salt));
         offset += kFrameHeader + records->size())
        if (!replay(*records, stored, continues)) return Read::damaged;
    // A frame is written when those before it are durable, or before the file has its name. So only the last
    // can be torn.
    if (offset == kLogHeader || offset < recorded_end(end_record, salt).value_or(0)) return Read::damaged;
    for (std::size_t later = offset + 1; later < bytes.size(); ++later) {
        if (bytes[later] != (salt & 0xffU) || !frame_at(bytes, later, salt)) continue;
        // Without the lock, both may have been written during the read. Then the first is whole by now.
        return !lock_ && read_at(file, 0, bytes) && frame_at(bytes, offset, salt) ? Read::whole : Read::damaged;
    }
    return Read::whole;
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
    if (in.u32() != kFormat)
        return fail("snapshot", "written by a later release of libmotet-rsm; upgrade it"), Read::failed;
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

bool Store::sync() { return records_.empty() || (close_frame() && write_frames() && record_end()); }

bool Store::close_frame() {
    if (records_.size() > UINT32_MAX) return fail("log", "more than 4 GiB in one write");
    Writer out(frames_);
    for (const std::uint32_t field : {salt_, static_cast<std::uint32_t>(records_.size()), frame_sum(records_, salt_, end_)})
        out.u32(field);
    out.bytes(records_);
    end_ += kFrameHeader + records_.size();
    records_.clear();
    return true;
}

bool Store::write_frames() {
    Bytes frames = std::exchange(frames_, {});
    const std::uint64_t offset = end_ - frames.size();
    // Where the file's blocks exist already, the file system has nothing of its own to write with each frame.
    if (end_ > zeroed_) {
        Writer(frames).zeros(kBlock);
        zeroed_ = end_ + kBlock;
    }
    return (write_at(log_.get(), offset, frames) && fdatasync(log_.get()) == 0) || fail("log");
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
    if (!log_ || !write_at(log_.get(), 0, header)) return fail("log.new");
    end_ = zeroed_ = header.size();
    records_.clear();
    write(promise);
    for (Index index = snapshot + 1; index <= log.last() && close_frame(); ++index) write(index, log.at(index));
    return close_frame() && write_frames() && publish(log_.get(), "log.new", "log") && record_end() && sync_end();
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

bool Store::keep_copy(const Checkpoint& checkpoint, const std::function<bool(rsm_out&)>& state) {
    Store copy;
    Stored before;
    const Identity fresh = checkpoint.config.origin;  // is random, and no voter's identity
    if (copy.open("before-founding", fresh, before, this) == Opened::ok && copy.save(checkpoint, state) &&
        copy.rewrite({fresh, checkpoint.term, 0}, Log(checkpoint), checkpoint.index))
        return true;
    error_ = copy.error();
    return false;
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

rsm_in Store::state() const {
    return {.file = snapshot_.get(), .offset = kSnapshotHeader, .end = snapshot_size_ - kSum, .layout = layout_};
}

}  // namespace motet::rsm
