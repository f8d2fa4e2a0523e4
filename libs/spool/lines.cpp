#include "libs/spool/lines.h"

#include <array>
#include <cstdio>
#include <ctime>

#include "libs/base/text.h"

namespace motet::spool {
namespace {

std::string time_as(std::int64_t time_ns, const char* format) {
    const std::time_t time = time_ns / 1'000'000'000;
    std::tm local{};
    localtime_r(&time, &local);
    std::array<char, 32> text{};
    return {text.data(), std::strftime(text.data(), text.size(), format, &local)};
}

std::string bare(const Record& line) { return log::name(line.is.level) + (" " + line.process) + ": " + tamed(line.text); }

// This is the only sign of the lines that are Corosync's.
bool has_subsystem(std::string_view text) { return text.starts_with('[') && text.find("] ") == sizeof "[TOTEM " - 1; }

}  // namespace

Places places_of(const Numbers& line, const config::Verbosity& verbosity) {
    if (line.level > verbosity.level) return {};
    const int priority = static_cast<int>(line.level);
    Places places{.file = !verbosity.file.empty() && priority <= verbosity.file_priority};
    if (line.shown) return places;
    // In the foreground standard error is the log. Where that is the journal, lines go there once, with their priorities.
    const bool to_syslog = verbosity.syslog.value_or(line.to != To::terminal || line.errors_are_journal);
    const bool to_errors = line.to == To::terminal ? verbosity.terminal
                                                   : line.to == To::log_and_complaints && line.level <= log::Level::warning;
    places.errors = to_errors && !line.errors_are_journal;
    places.system_log = to_syslog ? priority <= verbosity.syslog_priority : to_errors && line.errors_are_journal;
    return places;
}

std::string tamed(std::string_view text) {
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.remove_suffix(1);
    return printable(text.substr(0, kLineMax));
}

std::string time_stamp(std::int64_t time_ns, std::string_view style) {
    if (style == "off") return {};
    const std::string fraction = "." + std::to_string(1000 + time_ns / 1'000'000 % 1000).substr(1);
    return time_as(time_ns, "%b %d %H:%M:%S") + (style == "on" ? "" : fraction) + " ";
}

std::string for_file(const Record& line, std::string_view style) {
    return time_stamp(line.is.time_ns, style) + bare(line) + "\n";
}

std::string for_system_log(const Record& line, int facility, pid_t pid, bool copy) {
    const bool watched = has_subsystem(line.text);
    return "<" + std::to_string(facility | static_cast<int>(line.is.level)) + ">" +
           time_as(line.is.time_ns, "%b %e %H:%M:%S") + (watched || copy ? " corosync[" : " motet[") + std::to_string(pid) +
           "]: " + (watched ? "  " + tamed(line.text) : bare(line));
}

}  // namespace motet::spool
