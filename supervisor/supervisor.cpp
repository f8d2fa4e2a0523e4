#include "supervisor/supervisor.h"

#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <utility>

#include "libs/base/text.h"
#include "libs/base/version.h"
#include "libs/config/key_file.h"
#include "libs/sandbox/memory.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

constexpr gid_t kNoGroup = ~gid_t{0};
constexpr int kExitKilled = 255;                          // as Corosync
constexpr Duration kPausedIfLonger = milliseconds(1500);  // between two rounds, a tick apart: we were stopped, not the children
constexpr Duration kLastLinesMax = seconds(2), kLastLinesLook = milliseconds(2);

spool::Record own_event(const char* kind, std::string text) {
    return {.is = {.kind = spool::Kind::event, .pid = getpid()}, .process = "motet", .text = std::move(text), .label = kind};
}

// The children inherit the limit on locked memory, so this process speaks for all of them.
void stay_in_memory(Node& node) {
    tzset();   // The first local time would read the zone from the disk.
    const std::string why = sandbox::lock_memory(), entry = "locked memory (";
    std::erase_if(node.unenforced, [&](const std::string& one) { return one.starts_with(entry); });   // as a predecessor found it
    if (!why.empty()) node.unenforced.insert(node.unenforced.begin(), entry + why + ")");
}

}  // namespace

Supervisor::Supervisor(Node node, Plan plan, RuntimeDir& runtime, Notify& notify, std::function<void()> ready)
    : node_(std::move(node)),
      runtime_(runtime),
      notify_(notify),
      ready_callback_(std::move(ready)),
      children_(node_, std::move(plan), *this),
      clients_(node_, children_, [this] {
          status_.look_at_disk();
          status_.publish();
      }) {}

Status Supervisor::open_loop() {
    Result<loop::Poller> poller = loop::Poller::create();
    if (!poller) return poller.error();
    node_.poller.emplace(std::move(*poller));
    node_.now = loop::monotonic_now();
    sigset_t mask;
    sigemptyset(&mask);
    for (const int s : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&mask, s);
    sigprocmask(SIG_BLOCK, &mask, nullptr);
    signal(SIGPIPE, SIG_IGN);
    signals_ = UniqueFd(signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK));
    if (!signals_) return error("signalfd: %s", std::strerror(errno));
    return node_.poller->add(signals_.get(), Node::tag(Part::signals));
}

Status Supervisor::open() {
    if (Status key = reloads_.open(); !key) return key;
    if (Status loop = open_loop(); !loop) return loop;
    if (Status sockets = clients_.listen(runtime_); !sockets) return sockets;
    if (Status prepared = children_.prepare(); !prepared) return prepared;
    stay_in_memory(node_);
    if (!node_.unenforced.empty())
        MOTET_LOG(warning, "not enforced here: %s. See motet(8), section ISOLATION, for what full isolation needs.", joined(node_.unenforced).c_str());
    const std::string starts = std::string("motet ") + version() + " starts as node " + std::to_string(node_.id);
    spool::Record event = own_event("start", starts + ", configuration " + node_.config_file);
    event.is.node = node_.id;
    logging::note(std::move(event));
    MOTET_LOG(notice, "%s%s%s, configuration %s", starts.c_str(), node_.name.empty() ? "" : " ", node_.name.c_str(), node_.config_file.c_str());
    return Done{};
}

int Supervisor::run() {
    // The caller's directory would keep its file system busy. It is needed only to find a key there.
    if (node_.snapshot().get_or(config::kKeyfile, "/").starts_with('/')) (void)!chdir("/");
    node_.now = tick_due_ = loop::monotonic_now();
    if (notify_.watchdog_period().ns > 0) manager_due_ = node_.now;
    disk_.save_flight_data_at_crash();
    if (!resumed_) {
        status_.started_at = node_.now;
        children_.start();
    }
    put_into_force();
    namesake_.start(node_);
    while (!quit_) {
        round(std::min(feeding_.deadline(), replacement_.deadline()));
        if (!quit_) feeding_.on_time(status_.started_at);
        const bool quiet = !reloads_.busy() && !disk_.busy() && !children_.state().stopping();
        if (auto successor = replacement_.on_time(quiet, reloads_.under_way())) give_way(*successor);
    }
    namesake_.stop();
    if (*quit_ == kExitOk) feeding_.disarm();   // else the machine has reason to be reset
    finish_log();
    return *quit_;
}

void Supervisor::round(Instant latest) {
    const Instant before = node_.now;
    const auto all = node_.poller->wait(std::min({latest, tick_due_, manager_due_, children_.deadline(), clients_.deadline(), reloads_.deadline()}));
    node_.now = loop::monotonic_now();
    if (node_.now - before > kPausedIfLonger) children_.on_pause();
    for (const loop::Ready& ready : all) dispatch(ready);
    children_.on_time();
    clients_.on_time();
    reloads_.on_time();
    if (node_.now >= manager_due_) {
        notify_.say("WATCHDOG=1");
        manager_due_ = node_.now + notify_.watchdog_period();
    }
    if (node_.now >= tick_due_) tick();
}

void Supervisor::dispatch(const loop::Ready& ready) {
    switch (Node::part_of(ready.tag)) {
        case Part::signals: return on_signal();
        case Part::children: return children_.on_ready(ready);
        case Part::clients: return clients_.on_ready(Node::number_of(ready.tag));
        case Part::reloads: return reloads_.on_ready(ready);
        case Part::disk: return disk_.on_ready(Node::number_of(ready.tag));
        case Part::replacement: return replacement_.on_ready();
        case Part::namesake: return on_namesake();
    }
}

