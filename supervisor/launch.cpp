// Starting a child and giving it what it works with: descriptors, links, clients.
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "libs/base/log.h"
#include "supervisor/events.h"
#include "supervisor/logging.h"
#include "supervisor/metrics_socket.h"
#include "supervisor/oom.h"
#include "supervisor/parts.h"
#include "supervisor/remembered.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

constexpr int kControlBuffer = 1 << 20;  // bytes; as far as the system allows

}  // namespace

void Supervisor::launch(std::size_t index) {
    const ChildPlan& plan = plan_[index];
    Child& child = children_[index];
    const auto failed = [&](const std::string& why) {
        if (why != child.last_exit)
            MOTET_LOG(error, "%s: cannot be started: %s", plan.program, why.c_str());  // once; it is tried again and again
        child.last_exit = why;
        child.process = {};
        child.control.reset();
        Actions actions;
        state_.on_not_started(index, now_, actions);
        act(std::move(actions));
    };
    child.started = child.broken = child.broken_rules = child.go_owed = child.aborted = false;
    child.silent.begin_anew();
    child.stuck.begin_anew();
    child.unenforced.clear();
    child.error_text.clear();
    ++child.incarnation;

    if (plan.path != nullptr)
        if (const Status trusted = trusted_program(plan.path); !trusted) return failed(trusted.error().text);
    if (plan.listen != nullptr && !listening_[index]) {
        Result<UniqueFd> metrics = listen_for_metrics(runtime_, plan.listen);
        if (!metrics) return failed(metrics.error().text);
        listening_[index] = std::move(*metrics);  // its process accepts
    }
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
        return failed(std::string("socketpair: ") + std::strerror(errno));
    child.control = UniqueFd(ends[0]);
    const UniqueFd theirs(ends[1]);
    for (const int end : ends) {
        setsockopt(end, SOL_SOCKET, SO_SNDBUF, &kControlBuffer, sizeof kControlBuffer);
        setsockopt(end, SOL_SOCKET, SO_RCVBUF, &kControlBuffer, sizeof kControlBuffer);
    }
    // One for all its lives: who reads it need not be told of a new one.
    if (!child.page) {
        Result<StatusPage> page = StatusPage::create();
        if (!page) return failed(page.error().text);
        child.page = std::move(*page);
    }

    const Scheduling scheduling = scheduling_of(start_.configuration.snapshot);
    SpawnRequest request{.program = plan.path != nullptr ? plan.path : start_.libexec + "/" + plan.program,
                         .arguments = {"--log-level", log::name(logging::level_of(plan.program))},
                         .descriptor = theirs.get(),
                         .room = quarters_[index].descriptors(),
                         .realtime_priority = index == kMembership && membership_is_realtime() ? realtime_priority_ : 0,
                         .nice = index == kMembership ? scheduling.nice : scheduling.worker_nice,
                         .oom_score = oom_score(!is_worker(index)),
                         .lock_memory = !is_worker(index)};
    for (const std::string& argument : quarters_[index].arguments()) request.arguments.push_back(argument);
    if (start_.options.unprotected) request.arguments.insert(request.arguments.end(), {"--unprotected", "yes"});
    if (!is_worker(index)) {
        request.arguments.insert(request.arguments.end(),
                                 {"--state-dir", start_.options.state_dir, "--runtime-dir", start_.options.runtime_dir});
        if (!start_.options.node.empty())
            request.arguments.insert(request.arguments.end(), {"--node", start_.options.node});
    }
    Result<Process> process = spawn(request);
    if (!process) return failed(process.error().text);
    child.process = std::move(*process);
    if (index == kMembership) urgency_.begin_anew();
    watch_child(index);
    events::note({.process = plan.name,
                  .pid = child.process.pid,
                  .kind = "start",
                  .text = state_.restarts(index) == 0
                              ? "started"
                              : "started again, run " + std::to_string(state_.restarts(index) + 1)});
    MOTET_LOG(info, "%s started, pid %d", plan.program, static_cast<int>(child.process.pid));
}

void Supervisor::hand_over(std::size_t index) {
    if (plan_[index].listen != nullptr)
        hand_over_metrics(index);
    else if (is_worker(index))
        hand_over_worker(index);
    else
        hand_over_membership();
}

// Of the children behind membership all but the one that only looks.
bool Supervisor::linked(std::size_t index) const { return is_worker(index) && plan_[index].listen == nullptr; }

void Supervisor::hand_over_metrics(std::size_t index) {
    Child& child = children_[index];
    const int fds[] = {start_.configuration.file.get(), child.page.fd(), listening_[index].get()};
    bool ok = control::send(child.control.get(),
                            control::header_of(control::Type::start, child.incarnation, start_.node_id), {}, fds);
    child.started = ok;
    ok = ok && send_pages(index) && control::send(child.control.get(), control::header_of(control::Type::go));
    if (ok) return;
    Actions actions;
    state_.on_broken(index, now_, actions);
    act(std::move(actions));
}

