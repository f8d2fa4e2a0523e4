// The machines of a cluster as a command sees them, and the way to ask them (agent.h).
#pragma once
#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "libs/config/totem_settings.h"
#include "tools/motetctl/change/quorum_rule.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// What a machine says of itself.
struct Seen {
    std::string problem = "not asked";  // why it has said nothing
    bool running = false, quorate = false, device = false, proxmox = false, pacemaker = false;
    NodeId id = 0;  // as which it runs
    NodeIds ring;
    std::string file, text, ignored_config, not_in_force;
    std::string key_in_force, key_on_disk;  // fingerprints
    config::Snapshot in_force;
    std::optional<config::Snapshot> on_disk;

    bool reached() const { return problem.empty(); }
    std::uint64_t version() const;  // the higher of the two
    // It has no file, or the one of a new package: a cluster of itself on the loopback address.
    bool unused() const;
};

struct Machine {
    NodeId id = 0;
    std::string name, address;
    std::string host;  // by which ssh knows it
    bool local = false;
    Seen seen;
    bool trusted = false;  // this node has had it in its list, so what runs there may stand for the cluster

    std::string called() const;
};

class Site {
public:
    explicit Site(Invocation invocation);

    const Seen& here() const { return here_.seen; }
    // Made at the first call for a node.
    Machine& machine(const config::NodeSettings& node);
    std::vector<Machine*> machines(const config::Snapshot& config);
    std::vector<Machine*> all();

    void look(const std::vector<Machine*>& machines);
    // At those that have not been asked yet.
    void look_at_new();
    // The machine whose configuration is the cluster's: a quorate one, this one if possible; else the newest. Null: none
    // runs.
    Machine* reference();

    struct Request {  // NOLINT(bugprone-exception-escape): moving Json throws nothing
        Machine* machine;
        Json what;
    };
    // An answer for each; one that did not come is an object with "error".
    std::vector<Json> ask(const std::vector<Request>& requests, std::chrono::seconds limit);

private:
    Invocation invocation_;
    Machine here_;
    std::deque<Machine> machines_;
};

// The address by which a node is reached.
std::string first_address(const config::NodeSettings& node);
std::uint64_t version_of(const config::Snapshot& config);

}  // namespace motet::ctl
