// The places of log lines: standard error, the system log, and log files.
#pragma once
#include <map>

#include "admin/destination.h"

namespace motet::admin {

class StandardError final : public Destination {
public:
    StandardError(Shared& shared, UniqueFd fd)
        : Destination(shared, spool::Destination::errors, "standard error"), fd_(std::move(fd)) {}

private:
    bool take(const spool::Record& record) override;

    UniqueFd fd_;
};

// Entries of the audit log go to the journal with their fields, whatever the configuration says.
class SystemLog final : public Destination {
public:
    explicit SystemLog(Shared& shared) : Destination(shared, spool::Destination::system_log, "the system log") {}

private:
    bool take(const spool::Record& record) override;
    bool send(const spool::Record& record, bool with_fields, const std::string& datagram);
};

// A file that cannot be opened or written loses its lines.
class LogFiles final : public Destination {
public:
    static constexpr Duration kRetry = seconds(10);

    explicit LogFiles(Shared& shared) : Destination(shared, spool::Destination::log_files, "the log file") {}

private:
    struct File {
        std::string subsystem;
        UniqueFd fd;
        bool unopened = false, unwritable = false;  // and that has been said
        Instant due{};
    };
    bool prepare() override;
    bool take(const spool::Record& record) override;

    std::map<std::string, File> files_;  // by path
    std::uint64_t configuration_ = 0;
};

}  // namespace motet::admin
