// The terminal of motetctl top: keys in, lines out, and everything as it was at the end.
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "libs/base/format.h"
#include "tools/motetctl/remote/surroundings.h"
#include "tools/motetctl/view/top.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1, kUsage = 2;
constexpr std::size_t kWidth = 80;  // where the output is no terminal
constexpr double kIntervalMin = 0.2, kIntervalMax = 3600;
constexpr int kFirstRatesMs = 500;     // --once: between its two samples
constexpr int kFlawsEveryMs = 10'000;  // they come from other programs
constexpr const char* kKeys = "o overview  m members  s services  g groups  e events  p pause  q quit";

volatile std::sig_atomic_t g_ended = 0;

std::int64_t now_ms() {
    timespec t{};
    clock_gettime(CLOCK_MONOTONIC, &t);
    return std::int64_t{t.tv_sec} * 1000 + t.tv_nsec / 1'000'000;
}

Sample look(const Invocation& invocation) {
    Sample sample;
    for (const auto& [request, answer] :
         {std::pair("status", &sample.status), std::pair("values", &sample.values), std::pair("events", &sample.events)}) {
        Result<Answer> got = ask(invocation.runtime_dir, request, invocation.limit_ms);
        if (!got) {
            sample.problem = got.error().text;
            break;
        }
        *answer = std::move(*got);
    }
    sample.at_ms = now_ms();
    static Section flaws;
    static std::int64_t flaws_due_ms = 0;
    if (sample.problem.empty() && sample.at_ms >= flaws_due_ms) {
        flaws = own_flaws(invocation, sample.status);
        flaws_due_ms = now_ms() + kFlawsEveryMs;
    }
    sample.status["motetctl"] = flaws;
    return sample;
}

// Single keys without an echo, on a screen of its own.
class Screen {
public:
    Screen() {
        tcgetattr(STDIN_FILENO, &before_);
        termios raw = before_;
        raw.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
        tcsetattr(STDIN_FILENO, TCSANOW, &raw);
        write("\x1b[?1049h\x1b[?25l");
    }
    Screen(const Screen&) = delete;
    Screen& operator=(const Screen&) = delete;
    ~Screen() {
        write("\x1b[?25h\x1b[?1049l");
        tcsetattr(STDIN_FILENO, TCSANOW, &before_);
    }

    static void draw(const Top& top, bool paused) {
        winsize size{};
        const bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 && size.ws_row > 2;
        const std::size_t width = known ? size.ws_col : kWidth, height = known ? size.ws_row : 24U;
        std::string out = "\x1b[H";
        for (const std::string& line : top.draw(width, height - 1)) out += line + "\x1b[K\r\n";
        out += formatted("\x1b[J\x1b[{};1H\x1b[7m{}{}", height, paused ? "PAUSED  " : "", kKeys);
        write(out.substr(0, out.size()) + "\x1b[K\x1b[0m");
    }

private:
    static void write(const std::string& text) {
        for (std::size_t at = 0; at < text.size();) {
            const ssize_t size = ::write(STDOUT_FILENO, text.data() + at, text.size() - at);
            if (size <= 0) return;
            at += static_cast<std::size_t>(size);
        }
    }
    termios before_{};
};

// 0: none until then.
char key(std::int64_t until_ms) {
    pollfd p{STDIN_FILENO, POLLIN, 0};
    const std::int64_t left = until_ms - now_ms();
    if (left <= 0 || poll(&p, 1, static_cast<int>(left)) <= 0) return 0;
    char c = 0;
    return read(STDIN_FILENO, &c, 1) == 1 ? c : 'q';  // the terminal is gone
}

void live(const Invocation& invocation, std::int64_t interval_ms) {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) std::signal(signal, [](int) { g_ended = 1; });
    const Screen screen;
    Top top;
    for (bool paused = false; g_ended == 0;) {
        if (!paused) top.take(look(invocation));
        Screen::draw(top, paused);
        const std::int64_t until = now_ms() + interval_ms;
        while (g_ended == 0) {
            const char pressed = key(until);
            if (pressed == 0) break;
            switch (pressed) {
                case 'q': return;
                case 'p': paused = !paused; break;
                case 'o': top.show(Top::View::overview); break;
                case 'm': top.show(Top::View::members); break;
                case 's': top.show(Top::View::services); break;
                case 'g': top.show(Top::View::groups); break;
                case 'e': top.show(Top::View::events); break;
                default: continue;
            }
            Screen::draw(top, paused);
        }
    }
}

}  // namespace

int run_top(const Invocation& invocation) {
    const Arguments& given = invocation.given;
    const bool once = given.has("once");
    const std::string every = given.value("interval", "1");
    char* end = nullptr;
    const double interval = std::strtod(every.c_str(), &end);
    if (*end != '\0' || !(interval >= kIntervalMin && interval <= kIntervalMax)) {
        std::fprintf(stderr, "motetctl: --interval %s: a number of seconds from 0.2 to 3600 is needed\n", every.c_str());
        return kUsage;
    }
    if (!once && (isatty(STDIN_FILENO) == 0 || isatty(STDOUT_FILENO) == 0)) {
        std::fputs("motetctl: top needs a terminal; --once prints the view once\n", stderr);
        return kUsage;
    }
    const Sample first = look(invocation);
    if (!first.problem.empty()) {
        std::fprintf(stderr, "motetctl: %s\n", first.problem.c_str());
        return kNothing;
    }
    if (!once) {
        live(invocation, static_cast<std::int64_t>(interval * 1000));
        return kOk;
    }
    Top top;
    top.take(first);
    poll(nullptr, 0, kFirstRatesMs);
    top.take(look(invocation));
    for (const std::string& line : top.draw(kWidth, 0)) std::puts(line.c_str());
    return std::fflush(stdout) == 0 ? kOk : kNothing;
}

}  // namespace motet::ctl
