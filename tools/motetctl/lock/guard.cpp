#include "tools/motetctl/lock/guard.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>

#include "libs/base/text.h"
#include "libs/loop/steered.h"
#include "tools/motetctl/lock/descendants.h"

namespace motet::ctl::lock {
namespace {

constexpr Duration kLook = milliseconds(10);
// To the guard: end the command; release the lock soon after the command has ended.
constexpr int kEnd = SIGUSR1, kRelease = SIGUSR2;

int lost(const Job& job, const char* why) {
    std::fprintf(stderr, "motetctl: lock: %s may have been lost, as %s; the command was ended\n",
                 printable(job.name).c_str(), why);
    return kCutShort;
}

// The kernel kills this process by a given time, also if it is stopped or waits. The kernel's clock may be slowed, so the
// timer is set to go off early, and a process that runs puts it off again and again.
class KillTimer {
public:
    bool create() {
        sigevent event{};
        event.sigev_notify = SIGEV_SIGNAL;
        event.sigev_signo = SIGKILL;
        return timer_create(CLOCK_BOOTTIME, &event, &timer_) == 0;
    }
    void set(Instant at) {
        at_ = at;
        (void)put_off();
    }
    // Returns when to call it again.
    Instant put_off() const {
        // The timer is absolute and its clock is read first, so that a pause in here cannot delay it.
        const Instant steered = loop::read_clock(CLOCK_BOOTTIME);
        const Instant now = loop::monotonic_now();
        const Duration left = std::max(at_ - now, Duration{});
        const std::int64_t ns = (steered + loop::safe_part(left)).ns;
        arm({.it_interval = {}, .it_value = {ns / 1'000'000'000, ns % 1'000'000'000}});
        return now + left / 2;
    }
    void cancel() const { arm({}); }

private:
    void arm(const itimerspec& when) const { timer_settime(timer_, TIMER_ABSTIME, &when, nullptr); }

    timer_t timer_{};
    Instant at_;
};

const char* why_lost(cs_error_t error) {
    if (error == CS_ERR_NOT_EXIST) return "the node has no quorum";
    return error == CS_ERR_TIMEOUT ? "the node does not answer" : "the connection to the node has ended";
}

class Guard {
public:
    Guard(Contender& contender, const Job& job, const Signals& signals)
        : contender_(contender), job_(job), signals_(signals), linger_(job.linger) {}

    int run() {
        if (timer_.create()) {
            extend(loop::monotonic_now());
            command_ = Command::start(job_.command, signals_.original_mask(), job_.trace, contender_.anchor());
        }
        if (!command_) return std::fputs("motetctl: lock: no process can be started\n", stderr), kFailed;
        setsid();
        release_at_ = loop::monotonic_now() + job_.at_least;
        for (; running_ || loop::monotonic_now() < release_at_; running_ = command_->reap()) step();
        timer_.cancel();
        contender_.leave();
        if (why_lost_ != nullptr) return lost(job_, why_lost_);
        if (cut_off_.empty() && command_->interrupted()) cut_off_ = left_running_;
        if (cut_off_.empty() && command_->status() == 0) cut_off_ = warned_beside_;
        if (!cut_off_.empty())
            std::fprintf(stderr,
                         "motetctl: lock: %s: killed what the command had started: %s. Its output may be incomplete; see "
                         "--linger\n",
                         printable(job_.name).c_str(), cut_off_.c_str());
        const int status = command_->status().value_or(kFailed);
        return status == 0 && killed_unasked_ && !cut_off_.empty() ? kCutShort : status;
    }

private:
    void step() {
        if (running_ && command_->status() && ended_at_ == kNever) {
            ended_at_ = loop::monotonic_now();
            if (held_) left_running_ = command_->name_others();
        }
        if (ended_at_ != kNever && linger_) kill_at_ = std::min(kill_at_, ended_at_ + *linger_);
        const bool kills = running_ && loop::monotonic_now() >= kill_at_;
        if (kills) send(SIGKILL);
        killed_unasked_ = killed_unasked_ || (kills && !asked_to_end_ && !job_.linger_is_chosen);
        const Instant next = !running_ ? release_at_ : kills ? loop::monotonic_now() + kLook : kill_at_;
        bool key = false;
        const int signal = signals_.wait(held_ ? contender_.descriptors() : std::vector<int>{},
                                         std::min({next, held_ ? renew_at_ : kNever, timer_.put_off()}), &key);
        asked_to_end_ = asked_to_end_ || (signal != 0 && signal != SIGTSTP);
        if (signal == kRelease) hurry(job_.lease / 5);
        if (signal != 0 && signal != kRelease && signal != SIGTSTP && !key) end(job_.lease / 5);
        if (held_) keep();
    }

    // An answer is awaited in short turns: while the quorum worker is slow, the other connections may end.
    void keep() {
        const Instant now = loop::monotonic_now();
        cs_error_t result = CS_OK;
        bool renewed = false;
        if (now >= renew_at_) {
            asked_ = std::min(asked_, now);
            result = contender_.renew(std::min(until_, now + kLook));
            renewed = result == CS_OK;
            if (result == CS_ERR_TIMEOUT && loop::monotonic_now() < until_) result = CS_OK;
        }
        if (result == CS_OK) result = contender_.keep();
        if (result == CS_OK) return renewed ? extend(std::exchange(asked_, kNever)) : void();
        held_ = false;
        if (running_) why_lost_ = why_lost(result);
        timer_.set(std::min(until_, loop::monotonic_now()) + kEnding);
        hurry({});
        end(kEnding - kEnding / 5);
    }

