#include "supervisor/log/logging.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>

#include "libs/base/links.h"
#include "libs/spool/lines.h"

namespace motet::supervisor::logging {
namespace {

constexpr std::uint64_t kFlightData = std::uint64_t{512} << 10;  // bytes of the spool that stay when they are written
constexpr sockaddr_un kSystemLog{AF_UNIX, "/dev/log"}, kJournal{AF_UNIX, "/run/systemd/journal/socket"};

struct Log : Kept {
    bool errors_are_journal = false, direct = true;
    int quiet = 0;
    config::Snapshot configuration;
    log::Level otherwise = log::Level::info;
    std::optional<spool::Spool> spool;
};

Log& the_log() {
    static Log one;
    return one;
}

// systemd names device and inode of the journal's stream; it may have been redirected since.
bool errors_go_to_journal() {
    const char* const given = std::getenv("JOURNAL_STREAM");
    struct stat st{};
    return given != nullptr && fstat(STDERR_FILENO, &st) == 0 &&
           given == std::to_string(st.st_dev) + ":" + std::to_string(st.st_ino);
}

// A system log that listens on a stream takes a zero for the end of a line.
int send_to(const sockaddr_un& address, std::string_view datagram) {
    for (const int type : {SOCK_DGRAM, SOCK_STREAM}) {
        const UniqueFd line(socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
        const std::string bytes = std::string(datagram) + std::string(type == SOCK_STREAM ? 1 : 0, '\0');
        if (line && connect(line.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
            send(line.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0)
            return 0;
        if (errno != EPROTOTYPE) break;
    }
    return errno;
}

void print(const spool::Record& line, bool to_errors, bool to_system_log) {
    config::Verbosity all = config::verbosity_of(the_log().configuration, line.process, the_log().otherwise);
    all.level = log::Level::debug;
    all.terminal = true;
    const spool::Places places = spool::places_of(line.is, all);
    if (pollfd room{STDERR_FILENO, POLLOUT, 0}; to_errors && places.errors && poll(&room, 1, 0) == 1) {
        const std::string text = spool::for_file(line, "hires");
        (void)!write(STDERR_FILENO, text.data(), text.size());
    }
    if (!to_system_log || !places.system_log) return;
    if (line.is.level == log::Level::error) send_to(kSystemLog, spool::for_system_log(line, all.facility, getpid(), true));
    send_to(kSystemLog, spool::for_system_log(line, all.facility, getpid()));
}

std::uint64_t position_of(spool::Destination destination) {
    std::uint64_t position = 0;
    const std::size_t at =
        static_cast<std::size_t>(destination) * sizeof(spool::Progress) + offsetof(spool::Progress, position);
    (void)!pread(the_log().progress.read_only.get(), &position, sizeof position, static_cast<off_t>(at));
    return position;
}

// The position is motet-admin's word and may lie inside a record, so it is only compared with where records begin.
std::optional<spool::Spool::Read> first_unwritten(spool::Destination destination) {
    const std::uint64_t position = position_of(destination);
    auto at = the_log().spool->read(0);
    while (at && at->position < position) at = the_log().spool->read(at->next);
    return at;
}

std::uint64_t written_up_to() {
    std::uint64_t least = the_log().spool->head();
    for (std::size_t i = 0; i < spool::kDestinations; ++i)
        least = std::min(least, position_of(static_cast<spool::Destination>(i)));
    return least;
}

}  // namespace

void open(To to) {
    const bool leaves_terminal = the_log().to == To::log_and_complaints && to == To::log;
    the_log().to = to;
    the_log().errors_are_journal = errors_go_to_journal();
    log::set_sink([](log::Level level, std::string_view text, const EventFields&) { line(level, "motet", text); });
    if (leaves_terminal) line(log::Level::debug, "motet", "in the background now");  // so motet-admin lets go of it too
}

Status open_spool() {
    Log& log = the_log();
    if (Status made = log.records.create(spool::kSpoolSize); !made) return made;
    if (Status made = log.progress.create(spool::kProgressSize); !made) return made;
    Result<spool::Spool> mapped = spool::Spool::map(log.records.writable.get(), true);
    if (!mapped) return mapped.error();
    log.spool = std::move(*mapped);
    return Done{};
}

void print_directly(bool on) { the_log().direct = on; }

void configure(const config::Snapshot& snapshot, log::Level otherwise) {
    the_log().configuration = snapshot;
    the_log().otherwise = otherwise;
    const unsigned places = (snapshot.value(config::root::kFileline) ? unsigned{log::kFileAndLine} : 0U) |
                            (snapshot.value(config::root::kFunctionName) ? unsigned{log::kFunction} : 0U);
    log::set_level(level_of("motet"));
    log::show_places(places);
    setenv(log::kShownEnvironment, std::to_string(places).c_str(), 1);  // for children that start from now on
}

log::Level level_of(std::string_view program) {
    return config::verbosity_of(the_log().configuration, program, the_log().otherwise).level;
}

void line(log::Level level, std::string_view program, std::string_view text) {
    note({.is = {.level = level, .has_event = the_log().quiet > 0},
          .process = std::string(program),
          .text = std::string(text.substr(0, spool::kLineMax))});
}

void note(spool::Record record) {
    Log& log = the_log();
    record.is.time_ns = std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
    record.is.to = log.to;
    record.is.errors_are_journal = log.errors_are_journal;
    if (log.direct && record.is.kind == spool::Kind::line) {
        print(record, true, true);
        record.is.shown = true;
    }
    if (log.spool) log.spool->append(std::move(record));
}

Quiet::Quiet() { ++the_log().quiet; }
Quiet::~Quiet() { --the_log().quiet; }

int spool_fd() { return the_log().records.read_only.get(); }
int progress_fd() { return the_log().progress.writable.get(); }

int relay(const control::SystemLog& what, ByteView datagram) {
    if (what.record < the_log().relayed) return 0;  // for the predecessor of this motet-admin
    const int failure = send_to(what.with_fields != 0 ? kJournal : kSystemLog, as_text(datagram));
    if (failure == 0 && what.copy == 0) the_log().relayed = std::min(what.record, the_log().spool->records()) + 1;
    return failure;
}

void trim() {
    const std::uint64_t head = the_log().spool->head();
    the_log().spool->discard(std::min(written_up_to(), head - std::min(head, kFlightData)));
}

bool all_written() { return written_up_to() == the_log().spool->head(); }

std::size_t unwritten_audit_entries() {
    std::size_t count = 0;
    for (auto at = first_unwritten(spool::Destination::audit); at; at = the_log().spool->read(at->next))
        count += at->record.is.kind == spool::Kind::audit ? 1 : 0;
    return count;
}

void print_the_rest() {
    if (!the_log().spool) return;
    for (const auto destination : {spool::Destination::errors, spool::Destination::system_log})
        for (auto at = first_unwritten(destination); at; at = the_log().spool->read(at->next))
            if (at->record.is.kind == spool::Kind::line)
                print(at->record, destination == spool::Destination::errors, destination != spool::Destination::errors);
    print_directly(true);
}

void write_log_file() {
    const config::Verbosity verbosity = config::verbosity_of(the_log().configuration, "motet", the_log().otherwise);
    const UniqueFd file(::open(behind_trusted_links(verbosity.file).c_str(), kLogFileFlags, 0640));
    for (auto at = the_log().spool->read(0); at && file; at = the_log().spool->read(at->next)) {
        if (at->record.is.kind != spool::Kind::line || !spool::places_of(at->record.is, verbosity).file) continue;
        const std::string text = spool::for_file(at->record, the_log().configuration.value(config::root::kTimestamp));
        (void)!write(file.get(), text.data(), text.size());
    }
}

Status Shared::create(std::uint64_t size) {
    const Result<ring::SegmentFds> made = writable ? ring::SegmentFds{} : ring::create_memory(size);
    if (!made) return made.error();
    if (!writable) *this = {UniqueFd(made->writable), UniqueFd(made->read_only)};
    return Done{};
}

Kept& kept() { return the_log(); }

}  // namespace motet::supervisor::logging
