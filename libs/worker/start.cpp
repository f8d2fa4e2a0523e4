// Everything here happens once per process, before the first round.
#include "libs/worker/start.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "libs/metrics/recorder.h"

namespace motet::worker {
namespace {

constexpr int kExitBroken = 1;
constexpr std::size_t kStartFds = 5, kStartFdsWithState = 7;

Status map_status(int fd, Started& started) {
    struct stat st {};
    if (fstat(fd, &st) != 0 || st.st_size < static_cast<off_t>(metrics::kPageSize))
        return error("status page: impossible size");
    started.status_size = static_cast<std::size_t>(st.st_size);
    started.status = mmap(nullptr, started.status_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (started.status == MAP_FAILED) return error("status page: mapping: %s", std::strerror(errno));
    metrics::record_into(metrics::recorder_area(started.status));
    metrics::record("started");
    return Done{};
}

Status map_all(const std::vector<int>& fds, Started& started) {
    auto config = read_config(fds[0]);
    if (!config) return config.error();
    started.settings.config = std::move(*config);
    if (Status mapped = map_status(fds[1], started); !mapped) return mapped;
    // Both rings are touched all the time: no page fault on the way of a message.
    auto submit = ring::Segment::map(fds[3], true);
    if (!submit) return error("submit ring: %s", submit.error().text.c_str());
    auto delivery = ring::Segment::map(fds[4], false);
    if (!delivery) return error("delivery ring: %s", delivery.error().text.c_str());
    started.submit = std::move(*submit);
    started.delivery = std::move(*delivery);
    if (started.submit.second_capacity() == 0 || started.delivery.second() == nullptr) return error("the link has no ring for synchronisation");
    if (fds.size() == kStartFds) return Done{};
    // Without address space or memory for it the state is as good as before: the next process may have more luck.
    auto state = ring::Memory::map(fds[5], ring::kStateSize, true);
    if (!state) return error("state segment: %s", state.error().text.c_str());
    auto journal = Journal::open(std::move(*state));
    if (!journal) fatal(journal.error().text, true);
    auto overflow = ipc::Overflow::map(fds[6]);
    if (!overflow) return error("overflow: %s", overflow.error().text.c_str());
    started.journal = std::move(*journal);
    started.overflow = std::move(*overflow);
    return Done{};
}

}  // namespace

Result<config::Snapshot> read_config(int fd) {
    struct stat st {};
    if (fstat(fd, &st) != 0 || st.st_size <= 0 || static_cast<std::uint64_t>(st.st_size) > config::kSnapshotMax)
        return error("configuration snapshot: impossible size");
    const auto size = static_cast<std::size_t>(st.st_size);
    void* at = mmap(nullptr, size, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED) return error("configuration snapshot: mapping: %s", std::strerror(errno));
    auto result = config::Snapshot::decode({static_cast<const std::uint8_t*>(at), size});
    munmap(at, size);
    return result;
}

static bool g_log_muted = false;
void mute_log(bool muted) { g_log_muted = muted; }

void log_to_supervisor() {
    log::set_sink([](log::Level level, std::string_view line, const EventFields& fields) {
        metrics::record_text(line);
        if (!g_log_muted) control::send_line(control::Type::log, static_cast<int>(level), line, fields);
    });
}

void fatal(const std::string& why, bool state_lost) {
    metrics::record_text(why);
    const control::Header header = control::header_of(control::Fatal{.state_lost = state_lost});
    control::send(control::kChildFd, header, as_bytes(std::string_view(why).substr(0, control::kLineMax)));
    std::_Exit(kExitBroken);
}

Result<Started> take_start(control::Message& message) {
    if (message.fds.size() != kStartFds && message.fds.size() != kStartFdsWithState)
        return error("START came with %zu descriptors, not %zu", message.fds.size(), kStartFdsWithState);
    Started started;
    const auto start = message.as<control::Start>();
    started.settings.incarnation = start.incarnation;
    started.settings.self = static_cast<NodeId>(start.node);
    started.settings.services = start.services;
    const Status mapped = map_all(message.fds, started);
    started.link = message.fds[2];
    for (std::size_t i = 0; i < message.fds.size(); ++i)
        if (i != 2) close(message.fds[i]);
    message.fds.clear();
    if (!mapped) return mapped.error();
    return started;
}

}  // namespace motet::worker
