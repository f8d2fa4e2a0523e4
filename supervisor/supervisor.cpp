#include "supervisor/supervisor.h"

#include <sys/signalfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "libs/ring/state_page.h"
#include "supervisor/audit.h"
#include "supervisor/keyfile.h"
#include "supervisor/events.h"
#include "supervisor/logging.h"
#include "supervisor/parts.h"
#include "supervisor/writer.h"

namespace motet::supervisor {
namespace {

enum Tag : std::uint64_t { kTagSignals = 1, kTagAdministrators, kTagReloadExit, kTagReloadErrors, kTagProbe, kTagNamesake, kTagListening = 16, kTagChildren = 64 };
constexpr std::uint64_t kTagAdministratorClients = std::uint64_t{1} << 32;
constexpr std::uint64_t kTagsPerChild = 4;
enum ChildTag : std::uint64_t { kControlLine, kExit, kErrors };

constexpr gid_t kNoGroup = ~gid_t{0};
constexpr Duration kStartMax = seconds(1);              // until then a start has no processor time for more threads
constexpr Duration kConnsRetry = milliseconds(10);      // a worker's control socket was full
constexpr Duration kPausedIfLonger = milliseconds(1500); // between two rounds, a tick apart: we were stopped, not the children

std::uint64_t tag_of(std::size_t child, ChildTag what) { return kTagChildren + child * kTagsPerChild + what; }

}  // namespace

std::string in_hand(const WorkerState::Look& look) {
    switch (static_cast<ring::Marker>(look.kind)) {
        case ring::Marker::none: return "nothing";
        case ring::Marker::request: return "a request of connection " + std::to_string(look.conn) + ", which ends at position " + std::to_string(look.position);
        case ring::Marker::delivery: return "a delivery (position " + std::to_string(look.position) + ")";
        default: return "an input of its own (position " + std::to_string(look.position) + ")";
    }
}

std::string list_of(const std::vector<std::string>& clauses) {
    std::string all;
    for (const std::string& one : clauses) all += (all.empty() ? "" : ", ") + one;
    return all;
}

Supervisor::Supervisor(Start start, RuntimeDir& runtime, Notify& notify, std::function<void()> ready)
    : start_(std::move(start)), runtime_(runtime), notify_(notify), ready_callback_(std::move(ready)), plan_(std::move(start_.plan)),
      access_(start_.configuration.snapshot),
      limits_(ConnectionLimits::of(start_.configuration.snapshot)) {
    timespec real{};
    clock_gettime(CLOCK_REALTIME, &real);
    boot_ = static_cast<std::uint64_t>(real.tv_sec) * 1'000'000'000 + static_cast<std::uint64_t>(real.tv_nsec);
}

Status Supervisor::open_loop() {
    Result<loop::Poller> poller = loop::Poller::create();
    if (!poller) return poller.error();
    poller_.emplace(std::move(*poller));
    sigset_t mask;
    sigemptyset(&mask);
    for (const int s : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&mask, s);
    sigprocmask(SIG_BLOCK, &mask, nullptr);
    signal(SIGPIPE, SIG_IGN);
    signals_ = UniqueFd(signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK));
    if (!signals_) return error("signalfd: %s", std::strerror(errno));
    return poller_->add(signals_.get(), kTagSignals);
}

Status Supervisor::open() {
    Result<UniqueFd> key = open_key(start_.configuration.snapshot, std::exchange(start_.configuration.key, {}));
    if (!key) return key.error();
    key_ = std::move(*key);
    look_after_key();
    if (Status loop = open_loop(); !loop) return loop;
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        if (plan_[i].socket == nullptr) continue;
        Result<UniqueFd> socket = runtime_.listen(plan_[i].socket, kSocketMode);
        if (!socket) return socket.error();
        listening_[i] = std::move(*socket);
        if (Status added = poller_->add(listening_[i].get(), listening_tag(i)); !added) return added;
    }
    Result<UniqueFd> socket = runtime_.listen("control.sock", kSocketMode);
    if (!socket) return socket.error();
    administrator_socket_ = std::move(*socket);
    if (Status administrators = open_administrators(); !administrators) return administrators;

    realtime_priority_ = scheduling_of(start_.configuration.snapshot).priority;
    if (start_.options.ordinary) realtime_priority_ = 0;
    if (realtime_priority_ > 0)
        if (const std::string why = claim_realtime(realtime_priority_, start_.configuration.snapshot.get_or("system.move_to_root_cgroup", "auto")); !why.empty()) {
            unenforced_.push_back("real-time scheduling of membership (" + why + ")");
            realtime_priority_ = 0;
        }
    if (realtime_priority_ > 0 && scheduling_of(start_.configuration.snapshot).real_time == Scheduling::RealTime::as_needed) be_realtime(realtime_priority_);
    if (geteuid() != 0) unenforced_.emplace_back("other users for the children (not started as root)");
    prepare_quarters();
    if (const auto ignored = ignored_file()) MOTET_LOG(warning, "%s", ignored->text.c_str());
    if (!unenforced_.empty())
        MOTET_LOG(warning, "not enforced here: %s. See motet(8), section ISOLATION, for what full isolation needs.", list_of(unenforced_).c_str());
    return Done{};
}

