#include "tools/motetctl/remote/sessions.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/remote/audit_trail.h"
#include "tools/motetctl/remote/messages.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;
using namespace change;

constexpr std::chrono::milliseconds kTick = 250ms, kShownAfter = 3s;
constexpr int kNotFound = 127;

// What starts or stops a unit may have to wait for Pacemaker's resources.
std::chrono::seconds limit_of(const Action& action) {
    if (is<act::Look, act::CollectEvents>(action)) return 60s;
    if (const auto* const lock = std::get_if<act::Lock>(&action); lock != nullptr && lock->in_turn)
        return 2 * kServiceLimit;
    const State state = after({}, action);
    const bool services = state.joined || state.running != Units() || state.stopped != Units() ||
                          is<act::StartDependents, act::Settle, act::Undo, act::RunCommand>(action);
    return services ? 2 * kServiceLimit : 300s;
}

}  // namespace

std::chrono::milliseconds Sessions::now() {
    return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
}

void Sessions::open(const std::string& host, Login login) {
    Session& session = sessions_[host] = Session();
    Program program = ssh_by(login, host, lasting_ ? "agent session" : "agent");
    if (host.empty()) program = {{"/proc/self/exe", "--runtime-dir", invocation_.runtime_dir, "agent"}};
    if (host.empty() && lasting_) program.words.emplace_back("session");
    const bool by_sudo = by_sudo_.contains(host);
    session.login = by_sudo ? by_sudo_.at(host) : login;
    std::error_code ignored;
    const std::string motetctl = host.empty() ? std::filesystem::read_symlink("/proc/self/exe", ignored) : "motetctl";
    Result<Channel> channel = !host.empty() && !is_host(host) ? Error{printable(host) + " is no name for ssh"}
                              : by_sudo                       ? sudo_.start(session.login, host, {motetctl, "agent"})
                                                              : open_channel(program.words);
    if (channel)
        static_cast<Channel&>(session) = std::move(*channel);
    else
        session.ended = {by_sudo ? Reply::Failure::sudo : Reply::Failure::ssh, channel.error().text};
}

// `why` is empty if it has ended by itself.
void Sessions::close(const std::string& host, const std::string& why) {
    Session& session = sessions_.at(host);
    session.socket = UniqueFd();
    if (!why.empty()) kill(session.pid, SIGKILL);
    const Outcome outcome = collect(session.pid, session.errors.get());
    session.ended = {Reply::Failure::ssh, why.empty() ? outcome.complaint() : why};
    if (outcome.status == kNotFound)
        session.ended = {Reply::Failure::missing, "motetctl is not found there; install Motet"};
    else if (outcome.status == kSshFailed && is_denial(session.ended.error))
        session.ended.error += formatted(" (does \"ssh {}\" work without a question?)", host);
}

