// Carrying out what state.h decides, and what children say about their own lives.
#include "supervisor/children/children.h"

#include <poll.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "libs/base/text.h"
#include "libs/sandbox/calls.h"
#include "supervisor/children/permissions.h"
#include "supervisor/log/logging.h"
#include "supervisor/machine/capabilities.h"

namespace motet::supervisor {
namespace {

constexpr int kMessagesPerRound = 64;  // of one child
constexpr int kAdminEndMs = 500;

}  // namespace

Children::Children(Node& node, Plan plan, Owner& owner) : node_(node), owner_(owner), plan_(std::move(plan)) {}

Status Children::prepare() {
    real_time_.claim(node_);
    if (geteuid() != 0) node_.unenforced.emplace_back("other users for the children (not started as root)");
    if (geteuid() == 0 && !may_inspect_others())
        node_.unenforced.emplace_back("the check that children are in their namespaces (no CAP_SYS_PTRACE)");
    if (node_.options.unprotected)
        node_.unenforced.assign(1, "everything: started with --unprotected, which is for measurements and debugging");
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        quarters_.push_back(node_.options.unprotected ? Quarters() : Quarters::prepare(plan_[i], is_worker(i)));
        for (const std::string& one : quarters_[i].missing) node_.unenforced.push_back(plan_[i].name + (": " + one));
    }
    // One page for all lives of a child: who reads it need not be told of a new one.
    for (std::size_t i = 0; i <= plan_.size(); ++i) {
        StatusPage& page = i < plan_.size() ? children_[i].page : own_page_;
        Result<StatusPage> made = StatusPage::create();
        if (!made) return made.error();
        page = std::move(*made);
    }
    return Done{};
}

void Children::start() {
    Actions first;
    state_.start(node_.now, first);
    act(first);
}

void Children::stop(int code) {
    Actions actions;
    state_.stop(code, node_.now, actions);
    act(actions);
}

void Children::kill_all(int code) {
    for (std::size_t i = 0; i < plan_.admin(); ++i) send_signal(children_[i].process, SIGKILL);
    stop(code);
}

void Children::hurry_admin() {
    Actions actions;
    state_.hurry(plan_.admin(), node_.now, actions);
    act(actions);
}

void Children::end_admin() {
    const Process& process = children_[plan_.admin()].process;
    if (!process.pidfd) return;
    send_signal(process, SIGKILL);
    pollfd end{process.pidfd.get(), POLLIN, 0};
    poll(&end, 1, kAdminEndMs);
    reap(process);
}

void Children::on_time() {
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        if (!state_.owes_hello(i, node_.now)) continue;
        if (const auto time = time_of(children_[i].process.pid); time && time->waits_for_disk)
            state_.extend_start(i, node_.now);
        else
            MOTET_LOG(error, "%s has said nothing for 10 s after its start and is replaced", plan_[i].program);
    }
    Actions due;
    state_.on_time(node_.now, due);
    act(due);
}

void Children::act(const Actions& actions) {
    for (const Action& action : actions) {
        Child& child = children_[action.child];
        switch (action.kind) {
            case Action::Kind::launch: launch(action.child); break;
            case Action::Kind::hand_over:
                if (!owner_.hand_over(action.child)) replace(action.child);
                break;
            case Action::Kind::ask_to_stop:
                if (!control::send(child.control.get(), control::header_of(control::Type::stop)))
                    send_signal(child.process, SIGKILL);
                break;
            case Action::Kind::abort:
                child.aborted = true;
                send_signal(child.process, SIGABRT);
                break;
            case Action::Kind::kill: send_signal(child.process, SIGKILL); break;
            case Action::Kind::cut_clients:
                owner_.cut_clients(action.child);
                cut_link(action.child);
                break;
            case Action::Kind::failed:
                if (action.child == plan_.admin()) logging::print_directly(true);
                MOTET_LOG(error, "%s ended %u times in a row, last: %s. %s", plan_[action.child].program, State::kStreakMax,
                          child.last_exit.c_str(),
                          action.code != 0 ? "Giving up: find the reason in the lines above, then start motet again."
                                           : "Its service is down; it is tried again every 30 s.");
                break;
            case Action::Kind::quit: owner_.quit(action.code); break;
        }
    }
}

