#include "supervisor/logging.h"

#include <qb/qbdefs.h>
#include <qb/qblog.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "libs/base/text.h"
#include "supervisor/events.h"
#include "supervisor/log_files.h"
#include "supervisor/subsystems.h"
#include "supervisor/take_over.h"
#include "supervisor/writer.h"

namespace motet::supervisor::logging {
namespace {

constexpr Duration kEndMax = seconds(2);      // for the last lines
constexpr int kFlightDataSize = 512 * 1024;   // bytes
constexpr std::size_t kRecordMax = 480;       // bytes of a line in the flight recorder, whose reader knows no longer ones
constexpr std::size_t kProcessesMax = 64;     // further ones share the last tag

// A tag of libqb's is an index in this list.
struct Process {
    std::string name;
    Verbosity verbosity;
};
std::deque<Process> g_processes;
config::Snapshot g_configuration;      // its section logging
log::Level g_otherwise = log::Level::info;
bool g_configured = false;

To g_to = To::terminal;
bool g_initialised = false, g_journal = false;
bool g_in_journal = false;             // the line in hand is there already
// Targets of libqb's, which only puts lines into their form. Who writes them is a matter of writers().
int g_errors = -1;
std::map<std::string, int> g_files;    // by path
std::map<int, int> g_facilities;       // of the system log
const auto g_open_files = std::make_shared<LogFiles>();
std::uint64_t g_turn = 0;              // of g_open_files
std::set<std::string> g_missing;       // paths that cannot be opened

std::uint32_t bit(int target) { return target < 0 ? 0 : 1u << static_cast<unsigned>(target); }

// systemd names device and inode of the journal's stream; it may have been redirected since.
bool errors_go_to_journal() {
    const char* const given = std::getenv("JOURNAL_STREAM");
    unsigned long long device = 0, inode = 0;
    struct stat st {};
    return given != nullptr && std::sscanf(given, "%llu:%llu", &device, &inode) == 2 && fstat(STDERR_FILENO, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

int syslog_target(int facility) {
    const auto known = g_facilities.find(facility);
    return known == g_facilities.end() ? -1 : known->second;
}

std::uint32_t targets_of(const Verbosity& v, int priority) {
    if (priority > static_cast<int>(v.level)) return 0;
    std::uint32_t out = 0;
    // In the foreground standard error is the log; the system log comes in addition only where the file says so.
    const bool to_syslog = v.syslog.value_or(g_to != To::terminal || g_journal);
    if (to_syslog && priority <= v.syslog_priority) out |= bit(syslog_target(v.facility));
    const bool complaint = g_to == To::log_and_complaints && priority <= LOG_WARNING;
    if ((g_to == To::terminal && v.terminal) || complaint) {
        if (!g_journal) out |= bit(g_errors);
        else if (!to_syslog) out |= bit(syslog_target(v.facility));
    }
    if (const auto file = g_files.find(v.file); file != g_files.end() && priority <= v.file_priority) out |= bit(file->second);
    return out;
}

// One source line of libqb's stands for each process and priority, and one more for the recorder: their number is bounded, whatever a child says.
void choose_targets(qb_log_callsite* site) {
    if (site->tags >= g_processes.size()) site->targets = 0;   // libqb's own words
    else if (site->lineno % 2 == 1) site->targets = bit(QB_LOG_BLACKBOX);
    else site->targets = targets_of(g_processes[site->tags].verbosity, site->priority);
}

const char* name_of(std::uint32_t tag) { return tag < g_processes.size() ? g_processes[tag].name.c_str() : "libqb"; }

Verbosity verbosity(const std::string& program) {
    return g_configured ? verbosity_of(g_configuration, program, g_otherwise) : Verbosity{.level = log::Level::debug};
}

std::uint32_t tag_of(std::string_view program) {
    const auto found = std::find_if(g_processes.begin(), g_processes.end(), [program](const Process& p) { return p.name == program; });
    if (found != g_processes.end()) return static_cast<std::uint32_t>(found - g_processes.begin());
    if (g_processes.size() < kProcessesMax) g_processes.push_back({std::string(program), verbosity(std::string(program))});
    return static_cast<std::uint32_t>(g_processes.size() - 1);
}

void write(std::uint32_t tag, int priority, bool to_recorder, const char* text) {
    const std::uint32_t number = 2 * (tag * 8 + static_cast<std::uint32_t>(priority)) + 2 + (to_recorder ? 1 : 0);
    if (qb_log_callsite* const site = qb_log_callsite_get(name_of(tag), "", "%s", static_cast<std::uint8_t>(priority), number, tag)) qb_log_real_(site, text);
}

// A child's text is a claim: it must not forge lines or drive a terminal.
std::string printable(std::string_view text, std::size_t most) {
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.remove_suffix(1);
    return motet::printable(text.substr(0, most));
}

void set_format(int target) {
    const std::string_view stamp = g_configuration.get_or("logging.timestamp", "hires");
    const bool in_syslog = std::any_of(g_facilities.begin(), g_facilities.end(), [target](const auto& f) { return f.second == target; });
    const std::string format = std::string(in_syslog || stamp == "off" ? "" : stamp == "on" ? "%t " : "%T ") + "%p %g: %b";
    qb_log_format_set(target, format.c_str());
    qb_log_ctl(target, QB_LOG_CONF_MAX_LINE_LEN, static_cast<std::int32_t>(kLineMax + 128));
}

void write_to_file(const std::string& path, std::string text) {
    writers().disk.add(path.size() + text.size(), [files = g_open_files, turn = g_turn, path, text = std::move(text)] { files->append(turn, path, text); });
}

void hand_to_writer(std::int32_t target, qb_log_callsite* site, timespec* stamp, const char* text) {
    char formatted[QB_LOG_ABSOLUTE_MAX_LEN];
    qb_log_target_format(target, site, stamp, text, formatted);
    std::string line(formatted);
    if (target == g_errors) {
        line += '\n';
        const std::size_t size = line.size();
        writers().errors.add(size, [line = std::move(line)] { write_whole(STDERR_FILENO, line); });
        return;
    }
    for (const auto& [facility, own] : g_facilities)
        if (own == target && !g_in_journal) return writers().system_log.add(line.size(), [priority = facility | site->priority, line] { syslog(priority, "%s", line.c_str()); });
    for (const auto& [path, own] : g_files)
        if (own == target) return write_to_file(path, line + '\n');
}

int open_target() {
    const int target = qb_log_custom_open(hand_to_writer, nullptr, nullptr, nullptr);
    if (target >= 0) qb_log_ctl(target, QB_LOG_CONF_ENABLED, QB_TRUE);
    return target;
}

// Targets for these keys and no others.
template <class Key> void choose(std::map<Key, int>& targets, const std::set<Key>& wanted) {
    std::erase_if(targets, [&wanted](const auto& one) {
        if (wanted.contains(one.first)) return false;
        qb_log_custom_close(one.second);
        return true;
    });
    for (const Key& key : wanted)
        if (!targets.contains(key))
            if (const int target = open_target(); target >= 0) targets[key] = target;
}

void look_after_files() {
    for (const LogFiles::Note& note : g_open_files->notes()) {
        if (note.failure == 0) {
            g_missing.erase(note.path);
            MOTET_LOG(notice, "logging.logfile: %s is open now", note.path.c_str());
        } else {
            g_missing.insert(note.path);
            MOTET_LOG(warning, "logging.logfile: %s cannot be opened: %s. Make its directory or correct its permissions; it is tried again every %lld s", note.path.c_str(),
                      std::strerror(note.failure), static_cast<long long>(LogFiles::kRetry.ms() / 1000));
        }
    }
}

void open_files_anew() {
    ++g_turn;
    g_missing.clear();
    if (g_files.empty()) write_to_file({}, {});
    for (const auto& [path, target] : g_files) write_to_file(path, {});
    look_after_files();
}

void choose_places() {
    std::set<int> facilities = {verbosity("*").facility};
    std::set<std::string> files;
    for (const Process& process : g_processes) {
        facilities.insert(process.verbosity.facility);
        if (!process.verbosity.file.empty()) files.insert(process.verbosity.file);
    }
    choose(g_facilities, facilities);
    const bool others = !std::equal(files.begin(), files.end(), g_files.begin(), g_files.end(), [](const std::string& path, const auto& file) { return path == file.first; });
    choose(g_files, files);
    set_format(g_errors);
    for (const auto& [facility, target] : g_facilities) set_format(target);
    for (const auto& [path, target] : g_files) set_format(target);
    if (others) open_files_anew();
}

void tell_of_loss(Writer& writer, const char* place) {
    if (const std::uint64_t lost = writer.lost(); lost > 0)
        MOTET_LOG(warning, "%llu lines were lost: %s took none, and more than %zu KiB waited", static_cast<unsigned long long>(lost), place, Writer::kWaitingMax / 1024);
}

}  // namespace

void open(To to) {
    g_to = to;
    g_journal = errors_go_to_journal();
    if (!std::exchange(g_initialised, true)) {
        qb_log_init("motet", LOG_DAEMON, LOG_DEBUG);
        qb_log_tags_stringify_fn_set(name_of);
        qb_log_filter_fn_set(choose_targets);
        for (const int target : {int{QB_LOG_SYSLOG}, int{QB_LOG_STDERR}}) qb_log_ctl(target, QB_LOG_CONF_ENABLED, QB_FALSE);
        openlog("motet", LOG_PID, LOG_DAEMON);
        g_errors = open_target();
        choose(g_facilities, {Verbosity().facility});
        set_format(g_errors);
        for (const auto& [facility, target] : g_facilities) set_format(target);
    }
    log::set_sink([](log::Level level, std::string_view text, const EventFields&) { line(level, "motet", text); });
}

void line(log::Level level, std::string_view process, std::string_view text) {
    const std::uint32_t tag = tag_of(process);
    const std::string whole = printable(text, kLineMax);
    write(tag, static_cast<int>(level), false, whole.c_str());
    record(level, process, text);
    if (static_cast<int>(level) <= static_cast<int>(g_processes[tag].verbosity.level)) events::note_line(level, process, text);
}

void line_with_fields(log::Level level, std::string_view text, std::initializer_list<std::pair<std::string_view, std::string>> fields) {
    static constexpr sockaddr_un kJournal{AF_UNIX, "/run/systemd/journal/socket"};
    g_in_journal = (g_journal || g_to != To::terminal) && access(kJournal.sun_path, W_OK) == 0;
    if (g_in_journal) {
        std::string entry = "MESSAGE=" + std::string(text) + "\nPRIORITY=" + std::to_string(static_cast<int>(level)) + "\nSYSLOG_IDENTIFIER=motet\nSYSLOG_FACILITY=" +
                            std::to_string(LOG_FAC(verbosity("motet").facility)) + "\n";
        for (const auto& [field, value] : fields) entry += std::string(field) + "=" + value + "\n";
        writers().system_log.add(entry.size(), [entry] {
            const UniqueFd journal(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
            (void)!sendto(journal.get(), entry.data(), entry.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&kJournal), sizeof kJournal);
        });
    }
    const events::Quiet quiet;
    line(level, "motet", text);
    g_in_journal = false;
}

void record(log::Level level, std::string_view process, std::string_view text) { write(tag_of(process), static_cast<int>(level), true, printable(text, kRecordMax).c_str()); }

void configure(const config::Snapshot& snapshot, log::Level otherwise) {
    g_configuration = snapshot;
    g_otherwise = otherwise;
    g_configured = true;
    for (const std::string_view program : {"motet", "motet-membership", "motet-cpg", "motet-confdb", "motet-quorum", "motet-sam"}) (void)tag_of(program);
    for (Process& process : g_processes) process.verbosity = verbosity(process.name);
    const unsigned places = (snapshot.flag("logging.fileline", false) ? unsigned{log::kFileAndLine} : 0u) |
                            (snapshot.flag("logging.function_name", false) ? unsigned{log::kFunction} : 0u);
    log::set_level(level_of("motet"));
    log::show_places(places);
    setenv(log::kShownEnvironment, std::to_string(places).c_str(), 1);   // for children that start from now on
    choose_places();
    const bool recorder = snapshot.flag("logging.blackbox", true);
    if (recorder == (qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_STATE_GET, 0) == QB_LOG_STATE_ENABLED)) return;
    qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_SIZE, kFlightDataSize);
    if (const int done = qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_ENABLED, recorder ? QB_TRUE : QB_FALSE); done != 0)
        MOTET_LOG(warning, "logging.blackbox: there is no flight recorder: %s. Is /dev/shm full?", std::strerror(-done));
    // libqb removes its files at an orderly end; without their names nothing can be left behind.
    for (const char* const part : {"header", "data"}) unlink(("/dev/shm/qb-motet-" + std::to_string(getpid()) + "-blackbox-" + part).c_str());
}

log::Level level_of(std::string_view program) { return g_processes[tag_of(program)].verbosity.level; }

void on_time() {
    for (const std::string& path : g_missing) write_to_file(path, {});
    look_after_files();
    for (const std::string& text : writers().complaints()) MOTET_LOG(error, "%s", text.c_str());
    tell_of_loss(writers().errors, "standard error");
    tell_of_loss(writers().system_log, "the system log");
    tell_of_loss(writers().disk, "the disk of the log files or of the state directory");
}

void reopen() { open_files_anew(); }

void transfer(TakeOver& t) {
    To to = g_to;
    std::deque<std::string> lines;   // that the supervisors of format 4 kept
    t(to, lines);
    if (t.reading() && to != g_to) open(to);
}

void close() {
    if (writers().finish(kEndMax)) {
        on_time();   // what there is to say of the places themselves
        (void)writers().finish(kEndMax);
    }
    log::set_sink({});
    if (std::exchange(g_initialised, false)) qb_log_fini();
}

}  // namespace motet::supervisor::logging
