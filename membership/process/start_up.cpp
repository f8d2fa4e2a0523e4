// What the membership process opens before its loop, and the rights that it gives up then.
#include <poll.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include <csignal>
#include <cstring>
#include "libs/base/log.h"
#include "libs/config/host.h"
#include "libs/config/keys.h"
#include "libs/config/services.h"
#include "libs/metrics/recorder.h"
#include "libs/sandbox/sandbox.h"
#include "membership/process/process.h"
#include "membership/process/slow_start.h"
#include "membership/transport/key.h"

namespace motet {
namespace {

constexpr int kStartTimeoutMs = 30'000;

}  // namespace

Result<config::Snapshot> read_snapshot(int fd) {
    struct stat info{};
    if (fstat(fd, &info) != 0 || info.st_size <= 0 || static_cast<std::size_t>(info.st_size) > config::kSnapshotMax)
        return error("the configuration snapshot has an impossible size");
    Bytes bytes(static_cast<std::size_t>(info.st_size));
    if (pread(fd, bytes.data(), bytes.size(), 0) != info.st_size) return error("the configuration snapshot cannot be read");
    return config::Snapshot::decode(bytes);
}

Process::Ended Process::wait_for_start() {
    // While there is one thread and nothing was read: of its namespaces only the root waits, for what is still to be
    // opened.
    const Result<std::string> room = options_.protect ? sandbox::enter_room(sandbox::Entering::rest) : std::string();
    if (!room) return {sandbox::kExitCode, room.error().text};
    if (!room->empty()) unenforced_.push_back("membership: " + *room);
    if (!control::send(control::kChildFd, control::header_of(control::Hello::own())))
        return {3, "no supervisor on descriptor 3: motet-membership is started by motet"};
    for (int waited_ms = 0; waited_ms < kStartTimeoutMs;) {
        pollfd p{control::kChildFd, POLLIN, 0};
        if (::poll(&p, 1, 1000) == 0) waited_ms += 1000;
        control::Message message;
        switch (control::receive(control::kChildFd, true, message)) {
            case control::Received::closed: return {3, "the supervisor is gone"};
            case control::Received::malformed: return {3, "the supervisor sent a malformed message"};
            case control::Received::nothing: continue;
            case control::Received::message: break;
        }
        if (message.type() == control::Type::stop) return {0, "stopped before the start"};
        if (message.type() == control::Type::start) return start(message);
        if (message.type() == control::Type::key) {
            take_key(message);
            continue;
        }
        for (const int fd : message.fds) ::close(fd);
    }
    return {3, "the supervisor sent no start message within 30 s"};
}

Process::Ended Process::start(control::Message& message) {
    if (message.fds.size() < 2) return {3, "the start message lacks descriptors"};
    const Result<config::Snapshot> snapshot = read_snapshot(message.fds[0]);
    ::close(message.fds[0]);
    if (!snapshot) return {1, snapshot.error().text};
    void* page = ::mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, message.fds[1], 0);
    ::close(message.fds[1]);
    if (page == MAP_FAILED) return {3, std::string("the status page cannot be mapped: ") + std::strerror(errno)};
    metrics::StatusWriter status(page, metrics::kStatusArea);
    metrics::record_into(metrics::recorder_area(page));

    Result<config::TotemSettings> settings = config::totem_settings(*snapshot, options_.node, config::this_host());
    if (!settings) return {1, settings.error().text};
    settings_ = std::move(*settings);

