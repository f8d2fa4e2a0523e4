// What a command can have done on a machine. Pure.
//
// An action of a plan has its effect, what takes it back, and its command for an administrator without ssh. One that lacks
// such a function changes nothing that plans look at, cannot be taken back, or is not done by hand. A new action also needs
// its fields in remote/messages.cpp, and its work in remote/agent.cpp.
#pragma once
#include <variant>

#include "tools/motetctl/change/seen.h"

namespace motet::change {

class Script;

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
    bool operator==(const Units&) const = default;
};

// A machine as the actions so far leave it.
struct State {
    Units running = {}, enabled = {};
    Settings file = {}, in_force = {};  // the second as of the engine's start
    bool joined = false;                // it has become a new node
    Units stopped = {};                 // at some moment

    static State of(const Seen& seen);
};

// Whether a unit that is started also starts at the next boot.
enum class Boot : std::uint8_t { as_before, enabled, disabled };

namespace act {

// --- These four need no lock.
struct Look {
    bool secrets = false;
    std::string given = {};  // the text of a file that is to be read as well
    Words fenced = {};       // who can fence these nodes; only then Pacemaker and the quorum device are asked
};
struct CollectReport {};  // the files of this node's part of a report
struct CollectEvents {};  // its events, the fencing history and the warnings of its journal
struct Lock {             // until the connection ends
    std::string holder;
    Words credentials = {};  // for the audit log
    // First waits for each other node that is about to be stopped so. Two that stop at once would each count on the other's
    // vote.
    bool in_turn = false;
};

// --- Questions, and the command's own records.
struct Check {  // whether `node` could go on with these files, or start with them
    NodeId node = 0;
    Contents contents = {};
    bool starts = false;
};
struct PredictMove {  // the resources and primaries that would run nowhere without these nodes
    Words nodes;
    bool they_return = false;
};
struct PredictShutdown {  // of all nodes, where only an obstacle matters
    Words nodes;
};
// Two actions, because names may take long to look up, and all members have to try at the same time.
struct FindLinks {
    NodeId node = 0;
    Contents contents = {};
};
struct TryLinks {};  // answers with why it would not reach a member
struct Propose {     // writes the files beside those in force
    Contents contents;
};
struct Mark {
    std::string text;  // of an unfinished change; empty: none
};
struct Finish {
    std::string night = {};  // that is done with this node; empty: it is done with all
};
struct Reload {  // the ring of this node
    bool untried = false;
};
struct Commit {};  // what has been done stays
struct Undo {      // takes back files and services since then, and writes these files before anything starts
    NodeId node = 0;
    std::optional<Contents> contents = {};
};

// --- The actions of plans.
struct Fetch {  // Pacemaker's key, booth's files, and the quorum device's certificates
    static void print(Script& script);
};
struct Write {
    NodeId node = 0;
    Contents contents = {};
    std::optional<Contents> in_force = {};  // if the files that it replaces were not
    void effect(State& state) const { state.file = contents.settings; }
    Undo undoing(const State& /*before*/) const { return {node, in_force}; }
    void print(Script& script) const;
};
struct Join {  // stops everything, and puts other configurations and the CIB aside
    NodeId node = 0;
    Contents contents = {};
    Files fetched = {};
    void effect(State& state) const { state = {.file = contents.settings, .in_force = contents.settings, .joined = true}; }
    static Undo undoing(const State& /*before*/) { return {}; }
    void print(Script& script) const;
};
struct StopEngine {  // with all that needs it
    bool disables = false;
    void effect(State& state) const;
    static Undo undoing(const State& /*before*/) { return {}; }
    void print(Script& script) const;
};
struct StartEngine {
    bool with_device = false;
    Boot boot = Boot::as_before;
    void effect(State& state) const;
    static StopEngine undoing(const State& /*before*/) { return {}; }
    void print(Script& script) const;
};
struct RestartEngine {
    static void effect(State& state) { state.in_force = state.file, state.stopped.engine = true; }
    static void print(Script& script);
};
struct StopDevice;
struct StartDevice {
    static void effect(State& state) { state.running.qdevice = true; }
    static StopDevice undoing(const State& before);
    static void print(Script& script);
};
struct StopDevice {
    bool disables = false;
    void effect(State& state) const;
    static std::optional<StartDevice> undoing(const State& before);
    void print(Script& script) const;
};
struct StopPacemaker {
    Words together = {};  // the ids of the nodes on which nothing more is to be started
    bool even_if_it_hangs = false;
    bool hands_over = false;  // only when its resources run on other nodes
    static void effect(State& state) { state.running.pacemaker = false, state.stopped.pacemaker = true; }
    void print(Script& script) const;
};
struct StartPacemaker {
    Boot boot = Boot::as_before;
    void effect(State& state) const;
    void print(Script& script) const;
};
struct StartDependents {};  // the units that need the engine, if they are enabled or have stopped with it
struct RunCommand {
    std::string text = {};
};
struct Reboot {};
struct Settle {  // waits until Pacemaker is online
    bool idle = false;
    void print(Script& script) const;
};
struct Forget {  // answers with the nodes that Pacemaker has not seen stopped
    Words nodes;
    bool in_stored_cib = false;
    void print(Script& script) const;
};
struct Retire {  // puts every configuration and the CIB aside, and deletes the key
    static void print(Script& script);
};
struct Purge {  // deletes earlier keys
    static void print(Script& script);
};

using Any = std::variant<Look, CollectReport, CollectEvents, Lock, Check, PredictShutdown, PredictMove, FindLinks, TryLinks,
                         Propose, Mark, Reload, Commit, Undo, Fetch, Write, Join, StopEngine, StartEngine, RestartEngine,
                         StartDevice, StopDevice, StopPacemaker, StartPacemaker, StartDependents, Settle, Forget, Retire,
                         Purge, Finish, RunCommand, Reboot>;

}  // namespace act

using Action = act::Any;

template <class... Kinds>
bool is(const Action& action) {
    return (std::holds_alternative<Kinds>(action) || ...);
}
inline bool needs_lock(const Action& action) {
    return !is<act::Look, act::CollectReport, act::CollectEvents, act::Lock>(action);
}

// Planners, guards and the verdict all learn from this what an action does.
State after(State state, const Action& action);
std::optional<Action> undoing(const Action& action, const State& before);
void print(const Action& action, Script& script);

}  // namespace motet::change
