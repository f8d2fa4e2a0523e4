// From what a node of Corosync runs to the steps that move it to Motet, or to the reasons against it. Pure.
#pragma once
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/config/link_table.h"
#include "libs/config/snapshot.h"

namespace motet::migrate {

struct Votes {
    std::uint64_t total = 0, expected = 0, needed = 0, nodes = 0, of_device = 0;
    std::uint64_t others = 0;  // what the other members have without this one
};
// From the output of corosync-quorumtool -s; none without votequorum.
std::optional<Votes> votes_in(const std::string& status);

// A process that has one of Corosync's libraries loaded.
struct Client {
    std::string program, pid;
    std::string unit;  // of systemd, without ".service"; empty: none
};

struct Machine {
    std::string version;  // as corosync -v prints it
    bool configured = true, runs = false;
    std::optional<Votes> votes;
    std::vector<Client> clients;
    std::set<std::string> proxmox_ha;  // its units that are active
    bool newer_package = false;        // than Motet's of the same name
};

struct Steps {
    std::vector<std::string> obstacles, notes, commands;
    // Not empty: even the whole cluster has no vote to spare, so the commands are safe only after this.
    std::string condition;
};
Steps steps_for(const Machine& machine);

// Corosync's default depends on its release and its build. `motets`: what Motet makes of `file`.
void compare_encryption(const Machine& machine, const config::Snapshot& motets, const std::string& file, Steps& steps);

// Corosync has looked the names up when it started, and they may give other addresses today. `members`: what
// corosync-quorumtool -l -a -i prints.
void compare_addresses(const config::LinkTable& motets, const std::string& members, Steps& steps);

}  // namespace motet::migrate
