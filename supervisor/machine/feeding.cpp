#include "supervisor/machine/feeding.h"

#include <sys/reboot.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "libs/base/log.h"

namespace motet::supervisor {
namespace {

constexpr Duration kRebootAgain = seconds(60);
constexpr std::size_t kNowhere = ~std::size_t{0};

std::size_t find_sam(const Plan& plan) {
    for (std::size_t i = 0; i < plan.size(); ++i)
        if (std::string_view(plan[i].name) == "sam" && plan[i].path == nullptr) return i;
    return kNowhere;
}

bool configured(const config::Snapshot& configuration, std::string_view recovery) {
    return configuration.get_or("resources.system.memory_used.recovery", "") == recovery ||
           configuration.get_or("resources.system.load_15min.recovery", "") == recovery;
}

}  // namespace

void Feeding::configure() {
    const config::Snapshot& configuration = node_.snapshot();
    const std::string device(configuration.value(config::root::kWatchdogDevice));
    const bool before = device_.armed();
    const Duration wished = seconds(configuration.value(config::root::kWatchdogTimeout));
    if (before && device == "off") say_endless();
    if (const Status done = device_.configure(device, wished, node_.now); !done)
        MOTET_LOG(error, "%s", done.error().text.c_str());
    if (!device_.armed() || before) return;
    const auto real = static_cast<long long>(device_.timeout().ms() / 1000);
    MOTET_LOG(notice, "the watchdog %s is armed: without feeding it resets the machine after %lld s", device.c_str(), real);
    if (device_.stops_at_close())
        MOTET_LOG(warning,
                  "resources.watchdog_device: the driver of %s does not report \"magic close\", so the watchdog may stop "
                  "when motet crashes. Load the driver with nowayout=1",
                  device.c_str());
    if (device_.timeout() != wished)
        MOTET_LOG(warning, "resources.watchdog_timeout: %s does not take %lld s and stays at %lld s", device.c_str(),
                  static_cast<long long>(wished.ms() / 1000), real);
}

void Feeding::say_endless() const {
    if (device_.armed() && device_.endless())
        MOTET_LOG(
            warning,
            "the watchdog cannot be stopped (nowayout): it resets this machine in %lld s unless something else feeds it",
            static_cast<long long>(device_.timeout().ms() / 1000));
}

// What motet-sam says of the node; nothing where it has said nothing for as long as the device waits.
std::optional<Verdict> Feeding::verdict() const {
    const std::size_t sam = find_sam(children_.plan());
    const std::optional<metrics::StatusText> page = sam == kNowhere ? std::nullopt : children_[sam].page.read();
    if (!page || loop::monotonic_now() - Instant{page->written_ns} >= (device_.armed() ? device_.timeout() : seconds(6)))
        return {};
    return static_cast<Verdict>(children_[sam].state.look().verdict);
}

void Feeding::disarm() {
    say_endless();
    device_.disarm();
}

void Feeding::on_time(Instant started_at) {
    if (node_.now < device_.deadline()) return;
    // What has just begun is given the time to say that it is well.
    const bool beginning = node_.now - started_at < device_.timeout();
    const std::optional<Verdict> said = verdict();
    const bool healthy = said == Verdict::feed || (!said && beginning) || children_.state().stopping();
    if (!healthy && !device_.starving())
        MOTET_LOG(
            error,
            "the watchdog is not fed any more: motet-sam says %s. The machine is reset after %lld s unless that changes.",
            said ? "starve" : "nothing", static_cast<long long>(device_.timeout().ms() / 1000));
    if (healthy && device_.starving()) MOTET_LOG(notice, "the watchdog is fed again");
    if (const Status fed = device_.feed(healthy, node_.now); !fed) MOTET_LOG(error, "%s", fed.error().text.c_str());
}

// Only what the configuration asks for is done, whatever motet-sam says.
bool Feeding::obey_verdict() {
    if (children_.state().stopping()) return false;
    const std::optional<Verdict> said = verdict();
    const config::Snapshot& configuration = node_.snapshot();
    if (said == Verdict::reboot && configured(configuration, "reboot") && node_.now >= reboot_due_) {
        reboot_due_ = node_.now + kRebootAgain;
        MOTET_LOG(error, "a resource of the machine is beyond its limit and its recovery is reboot");
        sync();
        if (reboot(RB_AUTOBOOT) != 0)
            MOTET_LOG(error, "reboot: %s. It is tried again in %lld s; reboot this machine by hand", std::strerror(errno),
                      static_cast<long long>(kRebootAgain.ms() / 1000));
    }
    return said == Verdict::shutdown && configured(configuration, "shutdown");
}

}  // namespace motet::supervisor
