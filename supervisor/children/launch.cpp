// Starting a child and giving it what it works with: descriptors, pages and links.
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "supervisor/children/children.h"
#include "supervisor/log/logging.h"
#include "supervisor/machine/oom.h"

namespace motet::supervisor {
namespace {

constexpr int kControlBuffer = 1 << 20;  // bytes; as far as the system allows

}  // namespace

void Children::launch(std::size_t index) {
    const ChildPlan& plan = plan_[index];
    Child& child = children_[index];
    const auto failed = [&](const std::string& why) {
        if (why != child.last_exit)
            MOTET_LOG(error, "%s: cannot be started: %s", plan.program, why.c_str());  // once; it is tried again and again
        child.last_exit = why;
        child.process = {};
        child.control.reset();
        Actions actions;
        state_.on_not_started(index, node_.now, actions);
        act(actions);
    };
    child.started = child.broken = child.broken_rules = child.go_owed = child.aborted = false;
    child.watch.begin_anew();
    child.unenforced.clear();
    child.error_text.clear();
    ++child.incarnation;

    if (plan.path != nullptr)
        if (const Status trusted = trusted_program(plan.path); !trusted) return failed(trusted.error().text);
    if (const Status prepared = owner_.before_launch(index); !prepared) return failed(prepared.error().text);
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
        return failed(std::string("socketpair: ") + std::strerror(errno));
    child.control = UniqueFd(ends[0]);
    const UniqueFd theirs(ends[1]);
    for (const int end : ends) {
        setsockopt(end, SOL_SOCKET, SO_SNDBUF, &kControlBuffer, sizeof kControlBuffer);
        setsockopt(end, SOL_SOCKET, SO_RCVBUF, &kControlBuffer, sizeof kControlBuffer);
    }

    const Scheduling scheduling = scheduling_of(node_.snapshot());
    SpawnRequest request{.program = plan.path != nullptr ? Program{plan.path} : node_.programs[plan.program],
                         .arguments = {"--log-level", log::name(logging::level_of(plan.program))},
                         .descriptor = theirs.get(),
                         .room = quarters_[index].descriptors(),
                         .realtime_priority = index == kMembership ? real_time_.priority_at_launch(node_) : 0,
                         .nice = index == kMembership ? scheduling.nice : scheduling.worker_nice,
                         .oom_score = oom_score(!is_worker(index))};
    // AddressSanitizer, for which --unprotected is meant too, ends a program that loads another library first.
    if (plan.path != nullptr && !node_.options.unprotected)
        request.library = node_.programs[Programs::kServiceLibrary].held;
    for (const std::string& argument : quarters_[index].arguments()) request.arguments.push_back(argument);
    if (node_.options.unprotected) request.arguments.insert(request.arguments.end(), {"--unprotected", "yes"});
    if (!is_worker(index)) {
        request.arguments.insert(request.arguments.end(),
                                 {"--state-dir", node_.options.state_dir, "--runtime-dir", node_.options.runtime_dir});
        if (!node_.options.node.empty()) request.arguments.insert(request.arguments.end(), {"--node", node_.options.node});
    }
    Result<Process> process = spawn(request);
    if (!process) return failed(process.error().text);
    child.process = std::move(*process);
    if (index == kMembership) real_time_.begin_anew();
    watch(index);
    const unsigned restarts = state_.restarts(index);
    logging::note(child.event(plan, "start", log::Level::notice,
                              restarts == 0 ? "started" : "started again, run " + std::to_string(restarts + 1)));
    MOTET_LOG(info, "%s started, pid %d", plan.program, static_cast<int>(child.process.pid));
}

// For those that have no link with membership and read everybody's pages.
bool Children::start_unlinked(std::size_t index, const control::Header& start, ByteView body, std::vector<int> fds) {
    Child& child = children_[index];
    fds.insert(fds.begin(), {node_.configuration.file.get(), child.page.fd()});
    child.started = control::send(child.control.get(), start, body, fds);
    return child.started && send_pages(child.control.get()) &&
           control::send(child.control.get(), control::header_of(control::Type::go));
}

// A successor gets what its predecessor had: link, state and overflow. Membership does not hear of it.
bool Children::start_worker(std::size_t index) {
    Child& child = children_[index];
    const bool fresh = !child.link || !child.state;
    if (fresh) {
        Result<WorkerLink> link = WorkerLink::create(node_.next_link++);
        Result<WorkerState> state = WorkerState::create();
        if (!link || !state) {
            MOTET_LOG(error, "%s: %s", plan_[index].program, (link ? state.error() : link.error()).text.c_str());
            return false;
        }
        child.link = std::move(*link);
        child.link_incarnation = state_.link(index);
        child.state = std::move(*state);
    }
    child.delivered_at_start = child.link.delivered();
    const int fds[] = {node_.configuration.file.get(),      child.page.fd(),
                       child.link.worker_socket.get(),      child.link.submit_writable.get(),
                       child.link.delivery_read_only.get(), child.state.state_writable.get(),
                       child.state.overflow.get()};
    const control::Start start{child.incarnation, node_.id, plan_[index].services};
    bool ok = child.started = child.go_owed = control::send(child.control.get(), control::header_of(start), {}, fds);
    for (const Fault& fault : child.quarantine)
        ok = ok && control::send(child.control.get(), control::header_of(control::Quarantine{fault.conn, fault.position}));
    // Before its own START membership could make nothing of it; it gets all links behind that.
    return ok && (!fresh || !children_[kMembership].started || send_link(index));
}

bool Children::send_go(std::size_t index) {
    Child& child = children_[index];
    if (child.go_owed && !control::send(child.control.get(), control::header_of(control::Type::go))) return errno == EAGAIN;
    child.go_owed = false;
    return true;
}

bool Children::send_pages(int socket) const {
    std::string names;
    std::vector<UniqueFd> pages;
    std::vector<int> fds;
    for (std::size_t i = 0; i <= plan_.size(); ++i) {
        pages.push_back((i < plan_.size() ? children_[i].page : own_page_).read_only());
        fds.push_back(pages.back().get());
        names += (i < plan_.size() ? plan_[i].name : "motet") + std::string("\n");
    }
    return control::send(socket, control::header_of(control::Type::pages), as_bytes(names), fds);
}

// If one of the two is away, the other sees the line closed, and both get a new one when it is back.
void Children::link_admin() {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) return;
    const UniqueFd one(ends[0]), other(ends[1]);
    tell(kMembership, control::header_of(control::Type::inquiry_line), {}, {&ends[0], 1});
    tell(plan_.admin(), control::header_of(control::Type::inquiry_line), {}, {&ends[1], 1});
}

