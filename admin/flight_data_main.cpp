// motet-flight-data: writes the lines of the spool and the last words of all processes as libqb's "blackbox", which
// Corosync's tools read too. libqb opens files by name, so this cannot be done in motet-admin's empty root; it runs as the
// same user. Descriptor 3 holds the spool and the pages, descriptor 4 is the file. The exit status is an errno.
#include <qb/qbdefs.h>
#include <qb/qblog.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "admin/render.h"
#include "libs/control/control.h"
#include "libs/control/inner_formats.h"
#include "libs/metrics/mapped_pages.h"
#include "libs/metrics/recorder.h"
#include "libs/metrics/values.h"
#include "libs/sandbox/sandbox.h"
#include "libs/spool/lines.h"
#include "libs/spool/spool.h"

namespace motet::admin {
namespace {

constexpr int kFile = control::kChildFd + 1;
constexpr int kSize = 512 * 1024;        // bytes; older lines give way
constexpr std::size_t kRecordMax = 480;  // bytes of a line: libqb's reader knows no longer ones

// libqb tells its call sites apart by their line numbers.
void record(log::Level level, const std::string& process, const std::string& text) {
    static std::vector<std::string> known;
    if (std::ranges::count(known, process) == 0) known.push_back(process);
    const auto tag = static_cast<std::uint32_t>(std::ranges::find(known, process) - known.begin());
    const auto priority = static_cast<std::uint8_t>(level);
    if (qb_log_callsite* const site = qb_log_callsite_get(process.c_str(), "", "%s", priority, tag * 8 + priority, tag))
        qb_log_real_(site, text.substr(0, kRecordMax).c_str());
}

int begin_blackbox() {
    qb_log_init("motet", LOG_DAEMON, LOG_DEBUG);
    qb_log_filter_fn_set(
        [](qb_log_callsite* site) { site->targets = *site->filename == '\0' ? 1U << QB_LOG_BLACKBOX : 0; });
    for (const int target : {int{QB_LOG_SYSLOG}, int{QB_LOG_STDERR}}) qb_log_ctl(target, QB_LOG_CONF_ENABLED, QB_FALSE);
    qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_SIZE, kSize);
    const int result = qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_ENABLED, QB_TRUE);
    // Without their names nothing can be left behind.
    for (const char* const part : {"header", "data"})
        unlink(("/dev/shm/qb-motet-" + std::to_string(getpid()) + "-blackbox-" + part).c_str());
    return -result;
}

int write_blackbox() {
    const int copy = memfd_create("motet-flight-data", MFD_CLOEXEC);
    const ssize_t written = qb_log_blackbox_write_to_file(("/proc/self/fd/" + std::to_string(copy)).c_str());
    if (written < 0) return static_cast<int>(-written);
    for (off_t at = 0, size = lseek(copy, 0, SEEK_END); at < size;)
        if (sendfile(kFile, copy, &at, static_cast<std::size_t>(size - at)) <= 0) return errno;
    return 0;
}

int run(int argc, char** argv) {
    control::meet_supervisor(argc, argv);
    sandbox::Options sandbox{.profile = sandbox::Profile::flight_data};
    control::Message start;
    control::Message pages;
    if (!sandbox::take_options(argc, argv, sandbox) || !sandbox::enter(sandbox)) return EPERM;
    for (control::Message* message : {&start, &pages})
        if (control::receive(control::kChildFd, true, *message) != control::Received::message || message->fds.empty())
            return EINVAL;
    const Result<spool::Spool> spool = spool::Spool::map(start.fds[0], false);
    if (!spool) return ENOMEM;
    if (const int failure = begin_blackbox(); failure != 0) return failure;
    const std::uint64_t head = spool->head();
    for (auto at = spool->read(0); at && at->position < head; at = spool->read(at->next))
        if (const auto line = as_line(at->record))
            record(line->is.level, line->process, spool::time_stamp(line->is.time_ns, "hires") + spool::tamed(line->text));
    metrics::MappedPages mapped;
    mapped.take(as_text(pages.body), pages.fds);
    for (const metrics::MappedPages::Page& page : mapped)
        for (const std::string& words : last_words(metrics::recorder_area(page.at)))
            record(log::Level::debug, "motet-" + page.name, words);
    return write_blackbox();
}

}  // namespace
}  // namespace motet::admin

int main(int argc, char** argv) { _exit(motet::admin::run(argc, argv)); }