    void extend(Instant asked) {
        until_ = std::min(contender_.until(), asked + job_.lease);
        renew_at_ = asked + std::max((until_ - asked) / 4, kLook);
        timer_.set(until_ + kEnding);
    }

    // The lock is kept for at most so long after the command's first process.
    void hurry(Duration linger) {
        linger_ = std::min(linger_.value_or(linger), linger);
        release_at_ = {};
    }

    void end(Duration warning) {
        if (!std::exchange(warned_, true)) send(SIGTERM);
        kill_at_ = std::min(kill_at_, loop::monotonic_now() + warning);
        release_at_ = {};
    }

    // The status of the first process tells that others were cut off only if it was signalled with them, and fails.
    void send(int signal) {
        std::string& names = command_->status() ? cut_off_ : warned_beside_;
        if (held_ && names.empty()) names = command_->name_others();
        command_->signal(signal);
    }

    Contender& contender_;
    const Job& job_;
    const Signals& signals_;
    KillTimer timer_;
    std::optional<Command> command_;
    std::optional<Duration> linger_;
    Instant until_, renew_at_, release_at_;
    Instant asked_ = kNever;     // for the renewal that is awaited
    Instant ended_at_ = kNever;  // of the first process
    Instant kill_at_ = kNever;
    bool running_ = true;  // some descendant is left
    bool held_ = true, warned_ = false, asked_to_end_ = false, killed_unasked_ = false;
    // The other processes: when the first ended, when they were signalled with it, and when they were signalled after it.
    std::string left_running_, warned_beside_, cut_off_;
    const char* why_lost_ = nullptr;  // set only if a descendant still ran then
};

}  // namespace

Signals::Signals() {
    sigset_t handled;
    sigemptyset(&handled);
    for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGTSTP}) {
        struct sigaction now{};
        sigaction(number, nullptr, &now);
        if (now.sa_handler != SIG_IGN) sigaddset(&handled, number);  // as under nohup
    }
    std::signal(SIGCHLD, SIG_DFL);
    sigaddset(&handled, SIGCHLD);
    sigaddset(&handled, kEnd);
    sigaddset(&handled, kRelease);
    sigprocmask(SIG_BLOCK, &handled, &original_);
    fd_ = UniqueFd(signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK));
}

int Signals::wait(const std::vector<int>& others, Instant until, bool* key) const {
    constexpr std::int64_t kLongestMs = 1000;  // poll() does not count a suspension
    std::vector<pollfd> events{{fd_.get(), POLLIN, 0}};
    for (const int fd : others) events.push_back({fd, POLLIN, 0});
    poll(events.data(), events.size(),
         static_cast<int>(std::clamp<std::int64_t>((until - loop::monotonic_now()).ms() + 1, 0, kLongestMs)));
    for (signalfd_siginfo got{}; read(fd_.get(), &got, sizeof got) == sizeof got;) {
        const auto number = static_cast<int>(got.ssi_signo);
        if (key != nullptr) *key = got.ssi_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT);
        if (number != SIGCHLD) return number;
    }
    return 0;
}

void Signals::suffer(int number) {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    raise(number);
    sigprocmask(SIG_UNBLOCK, &one, nullptr);
    sigprocmask(SIG_BLOCK, &one, nullptr);
}

int run_guarded(Contender& contender, const Job& job, const Signals& signals) {
    setenv("MOTET_LOCK_TOKEN", contender.token().c_str(), 1);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    const pid_t self = getpid(), guard = fork();
    if (guard < 0) return std::fputs("motetctl: lock: no process can be started\n", stderr), kFailed;
    if (guard == 0) {
        sigset_t quiet;  // it may write to a pipe without a reader
        sigemptyset(&quiet);
        sigaddset(&quiet, SIGPIPE);
        sigprocmask(SIG_BLOCK, &quiet, nullptr);
        prctl(PR_SET_CHILD_SUBREAPER, 1);
        prctl(PR_SET_PDEATHSIG, kEnd);
        _exit(getppid() == self ? Guard(contender, job, signals).run() : kFailed);
    }
    int wait_status = 0;
    bool interrupted = false;
    while (waitpid(guard, &wait_status, WNOHANG) == 0) {
        bool key = false;
        const int signal = signals.wait({}, kNever, &key);
        interrupted = interrupted || (key && signal == SIGINT);
        if (signal == SIGTSTP)
            Signals::suffer(signal);
        else if (signal != 0)
            kill(guard, key ? kRelease : kEnd);
    }
    if (interrupted && wait_status == W_EXITCODE(128 + SIGINT, 0)) Signals::suffer(SIGINT);
    if (WIFEXITED(wait_status)) return WEXITSTATUS(wait_status);
    kill_descendants();
    return lost(job, "the process that kept it was killed or did not run in time");
}

}  // namespace motet::ctl::lock