// This confirms to membership that the clients are disconnected. A full socket loses the message, but not the hang-up.
void Children::cut_link(std::size_t index) {
    Child& child = children_[index];
    if (child.link && children_[kMembership].started)
        control::send(children_[kMembership].control.get(),
                      control::header_of(control::Link{index, child.link_incarnation}));
    if (child.link) shutdown(child.link.worker_socket.get(), SHUT_RDWR);
    child.link = {};
    child.state = {};
    child.quarantine.clear();
    child.last_fault = {};
}

bool Children::send_link(std::size_t worker) {
    const Child& child = children_[worker];
    const int fds[] = {child.link.membership_socket.get(), child.link.delivery_writable.get(),
                       child.link.submit_read_only.get()};
    return control::send(children_[kMembership].control.get(),
                         control::header_of(control::Link{worker, child.link_incarnation, plan_[worker].services}),
                         as_bytes(plan_[worker].name), fds);
}

bool Children::start_membership() {
    Child& child = children_[kMembership];
    const int fds[] = {node_.configuration.file.get(), child.page.fd()};
    const int key[] = {node_.key.get()};
    bool ok = !node_.key || control::send(child.control.get(), control::header_of(control::Type::key), {}, key);
    ok = ok && control::send(child.control.get(), control::header_of(control::Start{child.incarnation, node_.id}), {}, fds);
    child.started = ok;
    for (std::size_t i = 0; ok && i < plan_.size(); ++i)
        if (children_[i].link) ok = send_link(i);  // also of one whose successor is on its way
    return ok && control::send(child.control.get(), control::header_of(control::Type::go));
}

}  // namespace motet::supervisor
