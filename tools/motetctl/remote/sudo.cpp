#include "tools/motetctl/remote/sudo.h"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>

#include "libs/base/format.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds kTypingLimit = 120s, kSudoLimit = 180s;  // the second includes the first
constexpr std::size_t kSudoSaysMax = 65536;

// sudo and its program share one input, and the program does not say when it has started. So a trial that reads nothing
// shows whether sudo asks and takes the password; with -k the second run goes the same way. The marks are put together
// there, as a verbose ssh repeats the command.
constexpr const char* kThroughSudo =
    R"(m=motetctl; o=$1; p=$(command -v "$2") || p=$2; shift 2; sudo -k $o -p "[$m asks]" "$p" --version >/dev/null && )"
    R"(echo "[$m may]" >&2 && exec sudo -k $o -p "[$m asks]" "$p" "$@")";
constexpr std::string_view kAsks = "[motetctl asks]", kMay = "[motetctl may]";

std::string errors_of(const Channel& channel) {
    std::string said(kSudoSaysMax, '\0');
    said.resize(static_cast<std::size_t>(std::max<ssize_t>(pread(channel.errors.get(), said.data(), said.size(), 0), 0)));
    return said;
}

// False: it has ended.
bool drop_output(const Channel& channel) {
    std::array<char, 4096> bytes{};
    return recv(channel.socket.get(), bytes.data(), bytes.size(), MSG_DONTWAIT) > 0;
}

Outcome hang_up(Channel& channel, bool by_force) {
    channel.socket = UniqueFd();
    if (by_force) kill(channel.pid, SIGKILL);
    Outcome outcome = collect(channel.pid, channel.errors.get());
    if (const std::size_t at = outcome.errors.rfind(kAsks); at != std::string::npos)
        outcome.errors.erase(0, at + kAsks.size());
    return outcome;
}

Error sudo_is_late() { return Error{formatted("sudo gives no answer within {} s", kSudoLimit.count())}; }

}  // namespace

Sudo::~Sudo() { explicit_bzero(password_.data(), password_.size()); }

void Sudo::ask(const std::string& place) {
    termios usual{};
    if (!has_terminal() || tcgetattr(STDIN_FILENO, &usual) != 0) return;
    // Ctrl-C ends the line, so that the echo is back before it ends the command.
    termios quiet = usual;
    quiet.c_lflag = (usual.c_lflag | ICANON) & ~static_cast<tcflag_t>(ECHO | ISIG);
    quiet.c_iflag |= ICRNL;
    quiet.c_cc[VEOL] = usual.c_cc[VINTR];
    if (tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet) != 0) return;
    prctl(PR_SET_DUMPABLE, 0);  // a core dump is a file too
    std::fprintf(stderr, "[motetctl] password for sudo on %s %s: ", place.c_str(), machines_);
    const ssize_t size = wait_(STDIN_FILENO, kTypingLimit) ? ::read(STDIN_FILENO, password_.data(), password_.size()) : 0;
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual);
    std::fputc('\n', stderr);
    if (size <= 0) return;
    const auto last = static_cast<cc_t>(password_.at(static_cast<std::size_t>(size) - 1));
    if (last == usual.c_cc[VINTR]) std::raise(SIGINT);
    if (last == '\n' && size > 1) size_ = static_cast<std::size_t>(size);
}

Status Sudo::answer(const Channel& channel, const std::string& place) {
    if (size_ == 0) ask(place);
    if (size_ == 0) return failure_.emplace(Error{"sudo wants a password, and none was given"});
    (void)send(channel.socket.get(), password_.data(), size_, MSG_DONTWAIT | MSG_NOSIGNAL);
    return Done{};
}

// False: it has ended.
Result<bool> Sudo::get_through(const Channel& channel, const std::string& place) {
    bool answered = false;
    for (const auto until = std::chrono::steady_clock::now() + kSudoLimit; std::chrono::steady_clock::now() < until;) {
        const bool ended = wait_(channel.socket.get(), 10ms) && !drop_output(channel);
        const std::string said = errors_of(channel);
        const std::size_t first = said.find(kAsks), last = said.rfind(kAsks), may = said.find(kMay);
        if (may != std::string::npos && (!answered || last > may)) {
            // The marks are no complaint of the program.
            if (answered && ftruncate(channel.errors.get(), 0) == 0) lseek(channel.errors.get(), 0, SEEK_SET);
            if (answered && answer(channel, place)) takers_.insert(place);
            return true;
        }
        if (answered && may == std::string::npos && (ended || last != first)) {
            const std::string why =
                ended ? Outcome{1, "", said.substr(last + kAsks.size())}.complaint() : "the password is wrong";
            return failure_.emplace(
                error("sudo on %s refuses, so it is tried on no further machine: %s", place.c_str(), why.c_str()));
        }
        if (ended) return false;
        if (first != std::string::npos && !std::exchange(answered, true))
            if (const Status sent = answer(channel, place); !sent) return sent.error();
    }
    return answered ? failure_.emplace(sudo_is_late()) : sudo_is_late();
}

Result<Channel> Sudo::start(Login login, const std::string& host, const std::vector<std::string>& words) {
    const std::string place = host.empty() ? "this machine" : host;
    if (failure_ && !takers_.contains(place)) return *failure_;
    // A prompt that nobody answers may count as a wrong password.
    std::vector<std::string> shell{"sh", "-c", kThroughSudo, "sh", has_terminal() ? "-S" : "-n"};
    shell.insert(shell.end(), words.begin(), words.end());
    Result<Channel> channel = open_channel(host.empty() ? shell : command_by(login, host, shell).words);
    if (!channel) return channel;
    const Result<bool> through = get_through(*channel, place);
    if (through && *through) return channel;
    const Outcome end = hang_up(*channel, !through);
    if (!through) return through.error();
    if (end.status == kSshFailed) return Error{end.complaint()};
    return Error{formatted("sudo does not run {} ({}){}", words.at(0), end.complaint(),
                           has_terminal() ? "" : "; motetctl asks for a password only on a terminal")};
}

Status Sudo::run(Login login, const std::string& host, const Program& program) {
    Result<Channel> channel = start(login, host, program.words);
    if (!channel) return channel.error();
    (void)send(channel->socket.get(), program.input.data(), program.input.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    shutdown(channel->socket.get(), SHUT_WR);
    bool ended = false;
    for (const auto until = std::chrono::steady_clock::now() + kSudoLimit;
         !ended && std::chrono::steady_clock::now() < until;)
        ended = wait_(channel->socket.get(), 1s) && !drop_output(*channel);
    const Outcome end = hang_up(*channel, !ended);
    if (!ended) return sudo_is_late();
    return end.status == 0 ? Status(Done{}) : Error{end.complaint()};
}

}  // namespace motet::ctl
