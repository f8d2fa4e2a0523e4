// The XML of Pacemaker 2.1 and 3, as structs. An error says why a text is not the document that was expected.
#pragma once
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/result.h"

namespace motet::ctl::pacemaker {

// Names and values. Of equal names, the value that Pacemaker prefers comes first.
using Pairs = std::multimap<std::string, std::string>;

// By the value that Pacemaker prefers, and in any of its spellings.
bool is_true(const Pairs& pairs, const std::string& name);

struct Cib {
    struct Node {
        std::string id, name;
        Pairs attributes;
    };
    // It includes what its template defines. A fence device also has what it inherits from its group, clone and defaults.
    struct Primitive {
        std::string id, standard, provider, type;
        Pairs attributes;        // parameters and meta attributes
        bool monitored = false;  // again and again
        std::string group = {};
    };
    // The clone or bundle around a resource.
    struct Copied {
        std::string id;
        bool promotable = false, unique = false;
    };
    // One way to fence the nodes that it names, by one of the first three fields. It needs all its devices.
    struct Level {
        std::string target, pattern, attribute, value;
        std::vector<std::string> devices;
    };

    // False if a section is missing, as ACLs may hide one. What is not listed may then still exist.
    bool complete = false;
    bool has_status = false;
    Pairs options;  // without those under a rule, which may not hold when it matters
    std::vector<Node> nodes;
    std::vector<Primitive> primitives;
    std::vector<std::string> bundles;
    std::map<std::string, Copied> copied;  // by their own ids, and by all within them
    std::vector<Level> levels;
};

struct ClusterStatus {
    struct Node {
        std::string id, name;
        bool online = false, pending = false, standby = false, unclean = false;
    };
    struct Resource {
        std::string id, agent, role, target_role;
        std::string bundle;              // that it is a part of
        std::string node_id, node_name;  // where it is active
        bool active = false, managed = false, failed = false, blocked = false, pending = false;
    };

    struct Failure {
        std::string resource, action;
    };

    std::optional<std::string> coordinator;  // empty during an election; a simulation tells none
    std::vector<Node> nodes;
    std::vector<Resource> resources;
    std::vector<Failure> failures;  // until they are cleaned up, or expire
};

// What the scheduler has decided to do on a node. A fencing has no resource.
struct Step {
    std::string operation, resource, node_id, node_name;
};

// The status section of the CIB.
struct OperationHistory {
    std::map<std::string, std::string> transitions;  // for each operation on each node, the one that has last run it
    Pairs attributes;                                // the transient ones of all nodes
};

struct FenceEvent {
    std::string action, target, status, client, origin, completed, delegate;
};

Result<Cib> read_cib(std::string_view xml);
// That CIB as it would be after a cleanup of all failures.
Result<std::string> without_failures(std::string_view xml);
// That CIB as the coordinator has it when these nodes have fallen silent.
Result<std::string> without_nodes(std::string_view xml, const std::vector<std::string>& names, bool quorate);
// That CIB without the status and the colocations, which a fencer ignores when it decides which devices it has.
// It decides again only when resources or constraints change, so rules about the date are taken at their worst.
Result<std::string> as_fencers_read(std::string_view xml);
// For each fence device the nodes whose fencers have it without a start, from the scores that crm_simulate shows for such a
// CIB.
using AllowedNodes = std::map<std::string, std::set<std::string>>;
Result<AllowedNodes> read_allowed_nodes(std::string_view xml, const Cib& cib);
// From crm_mon or crm_simulate. Of a simulation, it is the status before the transition.
Result<ClusterStatus> read_status(std::string_view xml);
// From a transition graph, without the steps that would wait for ever.
Result<std::vector<Step>> read_steps(std::string_view xml);
Result<OperationHistory> read_operations(std::string_view xml);
// The ids of the elements that cibadmin has found for an XPath.
Result<std::vector<std::string>> read_matches(std::string_view xml);
// From stonith_admin --list or --list-registered.
Result<std::vector<std::string>> read_devices(std::string_view xml);
// From stonith_admin --history.
Result<std::vector<FenceEvent>> read_fence_events(std::string_view xml);

}  // namespace motet::ctl::pacemaker
