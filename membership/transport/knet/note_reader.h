// Reads libknet's log as fast as it is written, in a thread of its own: when the pipe is full libknet's threads wait for it, and
// every packet of rubbish writes lines. Lines become counters; a few that are not understood are kept for the log.
#pragma once
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "libs/base/time.h"
#include "membership/transport/knet/core/orders.h"
#include "membership/transport/knet/notes.h"

namespace motet::transport {

class NoteReader {
public:
    using Seen = knet::Noted;

    NoteReader() = default;
    NoteReader(const NoteReader&) = delete;
    ~NoteReader() { join(); }

    // Starts the thread; it ends when the other end of `pipe` is closed everywhere. The descriptor stays the caller's until join().
    void start(int pipe);
    void join();

    // Whose packets and sends are told apart from now on; counts of addresses that stay are kept.
    void watch(const std::vector<std::string>& addresses);
    // What has been seen since the start.
    Seen look();

private:
    void run(int pipe);
    void take(std::string_view line);

    std::thread thread_;
    std::mutex mutex_;      // of seen_; held for a batch of at most 64 lines
    Seen seen_;
};

}  // namespace motet::transport
