// The pages of the workers and of the other helpers; motetctl-json(5) explains the fields.
#pragma once
#include "libs/base/ids.h"
#include "libs/status/kinds.h"

namespace motet::status {

// The main loop of a worker adds this to the page of any service.
struct Clients {
    struct SlowReader {
        std::int64_t pid = 0, uid = 0;
        std::string process;
        std::uint64_t waiting_bytes = 0;
        MOTET_FIELDS(pid, uid, process, waiting_bytes)
    };
    struct FullPool {
        std::string name, process;
        std::int64_t pid = 0;  // of the client that holds most; 0: none holds anything
        std::uint64_t used = 0, all = 0, held = 0;
        MOTET_FIELDS(name, used, all, pid, process, held)
    };
    std::vector<SlowReader> slow_readers;
    std::vector<FullPool> full_pools;
    MOTET_FIELDS(slow_readers, full_pools)
};

struct Cpg {
    struct Member {
        NodeId node = 0;
        std::uint32_t pid = 0;
        MOTET_FIELDS(node, pid)
    };
    struct Group {
        std::string name;
        std::int64_t changed_ms_ago = 0;
        std::uint64_t member_count = 0;
        std::vector<Member> members;
        MOTET_FIELDS(name, changed_ms_ago, member_count, members)
    };
    bool synchronised = false;
    std::string ring;
    std::uint64_t connections = 0, processes = 0, dropped = 0, dropped_unjoined = 0, group_count = 0;
    std::vector<Group> groups;
    MOTET_FIELDS(synchronised, ring, connections, processes, dropped, dropped_unjoined, group_count, groups)
};

struct Confdb {
    bool synchronised = false;
    std::uint64_t clients = 0, objects = 0, keys = 0, bytes = 0, changes = 0;
    std::optional<std::string> cut_off, cut_off_by, untried;
    MOTET_FIELDS(synchronised, clients, objects, cut_off, cut_off_by, untried, keys, bytes, changes)
};

struct Quorum {
    struct Lease {
        NodeId node = 0;
        std::int64_t ends_in_ms = 0;
        MOTET_FIELDS(node, ends_in_ms)
    };
    struct Votes {
        std::uint32_t expected = 0, total = 0, quorum = 0, ev_barrier = 0, ev_tracking = 0, lowest_node_id = 0,
                      highest_node_id = 0, wait_for_all_status = 0, tie_breaker = 0;
        MOTET_FIELDS(expected, total, quorum, ev_barrier, ev_tracking, lowest_node_id, highest_node_id, wait_for_all_status,
                     tie_breaker)
    };
    struct Features {
        bool two_node = false, wait_for_all = false, last_man_standing = false, auto_tie_breaker = false,
             allow_downscale = false, expected_votes_tracking = false;
        MOTET_FIELDS(two_node, wait_for_all, last_man_standing, auto_tie_breaker, allow_downscale, expected_votes_tracking)
    };
    struct Device {
        bool configured = false, registered = false, alive = false, votes_for_us = false;
        std::uint32_t votes = 0;
        std::string name;
        MOTET_FIELDS(configured, registered, alive, votes_for_us, votes, name)
    };
    struct Witness {
        bool has_vote = false, answers = false, votes_for_us = false;
        MOTET_FIELDS(has_vote, answers, votes_for_us)
    };
    struct Node {
        NodeId id = 0;
        std::string state;
        std::uint32_t votes = 0, expected_votes = 0;
        bool has_device_vote = false;
        MOTET_FIELDS(id, state, votes, expected_votes, has_device_vote)
    };
    std::string provider, ring, reason_name, change;
    std::optional<bool> quorate;  // Both are empty for a reader that has found no page.
    std::optional<std::string> why;
    bool synchronised = false, overruled = false;
    NodeId node = 0;
    std::uint64_t connections = 0, dropped = 0;
    std::vector<NodeId> members;
    std::vector<Lease> leases;
    Warnings<> troubles;
    std::optional<Votes> votes;
    std::optional<Features> features;
    std::optional<Device> device;
    std::optional<Witness> witness;
    std::optional<std::vector<Node>> nodes;
    MOTET_FIELDS(provider, synchronised, quorate, ring, node, connections, dropped, members, leases, overruled, troubles,
                 reason_name, why, change, votes, features, device, witness, nodes)
};

struct Sam {
    struct Application {
        std::uint64_t id = 0, uid = 0, pid = 0, supervisor = 0, standby = 0, interval_ms = 0, warn_signal = 0, instance = 0,
                      restarts = 0, takeovers = 0, silent_ms = 0, registered_ns = 0, started_ns = 0, budget_used = 0,
                      data_size = 0, data_kept = 0;
        std::int64_t last_status = 0;
        std::string name, state, supervision, policy, last_failure;
        MOTET_FIELDS(id, name, uid, state, supervision, pid, supervisor, standby, policy, interval_ms, warn_signal,
                     instance, restarts, takeovers, last_failure, last_status, silent_ms, registered_ns, started_ns,
                     budget_used, data_size, data_kept)
    };
    std::string watchdog;
    std::uint64_t application_count = 0, enrolled = 0, restarts = 0, restarts_delayed = 0, given_up = 0, takeovers = 0,
                  hung_supervisors = 0, lost = 0, orders = 0;
    Counters failures;
    std::vector<Application> applications;
    MOTET_FIELDS(watchdog, application_count, enrolled, restarts, restarts_delayed, given_up, takeovers, hung_supervisors,
                 lost, orders, failures, applications)
};

struct Metrics {
    std::uint64_t scrapes = 0, refused = 0;
    MOTET_FIELDS(scrapes, refused)
};

// What motet-admin finds wrong with the logs, and motetctl with the programs around the node.
struct Findings {
    // Why it could not be looked at.
    struct Unseen {
        std::optional<std::string> pacemaker, device;
        MOTET_FIELDS(pacemaker, device)
    };
    Warnings<> troubles;
    std::optional<Unseen> unseen;
    MOTET_FIELDS(troubles, unseen)
};

}  // namespace motet::status
