// What a command can learn of a machine and have done there. The agent (remote/agent.h) does it; tests have a model.
#pragma once
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "tools/motetctl/change/quorum_rule.h"
#include "tools/motetctl/change/settings.h"

namespace motet::change {

using ctl::NodeIds;
using Files = std::map<std::string, std::string>;  // contents by name

// With a path behind it, the name of the fetched file that holds "USER GROUP MODE" of that one. The agents of other
// releases use the same.
inline constexpr const char* kAccessOf = "access to ";

struct File {
    std::string path;                  // empty: there is none
    std::optional<Settings> settings;  // without those of uidgid.d
    std::string fault;                 // why the reader refuses it; with settings, motetctl can mend that
    NodeId self = 0;                   // the node that the machine would take itself for
    std::vector<Node> removed;
    bool yaml = true, inline_key = false;
    std::string key_path, key_fingerprint;
    std::string text, key;  // only where secrets were asked for
};

struct Unit {
    bool installed = false, enabled = false, active = false;
};

// What the Pacemaker of one node knows about fencing another.
struct Fencers {
    bool certain = false;  // a device can
    Words possible = {};   // devices that do not run here, and tell their targets only when they are asked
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
    std::set<std::string> disabled = {};  // of those names
    bool starting = false;                // a node or a Pacemaker has come or gone lately
};

// What a machine says of itself.
struct Seen {  // NOLINT(clang-analyzer-optin.performance.Padding): one for each machine, and ordered by subject
    std::string problem = "not asked";  // why it has said nothing, or not all
    std::string release, host_name;
    Words addresses;
    bool proxmox = false;
    File disk, given;
    std::string unfinished;  // the mark of a change that has not finished

    bool running = false, quorate = false, device_votes = false;
    bool knows_witnesses = false;  // its membership process does
    bool tries_links = false;      // likewise
    // Of its witness. Up to release 0.5 a node tells none of these, and a witness has no identity.
    std::string witness_identity, witness_key;  // the fingerprint of the key that has last worked
    Words witness_at;                           // the addresses that answer
    bool witness_lacks_key = false;             // the key in force has not worked there yet
    bool witness_sees_copy = false;             // of the cluster
    NodeId id = 0;
    NodeIds ring;
    std::map<std::pair<NodeId, unsigned>, bool> links;  // whether each is up, by peer and number
    Settings in_force, loaded;                          // the second has what waits for a restart, too
    std::string key_in_force, not_in_force, ignored_config;
    std::string held_mounts;  // what Health says of file systems that its engine keeps mounted
    bool file_changed = false;
    Words waiting;  // for a restart: keys and programs
    int health = -1;
    Words troubles, trouble_names;

