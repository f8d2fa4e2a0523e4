// The record of who did what: events of the kind "audit", in a file of their own in the state directory, in the log, and
// with fields in the journal. No setting of the log keeps them from the file or the journal.
#pragma once
#include <sys/types.h>

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "libs/base/time.h"
#include "libs/config/roles.h"
#include "libs/control/audit.h"

namespace motet::supervisor::audit {

inline constexpr std::int64_t kRefusalsAtOnce = 100, kRefusalsPerSecond = 2;  // of one user, and four times that of all
inline constexpr std::size_t kFileMax = std::size_t{1024} * 1024;  // bytes; then it is written anew with what is kept

struct Entry {
    std::string_view service;  // "motet", or a worker's name
    control::Action action = control::Action::other;
    bool allowed = false;
    uid_t uid = 0;
    pid_t pid = 0;
    config::Role role = config::Role::none;
    std::string program = {};
    std::string_view request = {}, subject = {};  // any bytes
    std::uint64_t count = 1;                      // of refusals that it stands for
};

// Reads what the file holds and goes on writing.
void open(const std::string& state_dir);
// Refusals beyond the allowance are counted, and so are those of a process that tries the same again and again.
void note(const Entry& entry, Instant now);
// Says what was only counted.
void on_time(Instant now);
// With these other events, by their time, a line each.
std::string merged_with(const std::deque<std::string>& events);

// The path of a process's program, else its name; empty if it is gone.
std::string program_of(pid_t pid);

}  // namespace motet::supervisor::audit
