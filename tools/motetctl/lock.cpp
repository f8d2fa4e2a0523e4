#include "tools/motetctl/lock.h"

#include <poll.h>
#include <sys/random.h>
#include <sys/signalfd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <sstream>

#include "libs/rsm/include/motet/rsm.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/lock_guard.h"
#include "tools/motetctl/lock_table.h"

namespace motet::ctl {
namespace {

using Operation = LockTable::Operation;

constexpr int kFailed = 1, kUsage = 2, kLookMs = 50;
constexpr Duration kSayAfter = seconds(5), kReleaseMax = seconds(2);
constexpr const char* kHelp =
    "Usage: motetctl lock [OPTION]... NAME -- COMMAND [ARGUMENT]...\n"
    "       motetctl lock [OPTION]... --serve\n"
    "Runs COMMAND while this node holds the lock NAME, with the fencing token in $MOTET_LOCK_TOKEN. The locks are kept by "
    "the\n"
    "motetctl lock that run: one is needed on more than half of the nodes, and the first time on all.\n"
    "  --serve           only keeps the locks, so that a command can be run on any single node\n"
    "  --lease SECONDS   for how long the lock outlives its last renewal (20); more than a failover takes\n"
    "  --nodes ID,...    that keep the locks (all of the nodelist); read the first time only\n"
    "  --directory DIR   where this node keeps them (locks in the state directory)\n"
    "Exit status: the command's; 75 if it was ended because the lock may be lost.\n";

class Locker {
public:
    Locker(std::string name, std::vector<std::string> command, Duration lease)
        : name_(std::move(name)), command_(std::move(command)), lease_(lease) {
        (void)!getrandom(&self_, sizeof self_, 0);
    }
    Locker(const Locker&) = delete;
    Locker& operator=(const Locker&) = delete;
    ~Locker() { rsm_close(replica_); }

    // Where another motetctl keeps the locks on this node already, this one follows without a vote.
    bool open(const std::vector<std::uint32_t>& nodes, const std::string& directory) {
        const rsm_callbacks callbacks{apply, save, restore, done, nullptr};
        rsm_options options{};
        options.group = "motet-locks";
        options.nodes = nodes.data();
        options.node_count = nodes.size();
        options.directory = directory.c_str();
        options.log_bytes = 1 << 20;
        cs_error_t result = rsm_open(&options, &callbacks, this, &replica_);
        votes_ = result != CS_ERR_BUSY;
        if (!votes_ && !command_.empty()) {
            rsm_close(std::exchange(replica_, nullptr));
            options.directory = nullptr;
            result = rsm_open(&options, &callbacks, this, &replica_);
        }
        return result == CS_OK || (say(rsm_error(replica_)), false);
    }

    int run(int signals) {
        const Instant begun = boot_time();
        for (bool said = false; !finished();) {
            pollfd events[] = {
                {signals, POLLIN, 0}, {rsm_fd(replica_), POLLIN, 0}, {running_ ? running_->fd() : -1, POLLIN, 0}};
            poll(events, std::size(events), kLookMs);
            if (signalfd_siginfo got{}; events[0].revents != 0 && read(signals, &got, sizeof got) > 0)
                on_signal(static_cast<int>(got.ssi_signo));
            if (rsm_dispatch(replica_) != CS_OK) return say(rsm_error(replica_)), kFailed;  // the guard ends the command
            const Instant now = boot_time();
            if (const auto status = running_ ? running_->exit_status() : std::nullopt) end(*status);
            if (!status_ && !command_.empty()) hold(now);
            if (status_ && asking_ && !released_) released_ = submit(Operation::release, name_, self_, 0);
            expire(now);
            if (!said && !asking_ && !command_.empty() && now - begun > kSayAfter) {
                said = true;
                say(*rsm_error(replica_) != '\0' ? rsm_error(replica_)
                                                 : "waiting for motetctl lock to run on enough nodes; see its --help");
            }
        }
        return *status_;
    }

private:
    static Locker& of(void* context) { return *static_cast<Locker*>(context); }
    static void say(const char* text) { std::fprintf(stderr, "motetctl: lock: %s\n", text); }

