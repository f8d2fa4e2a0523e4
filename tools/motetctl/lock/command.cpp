#include "tools/motetctl/lock/command.h"

#include <cstdio>
#include <cstdlib>
#include <set>
#include <sstream>
#include <utility>

#include "libs/base/format.h"
#include "tools/motetctl/lock/guard.h"
#include "tools/motetctl/lock/list.h"
#include "tools/motetctl/lock/names.h"

namespace motet::ctl {
namespace lock {
namespace {

constexpr int kUsage = 2, kSignalled = 128;
constexpr Duration kSayAfter = seconds(5), kSettle = milliseconds(20), kLookAgain = milliseconds(250);

struct Waiting {
    std::optional<Duration> timeout;  // zero: only for what ends by itself
    int conflict_status = kFailed;
    Duration patience;
};

int say(const std::string& text, int status = kFailed) {
    std::fprintf(stderr, "motetctl: lock: %s\n", text.c_str());
    return status;
}

std::string why(cs_error_t error, const std::string& runtime_dir) {
    if (error == CS_ERR_ACCESS)
        return "this user may not take locks; that needs an item in uidgid with the role admin, or with the role member "
               "and motet-locks in cpg_groups";
    if (error == CS_ERR_LIBRARY)
        return formatted("no node answers in {}; is motet running, and of this version?", runtime_dir);
    if (error == CS_ERR_TIMEOUT || error == CS_ERR_TRY_AGAIN)
        return "the node does not answer in time; see motetctl status";
    return formatted("the node refuses with error {}; see motetctl status", std::to_underlying(error));
}

std::string why(Turn turn) {
    if (turn == Turn::no_quorum) return "this node has no quorum; see motetctl quorum";
    if (turn == Turn::peer_in_doubt)
        return "the other node of the pair may still run, and hold the lock; locks are granted again when it is back, or, "
               "if it is off, after corosync-quorumtool -e 1 (the votes of this node)";
    return "the ring is being formed, or is so new that a lost node may still hold the lock";
}

int wait_and_run(const Job& job, const Waiting& waiting, const std::string& runtime_dir) {
    const Signals signals;
    Instant begun = loop::monotonic_now();  // of the wait for something else than the other contenders
    const Instant deadline = waiting.timeout ? begun + *waiting.timeout : kNever;
    const bool nonblock = waiting.timeout == Duration{};
    std::optional<Contender> contender;
    bool has_answered = false;
    std::set<std::string> said;
    while (true) {
        if (!contender) contender.emplace(job.name, waiting.patience);
        Turn turn = Turn::settling;
        const cs_error_t result = contender->advance(turn);
        if (result == CS_OK && turn == Turn::ours) return run_guarded(*contender, job, signals);
        // A node that has been there may come back.
        const bool may_pass =
            result == CS_ERR_TRY_AGAIN || result == CS_ERR_TIMEOUT || (result == CS_ERR_LIBRARY && has_answered);
        if (result != CS_OK && !may_pass) return say(why(result, runtime_dir));
        has_answered = has_answered || result != CS_ERR_LIBRARY;

        const std::string reason = result == CS_OK ? why(turn) : why(result, runtime_dir);
        const bool taken = result == CS_OK && turn == Turn::taken;
        const bool settles = result == CS_OK && (turn == Turn::settling || turn == Turn::join_anew);
        const Instant now = loop::monotonic_now();
        if (taken) begun = now;
        const bool gives_up = now >= deadline && !(nonblock && settles);
        if (!gives_up && now - begun > kSayAfter && said.insert(reason).second) say("waiting: " + reason);

        const bool anew = result != CS_OK || turn == Turn::join_anew;
        const Instant wake = std::min(now + (settles ? kSettle : kLookAgain), nonblock ? kNever : deadline);
        const int signal = gives_up ? 0 : signals.wait(anew ? std::vector<int>{} : contender->descriptors(), wake);
        if (result == CS_OK && (gives_up || anew || signal != 0)) contender->leave();
        if (signal == SIGTSTP) {  // a contender that is stopped would hold up all behind it
            contender.reset();
            Signals::suffer(signal);
            continue;
        }
        if (signal == SIGINT) Signals::suffer(signal);
        if (signal != 0) return kSignalled + signal;
        if (gives_up) return taken ? waiting.conflict_status : say(reason);
        if (anew) contender.reset();
    }
}

// It is kept for the units and scripts that start it.
int serve() {
    say("--serve is not needed: the nodes keep the locks themselves");
    const Signals signals;
    for (int signal = 0; signal == 0 || signal == SIGTSTP;)
        if ((signal = signals.wait({}, kNever)) == SIGTSTP) Signals::suffer(signal);
    return 0;
}

bool read_number(const Arguments& given, const char* option, double least, double most, double& value,
                 const char* or_else = "") {
    if (!given.has(option)) return true;
    if (std::istringstream in(given.value(option)); in >> value && in.eof() && value >= least && value <= most) return true;
    std::fprintf(stderr, "motetctl: lock: --%s needs a number from %.0f to %.0f%s\n", option, least, most, or_else);
    return false;
}

Duration duration_of(double seconds) { return microseconds(static_cast<std::int64_t>(seconds * 1e6)); }

int run(const Invocation& invocation) {
    const Arguments& given = invocation.given;
    const std::vector<std::string>& words = given.operands;
    const bool named = words.size() >= 2 && !words[0].empty() && words[0].size() <= kNameMax;
    if (given.has("serve") || given.has("list") ? !words.empty() : !named)
        return bad_usage(invocation, formatted("give a NAME of 1 to {} bytes and a COMMAND, or --list alone", kNameMax));
    constexpr double kDay = 86400, kYear = 365 * kDay;
    double lease = 20, timeout = 0, at_least = 0, linger = 10, conflict = kFailed;
    const bool lingers_forever = given.value("linger") == "forever";
    if (!read_number(given, "lease", 1, kDay, lease) || !read_number(given, "timeout", 0, kYear, timeout) ||
        !read_number(given, "at-least", 0, kYear, at_least) ||
        !read_number(given, "conflict-exit-code", 0, 255, conflict) ||
        (!lingers_forever && !read_number(given, "linger", 0, kYear, linger, ", or the word forever")))
        return kUsage;

    // The command is to reach the same node.
    const std::string& runtime_dir = invocation.runtime_dir;
    setenv("MOTET_RUNTIME_DIR", runtime_dir.c_str(), 1);
    if (given.has("serve")) return serve();
    Waiting waiting{{}, static_cast<int>(conflict), milliseconds(invocation.limit_ms)};
    if (given.has("list")) {
        const cs_error_t result = print_locks(invocation.json, waiting.patience);
        return result == CS_OK ? 0 : say(why(result, runtime_dir));
    }
    if (given.has("timeout")) waiting.timeout = duration_of(timeout);
    if (given.has("nonblock")) waiting.timeout = Duration{};
    const Job job{.name = words[0],
                  .command = {words.begin() + 1, words.end()},
                  .lease = duration_of(lease),
                  .at_least = duration_of(at_least),
                  .linger = lingers_forever ? std::nullopt : std::optional(duration_of(linger)),
                  .linger_is_chosen = given.has("linger"),
                  .trace = !given.has("untraced")};
    return wait_and_run(job, waiting, runtime_dir);
}

}  // namespace
}  // namespace lock

int run_lock(const Invocation& invocation) { return lock::run(invocation); }

}  // namespace motet::ctl