    Unit engine, pacemaker, qdevice, sbd;  // release 0.4 does not tell the first
    bool diskless_sbd = false;             // it runs, with the watchdog alone
    unsigned watchdog_s = 0;               // of an sbd without a disk that runs or is enabled
    bool has_cib = false, pacemaker_tools = false;
    bool edits_cib = false;                   // its agent can take a node out of the stored one
    Words resources;                          // that its CIB defines
    std::map<NodeId, std::string> cib_nodes;  // their names
    Words remote_nodes;                       // and guests
    Words lockspaces;                         // of DLM, that it is in
    // Only for a look with names.
    std::optional<Managed> managed;  // where Pacemaker runs and has its tools; not from release 0.5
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
    // Its file and key are in force, but for what waits for a restart.
    bool settled() const;
};

// What a node's file and key are to be.
struct Contents {
    std::optional<std::string> text;  // to start from, in the place of its own
    Settings settings;
    std::string key;  // empty: it stays
    Words comments = {};
    std::optional<std::string> old_text = {};  // to keep as *.old in the place of the present one; empty: nothing
};

struct Units {
    bool engine = false, qdevice = false, pacemaker = false;
    bool others = false;  // the enabled ones that need the engine, and so have stopped with it
};

// Those behind `lock` are refused unless the same connection holds the lock.
enum class Verb : std::uint8_t {
    look,    // `flag`: with secrets; `text`: a file that is to be read as well; `names`: who can fence these
    report,  // the files of this node's part of a report
    events,  // one file, as motetctl --json events prints it
    lock,    // for the command in `text`, until the connection ends
    check,   // whether `node` could go on with `contents`; `flag`: start with them
    // The resources and primaries that would run nowhere without the nodes in `names`; `flag`: for a restart. With
    // `units` those are all nodes, and only an obstacle matters
    predict,
    fetch,    // Pacemaker's key, booth's files, and the quorum device's certificates
    propose,  // writes `contents` beside the files in force
    mark,     // `text` becomes the mark of an unfinished change; empty: none
    write,    // `contents`
    join,     // stops everything, puts other configurations and the CIB aside, writes `contents` and `files`
    reload,   // the ring of this node; `flag`: without a trial of links
    // `units`; `flag`: disables them and all that needs the engine. The device is stopped alone, and disabled unless
    // `for_now`. Pacemaker starts nothing more on the nodes with the ids in `names`, and with `for_now` is stopped even if
    // that will hang
    stop,
    start,    // `units`; `flag`: enables them; `for_now`: disables them
    restart,  // the engine
    // Waits until Pacemaker is online; `flag`: and idle, and runs `resources`; `names` not empty: and runs what ran before
    // its stop here. Only release 0.5 asks for the last two
    settle,
    retire,  // puts every configuration and the CIB aside, and deletes the key
    // Pacemaker forgets the nodes in `names`; answers with those that it has not seen stopped. `flag`: none runs
    forget,
    purge,   // deletes earlier keys
    commit,  // what has been done stays
    undo,    // takes back files and services since then; with `contents` those are written before anything starts
    // Two orders, because names may take long to look up, and all members have to try at the same time.
    find_links,  // those that `node` would have with `contents`
    try_links,   // those; answers with why it would not reach a member
};

struct Order {
    Verb verb = Verb::look;
    bool flag = false;
    Units units = {};
    NodeId node = 0;
    std::optional<Contents> contents = {};
    std::string text = {};
    Words names = {};
    Files files = {};
    Words resources = {};
    bool for_now = false;
};

struct Reply {
    // refused: the agent has answered with an error; older: its motetctl does not know the request;
    // sudo: it does not start the agent, or ssh is denied to a command that was started by sudo
    enum class Failure : std::uint8_t { none, refused, ssh, older, missing, sudo } failure = Failure::none;
    std::string error = {};
    Seen seen = {};
    Words names = {};
    Files files = {};
    Words resources = {};       // of a prediction: the instances and primaries that run now and would go on
    std::string obstacle = {};  // likewise: why Pacemaker would not get through that stop
};

class Agents {
public:
    struct Call {
        std::string host;  // empty: this machine
        Order order;
    };

    virtual ~Agents() = default;
    // All at once, to different hosts. `waiting` is shown if that takes long.
    virtual std::vector<Reply> ask(const std::vector<Call>& calls, const std::string& waiting) = 0;
    virtual Words addresses_of(const std::string& /*witness*/) { return {}; }
    // The identity of the witness that answers to the key of these files; empty: it has none. Nothing: none answers.
    virtual std::optional<std::string> call_witness(const Contents& /*files*/) { return ""; }
    // Whether a key could be delivered to it, by the login that would be used. It changes nothing.
    virtual Status reach_witness(const Contents& /*files*/) { return Done{}; }
    // Sees to it that it answers to that key, and to no other key. `used`: the fingerprints of those that have worked
    // there.
    virtual Status introduce(const Contents& /*files*/, const Words& /*used*/) { return Done{}; }
    virtual void pause(std::chrono::milliseconds time, const std::string& waiting) = 0;
    virtual std::chrono::milliseconds now() = 0;
};

}  // namespace motet::change
