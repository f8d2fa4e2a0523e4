// What each child is given at its start, and who deals with what it says.
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "supervisor/log/logging.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

// Numbers of cfg::Operation, which the worker defines; a worker's word, so unknown ones are possible.
enum Operation : std::uint8_t { kStop = 1, kDie, kReopenLogs, kPrepare, kCommit, kDiscard };

// For links that a reload has added or moved: membership has given up the right to go beyond the kernel's limits.
void enlarge_buffers(const std::vector<int>& sockets) {
    for (const int fd : sockets)
        for (const auto& [forced, plain] : {std::pair{SO_RCVBUFFORCE, SO_RCVBUF}, std::pair{SO_SNDBUFFORCE, SO_SNDBUF}}) {
            const int wanted = plain == SO_SNDBUF ? control::kSendBuffer : control::kSocketBuffer;
            if (setsockopt(fd, SOL_SOCKET, forced, &wanted, sizeof wanted) == 0) continue;
            int doubled = 0;  // the kernel counts its own overhead too
            socklen_t size = sizeof doubled;
            if (getsockopt(fd, SOL_SOCKET, plain, &doubled, &size) != 0 || doubled / 2 >= control::kSocketBuffer) continue;
            MOTET_LOG(
                warning,
                "a link has a socket buffer of only %d KiB and may lose datagrams under load; start as root, or raise "
                "net.core.rmem_max and net.core.wmem_max to 8 MiB",
                doubled / 2 / 1024);
            return;
        }
}

}  // namespace

Status Supervisor::before_launch(std::size_t index) {
    return children_.plan()[index].listen != nullptr ? clients_.listen_for_metrics(runtime_, index) : Done{};
}

bool Supervisor::hand_over(std::size_t index) {
    const ChildPlan& plan = children_.plan()[index];
    const int socket = children_[index].control.get();
    if (index == kMembership) return children_.start_membership();
    if (plan.listen != nullptr) {
        const control::Start start{children_[index].incarnation, node_.id};
        return children_.start_unlinked(index, control::header_of(start), {}, {clients_.listening(index)});
    }
    if (plan.is_admin) {
        const control::StartAdmin start{static_cast<std::uint64_t>(node_.options.log_level)};
        return children_.start_unlinked(index, control::header_of(start), as_bytes(plan.name + ("\n" + node_.config_file)),
                                        {logging::spool_fd(), logging::progress_fd(), STDERR_FILENO});
    }
    if (!children_.start_worker(index)) return false;
    if (contains(plan.services, kVotesService) &&
        !control::send(socket, control::header_of(control::ExpectedVotes{disk_.remembered_votes()})))
        return false;
    if (plan.administers && !(children_.send_pages(socket) && clients_.send_grants())) return false;
    return clients_.hand_over(index);
}

void Supervisor::on_ready(std::size_t index) {
    if (index == kMembership || index == children_.plan().admin()) children_.link_admin();
    reloads_.on_child_ready(index);
    cancel_wait_for_all();
    status_.publish();  // who waits for us to be ready looks at once
    tell_manager();
}

// Nobody waits for what is foreign, and a node can do without motet-admin.
void Supervisor::tell_manager() {
    const State& state = children_.state();
    const std::size_t admin = children_.plan().admin();
    notify_.say_again();
    if (state.stopping()) return;
    bool ready = state.phase(admin) == Phase::ready || state.failed(admin);
    for (std::size_t i = 0; i < std::size(kChildren); ++i) ready = ready && state.phase(i) == Phase::ready;
    if (ready && !std::exchange(all_ready_said_, true)) {
        notify_.say("READY=1\n");
        ready_callback_();
    }
    notify_.status(status_.summary());
}

void Supervisor::on_exit(std::size_t index) {
    if (index == kMembership) reloads_.on_membership_exit();
}

void Supervisor::on_message(std::size_t index, control::Message& message) {
    const std::string text(as_text(message.body).substr(0, control::kLineMax));
    switch (message.type()) {
        case control::Type::drop: return clients_.on_drop(index, message.as<control::Drop>());
        case control::Type::audit: return clients_.on_audit(index, message);
        case control::Type::access: return clients_.on_access(message.as<control::Access>());
        case control::Type::expected_votes:
            if (const std::uint64_t votes = message.as<control::ExpectedVotes>().votes; votes <= UINT32_MAX)
                disk_.remember_votes(static_cast<std::uint32_t>(votes));
            return;
        case control::Type::cancel_wait_for_all: cancel_owed_ = true; return cancel_wait_for_all();
        case control::Type::change: return reloads_.change(message.body);
        case control::Type::look_up: return reloads_.look_up(message.body);
        case control::Type::shutdown: {
            const std::uint64_t code = message.as<control::Shutdown>().exit_code;
            MOTET_LOG(notice, "stopping: %s", text.c_str());
            return stop_with(code <= kExitGivenUp ? static_cast<int>(code) : int{kExitOk}, nullptr);
        }
        case control::Type::flight_data:
            return message.as<control::FlightData>().what == control::FlightData::kDumpState ? status_.dump()
                                                                                             : disk_.save_flight_data();
        case control::Type::operation: return on_operation(message.as<control::Operation>(), text);
        case control::Type::config_taken: return reloads_.on_taken(message.as<control::ConfigTaken>(), text);
        case control::Type::buffers: return enlarge_buffers(message.fds);
        case control::Type::open_file: return disk_.open_for_admin(message.as<control::OpenFile>());
        case control::Type::system_log: {
            const auto failure = static_cast<std::uint64_t>(logging::relay(message.as<control::SystemLog>(), message.body));
            children_.tell(index, control::header_of(control::Outcome{
                                      static_cast<std::uint64_t>(spool::Destination::system_log), failure}));
            return;
        }
        default: return;  // permissions.cpp allows nothing else
    }
}

// Membership passes on what the worker of cfg has given it, and nobody else's.
void Supervisor::on_operation(const control::Operation& operation, const std::string& text) {
    if (operation.worker != children_.plan().serving(kCfgService))
        return children_.on_forbidden(kMembership, "passed on an operation of another worker than that of cfg");
    switch (operation.what) {
        case kStop: return stop_with(kExitOk, ("request of a client: " + text).c_str());
        case kDie: return die(text);
        case kReopenLogs:
            logging::note({.is = {.kind = spool::Kind::reopen}});
            MOTET_LOG(notice, "log files reopened");
            return;
        case kPrepare: return reloads_.prepare(operation.number);
        case kCommit: return reloads_.commit(operation.number);
        case kDiscard: return reloads_.discard(operation.number);
        default:
            MOTET_LOG(error, "the worker of cfg asks for unknown operation %llu",
                      static_cast<unsigned long long>(operation.what));
    }
}

void Supervisor::cancel_wait_for_all() {
    const std::size_t worker = children_.plan().serving(kVotesService);
    if (cancel_owed_ && children_.state().phase(worker) == Phase::ready)
        cancel_owed_ = !children_.tell(worker, control::header_of(control::Type::cancel_wait_for_all));
}

}  // namespace motet::supervisor
