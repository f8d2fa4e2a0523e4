// Getting a validated configuration: motet-config, a short-lived sandboxed child, writes the snapshot into a memory file
// that is sealed before anybody reads it. No configuration is parsed here.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/base/unique_fd.h"
#include "libs/config/snapshot.h"
#include "supervisor/spawn.h"

namespace motet::supervisor {

struct Configuration {
    config::Snapshot snapshot;
    UniqueFd file;                       // sealed, read-only; handed to every child
    std::vector<std::string> warnings;   // "file:line:column: reason", one line each
    std::string key;                     // the cluster's, where the configuration itself has it, until it is opened
    // One that was not read from a file.
    static Result<Configuration> of(config::Snapshot snapshot);
    template <class Archive>
    void transfer(Archive& a) {
        a(file, warnings);
        if (a.reading()) read_file();    // on failure the snapshot stays empty
    }
    // Children are given the file, and none needs to know the key of the cluster but membership, which is given it by itself.
    Status take_key_out();

private:
    void read_file();
};

// One run of motet-config.
class ConfigurationRun {
public:
    static constexpr Duration kLimit = seconds(10);

    // `running`: the encoded snapshot of the node that is to take the new one over while it runs; empty at the start.
    static Result<ConfigurationRun> begin(const std::string& libexec, const std::string& file, const std::string& node, Instant now,
                                          ByteView running = {});
    ConfigurationRun(ConfigurationRun&&) = default;
    ConfigurationRun& operator=(ConfigurationRun&&) = default;

    int pidfd() const { return process_.pidfd.get(); }
    int errors_fd() const { return process_.errors.get(); }
    void read_errors();                  // when errors_fd() is readable
    Instant deadline() const { return deadline_; }
    void give_up();                      // past the deadline

    // early: nothing is wrong but that hosts have no address yet, or this one has none of the nodes'.
    enum class State { running, good, early, bad };
    State look();                        // when pidfd() is readable
    // After bad and early: what motet-config said, one line per problem; at least one.
    const std::vector<std::string>& problems() const { return lines_; }
    Configuration take() { return std::move(result_); }

private:
    ConfigurationRun() = default;
    Status finish();

    std::string file_;
    Process process_;
    UniqueFd memory_;
    Instant deadline_{};
    bool late_ = false;
    std::string text_;
    std::vector<std::string> lines_;
    Configuration result_;
};

// A line of motet-config, at the level it has.
void log_problem(const std::string& line);

// What stands in the way among the lines, without the warnings.
std::vector<std::string> errors_of(const std::vector<std::string>& lines);

// The whole run at once, for the start.
struct Reading {
    std::optional<Configuration> configuration;   // where there is none `problems` says why
    std::vector<std::string> problems;            // motet-config's lines, warnings too
    bool early = false;                           // it may be good as it is, later
};
Reading read_configuration(const std::string& libexec, const std::string& file, const std::string& node);

}  // namespace motet::supervisor
