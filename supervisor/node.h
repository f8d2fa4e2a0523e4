// What all parts of the supervisor share.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "libs/loop/loop.h"
#include "supervisor/configuration/configuration.h"
#include "supervisor/options.h"

namespace motet::supervisor {

inline constexpr Duration kTick = milliseconds(1000);  // between two looks at the children

// The part that a descriptor of the loop belongs to.
enum class Part : std::uint8_t { signals, children, clients, reloads, disk, replacement, namesake };

struct Node {
    Options options;
    std::string program;  // this one, by the name it was started under; empty: unknown
    std::string config_file;
    Programs programs;
    std::uint32_t id = 0;
    std::string name;
    char* const* arguments = nullptr;  // the command line, for a successor

    // In force. Only Reloads changes them, and Clients adds what Pacemaker keeps.
    Configuration configuration;
    UniqueFd key;  // invalid without encryption

    std::vector<std::string> unenforced;  // what this machine or user does not allow
    std::uint64_t next_link = 1;
    std::optional<loop::Poller> poller;
    Instant now{};  // of this round
    MOTET_FIELDS(options, program, config_file, programs, id, name, configuration, key, unenforced, next_link)

    const config::Snapshot& snapshot() const { return configuration.snapshot; }
    static std::uint64_t tag(Part part, std::size_t number = 0) { return number << 8U | static_cast<std::uint8_t>(part); }
    static Part part_of(std::uint64_t tag) { return static_cast<Part>(tag & 0xffU); }
    static std::size_t number_of(std::uint64_t tag) { return tag >> 8U; }
    void watch(int fd, Part part, std::size_t number = 0) { (void)!poller->add(fd, tag(part, number)); }
    // A dead child that a debugger holds is readable but cannot be reaped. Another edge comes when the debugger lets go.
    void watch_end(int pidfd, Part part, std::size_t n = 0) { (void)!poller->add(pidfd, tag(part, n), {.edges = true}); }
};

}  // namespace motet::supervisor
