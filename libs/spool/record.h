// A line of the log, an event or an entry of the audit log, on its way from the supervisor to motet-admin. Its texts may be
// a child's or a client's: the supervisor copies them and does not look at them.
#pragma once
#include <sys/types.h>

#include <cstdint>
#include <string>

#include "libs/base/event_fields.h"
#include "libs/base/log.h"
#include "libs/config/roles.h"
#include "libs/control/audit.h"

namespace motet::spool {

enum class Kind : std::uint8_t { line, event, audit, reopen };  // the last: log files are opened anew from here on

// Where lines go unless the configuration says otherwise.
enum class To : std::uint8_t {
    terminal,            // standard error
    log_and_complaints,  // the system log; warnings and errors also to standard error, while somebody may still be looking
    log,                 // the system log
};

struct Numbers {
    Kind kind = Kind::line;
    log::Level level = log::Level::notice;
    pid_t pid = 0;  // of an event's process or of the client; 0: none in particular

    // Of an event; -1: does not apply or is not known.
    EventKind reported = EventKind::none;  // by a child
    std::uint32_t node = 0;                // as which motet starts
    int exit_code = -1, signal = -1, system_call = -1;

    // Of an entry of the audit log.
    control::Action action = control::Action::other;
    bool allowed = false;
    uid_t uid = 0;
    config::Role role = config::Role::none;
    std::uint64_t count = 1;  // of refusals that it stands for

    // The supervisor's log fills in the rest.
    std::int64_t time_ns = 0;  // by the wall clock
    To to = To::terminal;
    bool errors_are_journal = false;
    bool shown = false;      // it is on standard error and in the system log already
    bool has_event = false;  // a line of which an event says the same and more
    std::uint64_t number = 0, audits_before = 0;
};

struct Record {
    Numbers is;
    std::string process = {};   // of a line its program, "motet-cpg"; otherwise its name, "cpg"
    std::string text = {};      // of an audit entry: the request, an end of line, what it is about
    std::string label = {};     // an event's kind; the client's program
    std::string fields = {};    // of a reported event (libs/base/event_fields.h); the name of a system call; a login uid
    std::string recorder = {};  // the area of the process's page with its last words (libs/metrics/recorder.h)
};

}  // namespace motet::spool
