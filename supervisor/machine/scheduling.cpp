#include "supervisor/machine/scheduling.h"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

#include "libs/base/files.h"
#include "libs/base/log.h"
#include "supervisor/machine/cpu_group.h"

namespace motet::supervisor {
namespace {

constexpr int kRealtimeDefault = config::root::kPriority.by_default();
constexpr int kNiceBest = -20, kNiceWorst = 19;
// Measured (docs/internals/decisions/006): with the best value there is, membership takes the processor away from workers and clients in the
// middle of their batches; with the workers' value it waits for them.
constexpr int kMembershipNice = -10, kWorkerNice = -5;
constexpr int kThreadsMax = 64;     // of membership with eight links of knet there are about ten

int number_or(std::string_view text, int fallback) {
    int value = 0;
    const auto [end, why] = std::from_chars(text.data(), text.data() + text.size(), value);
    return why == std::errc() && end == text.data() + text.size() ? value : fallback;
}

bool realtime_permitted(int priority) {
    const sched_param realtime{.sched_priority = priority}, ordinary{.sched_priority = 0};
    if (sched_setscheduler(0, SCHED_RR, &realtime) != 0) return false;
    sched_setscheduler(0, SCHED_OTHER, &ordinary);
    return true;
}

std::string proc_file(pid_t process, const char* name) {
    return beginning_of("/proc/" + std::to_string(process) + "/" + name, 1024);
}

}  // namespace

Scheduling scheduling_of(const config::Snapshot& snapshot) {
    Scheduling out;
    const std::string_view wanted = snapshot.get_or("system.priority", "");
    const std::string_view class_wanted = snapshot.value(config::root::kSchedRr);
    if (class_wanted == "no") {
        out.real_time = Scheduling::RealTime::never;
        out.nice = wanted == "max" ? kNiceBest : wanted == "min" ? kNiceWorst : std::clamp(number_or(wanted, 0), kNiceBest, kNiceWorst);
        return out;
    }
    const int low = sched_get_priority_min(SCHED_RR), high = sched_get_priority_max(SCHED_RR);
    out.real_time = class_wanted == "yes" ? Scheduling::RealTime::always : Scheduling::RealTime::as_needed;
    out.priority = wanted == "max" ? high : wanted == "min" ? low : std::clamp(number_or(wanted, kRealtimeDefault), low, high);
    out.nice = kMembershipNice;
    out.worker_nice = kWorkerNice;
    return out;
}

std::string claim_realtime(int priority, std::string_view move) {
    const CpuGroup group;
    const auto say_moved = [] {
        MOTET_LOG(notice, "system.move_to_root_cgroup: motet has moved to the root control group, outside of its unit. Read its log with journalctl -t motet");
    };
    if (move == "yes" && group.leave()) say_moved();
    if (realtime_permitted(priority)) return {};
    const int refused = errno;
    if (geteuid() != 0) return "not started as root";
    if (move == "auto" && group.leave()) {
        if (realtime_permitted(priority)) {
            say_moved();
            return {};
        }
        group.come_back();
    }
    return std::string("sched_setscheduler: ") + std::strerror(refused) + "; CAP_SYS_NICE is missing, or the kernel grants it to the root control group only";
}

void be_realtime(int priority) {
    const sched_param param{.sched_priority = priority};
    (void)!sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &param);
}

std::optional<Urgency::Waits> waits_of(pid_t process) {
    const std::string text = proc_file(process, "schedstat");
    unsigned long long ran = 0, waited = 0, times = 0;
    if (std::sscanf(text.c_str(), "%llu %llu %llu", &ran, &waited, &times) != 3) return std::nullopt;
    return Urgency::Waits{waited, times};
}

// "123 (name) S ...": the name may hold anything, the processor times are fields 14 and 15.
std::optional<ProcessTime> time_of(pid_t process) {
    const std::string text = proc_file(process, "stat");
    const std::size_t name_end = text.rfind(')');
    char state = 0;
    unsigned long long user = 0, system = 0;
    if (name_end == text.npos || std::sscanf(text.c_str() + name_end + 1, " %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu %llu", &state, &user, &system) != 3) return std::nullopt;
    const long ticks = sysconf(_SC_CLK_TCK);
    return ProcessTime{.used = Duration{static_cast<std::int64_t>((user + system) * (1'000'000'000 / static_cast<unsigned long long>(ticks > 0 ? ticks : 100)))}, .runnable = state == 'R',
                       .waits_for_disk = state == 'D' && proc_file(process, "cgroup") == proc_file(getpid(), "cgroup")};
}

void set_realtime(pid_t process, int priority) {
    DIR* threads = opendir(("/proc/" + std::to_string(process) + "/task").c_str());
    if (threads == nullptr) return;
    const sched_param param{.sched_priority = priority};
    int n = 0;
    for (const dirent* entry = readdir(threads); entry != nullptr && n < kThreadsMax; entry = readdir(threads))
        if (const int thread = std::atoi(entry->d_name); thread > 0) {
            const int ordinary = thread == process ? SCHED_OTHER : SCHED_BATCH;   // as libknet's threads were started
            (void)!sched_setscheduler(thread, priority > 0 ? SCHED_RR : ordinary, &param);
            ++n;
        }
    closedir(threads);
}

}  // namespace motet::supervisor