    static void apply(void* context, std::uint64_t index, const void* command, std::size_t size, rsm_out* result) {
        const std::uint64_t token = of(context).table_.apply(index, {static_cast<const std::uint8_t*>(command), size});
        rsm_write(result, &token, sizeof token);
    }
    static int save(void* context, rsm_out* to) {
        const Bytes bytes = of(context).table_.save();
        const auto size = static_cast<std::uint32_t>(bytes.size());
        return rsm_write(to, &size, sizeof size) | rsm_write(to, bytes.data(), size);
    }
    static int restore(void* context, rsm_in* from) {
        std::uint32_t size = 0;
        if (rsm_read(from, &size, sizeof size) != 0) return -1;
        Bytes bytes(size);
        return rsm_read(from, bytes.data(), size) == 0 && of(context).table_.restore(bytes) ? 0 : -1;
    }
    static void done(void* context, std::uint64_t request, rsm_outcome outcome, const void* result, std::size_t size) {
        Locker& self = of(context);
        if (request != self.request_) return;
        self.request_ = 0;
        const std::uint64_t token =
            outcome == RSM_APPLIED ? Reader({static_cast<const std::uint8_t*>(result), size}).u64() : 0;
        if (token != 0 && !self.status_) self.on_granted(token);
    }

    bool submit(Operation operation, const std::string& name, std::uint64_t waiter, std::uint64_t number,
                std::uint64_t* request = nullptr) {
        const Bytes command = LockTable::Command{operation, name, waiter, number}.encode();
        return rsm_submit(replica_, command.data(), command.size(), request) == CS_OK;
    }

    bool queued() const {
        return table_.locks().contains(name_) && std::ranges::count(table_.locks().at(name_).waiters, self_) != 0;
    }

    // To get into the queue, to take the lock when it is this one's turn, and to renew it.
    void hold(Instant now) {
        const bool turn = queued() && table_.locks().at(name_).waiters.front() == self_;
        const bool due = now - asked_ >= lease_ / 10;
        if (request_ != 0 || !(running_ ? due : turn || (!queued() && (due || !asking_)))) return;
        if (!submit(Operation::hold, name_, self_, static_cast<std::uint64_t>(lease_.ms()), &request_)) return;
        asked_ = now;
        asking_ = true;
    }

    // The lease counts from before the request; the others count from when they have applied it.
    void on_granted(std::uint64_t token) {
        const Instant deadline = asked_ + lease_;
        if (running_) return token == token_ ? running_->extend(deadline) : void();
        if (boot_time() > asked_ + lease_ / 2) return;  // too little is left of it: it is renewed first
        token_ = token;
        setenv("MOTET_LOCK_TOKEN", std::to_string(token).c_str(), 1);
        running_ = GuardedCommand::start(command_, deadline, lease_ / 5);
        if (!running_) say("no process can be started"), end(kFailed);
    }

    void expire(Instant now) {
        std::erase_if(seen_, [this](const auto& seen) { return !table_.locks().contains(seen.first); });
        for (const auto& [name, lock] : table_.locks()) {
            auto& [changed, since] = seen_[name];
            if (std::exchange(changed, lock.changed) != lock.changed) since = now;
            // A tenth more, for clocks that differ and for the end of the command.
            const bool silent = static_cast<std::uint64_t>((now - since).ms()) > lock.lease_ms + lock.lease_ms / 10;
            if (silent && submit(Operation::expire, name, lock.waiters.front(), changed)) since = now;
        }
    }

    void on_signal(int number) {
        leaving_ = true;
        if (running_) return running_->stop();
        if (!status_) end(command_.empty() ? 0 : 128 + number);
    }

