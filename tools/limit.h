// No tool waits for ever: calls of the client libraries have no time limit of their own, so a guard counts beside them. When
// the time is up it asks the supervisor which process is silent, says so in one line, and ends the tool with status 1.
#pragma once
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

namespace motet::tools {

// From construction to destruction. The time is up after `most_ms`. From kPatience_ms on it is also up if a process has been silent all
// along or for kStall_ms, or the supervisor takes more than `ask_ms` to tell. `tool` stands before the line.
class Limit {
public:
    static constexpr int kPatience_ms = 1800, kMost_ms = 2500, kAsk_ms = 400, kStall_ms = 10'000;

    explicit Limit(std::string tool, int ask_ms = kAsk_ms, int most_ms = kMost_ms);
    ~Limit();
    Limit(const Limit&) = delete;
    Limit& operator=(const Limit&) = delete;

private:
    void watch(int ask_ms, int most_ms);

    const std::string tool_;
    std::mutex mutex_;
    std::condition_variable ended_;
    bool over_ = false;
    std::thread thread_;
};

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
