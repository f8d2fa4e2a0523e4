#include "membership/store/ring_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <set>
#include <thread>
#include <tuple>

#include "libs/base/unique_fd.h"

namespace motet {

// The lock is never held during a write.
struct RingFile::Writer {
    static constexpr std::chrono::milliseconds kRetry{200};

    static bool put(const UniqueFd& to, std::uint64_t value) {
        errno = EIO;  // of a short write
        return ::pwrite(to.get(), &value, sizeof value, 0) == sizeof value && ::fdatasync(to.get()) == 0;
    }
    bool write(std::uint64_t seq) {
        const bool done = put(file, seq);
        failure = done ? 0 : errno;
        if (done) stored = seq;
        return done;
    }
    void run() {
        for (std::unique_lock lock(mutex); !ended;) {
            if (wanted <= stored && !lease_due) {
                changed.wait(lock);
                continue;
            }
            const std::uint64_t seq = wanted, lease = wanted_lease_ms;
            const bool of_ring = seq > stored;
            lock.unlock();
            const bool done = of_ring ? write(seq) : put(lease_file, lease);
            if (!done) std::this_thread::sleep_for(kRetry);
            lock.lock();
            if (done && !of_ring && lease == wanted_lease_ms) stored_lease_ms = lease, lease_due = false;
        }
    }

    UniqueFd file, lease_file, stopped_file;
    std::atomic<std::uint64_t> stored = 0;
    std::atomic<int> failure = 0;
    std::mutex mutex;
    std::condition_variable changed;
    std::uint64_t wanted = 0, wanted_lease_ms = 0, stored_lease_ms = 0;
    bool ended = false, lease_due = false;
};

static std::uint64_t number_in(const UniqueFd& file) {
    std::uint64_t number = 0;
    return ::pread(file.get(), &number, sizeof number, 0) == sizeof number ? number : 0;
}

Result<RingFile> RingFile::open(const std::string& state_dir, NodeId self, const std::string& corosync_dir) {
    const std::string path = state_dir + "/ringid_" + std::to_string(self);
    const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return error(
            "%s: cannot be opened: %s; ring ids would not be unique without it. Check that the state directory exists "
            "and is writable (--state-dir)",
            path.c_str(), std::strerror(errno));
    std::uint64_t seq = 0;
    const auto writer = std::make_shared<Writer>();
    writer->file = UniqueFd(fd);
    const ssize_t got = ::pread(fd, &seq, sizeof seq, 0);
    if (got < 0)
        return error("%s: cannot be read: %s; ring ids would not be unique without it", path.c_str(), std::strerror(errno));
    if (got != sizeof seq) seq = 0;
    if (seq >= kSequenceMax)
        return error("%s: holds an impossible ring sequence; remove the file if no cluster remembers this node",
                     path.c_str());
    RingFile file(path, writer, seq);
    // Every process of either engine raises its sequence before its first ring, so the sum holds only if none has made one.
    // Without this file each start is as after a crash.
    const std::string stopped = state_dir + "/stopped_" + std::to_string(self);
    writer->stopped_file = UniqueFd(::open(stopped.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600));
    // Corosync may have run with a file that names no directory.
    for (const std::string& directory : std::set<std::string>{corosync_dir, kCorosyncDir}) {
        const std::string of_corosync = directory + "/ringid_" + std::to_string(self);
        if (std::error_code missing; !std::filesystem::equivalent(path, of_corosync, missing))
            file.corosync_seq_ += number_in(UniqueFd(::open(of_corosync.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)));
    }
    if (number_in(writer->stopped_file) == seq + file.corosync_seq_) file.stopped_in_ = seq;
    writer->wanted = file.reserve_.wanted();
    writer->write(writer->wanted);
    file.reserve_.on_stored(writer->stored);
    // An old file that cannot be written now may be writable later.
    if (file.failure() != 0 && seq == 0)
        return error("%s: cannot be written: %s; ring ids would not be unique without it", path.c_str(),
                     std::strerror(file.failure()));
    return file;
}

// Who ends in order says how far it really came. Should this be lost, the next start is as after a crash.
RingFile::~RingFile() {
    if (!writer_) return;
    const std::lock_guard lock(writer_->mutex);
    writer_->ended = true;
    writer_->changed.notify_one();
    const std::uint64_t reached = reserve_.reached();
    if (writer_->wanted > writer_->stored) return;
    const std::uint64_t sum = reached + corosync_seq_;
    std::ignore = ::pwrite(writer_->file.get(), &reached, sizeof reached, 0);
    std::ignore = ::pwrite(writer_->stopped_file.get(), &sum, sizeof sum, 0);
}

void RingFile::start_writer() {
    std::thread([writer = writer_] { writer->run(); }).detach();
}

bool RingFile::store(std::uint64_t seq) {
    // By what choose() has seen of the disk, as the reach belongs to the class. A refusal is asked again.
    const bool covered = reserve_.enter(seq);
    reserve();
    const std::lock_guard lock(writer_->mutex);
    if (std::exchange(writer_->wanted, reserve_.wanted()) != reserve_.wanted()) writer_->changed.notify_one();
    return covered;
}

Status RingFile::open_lease(const std::string& state_dir, NodeId self, Duration length) {
    Writer& writer = *writer_;
    const std::string path = state_dir + "/lease_" + std::to_string(self);
    const auto failed = [&] {
        return error(
            "%s: cannot be written: %s; mend that before you lower the token, or the node may boot and wait too short a "
            "time",
            path.c_str(), std::strerror(errno));
    };
    writer.lease_file = UniqueFd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600));
    if (!writer.lease_file) return failed();
    std::uint64_t ms = 0;
    if (::pread(writer.lease_file.get(), &ms, sizeof ms, 0) != sizeof ms || ms > static_cast<std::uint64_t>(kLeaseMax.ms()))
        ms = 0;
    writer.wanted_lease_ms = std::max(ms, static_cast<std::uint64_t>(length.ms()));
    writer.lease_due = ms < writer.wanted_lease_ms && !Writer::put(writer.lease_file, writer.wanted_lease_ms);
    writer.stored_lease_ms = writer.lease_due ? ms : writer.wanted_lease_ms;
    if (writer.lease_due) return failed();
    return Done{};
}

void RingFile::store_lease(Duration length) {
    const auto ms = static_cast<std::uint64_t>(length.ms());
    const std::lock_guard lock(writer_->mutex);
    if (!writer_->lease_file || std::exchange(writer_->wanted_lease_ms, ms) == ms) return;
    writer_->stored_lease_ms = std::min(writer_->stored_lease_ms, ms);
    writer_->lease_due = true;
    writer_->changed.notify_one();
}

Duration RingFile::stored_lease() const {
    const std::lock_guard lock(writer_->mutex);
    return milliseconds(static_cast<std::int64_t>(writer_->stored_lease_ms));
}

bool RingFile::answers(std::uint64_t probe) {
    const std::lock_guard lock(writer_->mutex);
    if (std::exchange(probe_, probe) != probe && writer_->lease_file) {
        writer_->lease_due = true;
        writer_->changed.notify_one();
    }
    return !writer_->lease_due;
}

int RingFile::failure() const { return writer_->failure; }

node::RingReserve& RingFile::reserve() {
    reserve_.on_stored(writer_->stored);
    return reserve_;
}

}  // namespace motet
