#include "tools/limit.h"

#include <sys/auxv.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "tools/motetctl/fields.h"
#include "tools/motetctl/request.h"

namespace motet::tools {

constexpr std::chrono::milliseconds kPublished{300};   // by then every process has shown what a reload has done
namespace {

// A process publishes its page at least every second.
constexpr std::int64_t kSilent_ms = 1300;

// "motet-cpg has been silent for 2000 ms", of all processes that have been for kSilent_ms; "" if none has.
std::string who_is_silent() {
    const Result<ctl::Answer> answer = ctl::ask(runtime_dir(), "status", Limit::kAsk_ms);
    if (!answer) return "motet itself does not answer";
    std::string out;
    for (const auto& [name, section] : *answer) {
        if (name == "supervisor" || (section.age_ms >= 0 && section.age_ms < kSilent_ms)) continue;
        out += (out.empty() ? "" : ", ") + std::string("motet-") + name +
               (section.age_ms < 0 ? " does not run" : " has been silent for " + std::to_string(section.age_ms) + " ms");
    }
    return out;
}

}  // namespace

std::string runtime_dir() {
    const char* given = getauxval(AT_SECURE) == 0 ? getenv("MOTET_RUNTIME_DIR") : nullptr;
    return given != nullptr && *given != '\0' ? given : MOTET_RUNDIR;
}

std::string ignored_config() {
    const Result<ctl::Answer> answer = ctl::ask(runtime_dir(), "ignored-config", Limit::kAsk_ms);
    return answer && answer->contains("warning") ? answer->at("warning").body : std::string();
}

ReloadReport report_of_reload() {
    using namespace motet::ctl;
    std::this_thread::sleep_for(kPublished);
    const Result<Answer> status = ask(runtime_dir(), "status", kConnectLimitMs);
    if (!status) return {};
    ReloadReport out;
    const Json supervisor = section(*status, "supervisor"), quorum = section(*status, "quorum");
    for (const Json& change : list_of(supervisor, "last_changes"))
        if (change.is_string()) out.changes += "  " + printable(change.get<std::string>()) + "\n";
    if (out.changes.empty() && supervisor.contains("last_changes") && list_of(supervisor, "restart_needed_for").empty())
        out.warnings += "Warning: nothing has changed; in force are " + text_of(supervisor, "config") + (text_of(supervisor, "key_file").empty() ? "" : " and the key " + text_of(supervisor, "key_file")) + "\n";
    for (const Json& key : list_of(supervisor, "restart_needed_for"))
        if (key.is_string()) out.warnings += "Warning: in force only after a restart: " + printable(key.get<std::string>()) + "\n";
    for (const Json& objection : list_of(supervisor, "objections"))
        if (objection.is_string()) out.warnings += "Warning: " + printable(objection.get<std::string>()) + "\n";
    for (const Json& member : list_of(section(*status, "membership"), "members"))
        if (text_of(member, "state") != "joined")
            out.warnings += "Warning: node " + text_of(member, "id") + " " + text_of(member, "name") + " is not in the ring; if it was away during the reload, it needs the same file (motetctl apply)\n";
    if (const std::string why = text_of(section(*status, "confdb"), "untried"); !why.empty())
        out.warnings += "Warning: links have changed, and were not tried, because " + why + "\n";
    if (!flag_of(quorum, "quorate", true)) out.warnings += "Warning: this node is not quorate now: " + text_of(quorum, "why") + "\n";
    return out;
}

Limit::Limit(std::string tool, int most_ms) : tool_(std::move(tool)), thread_([this, most_ms] { watch(most_ms); }) {}

Limit::~Limit() {
    {
        const std::lock_guard lock(mutex_);
        over_ = true;
    }
    ended_.notify_all();
    thread_.join();
}

void Limit::watch(int most_ms) {
    const auto begin = std::chrono::steady_clock::now();
    const auto passed = [&] { return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - begin).count(); };
    for (int next_ms = kPatience_ms;; next_ms = std::min(next_ms + 500, most_ms)) {
        {
            std::unique_lock lock(mutex_);
            if (ended_.wait_until(lock, begin + std::chrono::milliseconds(next_ms), [this] { return over_; })) return;
        }
        const std::string silent = who_is_silent();
        const bool late = passed() >= most_ms;
        if (silent.empty() && !late) continue;
        const std::lock_guard lock(mutex_);
        if (over_) return;
        if (!late) {
            std::fprintf(stderr, "%s: waiting: %s\n", tool_.c_str(), silent.c_str());
            next_ms = most_ms;
            continue;
        }
        std::fflush(stdout);
        std::fprintf(stderr, "%s: no answer within %.1f s: %s\n", tool_.c_str(), static_cast<double>(passed()) / 1000.0,
                     silent.empty() ? "no process is silent; see motetctl status" : silent.c_str());
        std::fflush(stderr);
        _exit(1);
    }
}

}  // namespace motet::tools
