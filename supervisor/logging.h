// Where log lines go: to standard error in the foreground, to the system log as a daemon, to log files, and always into the flight recorder.
// libqb carries them: its targets and formats are these places, its tags our processes. Children hand their lines up; they open nothing.
#pragma once
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "libs/base/log.h"
#include "libs/base/result.h"
#include "libs/config/snapshot.h"

namespace motet::supervisor {
class TakeOver;
}

namespace motet::supervisor::logging {

inline constexpr std::size_t kLineMax = 1024;  // bytes; longer lines are cut

enum class To {
    terminal,             // stderr
    log_and_complaints,   // syslog; warnings and errors also to stderr, while somebody may still be looking
    log,                  // syslog
};
// Our own lines too go here from now on. Where standard error is the journal the lines go to it by way of the system log, which gives
// them their priorities, and once.
void open(To to);
// By the section logging of a configuration. Keys that are absent leave what open() has chosen, or `otherwise` for levels. A log file
// that cannot be opened is one warning, and tried again.
void configure(const config::Snapshot& snapshot, log::Level otherwise);
// Of the configuration that is in force: what a process ("motet-cpg") is to say.
log::Level level_of(std::string_view program);
// Once a second: what the places of the log have come to.
void on_time();
// Closes the log files and opens them again by their names, for log rotation.
void reopen();
// A line of a child, as it came: control characters are replaced.
void line(log::Level level, std::string_view process, std::string_view text);
// A line of our own that is an event already. Where the system log is the journal it goes there with these fields, whatever the
// configuration says. Neither text nor values hold an end of line.
void line_with_fields(log::Level level, std::string_view text, std::initializer_list<std::pair<std::string_view, std::string>> fields);

// Into the flight recorder alone.
void record(log::Level level, std::string_view process, std::string_view text);
// Writes it to a new file in the state directory and makes `fdata` there point to it, as Corosync does; its path. The oldest files go.
// An error if the disk does not take it within 2 s.
Result<std::string> write_flight_data(const std::string& state_dir);
// From now on also when this process crashes.
void write_flight_data_at_crash(const std::string& state_dir);

// For a supervisor that takes over: where lines go.
void transfer(TakeOver& t);
// Everything is written, if its place takes it within 2 s; nothing is left in shared memory.
void close();

}  // namespace motet::supervisor::logging
