#include "supervisor/upgrade/replacement.h"

#include <csignal>
#include <utility>

#include "libs/base/log.h"
#include "supervisor/upgrade/take_over.h"

namespace motet::supervisor {
namespace {

constexpr Duration kProbeMax = seconds(5), kQuietMax = seconds(12);

}  // namespace

void Replacement::begin() {
    if (probe_.pidfd || able_) return;
    if (node_.program.empty()) return refuse("the path of the program motet is not known; is /proc mounted?");
    Result<Process> probe = spawn({.program = node_.program, .arguments = {"--can-take-over", TakeOver::needed()}});
    if (!probe) return refuse(probe.error().text);
    MOTET_LOG(notice, "asked to replace this supervisor by %s", node_.program.c_str());
    probe_ = std::move(*probe);
    due_ = node_.now + kProbeMax;
    node_.watch_end(probe_.pidfd.get(), Part::replacement);
}

void Replacement::refuse(const std::string& why) {
    MOTET_LOG(error, "this supervisor is not replaced and goes on: %s", why.c_str());
}

void Replacement::on_ready() {
    const Ended ended = probe_.pidfd ? reap(probe_) : Ended();
    if (!ended.ended) return;
    probe_ = {};
    able_ = !ended.signalled && ended.code == 0;
    due_ = able_ ? node_.now + kQuietMax : kNever;
    if (!able_)
        refuse(node_.program + " cannot take over (" + ended.text +
               "): another format, or broken. Restart motet to use the new program.");
}

// A reload that outlasts the wait is taken along.
bool Replacement::on_time(bool quiet, bool reloading) {
    if (node_.now < due_ && !(able_ && quiet && !reloading)) return false;
    due_ = kNever;
    send_signal(probe_, SIGKILL);
    if (able_ && !quiet) refuse("a disk hangs, or the node is stopping. Mend that, then ask again");
    return std::exchange(able_, false) && quiet;
}

}  // namespace motet::supervisor