void Supervisor::tick() {
    tick_due_ = node_.now + kTick;
    const bool reachable = runtime_.renew() && clients_.listen(runtime_);
    if (std::exchange(reachable_, reachable) && !reachable)
        MOTET_LOG(error, "%s was removed and cannot be made again, so no new client can connect; restart motet", runtime_.path().c_str());
    clients_.on_tick();
    status_.on_tick();
    tell_manager();
    logging::trim();
    children_.look_after();
    if (feeding_.obey_verdict()) stop_with(kExitOk, "a resource of the machine is beyond its limit and its recovery is shutdown");
}

// motet-admin has outlasted the others for this.
void Supervisor::finish_log() {
    spool::Record event = own_event("stop", "stopped, exit code " + std::to_string(*quit_));
    event.is.exit_code = *quit_;
    logging::note(std::move(event));
    MOTET_LOG(notice, "motet has stopped, exit code %d", *quit_);
    const std::size_t admin = children_.plan().admin();
    const auto comes = [&] { return children_.state().running(admin) || !children_.state().failed(admin); };
    const auto wait = [&](Duration most) {
        for (const Instant end = node_.now + most; node_.now < end && (disk_.busy() || (!logging::all_written() && comes()));) {
            round(node_.now + kLastLinesLook);
            children_.look_at_admin();
        }
    };
    children_.hurry_admin();
    wait(kLastLinesMax);
    if (const std::size_t lost = logging::unwritten_audit_entries(); lost != 0) {
        MOTET_LOG(error, "%zu entries of the audit log are lost: audit.log in %s has not taken them. The journal may have them", lost,
                  node_.options.state_dir.c_str());
        disk_.mark_audit_incomplete();
        wait(kLastLinesMax / 8);
    }
    const bool served = children_.state().phase(admin) == Phase::ready;
    children_.end_admin();
    if (!served) logging::print_the_rest();
}

// What of the configuration is the supervisor's own.
void Supervisor::put_into_force() {
    clients_.configure();
    notify_.tolerate(node_.configuration.patience());
    feeding_.configure();
    logging::configure(node_.snapshot(), node_.options.log_level);
}

void Supervisor::on_signal() {
    signalfd_siginfo info{};
    while (read(signals_.get(), &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
        const int number = static_cast<int>(info.ssi_signo);
        if (number != SIGUSR1) {
            const control::Action action = number == SIGHUP ? control::Action::reload : number == SIGUSR2 ? control::Action::other : control::Action::shutdown;
            clients_.note_request({.pid = static_cast<pid_t>(info.ssi_pid), .uid = info.ssi_uid, .gid = kNoGroup}, action, true, "signal", strsignal(number));
        }
        switch (number) {
            case SIGHUP: reloads_.on_hup(); break;
            case SIGUSR1: status_.dump(); break;
            case SIGUSR2:
                if (!children_.state().stopping()) replacement_.begin();
                break;
            default: stop_with(kExitOk, (std::string("signal ") + strsignal(number)).c_str());
        }
    }
}

void Supervisor::on_namesake() {
    const Ended ended = namesake_.on_ready();
    if (!ended.ended) return;
    const std::string why = "the process called corosync has ended: " + ended.text;
    if (!ended.signalled)
        MOTET_LOG(warning, "%s. pcs cluster kill will not find this node; install all of Motet", why.c_str());
    else if (ended.code == SIGTERM || ended.code == SIGINT || ended.code == SIGQUIT)
        stop_with(kExitOk, why.c_str());
    else if (!children_.state().stopping())
        die(why);
}

void Supervisor::stop_with(int code, const char* why) {
    if (children_.state().stopping()) return;
    if (why != nullptr) MOTET_LOG(notice, "stopping: %s", why);
    else MOTET_LOG(error, "stopping with exit code %d: %s", code, code == kExitConfig ? "correct the configuration, then start motet again"
                                                                                     : "remove the reason given above, then start motet again");
    log::write(log::Level::notice, "[SERV  ] Unloading all Corosync service engines.");   // for watchers of Corosync's log
    notify_.say("STOPPING=1");
    children_.stop(code);
}

// Without leaving the ring: who kills a node wants it silent, not polite.
void Supervisor::die(const std::string& why) {
    MOTET_LOG(error, "%s; exiting with status 255 and not to be started again by itself", why.c_str());
    notify_.say("STOPPING=1\nSTATUS=killed\n");
    quit_ = kExitKilled;
    children_.kill_all(kExitKilled);
}

void Supervisor::give_way(Replacement::Successor& successor) {
    Bytes state;
    HandOver out(state);
    std::swap(node_.programs, successor.programs);
    out(*this);
    std::swap(node_.programs, successor.programs);
    namesake_.stop();
    Replacement::refuse(become(successor.supervisor, node_.arguments, state, out.descriptors()).text);
    namesake_.start(node_);
}

Status Supervisor::resume(ByteView state) {
    if (Status loop = open_loop(); !loop) return loop;
    TakeOver in(state);
    in(*this);
    if (!in.complete()) return error("the state of the previous supervisor is damaged, or has other inner formats");
    // The kernel may have named this process after the descriptor that it was started from.
    prctl(PR_SET_NAME, program_invocation_short_name);
    logging::open(logging::kept().to);
    logging::configure(node_.snapshot(), node_.options.log_level);
    if (Status spool = logging::open_spool(); !spool) return spool;
    if (Status children = children_.resume(); !children) return children;
    stay_in_memory(node_);
    if (Status clients = clients_.resume(); !clients) return clients;
    reloads_.resume();
    resumed_ = true;
    logging::note(own_event("replaced", std::string("motet ") + version() + " has taken over"));
    MOTET_LOG(notice, "motet %s has taken over from its predecessor: its children and their clients have stayed", version());
    return Done{};
}

}  // namespace motet::supervisor
