#include "admin/logs.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "admin/render.h"
#include "libs/loop/loop.h"
#include "libs/spool/lines.h"

namespace motet::admin {

bool StandardError::take(const spool::Record& record) {
    if (record.is.to == spool::To::log) fd_.reset();  // who has started the daemon may wait for the end of its output
    const auto line = fd_ ? as_line(record) : std::nullopt;
    if (line && spool::places_of(line->is, shared_.verbosity(line->process)).errors)
        write_once(fd_.get(), spool::for_file(*line, shared_.time_style()), progress(), shared_.staging());
    return true;
}

// False: nobody listens there.
bool SystemLog::send(const spool::Record& record, bool with_fields, const std::string& datagram) {
    const int failure =
        shared_.ask(which_, control::header_of(control::SystemLog{record.is.number, with_fields}), datagram).error;
    const bool absent = failure == ENOENT || failure == ECONNREFUSED || failure == EACCES;
    if (failure != 0 && !absent) lose(1);
    return !absent;
}

bool SystemLog::take(const spool::Record& record) {
    const auto line = as_line(record);
    if (!line) return true;
    const config::Verbosity verbosity = shared_.verbosity(line->process);
    const bool is_daemon = record.is.errors_are_journal || record.is.to != spool::To::terminal;
    if (record.is.kind == spool::Kind::audit && is_daemon && send(record, true, with_fields(record, verbosity.facility)))
        return true;
    if (!spool::places_of(line->is, verbosity).system_log) return true;
    if (line->is.level == log::Level::error)
        shared_.ask(which_, control::header_of(control::SystemLog{.record = record.is.number, .copy = 1}),
                    spool::for_system_log(*line, verbosity.facility, getppid(), true));
    send(record, false, spool::for_system_log(*line, verbosity.facility, getppid()));
    return true;
}

bool LogFiles::prepare() {
    if (const std::uint64_t now = shared_.configurations(); std::exchange(configuration_, now) != now) {
        std::map<std::string, File> before = std::exchange(files_, {});
        for (const char* program :
             {"motet", "motet-membership", "motet-cpg", "motet-confdb", "motet-quorum", "motet-sam", "motet-admin"}) {
            const config::Verbosity verbosity = shared_.verbosity(program);
            if (verbosity.file.empty() || files_.contains(verbosity.file)) continue;
            (files_[verbosity.file] = std::move(before[verbosity.file])).subsystem = verbosity.file_of;
        }
    }
    for (auto& [path, file] : files_) {
        if (file.fd && is_deleted(file.fd.get())) file = {.subsystem = file.subsystem, .fd = {}};
        if (file.fd || loop::monotonic_now() < file.due) continue;
        Shared::Answer opened = open(control::OpenFile::File::log, file.subsystem);
        file.fd = std::move(opened.file);
        file.due = loop::monotonic_now() + kRetry;
        if (std::exchange(file.unopened, !file.fd) == !file.fd) continue;
        if (file.fd)
            MOTET_LOG(notice, "logging.logfile: %s is open now", path.c_str());
        else if (opened.error == ELOOP)
            MOTET_LOG(warning,
                      "logging.logfile: %s is not opened: it leads through a link that another user could have placed, or "
                      "through too many links. Remove the link, or name its target in the configuration",
                      path.c_str());
        else
            MOTET_LOG(warning,
                      "logging.logfile: %s cannot be opened: %s. Make its directory or correct its permissions; the file "
                      "is tried again every %lld s. Under systemd, a place outside /var/log, also behind a link, needs "
                      "ReadWritePaths= and a restart, and /home and /root are hidden",
                      path.c_str(), std::strerror(opened.error), static_cast<long long>(kRetry.ms() / 1000));
    }
    return true;
}

bool LogFiles::take(const spool::Record& record) {
    if (record.is.kind == spool::Kind::reopen)
        for (auto& [path, file] : files_) file = {.subsystem = file.subsystem, .fd = {}};
    const auto line = as_line(record);
    if (!line) return true;
    const config::Verbosity verbosity = shared_.verbosity(line->process);
    if (!spool::places_of(line->is, verbosity).file) return true;
    prepare();  // the configuration may just have changed
    const auto file = files_.find(verbosity.file);
    if (file == files_.end() || !file->second.fd) return true;
    const int failure = write_once(file->second.fd.get(), spool::for_file(*line, shared_.time_style()), progress());
    if (!std::exchange(file->second.unwritable, failure != 0) && failure != 0)
        MOTET_LOG(warning, "logging.logfile: %s cannot be written: %s. Lines are lost until the file can be written again",
                  file->first.c_str(), std::strerror(failure));
    return true;
}

}  // namespace motet::admin