// A successor gets what its predecessor had: link, state, overflow and clients. Membership does not hear of it.
void Supervisor::hand_over_worker(std::size_t index) {
    Child& child = children_[index];
    const bool fresh = !child.link || !child.state;
    bool ok = true;
    if (fresh) {
        Result<WorkerLink> link = WorkerLink::create(next_link_++);
        Result<WorkerState> state = WorkerState::create();
        ok = link && state;
        if (!ok) MOTET_LOG(error, "%s: %s", plan_[index].program, (link ? state.error() : link.error()).text.c_str());
        if (ok) {
            child.link = std::move(*link);
            child.link_incarnation = child.incarnation;
            child.state = std::move(*state);
        }
    }
    if (ok) {
        child.delivered_at_start = child.link.delivered();
        const int fds[] = {start_.configuration.file.get(),     child.page.fd(),
                           child.link.worker_socket.get(),      child.link.submit_writable.get(),
                           child.link.delivery_read_only.get(), child.state.state_writable.get(),
                           child.state.overflow.get()};
        ok = control::send(
            child.control.get(),
            control::header_of(control::Type::start, child.incarnation, start_.node_id, plan_[index].services), {}, fds);
        child.started = child.go_owed = ok;
        for (const Fault& fault : child.quarantine)
            ok = ok && control::send(child.control.get(),
                                     control::header_of(control::Type::quarantine, fault.conn, fault.position));
        if (ok && contains(plan_[index].services, kVotes))
            ok = control::send(child.control.get(), control::header_of(control::Type::expected_votes,
                                                                       remembered_votes(start_.options.state_dir)));
        clients_[index].hand_over_again();
        ok = ok && give_clients(index);
        if (ok && plan_[index].administers) ok = send_pages(index);
        // Before its own START membership could make nothing of it; it gets all links behind that.
        if (ok && fresh && children_[kMembership].started) ok = send_link(index);
    }
    if (ok) return;
    Actions actions;
    state_.on_broken(index, now_, actions);
    act(std::move(actions));
}

// As many as its socket takes; when it has all of its predecessor's it may begin. False: it cannot be told.
bool Supervisor::give_clients(std::size_t index) {
    Child& child = children_[index];
    if (!clients_[index].hand_over(child.control.get()) || !child.go_owed) return true;
    if (!control::send(child.control.get(), control::header_of(control::Type::go))) return errno == EAGAIN;
    child.go_owed = false;
    return true;
}

bool Supervisor::tell(std::size_t index, const control::Header& header, ByteView body, std::span<const int> fds) {
    const Child& child = children_[index];
    if (!child.started || !state_.has_links(index)) return false;
    if (control::send(child.control.get(), header, body, fds)) return true;
    MOTET_LOG(error, "%s does not take its messages and is replaced", plan_[index].program);
    Actions actions;
    state_.on_broken(index, now_, actions);
    act(std::move(actions));
    return false;
}

// Pages of children that were never started yet are made here: there is one for each, for as long as we live.
bool Supervisor::send_pages(std::size_t to) {
    std::string names;
    std::vector<UniqueFd> pages;
    std::vector<int> fds;
    const auto add = [&](std::string_view page_name, StatusPage& page) {
        if (!page) {
            Result<StatusPage> made = StatusPage::create();
            if (!made) return false;
            page = std::move(*made);
        }
        pages.push_back(page.read_only());
        fds.push_back(pages.back().get());
        names += std::string(page_name) + "\n";
        return static_cast<bool>(pages.back());
    };
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (!add(plan_[i].name, children_[i].page)) return false;
    if (!add("motet", own_page_)) return false;
    return control::send(children_[to].control.get(), control::header_of(control::Type::pages), as_bytes(names), fds);
}

bool Supervisor::send_link(std::size_t worker) {
    const Child& child = children_[worker];
    const int fds[] = {child.link.membership_socket.get(), child.link.delivery_writable.get(),
                       child.link.submit_read_only.get()};
    return control::send(children_[kMembership].control.get(),
                         control::header_of(control::Type::link, worker, child.link_incarnation, plan_[worker].services),
                         as_bytes(plan_[worker].name), fds);
}

void Supervisor::hand_over_membership() {
    Child& child = children_[kMembership];
    const int fds[] = {start_.configuration.file.get(), child.page.fd()};
    const int key[] = {key_.get()};
    bool ok = !key_ || control::send(child.control.get(), control::header_of(control::Type::key), {}, key);
    ok = ok && control::send(child.control.get(),
                             control::header_of(control::Type::start, child.incarnation, start_.node_id), {}, fds);
    child.started = ok;
    for (std::size_t i = 0; ok && i < plan_.size(); ++i)
        if (linked(i) && children_[i].link) ok = send_link(i);  // also of one whose successor is on its way
    ok = ok && control::send(child.control.get(), control::header_of(control::Type::go));
    if (ok) return;
    Actions actions;
    state_.on_broken(kMembership, now_, actions);
    act(std::move(actions));
}

}  // namespace motet::supervisor