    void end(int status) {
        if (status == kLockLost) say(("the command has ended with status 75; " + name_ + " may have been lost").c_str());
        running_.reset();
        status_ = status;
        ended_ = boot_time();
    }

    // A replica with a vote stays while others hold or wait: they may need it for their majority.
    bool finished() const {
        if (!status_) return false;
        const bool awaits_release = asking_ && (!released_ || queued()) && boot_time() - ended_ < kReleaseMax;
        const auto others = [this](const auto& lock) { return lock.second.waiters != std::deque{self_}; };
        return !awaits_release &&
               (leaving_ || !votes_ || *status_ == kLockLost || std::ranges::none_of(table_.locks(), others));
    }

    const std::string name_;
    const std::vector<std::string> command_;
    const Duration lease_;
    rsm* replica_ = nullptr;
    LockTable table_;
    std::map<std::string, std::pair<std::uint64_t, Instant>> seen_;  // Lock::changed of each, and since when it is that
    std::uint64_t self_ = 0, token_ = 0, request_ = 0;               // the last: of the `hold` that is under way
    Instant asked_{}, ended_{};
    bool votes_ = false, asking_ = false, released_ = false, leaving_ = false;
    std::optional<GuardedCommand> running_;
    std::optional<int> status_;  // once the command has ended, or is not to run
};

}  // namespace

int run_lock(const Invocation& invocation) {
    const Arguments given =
        parse(invocation.words, {{"serve"}, {"lease", true}, {"nodes", true}, {"directory", true}, {"help"}});
    if (given.has("help")) return std::fputs(kHelp, stdout), 0;
    const std::vector<std::string>& words = given.operands;
    const bool named = words.size() >= 2 && !words[0].empty() && words[0].size() <= LockTable::kNameMax;
    if (!given.refused.empty() || (given.has("serve") ? !words.empty() : !named)) return std::fputs(kHelp, stderr), kUsage;
    double lease = 0;
    if (std::istringstream in(given.value("lease", "20")); !(in >> lease) || !in.eof() || lease < 1 || lease > 86400)
        return std::fputs("motetctl: lock: --lease needs a number of seconds from 1 to 86400\n", stderr), kUsage;

    std::vector<std::uint32_t> nodes;
    std::istringstream list(given.value("nodes"));
    for (std::string id; std::getline(list, id, ',');)
        nodes.push_back(static_cast<std::uint32_t>(std::strtoul(id.c_str(), nullptr, 10)));
    std::string directory = given.value("directory");
    if (nodes.empty() || directory.empty()) {
        const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
        if (!status) return std::fprintf(stderr, "motetctl: lock: %s\n", status.error().text.c_str()), kFailed;
        if (directory.empty()) directory = text_of(section(*status, "supervisor"), "state_dir") + "/locks";
        for (const Json& member : given.has("nodes") ? Json::array() : list_of(section(*status, "membership"), "members"))
            nodes.push_back(static_cast<std::uint32_t>(number_of(member, "id")));
    }
    if (nodes.empty() || nodes.size() > RSM_REPLICAS_MAX || std::ranges::count(nodes, 0U) != 0)
        return std::fputs("motetctl: lock: name the nodes that keep the locks with --nodes: 1 to 15 ids, such as 1,2,3\n",
                          stderr),
               kUsage;

    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);
    sigset_t ending;
    sigemptyset(&ending);
    for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&ending, number);
    sigprocmask(SIG_BLOCK, &ending, nullptr);
    const UniqueFd signals(signalfd(-1, &ending, SFD_CLOEXEC));
    Locker locker(named ? words[0] : "", {words.begin() + (named ? 1 : 0), words.end()},
                  milliseconds(static_cast<std::int64_t>(lease * 1000)));
    return locker.open(nodes, directory) ? locker.run(signals.get()) : kFailed;
}

}  // namespace motet::ctl
