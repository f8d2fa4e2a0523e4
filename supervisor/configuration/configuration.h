// Getting a validated configuration: motet-config, a short-lived sandboxed child, writes the snapshot into a memory file
// that is sealed before anybody reads it. No configuration is parsed here.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/base/unique_fd.h"
#include "libs/config/report.h"
#include "libs/config/snapshot.h"
#include "supervisor/children/spawn.h"

namespace motet::supervisor {

// How a snapshot gets to a child and back. Invalid: there is no memory.
UniqueFd memory_with(ByteView bytes);
Result<Bytes> bytes_in(const UniqueFd& file, std::size_t most);
Result<config::Snapshot> snapshot_in(const UniqueFd& file);

struct Configuration {
    config::Snapshot snapshot;
    UniqueFd file;                       // sealed, read-only; handed to every child
    config::Report report;
    std::string key;                     // the cluster's, where the configuration itself has it, until it is opened
    // How long neither we nor the service manager give this node up.
    Duration patience() const;
    // One that was not read from a file.
    static Result<Configuration> of(config::Snapshot snapshot);
    MOTET_FIELDS(file, report)
    bool on_loaded();
    // Children are given the file, and none needs to know the key of the cluster but membership, which is given it by itself.
    Status take_key_out();
};

// What a run of motet-config has come to.
struct Reading {
    std::optional<Configuration> configuration = {};   // where there is none `errors` says why
    std::vector<std::string> errors = {}, warnings = {};
    bool early = false;                                // it may be good as it is, later: hosts have no address yet, or this one has none of the nodes'
    void log_problems() const;
};

// One run of motet-config.
class ConfigurationRun {
public:
    static constexpr Duration kLimit = seconds(60);

    // `running`: the encoded snapshot of the node that is to take the new one over while it runs; empty at the start.
    // `mode`: motet-config's option for what to do with it; `changes` are for the modes that read no file.
    static Result<ConfigurationRun> begin(const Programs& programs, const std::string& file, const std::string& node, Instant now,
                                          ByteView running = {}, const char* mode = nullptr, ByteView changes = {}, int nice = 0);
    ConfigurationRun(ConfigurationRun&&) = default;
    ConfigurationRun& operator=(ConfigurationRun&&) = default;

    int pidfd() const { return process_.pidfd.get(); }
    int errors_fd() const { return process_.errors.get(); }
    void read_errors();                  // when errors_fd() is readable
    Instant deadline() const { return deadline_; }
    void give_up();                      // past the deadline

    std::optional<Reading> look();       // when pidfd() is readable

private:
    ConfigurationRun() = default;

    std::string file_;
    Process process_;
    UniqueFd snapshot_, report_;
    Instant deadline_{};
    bool late_ = false;
    std::string text_;
};

// The whole run at once, for the start.
Reading read_configuration(const Programs& programs, const std::string& file, const std::string& node);

}  // namespace motet::supervisor