Status Supervisor::open_administrators() {
    if (Status added = poller_->add(administrator_socket_.get(), kTagAdministrators); !added) return added;
    administrators_ = std::make_unique<ControlServer>(*poller_, kTagAdministratorClients,
                                                      [this](const ucred& peer) { return access_.rights(peer.uid, peer.gid).role; },
                                                      [this](const std::string& request, const ControlServer::Peer& peer) { return answer(request, peer); });
    return Done{};
}

int Supervisor::run() {
    now_ = loop::monotonic_now();
    last_round_ = tick_due_ = now_;
    if (notify_.watchdog_period().ns > 0) watchdog_due_ = now_;
    if (!resumed_) {
        started_at_ = now_;
        Actions first;
        state_.start(now_, first);
        act(std::move(first));
    }
    configure_patience();
    configure_watchdog();
    start_namesake();
    while (!quit_) {
        const std::span<const loop::Ready> ready = poller_->wait(deadline());
        now_ = loop::monotonic_now();
        if (now_ - last_round_ > kPausedIfLonger) not_hung_before_ = now_;
        last_round_ = now_;
        for (const loop::Ready& r : ready) on_ready(r);
        tick();
    }
    stop_namesake();
    if (*quit_ == kExitOk) {   // else the machine has reason to be reset
        say_endless();
        device_.disarm();
    }
    return *quit_;
}

void Supervisor::prepare_quarters() {
    if (start_.options.unprotected) {
        unenforced_.assign(1, "everything: started with --unprotected, which is for measurements only");
        return;
    }
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        quarters_[i] = Quarters::prepare(plan_[i], is_worker(i));
        for (const std::string& one : quarters_[i].missing) unenforced_.push_back(plan_[i].name + (": " + one));
    }
}

std::uint64_t Supervisor::listening_tag(std::size_t index) { return kTagListening + index; }
std::uint64_t Supervisor::probe_tag() { return kTagProbe; }
std::uint64_t Supervisor::namesake_tag() { return kTagNamesake; }

void Supervisor::watch_child(std::size_t index) {
    const Child& child = children_[index];
    if (child.control) (void)!poller_->add(child.control.get(), tag_of(index, kControlLine));
    if (child.process.pidfd) (void)!poller_->add(child.process.pidfd.get(), tag_of(index, kExit));
    if (child.process.errors) (void)!poller_->add(child.process.errors.get(), tag_of(index, kErrors));
}

void Supervisor::watch_reload() {
    (void)!poller_->add(reload_->pidfd(), kTagReloadExit);
    (void)!poller_->add(reload_->errors_fd(), kTagReloadErrors);
}

Instant Supervisor::deadline() const {
    Instant due = std::min({state_.deadline(), tick_due_, watchdog_due_, administrators_->deadline(), taking_due_, device_.deadline()});
    if (reload_) due = std::min(due, reload_->deadline());
    if (probe_) due = std::min(due, probe_->due);
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if ((clients_[i].waiting() || children_[i].go_owed) && state_.has_links(i)) due = std::min(due, now_ + kConnsRetry);
    return due;
}

void Supervisor::tick() {
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (state_.phase(i) == Phase::launched && now_ - state_.launched_at(i) >= State::kHelloLimit)
            MOTET_LOG(error, "%s has said nothing for 10 s after its start and is replaced", plan_[i].program);
    Actions due;
    state_.on_time(now_, due);
    act(std::move(due));
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if ((clients_[i].waiting() || children_[i].go_owed) && state_.has_links(i)) (void)!give_clients(i);
    administrators_->on_time(now_);
    replacement_on_time();
    if (reload_ && now_ >= reload_->deadline()) reload_->give_up();
    if (now_ >= taking_due_) on_config_taken(taking_, false, "membership has not confirmed it within 5 s");
    if (now_ >= watchdog_due_) {
        notify_.say("WATCHDOG=1");
        watchdog_due_ = now_ + notify_.watchdog_period();
    }
    if (now_ >= tick_due_) {
        tick_due_ = now_ + kTick;
        if (accept_paused_) (void)!poller_->modify(administrator_socket_.get(), kTagAdministrators, {});
        accept_resume();
        publish_values();
        tell_manager();
        if (now_ - started_at_ >= kStartMax) writers().to_background();
        logging::on_time();
        audit::on_time(now_);
        look_for_hung_children();
        renew_workers();
        look_for_waits();
        obey_verdict();
    }
    if (now_ >= device_.deadline()) feed_watchdog();
}

