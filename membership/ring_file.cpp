#include "membership/ring_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <cstring>
#include <mutex>
#include <thread>

#include "libs/base/unique_fd.h"

namespace motet {

// The lock is never held during a write.
struct RingFile::Writer {
    static constexpr std::chrono::milliseconds kRetry{200};

    void write(std::uint64_t seq) {
        errno = EIO;    // of a short write
        const bool done = ::pwrite(file.get(), &seq, sizeof seq, 0) == sizeof seq && ::fdatasync(file.get()) == 0;
        failure = done ? 0 : errno;
        if (done) stored = seq;
    }
    void run() {
        for (std::unique_lock lock(mutex); !ended;) {
            if (wanted <= stored) {
                changed.wait(lock);
                continue;
            }
            const std::uint64_t seq = wanted;
            lock.unlock();
            write(seq);
            if (failure != 0) std::this_thread::sleep_for(kRetry);
            lock.lock();
        }
    }

    UniqueFd file;
    std::atomic<std::uint64_t> stored = 0;
    std::atomic<int> failure = 0;
    std::mutex mutex;
    std::condition_variable changed;
    std::uint64_t wanted = 0;
    bool ended = false;
};

Result<RingFile> RingFile::open(const std::string& state_dir, NodeId self) {
    const std::string path = state_dir + "/ringid_" + std::to_string(self);
    const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return error("%s: cannot be opened: %s; ring ids would not be unique without it. Check that the state directory exists "
                     "and is writable (--state-dir)", path.c_str(), std::strerror(errno));
    std::uint64_t seq = 0;
    const auto writer = std::make_shared<Writer>();
    writer->file = UniqueFd(fd);
    const ssize_t got = ::pread(fd, &seq, sizeof seq, 0);
    if (got < 0)
        return error("%s: cannot be read: %s; ring ids would not be unique without it", path.c_str(), std::strerror(errno));
    if (got != sizeof seq) seq = 0;
    if (seq >= kSequenceMax)
        return error("%s: holds an impossible ring sequence; remove the file if no cluster remembers this node", path.c_str());
    RingFile file(path, writer, seq);
    writer->wanted = file.reserve_.wanted();
    writer->write(writer->wanted);
    file.reserve_.on_stored(writer->stored);
    // An old file that cannot be written now may be writable later.
    if (file.failure() != 0 && seq == 0)
        return error("%s: cannot be written: %s; ring ids would not be unique without it", path.c_str(), std::strerror(file.failure()));
    return file;
}

// Who ends in order says how far it really came. Should this be lost, the next start is as after a crash.
RingFile::~RingFile() {
    if (!writer_) return;
    const std::lock_guard lock(writer_->mutex);
    writer_->ended = true;
    writer_->changed.notify_one();
    const std::uint64_t reached = reserve_.reached();
    if (writer_->wanted <= writer_->stored) [[maybe_unused]] const ssize_t written = ::pwrite(writer_->file.get(), &reached, sizeof reached, 0);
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

int RingFile::failure() const { return writer_->failure; }

node::RingReserve& RingFile::reserve() {
    reserve_.on_stored(writer_->stored);
    return reserve_;
}

}  // namespace motet
