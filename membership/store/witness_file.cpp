#include "membership/store/witness_file.h"

#include <fcntl.h>

#include <cerrno>
#include <cinttypes>
#include <condition_variable>
#include <cstring>
#include <mutex>
#include <sstream>
#include <thread>

#include "libs/base/crc32c.h"
#include "libs/base/unique_fd.h"
#include "libs/witness/channel.h"

namespace motet {
namespace {

constexpr std::size_t kLineMax = 128;

// Always of the same length.
std::string line_of(const WitnessFile::Contents& contents) {
    std::array<char, kLineMax> text{};
    const std::string key = contents.key.empty() ? std::string(witness::kKeyDigits, '0') : contents.key;
    std::snprintf(text.data(), text.size(), "%016" PRIx64 " %.64s %016" PRIx64 " %d", contents.label, key.c_str(),
                  contents.choice.identity, contents.choice.agreed ? 1 : 0);
    const std::string front = text.data();
    std::snprintf(text.data(), text.size(), " %08x\n", crc32c(as_bytes(front)));
    return front + text.data();
}

WitnessFile::Contents contents_of(const std::string& text) {
    WitnessFile::Contents contents;
    std::istringstream(text) >> std::hex >> contents.label >> contents.key >> contents.choice.identity >>
        contents.choice.agreed;
    return contents.label != 0 && text.starts_with(line_of(contents)) ? contents : WitnessFile::Contents();
}

}  // namespace

// The lock is never held during a write.
struct WitnessFile::Writer {
    static constexpr std::chrono::seconds kRetry{1};

    void run() {
        for (std::unique_lock lock(mutex); !ended;) {
            if (wanted == stored && failure == 0) {
                changed.wait(lock);
                continue;
            }
            const Contents contents = wanted;
            const std::string line = line_of(contents);
            lock.unlock();
            errno = EIO;  // of a short write
            const bool done =
                ::pwrite(file.get(), line.data(), line.size(), 0) == std::ssize(line) && ::fdatasync(file.get()) == 0;
            const int why = done ? 0 : errno;
            lock.lock();
            failure = why;
            if (done) stored = contents;
            if (!done) changed.wait_for(lock, kRetry);
        }
    }

    UniqueFd file;
    std::mutex mutex;
    std::condition_variable changed;
    Contents wanted, stored;
    int failure = 0;
    bool ended = false;
};

WitnessFile::WitnessFile(const std::string& state_dir, NodeId self)
    : path_(state_dir + "/witness_" + std::to_string(self)), writer_(std::make_shared<Writer>()) {
    writer_->file = UniqueFd(::open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600));
    if (!writer_->file) writer_->failure = errno;
    std::string text(kLineMax, '\0');
    if (::pread(writer_->file.get(), text.data(), text.size(), 0) > 0)
        writer_->wanted = writer_->stored = contents_of(text);
}

WitnessFile::~WitnessFile() {
    const std::lock_guard lock(writer_->mutex);
    writer_->ended = true;
    writer_->changed.notify_one();
}

void WitnessFile::start_writer() {
    if (writer_->file) std::thread([writer = writer_] { writer->run(); }).detach();
}

void WitnessFile::store(const Contents& contents) {
    const std::lock_guard lock(writer_->mutex);
    if (std::exchange(writer_->wanted, contents) != contents) writer_->changed.notify_one();
}

WitnessFile::Contents WitnessFile::stored() const {
    const std::lock_guard lock(writer_->mutex);
    return writer_->stored;
}

std::string WitnessFile::failure() const {
    const std::lock_guard lock(writer_->mutex);
    return writer_->failure == 0 ? "" : path_ + " cannot be written: " + std::strerror(writer_->failure);
}

}  // namespace motet
