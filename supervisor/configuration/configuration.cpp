#include "supervisor/configuration/configuration.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "libs/base/archive.h"
#include "libs/base/log.h"
#include "libs/base/text.h"
#include "libs/loop/loop.h"
#include "libs/ring/segment.h"

namespace motet::supervisor {
namespace {

constexpr std::size_t kTextMax = std::size_t{64} * 1024;  // of what motet-config says; the rest is dropped
constexpr int kTooEarly = 4;                              // its exit status
constexpr int kSeals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL;

constexpr std::string_view kInlineKey = "totem.key";

// Silence is counted from the last status page, and the quorum worker is to notice the end of its leases first.
constexpr Duration kBeyondPatience = seconds(2);

}  // namespace

UniqueFd memory_with(ByteView bytes) {
    UniqueFd memory(ring::memory_file("motet-config", MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (!memory || fchmod(memory.get(), 0600) != 0 ||
        pwrite(memory.get(), bytes.data(), bytes.size(), 0) != static_cast<ssize_t>(bytes.size()))
        return {};
    return memory;
}

Result<Bytes> bytes_in(const UniqueFd& file, std::size_t most) {
    struct stat st{};
    if (fstat(file.get(), &st) != 0 || st.st_size <= 0 || static_cast<std::uint64_t>(st.st_size) > most)
        return error("a file in memory has an impossible size");
    Bytes bytes(static_cast<std::size_t>(st.st_size));
    if (pread(file.get(), bytes.data(), bytes.size(), 0) != st.st_size) return error("a file in memory cannot be read");
    return bytes;
}

Result<config::Snapshot> snapshot_in(const UniqueFd& file) {
    const Result<Bytes> bytes = bytes_in(file, config::kSnapshotMax);
    return bytes ? config::Snapshot::decode(*bytes) : bytes.error();
}

Result<ConfigurationRun> ConfigurationRun::begin(const Programs& programs, const std::string& file, const std::string& node,
                                                 Instant now, ByteView running, const char* mode, ByteView changes,
                                                 int nice) {
    ConfigurationRun run;
    run.file_ = file;
    run.deadline_ = now + kLimit;
    run.snapshot_ = memory_with(running);
    run.report_ = memory_with(changes);
    if (!run.snapshot_ || !run.report_) return error("configuration: no memory for a snapshot: %s", std::strerror(errno));
    std::vector<std::string> arguments = {"--config", file, "--snapshot-fd", "3", "--report-fd", "4"};
    if (mode != nullptr) arguments.emplace_back(mode);
    if (!node.empty()) arguments.insert(arguments.end(), {"--node", node});
    Result<Process> process = spawn({.program = programs["motet-config"],
                                     .arguments = arguments,
                                     .descriptor = run.snapshot_.get(),
                                     .second = run.report_.get(),
                                     .nice = nice});
    if (!process) return process.error();
    run.process_ = std::move(*process);
    return run;
}

void ConfigurationRun::read_errors() {
    char bytes[4096];
    for (;;) {
        const ssize_t size = read(errors_fd(), bytes, sizeof bytes);
        if (size <= 0) return;
        text_.append(bytes, std::min(static_cast<std::size_t>(size), kTextMax - std::min(kTextMax, text_.size())));
    }
}

void ConfigurationRun::give_up() {
    if (late_) return;
    late_ = true;
    deadline_ = kNever;
    send_signal(process_, SIGKILL);
}

std::optional<Reading> ConfigurationRun::look() {
    const Ended ended = reap(process_);
    if (!ended.ended) return std::nullopt;
    read_errors();
    const Result<Bytes> reported = bytes_in(report_, config::kSnapshotMax);
    config::Report report;
    const bool has_report = reported && load(*reported, report);
    Reading out{.errors = words_of(text_, '\n'), .warnings = has_report ? report.warnings : std::vector<std::string>()};
    // Late, the machine may be busy with its boot: nothing is known to be wrong with the file.
    out.early = late_ || (!ended.signalled && ended.code == kTooEarly);
    if (late_) {
        out.errors.push_back(file_ + ": not read within 60 s. Is it on a file system that does not answer?");
    } else if (ended.signalled || ended.code != 0) {
        if (out.errors.empty() || ended.signalled) out.errors.push_back(file_ + ": motet-config failed: " + ended.text);
    } else {
        Result<config::Snapshot> snapshot = has_report ? snapshot_in(snapshot_) : error("motet-config has left no report");
        Result<Configuration> made = snapshot ? Configuration::of(std::move(*snapshot)) : snapshot.error();
        if (const Status without_key = made ? made->take_key_out() : made.error(); !without_key) {
            out.errors.push_back(without_key.error().text);
            return out;
        }
        made->report = std::move(report);
        out.configuration = std::move(*made);
    }
    return out;
}

void Reading::log_problems() const {
    for (const std::string& line : warnings) MOTET_LOG(warning, "%s", line.c_str());
    for (const std::string& line : errors) MOTET_LOG(error, "%s", line.c_str());
}

Duration Configuration::patience() const { return report.patience + kBeyondPatience; }

Result<Configuration> Configuration::of(config::Snapshot snapshot) {
    const UniqueFd memory = memory_with(snapshot.encode());
    if (!memory || fcntl(memory.get(), F_ADD_SEALS, kSeals) != 0)
        return error("configuration: a snapshot cannot be made: %s", std::strerror(errno));
    Configuration out;
    out.file = UniqueFd(open(("/proc/self/fd/" + std::to_string(memory.get())).c_str(), O_RDONLY | O_CLOEXEC));
    if (!out.file)
        return error("configuration: opening the snapshot read-only: %s. Is /proc mounted?", std::strerror(errno));
    out.snapshot = std::move(snapshot);
    return out;
}

bool Configuration::on_loaded() {
    Result<config::Snapshot> read = snapshot_in(file);
    if (read) snapshot = std::move(*read);
    return static_cast<bool>(read);
}

Status Configuration::take_key_out() {
    const auto found = snapshot.get(kInlineKey);
    if (!found) return Done{};
    key = *found;
    snapshot.erase(kInlineKey);
    Result<Configuration> without = of(snapshot);
    if (!without) return without.error();
    file = std::move(without->file);
    return Done{};
}

Reading read_configuration(const Programs& programs, const std::string& file, const std::string& node) {
    auto poller = loop::Poller::create();
    auto run = poller ? ConfigurationRun::begin(programs, file, node, loop::monotonic_now()) : poller.error();
    if (!run) return {.errors = {run.error().text}};
    // A pipe that has hung up stays ready, and so does a dead child that a debugger holds.
    for (const int fd : {run->pidfd(), run->errors_fd()}) (void)!poller->add(fd, 0, {.edges = true});
    for (;;) {
        poller->wait(loop::monotonic_now() + milliseconds(100));
        run->read_errors();
        if (loop::monotonic_now() >= run->deadline()) run->give_up();
        if (std::optional<Reading> reading = run->look()) return std::move(*reading);
    }
}

}  // namespace motet::supervisor