void Children::replace(std::size_t index) {
    Actions actions;
    state_.on_broken(index, node_.now, actions);
    act(actions);
}

bool Children::tell(std::size_t index, const control::Header& header, ByteView body, std::span<const int> fds) {
    const Child& child = children_[index];
    if (!child.started || !state_.has_links(index)) return false;
    if (control::send(child.control.get(), header, body, fds)) return true;
    if (errno != EPIPE && errno != ECONNRESET)
        MOTET_LOG(error, "%s does not take its messages and is replaced", plan_[index].program);
    replace(index);
    return false;
}

void Children::watch(std::size_t index) {
    const Child& child = children_[index];
    if (child.control) node_.watch(child.control.get(), Part::children, index * kSources + kControlLine);
    if (child.process.pidfd) node_.watch_end(child.process.pidfd.get(), Part::children, index * kSources + kExit);
    if (child.process.errors) node_.watch(child.process.errors.get(), Part::children, index * kSources + kErrors);
}

void Children::on_ready(const loop::Ready& ready) {
    const std::size_t index = Node::number_of(ready.tag) / kSources, source = Node::number_of(ready.tag) % kSources;
    if (source == kControlLine) return on_control(index);
    if (source == kExit) return on_exit(index);
    children_[index].read_errors(plan_[index], node_.now);
    // Closed by the child: what is left is read at its end.
    if (ready.hung_up && !ready.readable && children_[index].process.errors)
        node_.poller->remove(children_[index].process.errors.get());
}

void Children::on_control(std::size_t index) {
    const Child& child = children_[index];
    for (int i = 0; i < kMessagesPerRound && child.control; ++i) {
        switch (control::receive(child.control.get(), index == kMembership, message_)) {
            case control::Received::nothing: return;
            case control::Received::closed: return node_.poller->remove(child.control.get());  // its exit follows
            case control::Received::malformed:
                MOTET_LOG(error, "%s sent a malformed message and is replaced", plan_[index].program);
                return replace(index);
            case control::Received::message:
                on_message(index, message_);
                for (const int fd : std::exchange(message_.fds, {})) UniqueFd(fd).reset();
                break;
        }
    }
}

void Children::on_message(std::size_t index, control::Message& message) {
    Child& child = children_[index];
    if (child.broken_rules) return;
    const Permission allowed = permission(plan_[index], !is_worker(index), message.type());
    if (allowed == Permission::refused)
        on_forbidden(index, "sent message " + std::to_string(message.header.type) + ", which this child may not send");
    if (allowed != Permission::granted) return;
    switch (message.type()) {
        case control::Type::hello: return on_hello(index, message);
        case control::Type::ready: return on_child_ready(index);
        case control::Type::link_broken: return on_link_broken(message.as<control::LinkBroken>());
        case control::Type::log:
        case control::Type::event: return on_line(index, message);
        case control::Type::fatal: {
            child.log(plan_[index], log::Level::error, as_text(message.body), node_.now);
            // A worker's word ends nothing but itself: it may have been broken into.
            const auto fatal = message.as<control::Fatal>();
            if (is_worker(index) && fatal.state_lost != 0) child.broken = true;
            if (!is_worker(index) && fatal.exit_code >= kExitConfig && fatal.exit_code <= kExitGivenUp)
                owner_.stop_with(static_cast<int>(fatal.exit_code), nullptr);
            return;
        }
        case control::Type::drop:
            std::erase_if(child.quarantine,
                          [&](const Fault& fault) { return fault.conn == message.as<control::Drop>().connection; });
            [[fallthrough]];
        default: return owner_.on_message(index, message);
    }
}

// A line for the log, an event, or both.
void Children::on_line(std::size_t index, const control::Message& message) {
    Child& child = children_[index];
    const auto said = message.as<control::Log>();
    const bool logged = message.type() == control::Type::log;
    const auto level = logged ? static_cast<log::Level>(std::clamp<std::uint64_t>(said.level, 3, 7)) : log::Level::notice;
    const EventKind kind = logged ? event_kind(plan_[index], !is_worker(index), said.event_kind) : EventKind::view;
    const std::string_view body = as_text(message.body);
    const std::string_view text = body.substr(0, body.size() - std::min<std::uint64_t>(said.field_bytes, body.size()));
    if (kind == EventKind::none) return child.log(plan_[index], level, text, node_.now);
    if (!child.limit.admit(node_.now)) return;
    const logging::Quiet quiet;
    if (logged) logging::line(level, plan_[index].program, text);
    spool::Record event = child.event(plan_[index], "", level, std::string(text.substr(0, spool::kLineMax)));
    event.is.reported = kind;
    event.fields = body.substr(text.size());
    logging::note(std::move(event));
}

