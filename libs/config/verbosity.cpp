#include "libs/config/verbosity.h"

#include <syslog.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace motet::config {
namespace {

constexpr std::pair<std::string_view, std::string_view> kSpokenBy[] = {{"MAIN", "motet"},
                                                                       {"SERV", "motet"},
                                                                       {"QB", "motet"},
                                                                       {"LOG", "motet"},
                                                                       {"TOTEM", "motet-membership"},
                                                                       {"KNET", "motet-membership"},
                                                                       {"SYNC", "motet-membership"},
                                                                       {"CPG", "motet-cpg"},
                                                                       {"CFG", "motet-confdb"},
                                                                       {"CMAP", "motet-confdb"},
                                                                       {"ICMAP", "motet-confdb"},
                                                                       {"QUORUM", "motet-quorum"},
                                                                       {"VOTEQ", "motet-quorum"},
                                                                       {"YKD", "motet-quorum"},
                                                                       {"MON", "motet-sam"},
                                                                       {"WD", "motet-sam"},
                                                                       {"SAM", "motet-sam"}};

log::Level level_by(std::string_view debug, log::Level otherwise) {
    return debug == "on" || debug == "trace" ? log::Level::debug : otherwise;
}

template <typename T>
void raise(std::optional<T>& most, T value) {
    most = most ? std::max(*most, value) : value;
}

int facility_of(const std::string& word) {
    constexpr std::pair<std::string_view, int> kFacilities[] = {
        {"auth", LOG_AUTH},     {"authpriv", LOG_AUTHPRIV}, {"cron", LOG_CRON},     {"ftp", LOG_FTP},
        {"lpr", LOG_LPR},       {"mail", LOG_MAIL},         {"news", LOG_NEWS},     {"syslog", LOG_SYSLOG},
        {"user", LOG_USER},     {"uucp", LOG_UUCP},         {"local0", LOG_LOCAL0}, {"local1", LOG_LOCAL1},
        {"local2", LOG_LOCAL2}, {"local3", LOG_LOCAL3},     {"local4", LOG_LOCAL4}, {"local5", LOG_LOCAL5},
        {"local6", LOG_LOCAL6}, {"local7", LOG_LOCAL7}};
    for (const auto& [name, number] : kFacilities)
        if (name == word) return number;
    return LOG_DAEMON;  // also for kern, which no process may use
}

}  // namespace

int priority_of(std::string_view word) {
    constexpr std::string_view kNames[] = {"emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"};
    const auto at = std::find(std::begin(kNames), std::end(kNames), word);
    return at == std::end(kNames) ? 7 : static_cast<int>(at - std::begin(kNames));
}

Verbosity verbosity_of(const config::Snapshot& snapshot, std::string_view program, log::Level otherwise) {
    std::optional<log::Level> level;
    std::optional<int> file_priority, syslog_priority, facility;
    std::optional<bool> terminal, syslog, to_file;
    std::string file;
    std::string_view file_of;
    for (const auto& [subsystem, speaker] : kSpokenBy) {
        if (speaker != program) continue;
        const std::string prefix = "logging.logger_subsys." + std::string(subsystem) + ".";
        const auto flag = [&](const char* key, std::optional<bool>& most) {
            if (snapshot.get(prefix + key)) raise(most, snapshot.flag(prefix + key));
        };
        flag("to_stderr", terminal);
        flag("to_syslog", syslog);
        flag("to_logfile", to_file);
        if (const auto debug = snapshot.get(prefix + "debug")) raise(level, level_by(*debug, otherwise));
        if (const auto word = snapshot.get(prefix + "logfile_priority")) raise(file_priority, priority_of(*word));
        if (const auto word = snapshot.get(prefix + "syslog_priority")) raise(syslog_priority, priority_of(*word));
        if (const auto word = snapshot.get(prefix + "syslog_facility")) facility = facility_of(std::string(*word));
        if (const auto path = snapshot.get(prefix + "logfile"); path && file.empty())
            file = std::string(*path), file_of = subsystem;
    }
    Verbosity out;
    // Which lines there are at all is decided by the level; a priority only takes away.
    out.level = level.value_or(level_by(snapshot.value(root::kDebug), otherwise));
    out.file_priority = file_priority.value_or(priority_of(snapshot.get_or("logging.logfile_priority", "debug")));
    out.syslog_priority = syslog_priority.value_or(priority_of(snapshot.get_or("logging.syslog_priority", "debug")));
    out.terminal = terminal.value_or(snapshot.value(root::kToStderr));
    out.syslog = syslog;
    if (!out.syslog && snapshot.get("logging.to_syslog")) out.syslog = snapshot.flag("logging.to_syslog");
    out.facility = facility.value_or(facility_of(std::string(snapshot.value(root::kFacility))));
    if (to_file.value_or(snapshot.value(root::kToLogfile)))
        out.file = !file.empty() ? file : std::string(snapshot.get_or("logging.logfile", ""));
    out.file_of = file_of;
    return out;
}

}  // namespace motet::config
