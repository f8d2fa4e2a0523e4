// The order in which a worker starts: what needs rights first, then the sandbox, then the first byte from anybody.
#include <poll.h>

#include <cstdint>
#include <cstdlib>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include "libs/base/log.h"
#include "libs/base/text.h"
#include "libs/sandbox/sandbox.h"
#include "libs/worker/worker.h"

namespace motet::worker {
namespace {

constexpr Duration kMemoryPatience = milliseconds(500);
constexpr int kMemoryPause_ms = 10;
constexpr const char* kUsage = "options are --log-level error|warning|notice|info|debug and --become UID:GID; this program is started by motet";

bool hello(const std::vector<std::string>& missing) {
    std::string lines;
    for (const std::string& one : missing) lines += one + "\n";
    return control::send(control::kChildFd, control::header_of(control::Hello::own()), as_bytes(lines));
}

// Nothing but START may come first. The supervisor's end of the socket is its life: when it closes, so do we.
Started wait_for_start(loop::Poller& poller) {
    control::Message message;
    for (;;) {
        poller.wait(kNever);
        switch (control::receive(control::kChildFd, true, message)) {
            case control::Received::nothing: continue;
            case control::Received::closed: std::_Exit(1);
            case control::Received::malformed: fatal("a malformed control message instead of START");
            case control::Received::message: break;
        }
        if (message.type() == control::Type::stop) std::_Exit(0);
        if (message.type() != control::Type::start)
            fatal("control message " + std::to_string(message.header.type) + " before START");
        Result<Started> started = take_start(message);
        if (!started) fatal(started.error().text);
        return std::move(*started);
    }
}

// It is operator new that throws, and not this file, because a service of somebody else has another C++ runtime than this library.
[[noreturn]] void fail_without_handler() {
    const struct Aside {
        std::new_handler handler = std::set_new_handler(nullptr);
        ~Aside() { std::set_new_handler(handler); }
    } aside;
    ::operator delete(::operator new(PTRDIFF_MAX));
    std::abort();
}

// Where the system promises no more memory than it has, it can be short for a moment. Called by operator new until that succeeds;
// after half a second in a row it is left to fail.
void wait_for_memory() {
    static Instant first{}, last{};
    const Instant now = loop::monotonic_now();
    if (now - last > seconds(1)) first = now;
    last = now;
    if (now - first > kMemoryPatience) fail_without_handler();
    ::poll(nullptr, 0, kMemoryPause_ms);
}

}  // namespace

int run(int argc, char** argv, const Program& program) {
    const bool met = control::meet_supervisor(argc, argv);
    sandbox::Options sandbox{.profile = sandbox::Profile::worker, .user = program.user, .stays_in_memory = program.stays_in_memory};
    if (!sandbox::take_options(argc, argv, sandbox)) {
        log::write(log::Level::error, "%s: %s", program.name, kUsage);
        return 2;
    }
    Result<loop::Poller> poller = loop::Poller::create();
    const Status watched = poller ? poller->add(control::kChildFd, Worker::kControlTag) : Status(poller.error());
    if (!watched) {
        log::write(log::Level::error, "%s: no supervisor on descriptor 3 (%s): this program is started by motet",
                   program.name, watched.error().text.c_str());
        return 1;
    }
    if (!met) {
        log::write(log::Level::error, "%s has %s, and the running motet has others; restart motet to use the installed programs",
                   program.name, control::inner_formats());
        return control::kExitOtherFormats;
    }

    const auto report = sandbox::enter(sandbox);  // no way back from here
    if (!report) {
        log::write(log::Level::error, "%s: sandbox: %s", program.name, report.error().text.c_str());
        return sandbox::kExitCode;
    }
    log_to_supervisor();
    if (!report->missing.empty())
        MOTET_LOG(warning, "%s: the sandbox is incomplete: %s", program.name, joined(report->missing, "; ").c_str());
    if (!hello(report->missing)) return 1;
    std::set_new_handler(wait_for_memory);
    Started started = wait_for_start(*poller);
    Worker(program, *poller, std::move(started)).run();
    return 0;
}

}  // namespace motet::worker
