// The keys of an application with SAM_RECOVERY_POLICY_CMAP: resources.process.PID., written by its parent. Supervision does not
// depend on them: what the service does not take at once is written when it answers again, and all is written anew to a service
// that comes back.
#pragma once
#include <corosync/corotypes.h>
#include <sys/types.h>

#include <cstdint>
#include <vector>

#include "libs/base/time.h"
#include "libs/client/sam/line.h"
#include "libs/client/sam/watch.h"

namespace motet::client::sam {

class Published {
public:
    // Connects and writes all keys, as of the calling process. Errors are cmap's.
    cs_error_t begin(bool restarts, std::uint64_t interval_ms);
    // Another process was the parent: its keys go.
    void take_over(pid_t former, Watch::State state);

    // None of these waits for the service longer than kShortWait.
    void state(Watch::State state);
    // A sign of life, at most one write per kLastUpdatedEvery.
    void alive(Instant now);
    // Notices the end of the connection, makes a new one, and writes what is due.
    void on_time(Instant now);
    Instant deadline() const { return wanted_ && behind() ? retry_at_ : kNever; }
    int fd() const { return line_.fd(); }

    // Orderly end: the keys go; after a failure they stay. Waits for a service that is slow, not for one that is gone.
    void end(bool failed);
    // After a fork: the connection is the other process's.
    void forget() { line_.close(); }

private:
    enum class Name { recovery, poll_period, last_updated, state };
    struct Write {
        pid_t pid = 0;
        Name name{};
        bool erase = false;
        bool operator==(const Write&) const = default;
    };
    static constexpr Duration kLastUpdatedEvery = milliseconds(20), kRetry = milliseconds(250);
    static constexpr std::size_t kWritesMax = 256;   // each change of parents adds four while the service is away

    bool behind() const { return !line_.up() || line_.busy() || !due_.empty(); }
    void want(const Write& write);
    void want_all(pid_t pid, bool erase);
    void write_soon();
    cs_error_t flush(Instant until);
    void request(const Write& write);

    bool wanted_ = false, restarts_ = false, ended_ = false;
    std::uint64_t interval_ms_ = 0;
    Line line_;
    std::vector<Write> due_;
    Watch::State state_ = Watch::State::stopped;
    Instant updated_at_{}, retry_at_{};
};

const char* name_of(Watch::State state);

}  // namespace motet::client::sam
