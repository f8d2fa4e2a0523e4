// The messages that the supervisor must get even if its socket is full at the moment. Log lines may be lost, but without
// these nobody would replace a broken worker, or call the node ready.
#pragma once
#include <deque>

#include "libs/base/time.h"
#include "libs/control/messages.h"

namespace motet {

class Outbox {
public:
    static constexpr Duration kRetry = milliseconds(10);

    // It replaces a waiting message of its type about the same worker or reload, which bounds the queue.
    void send(const control::Header& header) {
        std::erase_if(waiting_, [&](const control::Header& old) {
            return old.type == header.type && old.words[0] == header.words[0];
        });
        waiting_.push_back(header);
        flush();
    }
    void on_time(Instant now) {
        if (now < deadline()) return;
        due_ = now + kRetry;
        flush();
    }
    Instant deadline() const { return waiting_.empty() ? kNever : due_; }

private:
    void flush() {
        while (!waiting_.empty() && control::send(control::kChildFd, waiting_.front())) waiting_.pop_front();
    }

    std::deque<control::Header> waiting_;
    Instant due_;
};

}  // namespace motet