void Supervisor::act(Actions actions) {
    // What an action causes is appended and done after the rest, in order.
    for (std::size_t n = 0; n < actions.size(); ++n) {
        const Action a = actions[n];
        Child& child = children_[a.child];
        switch (a.kind) {
            case Action::Kind::launch: launch(a.child); break;
            case Action::Kind::hand_over: hand_over(a.child); break;
            case Action::Kind::ask_to_stop:
                if (!control::send(child.control.get(), control::header_of(control::Type::stop))) send_signal(child.process, SIGKILL);
                break;
            case Action::Kind::abort:
                child.aborted = true;
                send_signal(child.process, SIGABRT);
                break;
            case Action::Kind::kill: send_signal(child.process, SIGKILL); break;
            case Action::Kind::cut_clients:
                if (clients_[a.child].size() > 0)
                    MOTET_LOG(notice, "%s: its %zu clients are disconnected", plan_[a.child].name, clients_[a.child].size());
                clients_[a.child].clear();
                // Other nodes must not wait for it while its successor is on its way. If this is lost, the successor's link says the same.
                if (child.link && children_[kMembership].started)
                    control::send(children_[kMembership].control.get(), control::header_of(control::Type::link, a.child, child.link_incarnation));
                child.link = {};
                child.state = {};
                child.quarantine.clear();
                child.last_fault = {};
                break;
            case Action::Kind::failed:
                if (a.code != 0)
                    MOTET_LOG(error, "%s ended %u times in a row, last: %s. Giving up: find the reason in the lines above, then start motet again.",
                              plan_[a.child].program, State::kStreakMax, child.last_exit.c_str());
                else
                    MOTET_LOG(error, "%s ended %u times in a row, last: %s. Its service is down; it is tried again every 30 s.",
                              plan_[a.child].program, State::kStreakMax, child.last_exit.c_str());
                break;
            case Action::Kind::quit: quit_ = a.code; break;
        }
    }
}

void Supervisor::on_ready(const loop::Ready& ready) {
    if (ready.tag >= kTagAdministratorClients) return administrators_->on_ready(ready, now_);
    if (ready.tag >= kTagChildren) {
        const std::size_t index = (ready.tag - kTagChildren) / kTagsPerChild;
        switch ((ready.tag - kTagChildren) % kTagsPerChild) {
            case kControlLine: return on_control(index);
            case kExit: return on_exit(index);
            case kErrors:
                children_[index].read_errors(plan_[index], now_);
                // Closed by the child: what is left is read at its end.
                if (ready.hung_up && !ready.readable && children_[index].process.errors) poller_->remove(children_[index].process.errors.get());
                return;
        }
        return;
    }
    if (ready.tag >= kTagListening) return accept_clients(ready.tag - kTagListening);
    switch (ready.tag) {
        case kTagSignals: return on_signal();
        case kTagAdministrators:
            if (!administrators_->accept(administrator_socket_.get(), now_)) accept_pause(administrator_socket_.get(), kTagAdministrators);
            return;
        case kTagReloadErrors:
            if (!reload_) return;
            reload_->read_errors();
            if (ready.hung_up) poller_->remove(reload_->errors_fd());
            return;
        case kTagReloadExit: return on_reload();
        case kTagProbe: return on_probe();
        case kTagNamesake: return on_namesake();
    }
}

// The line that `systemctl status` shows.
void Supervisor::tell_manager() {
    notify_.say_again();
    if (state_.stopping()) return;
    std::string text;
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (state_.phase(i) != Phase::ready)
            text += (text.empty() ? "" : ", ") + std::string(plan_[i].name) + ": " + (state_.failed(i) ? "failed" : name(state_.phase(i)));
    notify_.status(text.empty() ? "all services are ready" : text);
}

void Supervisor::on_signal() {
    signalfd_siginfo info{};
    while (read(signals_.get(), &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
        if (const int number = static_cast<int>(info.ssi_signo); number != SIGUSR1) {
            const control::Action action = number == SIGHUP ? control::Action::reload : number == SIGUSR2 ? control::Action::other : control::Action::shutdown;
            note_request({.pid = static_cast<pid_t>(info.ssi_pid), .uid = info.ssi_uid, .gid = kNoGroup}, action, true, "signal", strsignal(number));
        }
        switch (info.ssi_signo) {
            case SIGHUP: on_hup(); break;
            case SIGUSR1: dump(); break;
            case SIGUSR2: begin_replacement(); break;
            default: stop_with(kExitOk, (std::string("signal ") + strsignal(static_cast<int>(info.ssi_signo))).c_str());
        }
    }
}

void Supervisor::stop_with(int code, const char* why) {
    if (state_.stopping()) return;
    if (why != nullptr) MOTET_LOG(notice, "stopping: %s", why);
    else MOTET_LOG(error, "stopping with exit code %d: %s", code, code == kExitConfig ? "correct the configuration, then start motet again"
                                                                                     : "remove the reason given above, then start motet again");
    notify_.say("STOPPING=1");
    Actions actions;
    state_.stop(code, now_, actions);
    act(std::move(actions));
}

}  // namespace motet::supervisor