// A change of a whole cluster: what it consists of, and how it is checked, shown and carried out.
//
// Nothing records how far a change has come. Each command works out the files that it wants from what it finds, and does
// what is still missing, so running it again finishes it.
#pragma once
#include <string>
#include <vector>

#include "tools/motetctl/remote/site.h"

namespace motet::ctl {

// One reload: some nodes stop, the others take a file over together, then some start with it.
struct Stage {
    std::string text;
    config::Snapshot config;
    std::vector<Machine*> leaving, coming;
};

struct Change {
    std::string command;      // for messages: "node add"
    config::Snapshot before;  // in force in the cluster
    std::vector<Stage> stages;
    std::string key;  // that all nodes are to have; empty: they need no file for it
    std::string key_fingerprint;
    bool new_cluster = false, new_key = false;
};

struct Manner {
    bool dry_run = false, force = false, json = false;
};

// Both print the outcome and return the exit status.
int carry_out(Site& site, const Change& change, Manner manner);
int refuse(const std::string& command, const std::string& why, Manner manner);

// What is wrong with the machines, whatever the change is; "" if nothing.
std::string obstacle(const Seen& seen);

// For people: nodes by their ids, then the other keys.
std::vector<std::string> differences(const config::Snapshot& before, const config::Snapshot& after);

int run_apply(const Invocation& invocation);
int run_node(const Invocation& invocation);
int run_key(const Invocation& invocation);
// create --start
int start_cluster(const Invocation& invocation, const std::string& text, Manner manner);

}  // namespace motet::ctl
