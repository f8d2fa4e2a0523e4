// The supervisor's end of the log. Lines, events and audit entries go into the spool, and motet-admin writes them. Only
// while there is no motet-admin to wait for does the supervisor print lines itself, and then it waits for nobody.
#pragma once
#include <fcntl.h>

#include <string_view>

#include "libs/base/fields.h"
#include "libs/base/unique_fd.h"
#include "libs/config/snapshot.h"
#include "libs/control/messages.h"
#include "libs/spool/spool.h"

namespace motet::supervisor::logging {

using spool::To;

// A pipe without a reader must not make anybody wait.
inline constexpr int kLogFileFlags = O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW;

// Our own lines go here from now on.
void open(To to);
// Does nothing where a predecessor has left one.
Status open_spool();
// Whether lines are printed at once, without regard to the configuration. That is how it begins.
void print_directly(bool on);

// `otherwise`: the level where the configuration names none.
void configure(const config::Snapshot& snapshot, log::Level otherwise);
// What a process ("motet-cpg") is to say.
log::Level level_of(std::string_view program);

void line(log::Level level, std::string_view program, std::string_view text);
void note(spool::Record record);
// While one is alive warnings and errors do not become events: an event of its own says the same and more.
struct Quiet {
    Quiet();
    ~Quiet();
    Quiet(const Quiet&) = delete;
    Quiet& operator=(const Quiet&) = delete;
};

// For motet-admin.
int spool_fd();
int progress_fd();
// Sends its datagram in root's name, which the journal needs to file it under both names of the unit; an errno.
int relay(const control::SystemLog& what, ByteView datagram);

// Once a second: gives back the memory of what is written and no longer in the flight recorder.
void trim();
bool all_written();
std::size_t unwritten_audit_entries();
// At the end, if motet-admin is gone.
void print_the_rest();
// Of a start that fails before there is a motet-admin.
void write_log_file();

struct Shared {
    UniqueFd writable, read_only;
    MOTET_FIELDS(writable, read_only)
    Status create(std::uint64_t size);
};

// What a supervisor leaves to its successor.
struct Kept {
    To to = To::terminal;
    Shared records, progress;
    std::uint64_t relayed = 0;  // records before this one
    MOTET_FIELDS(to, records, progress, relayed)
};
Kept& kept();

}  // namespace motet::supervisor::logging
