// What children say on their control lines.
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "libs/base/log.h"
#include "libs/sandbox/profiles.h"
#include "supervisor/event_kinds.h"
#include "supervisor/events.h"
#include "supervisor/logging.h"
#include "supervisor/parts.h"
#include "supervisor/permissions.h"
#include "supervisor/remembered.h"
#include "supervisor/supervisor.h"
#include "supervisor/writer.h"

namespace motet::supervisor {
namespace {

constexpr int kMessagesPerRound = 64;  // of one child

// For links that a reload has added or moved: membership has given up the right to go beyond the kernel's limits.
void enlarge_buffers(const std::vector<int>& sockets) {
    for (const int fd : sockets)
        for (const auto& [forced, plain] : {std::pair{SO_RCVBUFFORCE, SO_RCVBUF}, std::pair{SO_SNDBUFFORCE, SO_SNDBUF}}) {
            int doubled = 0;  // the kernel counts its own overhead too
            socklen_t size = sizeof doubled;
            if (getsockopt(fd, SOL_SOCKET, plain, &doubled, &size) != 0 || doubled / 2 >= control::kSocketBuffer) continue;
            if (setsockopt(fd, SOL_SOCKET, forced, &control::kSocketBuffer, sizeof(int)) == 0) continue;
            MOTET_LOG(
                warning,
                "a link has a socket buffer of only %d KiB and may lose datagrams under load; start as root, or raise "
                "net.core.rmem_max and net.core.wmem_max to 8 MiB",
                doubled / 2 / 1024);
            return;
        }
}

}  // namespace

void Supervisor::on_control(std::size_t index) {
    Child& child = children_[index];
    for (int i = 0; i < kMessagesPerRound && child.control; ++i) {
        switch (control::receive(child.control.get(), index == kMembership, message_)) {
            case control::Received::nothing: return;
            case control::Received::closed: return poller_->remove(child.control.get());  // its exit follows
            case control::Received::malformed: {
                MOTET_LOG(error, "%s sent a malformed message and is replaced", plan_[index].program);
                Actions actions;
                state_.on_broken(index, now_, actions);
                return act(std::move(actions));
            }
            case control::Received::message:
                on_message(index, message_);
                for (const int fd : std::exchange(message_.fds, {})) UniqueFd(fd).reset();
                break;
        }
    }
}

void Supervisor::on_message(std::size_t index, control::Message& message) {
    Child& child = children_[index];
    if (child.broken_rules) return;
    const control::Type type = message.type();
    switch (permission(plan_[index], !is_worker(index), type)) {
        case Permission::granted: break;
        case Permission::refused:
            return on_forbidden(index,
                                "sent message " + std::to_string(message.header.type) + ", which is not for it to send");
        case Permission::unknown: return;
    }
    switch (type) {
        case control::Type::hello: return on_hello(index, message.body);
        case control::Type::ready: return on_child_ready(index);
        case control::Type::drop:
            clients_[index].drop(message.header.a);
            std::erase_if(child.quarantine, [&](const Fault& f) { return f.conn == message.header.a; });
            return;
        case control::Type::audit: return on_audit(index, message);
        case control::Type::access: {
            if (message.header.b > UINT32_MAX) return;
            const Access before = access_;
            access_.set(message.header.a == 0 ? Access::Of::user : Access::Of::group, message.header.b,
                        message.header.c != 0);
            return review_clients(before);
        }
        case control::Type::expected_votes:
            if (message.header.a <= UINT32_MAX)
                remember_votes(start_.options.state_dir, static_cast<std::uint32_t>(message.header.a));
            return;
        case control::Type::cancel_wait_for_all: cancel_owed_ = true; return cancel_wait_for_all();
        case control::Type::change: return on_live_keys(message.body);
        case control::Type::shutdown:
            MOTET_LOG(notice, "stopping: %s", std::string(as_text(message.body).substr(0, 200)).c_str());
            return stop_with(message.header.a <= kExitGivenUp ? static_cast<int>(message.header.a) : int{kExitOk}, nullptr);
        case control::Type::flight_data:
            if (message.header.a == 1) return dump();
            if (const Result<std::string> path = save_flight_data(); path)
                MOTET_LOG(notice, "the flight recorder is in %s; corosync-blackbox prints it", path->c_str());
            else
                MOTET_LOG(error, "%s", path.error().text.c_str());
            return;
        case control::Type::link_broken: return on_link_broken(message.header.a, message.header.b);
        case control::Type::operation:
            // Membership passes on what the worker of cfg has given it, and nobody else's.
            if (message.header.c != cfg_worker())
                return on_forbidden(index, "passed on an operation of another worker than that of cfg");
            return on_operation(message);
        case control::Type::config_taken:
            return on_config_taken(message.header.a, message.header.b != 0, as_text(message.body));
        case control::Type::buffers: return enlarge_buffers(message.fds);
        case control::Type::log:
        case control::Type::event: return on_line(index, message);
        case control::Type::fatal: {
            child.log(plan_[index], log::Level::error, as_text(message.body), now_);
            // A worker's word ends nothing but itself: it may have been broken into.
            const auto code = message.header.a;
            if (is_worker(index) && message.header.b != 0) child.broken = true;
            if (!is_worker(index) && code >= kExitConfig && code <= kExitGivenUp)
                stop_with(static_cast<int>(code), nullptr);
            return;
        }
        default: return;  // the table has nothing else
    }
}

// A line for the log, an event, or both.
void Supervisor::on_line(std::size_t index, const control::Message& message) {
    Child& child = children_[index];
    const bool logged = message.type() == control::Type::log;
    const auto level =
        logged ? static_cast<log::Level>(std::clamp<std::uint64_t>(message.header.a, 3, 7)) : log::Level::notice;
    const EventKind kind = logged ? event_kind(plan_[index], !is_worker(index), message.header.b) : EventKind::view;
    const std::string_view body = as_text(message.body);
    const std::string_view text = body.substr(0, body.size() - std::min<std::uint64_t>(message.header.c, body.size()));
    if (kind == EventKind::none) return child.log(plan_[index], level, text, now_);
    if (!child.limit.admit(now_)) return;
    const events::Quiet quiet;
    if (logged) logging::line(level, plan_[index].program, text);
    events::note({.process = plan_[index].name,
                  .pid = child.process.pid,
                  .kind = name(kind),
                  .level = level,
                  .text = std::string(text),
                  .reported = kind,
                  .fields = body.substr(text.size())});
}

// What it has kept for a successor may have been made to harm that one: it starts without.
void Supervisor::on_forbidden(std::size_t index, const std::string& what) {
    Child& child = children_[index];
    MOTET_LOG(error, "%s %s. It is replaced. This can be an attack: check this host", plan_[index].program, what.c_str());
    child.broken = child.broken_rules = true;
    Actions actions;
    state_.on_broken(index, now_, actions);
    act(std::move(actions));
}

void Supervisor::on_hello(std::size_t index, ByteView report) {
    Child& child = children_[index];
    if (state_.phase(index) != Phase::launched) return;
    constexpr std::size_t kReportLinesMax = 16;
    std::string_view rest = as_text(report);
    while (!rest.empty() && child.unenforced.size() < kReportLinesMax) {
        const std::size_t end = std::min(rest.find('\n'), rest.size());
        if (end > 0) child.unenforced.emplace_back(rest.substr(0, end));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    Actions actions;
    if (is_worker(index) && !start_.options.unprotected) {
        // The child's word is not taken for it.
        const std::vector<std::string> found = faults(confinement(child.process.pid, quarters_[index]), quarters_[index],
                                                      sandbox::has_filter(sandbox::Profile::worker));
        if (!found.empty()) {
            MOTET_LOG(error, "%s has not entered its sandbox: %s; it gets no descriptors and is stopped",
                      plan_[index].program, list_of(found).c_str());
            state_.on_broken(index, now_, actions);
            return act(std::move(actions));
        }
    }
    state_.on_hello(index, now_, actions);
    act(std::move(actions));
}

void Supervisor::on_child_ready(std::size_t index) {
    if (state_.phase(index) != Phase::handed_over) return;
    // Membership opens its sockets with root's rights first and gives these up before it reads from the network.
    if (!is_worker(index) && !start_.options.unprotected) {
        const std::vector<std::string> found = faults(confinement(children_[index].process.pid, quarters_[index]),
                                                      quarters_[index], sandbox::has_filter(sandbox::Profile::membership));
        for (const std::string& one : found) children_[index].unenforced.push_back("its confinement: " + one);
        if (!found.empty())
            MOTET_LOG(error, "%s has not given up its rights: %s", plan_[index].program, list_of(found).c_str());
    }
    state_.on_ready(index, now_);
    // Its successor has begun with the new configuration.
    if (index == kMembership) on_config_taken(taking_, true, {});
    if (index == cfg_worker()) answer_cfg_again();
    cancel_wait_for_all();
    if (children_[index].state) {
        const WorkerState::Look look = children_[index].state.look();
        children_[index].snapshot_at_start = look.snapshot;
        children_[index].journal_at_start = look.journal;
    }
    publish_values();  // who waits for us to be ready looks at once
    events::note({.process = plan_[index].name,
                  .pid = children_[index].process.pid,
                  .kind = "ready",
                  .text = "ready " + std::to_string((now_ - state_.launched_at(index)).ms()) + " ms after its start"});
    MOTET_LOG(notice, "%s is ready, %lld ms after its start", plan_[index].program,
              static_cast<long long>((now_ - state_.launched_at(index)).ms()));
    for (std::size_t i = 0; i < std::size(kChildren); ++i)  // nobody waits for what is foreign
        if (state_.phase(i) != Phase::ready) return;
    if (!std::exchange(all_ready_said_, true)) {
        notify_.say("READY=1\n");
        if (ready_callback_) ready_callback_();
        writers().to_background();
    }
    tell_manager();
}

void Supervisor::cancel_wait_for_all() {
    for (std::size_t i = 0; cancel_owed_ && i < plan_.size(); ++i)
        if (contains(plan_[i].services, kVotes) && state_.phase(i) == Phase::ready)
            cancel_owed_ = !tell(i, control::header_of(control::Type::cancel_wait_for_all));
}

void Supervisor::on_link_broken(std::uint64_t worker, std::uint64_t incarnation) {
    if (worker >= plan_.size() || !linked(worker) || children_[worker].link_incarnation != incarnation ||
        !state_.has_links(worker))
        return;
    MOTET_LOG(error, "%s broke the rules of its link to membership and is replaced", plan_[worker].program);
    children_[worker].broken = true;
    Actions actions;
    state_.on_broken(worker, now_, actions);
    act(std::move(actions));
}

}  // namespace motet::supervisor
