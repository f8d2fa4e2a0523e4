// No tool waits for ever: calls of the client libraries have no time limit of their own, so a guard counts beside them. It asks the
// supervisor which process is silent and says so, and when the time is up it ends the tool with status 1.
#pragma once
#include <corosync/corotypes.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

namespace motet::tools {

// From construction to destruction. Who is silent is told from kPatience_ms on, and the time is up after `most_ms`. `tool` stands before the lines.
class Limit {
public:
    static constexpr int kPatience_ms = 1800, kBrief_ms = 2300, kAsk_ms = 400;
    // Fence agents call Corosync's tools, so those outlast any pause that a ring bears. A silent node cannot tell its timers.
    static constexpr int kLongestPause_ms = 600'000;

    explicit Limit(std::string tool, int most_ms = kLongestPause_ms);
    ~Limit();
    Limit(const Limit&) = delete;
    Limit& operator=(const Limit&) = delete;

private:
    void watch(int most_ms);

    const std::string tool_;
    std::mutex mutex_;
    std::condition_variable ended_;
    bool over_ = false;
    std::thread thread_;
};

// Connects, under a Limit. The libraries give a silent node up after some seconds; a node that refuses does so at once.
template <class Initialize>
cs_error_t through_pause(Initialize initialize) {
    for (;;) {
        const auto began = std::chrono::steady_clock::now();
        const cs_error_t result = initialize();
        if (result != CS_ERR_TRY_AGAIN || std::chrono::steady_clock::now() - began < std::chrono::seconds(4)) return result;
    }
}

// $MOTET_RUNTIME_DIR (not in set-uid programs), else the built-in one.
std::string runtime_dir();

// What the supervisor says of a second configuration file beside the one in use; "" if there is none, or no answer.
std::string ignored_config();

// Of the reload that has just ended: what it has changed, and what to be warned of. Both are empty if motet does not answer.
struct ReloadReport {
    std::string changes, warnings;
};
ReloadReport report_of_reload();

}  // namespace motet::tools
