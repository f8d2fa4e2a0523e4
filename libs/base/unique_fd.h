// A descriptor that closes itself.
#pragma once
#include <pthread.h>
#include <unistd.h>

#include <utility>

namespace motet {

class UniqueFd {
public:
    UniqueFd() = default;
    explicit UniqueFd(int fd) : fd_(fd) {}
    UniqueFd(UniqueFd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    UniqueFd& operator=(UniqueFd&& other) noexcept {
        if (this != &other) {
            reset();
            fd_ = std::exchange(other.fd_, -1);
        }
        return *this;
    }
    ~UniqueFd() { reset(); }

    int get() const { return fd_; }
    explicit operator bool() const { return fd_ >= 0; }
    int release() { return std::exchange(fd_, -1); }
    void reset() {
        if (fd_ < 0) return;
        // close() is a cancellation point, and a client's thread must not be unwound out of a destructor.
        int before = 0;
        pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
        close(std::exchange(fd_, -1));
        pthread_setcancelstate(before, nullptr);
    }

private:
    int fd_ = -1;
};

}  // namespace motet