void Sessions::transfer(const std::string& host, short events) {
    Session& session = sessions_.at(host);
    if ((events & POLLOUT) != 0) {
        const ssize_t sent =
            send(session.socket.get(), session.unsent.data(), session.unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        session.unsent.erase(0, sent >= 0 ? static_cast<std::size_t>(sent) : errno == EAGAIN ? 0 : std::string::npos);
        if (session.unsent.empty() && !lasting_) shutdown(session.socket.get(), SHUT_WR);
    }
    std::array<char, 65536> bytes{};
    const ssize_t size = recv(session.socket.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) return close(host, "");
    std::size_t from = session.unread.size();
    session.unread.append(bytes.data(), static_cast<std::size_t>(size));
    for (std::size_t end = 0; !session.reply && (end = session.unread.find('\n', from)) != std::string::npos; from = 0) {
        session.lacks_root = session.lacks_root || session.unread.starts_with(fixed::kLacksRoot);
        session.reply = reply_in(session.unread.substr(0, end));
        session.unread.erase(0, end + 1);
    }
    if (session.unread.size() > kOutputMax) close(host, "the answer is too long");
}

// An agent that hears nothing takes its command for lost.
void Sessions::tick(const std::string& waiting) {
    if (waiting != waiting_) {
        waiting_ = waiting;
        waiting_since_ = now();
        shown_ = false;
    }
    if (!waiting.empty() && now() - waiting_since_ > kShownAfter && !std::exchange(shown_, true) &&
        isatty(STDERR_FILENO) != 0)
        std::fprintf(stderr, "%s ...\n", printable(waiting).c_str());
    if (!lasting_ || now() - kept_alive_ < kAgentIdleLimit / 8) return;
    kept_alive_ = now();
    for (const auto& [host, session] : sessions_)
        if (session.socket && session.unsent.empty())
            (void)send(session.socket.get(), "\n", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void Sessions::exchange(const std::vector<Call>& calls, const std::string& waiting, Login login) {
    for (const Call& call : calls) {
        if (!lasting_ || login != Login::plain || !sessions_.contains(call.host)) open(call.host, login);
        Action action = call.action;
        if (auto* const lock = std::get_if<act::Lock>(&action)) lock->credentials = credentials_of(command_);
        sessions_[call.host].unsent = line_of(std::move(action));
        sessions_[call.host].reply.reset();
    }
    for (const auto began = now();; tick(login == Login::with_prompt ? "" : waiting)) {
        std::vector<pollfd> ready;
        std::vector<const Call*> open;
        for (const Call& call : calls) {
            const Session& session = sessions_[call.host];
            if (session.reply || !session.socket) continue;
            if (const auto limit = limit_of(call.action); now() - began > limit) {
                close(call.host, formatted("no answer within {} s", limit.count()));
                continue;
            }
            ready.push_back({session.socket.get(), static_cast<short>(POLLIN | (session.unsent.empty() ? 0 : POLLOUT)), 0});
            open.push_back(&call);
        }
        if (open.empty()) return;
        poll(ready.data(), ready.size(), static_cast<int>(kTick.count()));
        for (std::size_t i = 0; i < open.size(); ++i)
            if (ready[i].revents != 0 && sessions_[open[i]->host].socket) transfer(open[i]->host, ready[i].revents);
    }
}

// An agent without root holds no lock, so nothing is lost with its connection.
void Sessions::repeat_as_root(const Call& call, const std::string& waiting) {
    const Session& plain = sessions_.at(call.host);
    if (!plain.reply || by_sudo_.contains(call.host) || (call.host.empty() && invocation_.runtime_dir != MOTET_RUNDIR))
        return;
    // Only the first look and the lock come before a lock is held.
    const bool early = !plain.has_answered || is<act::Lock>(call.action);
    if (!early || !plain.lacks_root) return;
    // A user with the role read needs no password for what the engine tells.
    const bool usable = !lasting_ && plain.reply->error.empty();
    if (usable && (plain.reply->seen.running || is<act::CollectEvents>(call.action))) return;
    by_sudo_[call.host] = plain.login;
    Session before = std::move(sessions_.extract(call.host).mapped());
    before.socket = UniqueFd();
    exchange({call}, waiting, Login::plain);
    if (lasting_ || sessions_.at(call.host).reply) return;
    by_sudo_.erase(call.host);
    if (usable) sessions_.at(call.host) = std::move(before);
}

// On a terminal ssh may ask about a host key or for a password, one machine at a time.
std::vector<Reply> Sessions::ask(const std::vector<Call>& calls, const std::string& waiting) {
    exchange(calls, waiting, Login::plain);
    const std::vector<Login> further = further_logins();
    std::vector<Reply> replies;
    for (const Call& call : calls) {
        const auto denied = [&] {
            const Session& tried = sessions_[call.host];
            return !tried.reply && !tried.has_answered && tried.ended.failure == Reply::Failure::ssh &&
                   is_denial(tried.ended.error);
        };
        for (const Login login : further)
            if (denied()) exchange({call}, waiting, login);
        repeat_as_root(call, waiting);
        Session& session = sessions_[call.host];
        if (denied() && std::ranges::count(further, Login::as_sudo_user) != 0)
            session.ended = {Reply::Failure::sudo,
                             "under sudo, ssh is denied; if it needs your ssh agent, type the command without sudo"};
        session.has_answered = session.has_answered || session.reply;
        replies.push_back(session.reply.value_or(session.ended));
    }
    return replies;
}

void Sessions::disconnect(const std::string& host) {
    if (sessions_.contains(host) && sessions_.at(host).socket) close(host, "the machine boots");
    sessions_.erase(host);
}

void Sessions::pause(std::chrono::milliseconds time, const std::string& waiting) {
    tick(waiting);
    poll(nullptr, 0, static_cast<int>(time.count()));
}

bool Sessions::wait_for_input(int fd, std::chrono::milliseconds limit) {
    for (const auto until = now() + limit; now() < until; tick(""))
        if (pollfd input{fd, POLLIN, 0}; poll(&input, 1, static_cast<int>(std::min(kTick, limit).count())) > 0) return true;
    return false;
}

}  // namespace motet::ctl