void Children::on_forbidden(std::size_t index, const std::string& what) {
    MOTET_LOG(error, "%s %s. It is replaced. This can be an attack: check this host", plan_[index].program, what.c_str());
    children_[index].broken = children_[index].broken_rules = true;
    replace(index);
}

void Children::on_hello(std::size_t index, const control::Message& hello) {
    constexpr std::size_t kReportMax = 2048;
    Child& child = children_[index];
    if (state_.phase(index) != Phase::launched) return;
    if (hello.as<control::Hello>().formats != control::Hello::own().formats) {
        MOTET_LOG(error, "%s does not have %s, as this motet has; install all of Motet from one release, and restart it",
                  plan_[index].program, control::inner_formats());
        return replace(index);
    }
    child.unenforced = words_of(as_text(hello.body).substr(0, kReportMax), '\n');
    if (is_worker(index) && !node_.options.unprotected) {
        // The child's word is not taken for it.
        const auto found = faults(confinement(child.process.pid, quarters_[index]), quarters_[index], sandbox::kHasFilters);
        if (!found.empty()) {
            MOTET_LOG(error, "%s has not entered its sandbox: %s; it gets no descriptors and is stopped",
                      plan_[index].program, joined(found).c_str());
            return replace(index);
        }
    }
    Actions actions;
    state_.on_hello(index, node_.now, actions);
    act(actions);
}

void Children::on_child_ready(std::size_t index) {
    Child& child = children_[index];
    if (state_.phase(index) != Phase::handed_over) return;
    // Membership opens its sockets with root's rights first and gives these up before it reads from the network.
    if (!is_worker(index) && !node_.options.unprotected) {
        const std::string_view transport = node_.snapshot().get("totem.transport").value_or("");
        const bool keeps_root = transport == "rdma" || transport == "iba";  // it opens devices by name
        const auto found =
            faults(confinement(child.process.pid, quarters_[index]), quarters_[index], sandbox::kHasFilters, keeps_root);
        for (const std::string& one : found) child.unenforced.push_back("its confinement: " + one);
        if (!found.empty())
            MOTET_LOG(error, "%s has not given up its rights: %s", plan_[index].program, joined(found).c_str());
    }
    state_.on_ready(index, node_.now);
    if (index == plan_.admin()) logging::print_directly(false);
    const WorkerState::Look look = child.state.look();
    child.snapshot_at_start = look.snapshot;
    child.journal_at_start = look.journal;
    const std::string took = std::to_string((node_.now - state_.launched_at(index)).ms()) + " ms after its start";
    logging::note(child.event(plan_[index], "ready", log::Level::notice, "ready " + took));
    MOTET_LOG(notice, "%s is ready, %s", plan_[index].program, took.c_str());
    owner_.on_ready(index);
}

void Children::on_link_broken(const control::LinkBroken& link) {
    Actions actions;
    if (link.worker >= plan_.size() || !children_[link.worker].link ||
        !state_.on_link_broken(link.worker, link.incarnation, node_.now, actions))
        return;
    MOTET_LOG(error, "%s was given up by membership, and starts anew without its clients", plan_[link.worker].program);
    // Its entries for the audit log name connections, which are about to be forgotten.
    if (state_.phase(link.worker) == Phase::killed) hear_out(link.worker);
    act(actions);
}

Status Children::resume() {
    if (children_.size() != plan_.size() || quarters_.size() != plan_.size() || state_.size() != plan_.size())
        return error("the state of the previous supervisor is damaged");
    for (std::size_t i = 0; i < plan_.size(); ++i) watch(i);
    logging::print_directly(state_.failed(plan_.admin()) && state_.phase(plan_.admin()) != Phase::ready);
    renewing_ = kMembership + 1;
    return Done{};
}

}  // namespace motet::supervisor
