// What a command can learn of a machine.
#pragma once
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/motetctl/change/quorum_rule.h"
#include "tools/motetctl/change/settings.h"

namespace motet::change {

using ctl::NodeIds;
using Files = std::map<std::string, std::string>;  // contents by name

// With a path behind it, the name of the fetched file that holds "USER GROUP MODE" of that one. It passes between
// agents, so it cannot change.
inline constexpr const char* kAccessOf = "access to ";

// Before the name of a resource, the name of its promoted instances.
inline constexpr std::string_view kPrimaryOf = "the primary of ";
// The resource that runs beside the one which a split should not move.
inline constexpr const char* kServingResource = "motet-serving";

struct File {
    std::string path;                  // empty: there is none
    std::optional<Settings> settings;  // without those of uidgid.d
    std::string fault;                 // why the reader refuses it; with settings, motetctl can mend that
    NodeId self = 0;                   // the node that the machine would take itself for
    std::vector<Node> removed;
    bool yaml = true, inline_key = false;
    std::string key_path, key_fingerprint;
    std::string deciding_key = {};  // as config::kDecidingKey
    std::string text, key;          // only where secrets were asked for
};

struct Unit {
    bool installed = false, enabled = false, active = false;
};

// What the Pacemaker of one node knows about fencing another.
struct Fencers {
    bool certain = false;  // a device can
    Words possible = {};   // devices that do not run here, and tell their targets only when they are asked
    Words failed = {};     // devices that could, but have failed on every node
};

// Pacemaker's status, as one node has it.
struct Managed {
    // Up to `electing` the rest means nothing.
    enum class Activity : std::uint8_t { unknown, electing, working, looping, idle } activity = Activity::unknown;
    std::map<NodeId, std::string> online = {};  // their names
    NodeIds standby = {}, primaries = {};
    std::set<std::string> unclean = {};
    // The nodes of each resource but fence devices, and of its primaries under a name of their own; 0 is a remote node.
    std::map<std::string, std::vector<NodeId>> instances = {};
    std::set<std::string> disabled = {};          // of those names
    std::set<std::string> failed = {};            // of those names, on any node
    std::set<std::string> stopped = {};           // the resources without an instance
    bool starting = false;                        // a node or a Pacemaker has come or gone lately
    std::set<std::string> given_up = {};          // of the failed: they would run but for that, and Pacemaker tries no more
    std::map<std::string, NodeIds> devices = {};  // of fencing: those that run, and where
    std::set<std::string> failed_devices = {};    // those that are given up
    // What an administrator has chosen.
    bool maintenance = false, fencing_off = false;
    std::set<std::string> unmanaged = {};
};

// What a machine says of itself.
struct Seen {  // NOLINT(clang-analyzer-optin.performance.Padding): one for each machine, and ordered by subject
    std::string problem = "not asked";  // why it has said nothing, or not all
    std::string release, host_name, boot_id;
    Words addresses;
    bool proxmox = false;
    File disk, given;
    std::string unfinished;  // the mark of a change that has not finished
    std::string finished;    // the patch night that is done with this node, and not yet with all

    bool running = false, quorate = false, device_votes = false;
    // Of its witness. The identity is empty until one has answered, and for one that cannot store it.
    std::string witness_identity, witness_key;  // the fingerprint of the key that has last worked
    Words witness_at;                           // the addresses that answer
    bool witness_lacks_key = false;             // the key in force has not worked there yet
    bool witness_sees_copy = false;             // of the cluster
    NodeId id = 0;
    NodeIds ring, controllers;                          // the second: those of its members that run Pacemaker
    std::map<std::pair<NodeId, unsigned>, bool> links;  // whether each is up, by peer and number
    Settings in_force, loaded;                          // the second has what waits for a restart, too
    std::string key_in_force, not_in_force, ignored_config;
    std::string held_mounts;  // what Health says of file systems that its engine keeps mounted
    bool file_changed = false;
    Words waiting;  // for a restart: keys and programs
    int health = -1;
    Words troubles, trouble_names;

    Unit engine, pacemaker, qdevice, sbd;
    bool diskless_sbd = false;  // it runs, with the watchdog alone
    unsigned watchdog_s = 0;    // of an sbd without a disk that runs or is enabled
    bool has_cib = false, pacemaker_tools = false;
    Words resources;                          // that its CIB defines
    std::map<NodeId, std::string> cib_nodes;  // their names
    Words remote_nodes;                       // and guests
    Words lockspaces;                         // of DLM, that it is in
    // Only for a look with names.
    std::optional<Managed> managed;  // where Pacemaker runs and has its tools
    bool has_primary = false;
    bool pacemaker_ends_dlm = false;            // its orderly stop here is likely to end the lockspaces
    std::map<std::string, Fencers> fencers;     // empty where no device is needed
    std::map<std::string, std::string> device;  // the settings that corosync-qdevice runs with, below quorum.device

    bool reached() const { return problem.empty(); }
    // It has no configuration, or that of a new package.
    bool unused() const;
    // What runs here, or would. Null: nothing that can be read.
    const Settings* state() const;
    bool runs_starter() const { return running && loaded.is_starter(); }
    bool needs_files_of(NodeId node) const { return unused() || runs_starter() || disk.self != node; }
    // Its file and key are in force, but for what waits for a restart.
    bool settled() const;
};

}  // namespace motet::change