    std::optional<SlowStart> slow(std::in_place, status);
    Result<RingFile> file = RingFile::open(options_.state_dir, settings_.self().id,
                                           std::string(snapshot->get("system.state_dir").value_or(RingFile::kCorosyncDir)));
    if (!file) return {3, file.error().text};
    ring_file_ = std::make_unique<RingFile>(std::move(*file));
    const Duration timeout = settings_.token + settings_.consensus;
    if (const Status kept = ring_file_->open_lease(options_.state_dir, settings_.self().id, timeout); !kept)
        MOTET_LOG(error, "%s", kept.error().text.c_str());
    if (ring_file_->stored_lease() > timeout)
        MOTET_LOG(notice,
                  "%s/lease_%u: this node has granted leases of up to %lld ms, so it may wait that long for a missing node",
                  options_.state_dir.c_str(), settings_.self().id, static_cast<long long>(ring_file_->stored_lease().ms()));
    witness_.open_file(options_.state_dir, settings_.self().id);
    Result<GrantFile> grants = GrantFile::open(options_.runtime_dir, loop::monotonic_now());
    if (!grants) return {3, grants.error().text};
    if (grants->same_boot())
        control::send_line(control::Type::event, 0, "the machine has not booted since Motet last ran",
                           evidence::saw("same-boot"));
    grant_file_.emplace(std::move(*grants));
    // The kernel denies RDMA devices to a process whose rights changed since it opened them: that transport comes last.
    const bool devices = settings_.transport == config::Transport::rdma;
    if (const Status ready = devices ? prepare_devices() : open_transport(); !ready) return {3, ready.error().text};
    slow.reset();
    Result<loop::Poller> poller = loop::Poller::create();
    if (!poller) return {3, poller.error().text};
    poller_ = std::make_unique<loop::Poller>(std::move(*poller));
    (void)!poller_->add(control::kChildFd, kTagControl);

    // Without a supervisor this process ends: its closed socket brings that about, or else this alarm.
    std::signal(SIGTERM, [](int) { ::alarm(1); });
    // The last privileged acts are behind: sockets with large buffers and the state file. The network has not been read
    // yet.
    const Result<sandbox::Report> confined =
        sandbox::enter({.profile = devices ? sandbox::Profile::membership_devices : sandbox::Profile::membership,
                        .become = options_.become,
                        .death_signal = SIGTERM,
                        .protect = options_.protect,
                        .stays_in_memory = true,
                        .start_threads = [this] {
                            ring_file_->start_writer();
                            witness_.start_writer();
                            interfaces_.start_thread();
                        }});
    if (!confined) return {sandbox::kExitCode, confined.error().text};
    for (const std::string& one : confined->missing) unenforced_.push_back("membership: " + one);
    if (devices)
        if (const Status opened = open_transport(); !opened) return {3, opened.error().text};
    for (const int fd : transport_->descriptors()) (void)!poller_->add(fd, kTagTransport);
    spin_ = loop::Spin(microseconds(snapshot->value("workers.spin_us"_key)));
    node::Config config = node_config(settings_, *snapshot);
    if (::getrandom(&config.session, sizeof config.session, 0) != sizeof config.session)
        return {3, std::string("the kernel gives no random number: ") + std::strerror(errno)};
    config.session |= 1;
    config.stopped_in = ring_file_->stopped_in();
    config.witness_choice = witness_.stored_choice(settings_);
    const Duration longest = quorum::binding(std::max(timeout, ring_file_->stored_lease()));
    for (const NodeId node : config.totem.nodes)
        config.granted[node] = grant_file_->granted(node, loop::monotonic_now(), longest);
    config.rounds_from = message.as<control::Start>().incarnation
                         << 32;  // rounds of an earlier process are in the workers' rings
    if (const auto services = config::foreign_services(*snapshot))
        for (const config::ForeignService& s : *services) config.further |= service_set(s.id);
    node_ = std::make_unique<node::Node>(config, ring_file_->loaded(), *this);
    node_->on_stored_length(ring_file_->stored_lease());
    links_ = std::make_unique<WorkerLinks>(*node_, *poller_, kTagLink, outbox_, std::bind_front(&Process::carry_out, this));
    lifecycle_ = std::make_unique<node::Lifecycle>(*node_, links_->workers(), *this);
    reporting_ = std::make_unique<Reporting>(settings_, *node_, members_, *transport_, witness_, outbox_, interfaces_, page,
                                             unenforced_);
    addresses_ = std::make_unique<Addresses>(settings_, *node_, *transport_);
    limit_frames();
    witness_.configure(settings_, *poller_, kTagWitness, loop::monotonic_now());
    return {-1, {}};
}

void Process::take_key(control::Message& message) {
    if (key_ >= 0) ::close(key_);
    key_ = message.fds.empty() ? -1 : message.fds[0];
    for (std::size_t i = 1; i < message.fds.size(); ++i) ::close(message.fds[i]);
    if (const Result<transport::Key> key = transport::Key::read(key_)) witness_.take_key(key->bytes());
    derive_trial_key();
}

}  // namespace motet
