// The page of the membership process; motetctl-json(5) explains the fields.
#pragma once
#include "libs/base/ids.h"
#include "libs/status/kinds.h"

namespace motet::status {

inline constexpr std::size_t kNameMax = 256, kSentenceMax = 512, kLongTextMax = 8192;  // bytes on the page

struct Membership {
    struct Ring {
        NodeId rep = 0;
        std::uint64_t seq = 0;
        MOTET_FIELDS(rep, seq)
    };
    struct Member {
        NodeId id = 0;
        Text<kNameMax> name, address;
        std::string state = "joined";
        MOTET_FIELDS(id, name, address, state)
    };
    struct Witness {
        struct Route {
            Text<kSentenceMax> address;
            bool answers = false;
            MOTET_FIELDS(address, answers)
        };
        std::string identity, key;
        bool lacks_key = false, cluster_copy = false, heeds_serving = false;
        std::vector<Route> addresses;
        Warnings<kSentenceMax> troubles;
        MOTET_FIELDS(identity, key, lacks_key, cluster_copy, heeds_serving, addresses, troubles)
    };
    struct Parts {
        struct Ends {
            NodeId low = 0, high = 0;
            MOTET_FIELDS(low, high)
        };
        std::vector<Ends> bad_links;
        std::vector<NodeId> chosen;
        Text<kSentenceMax> text;
        MOTET_FIELDS(bad_links, chosen, text)
    };
    // What the other members that are newer than 0.8 say.
    struct Told {
        struct Down {
            NodeId from = 0, node = 0;
            std::uint32_t link = 0;
            MOTET_FIELDS(from, node, link)
        };
        std::vector<NodeId> by, misses_witness;
        std::vector<NodeId> has_more_down;  // than are listed
        std::vector<Down> down;
        MOTET_FIELDS(by, misses_witness, has_more_down, down)
    };
    struct Family {
        std::uint64_t link = 0;
        Text<8> ip_version;
        MOTET_FIELDS(link, ip_version)
    };
    struct Wait {
        std::string for_;
        NodeId at = 0, node = 0;
        std::int64_t ms = 0;
        Text<kSentenceMax> text;
        MOTET_FIELDS(for_, at, node, ms, text)
    };
    struct Loss {
        NodeId node = 0;
        std::uint32_t link = 0, loss_permille = 0;
        MOTET_FIELDS(node, link, loss_permille)
    };
    struct NearMiss {
        std::int64_t ms = 0, ms_ago = 0;
        MOTET_FIELDS(ms, ms_ago)
    };
    struct Lost {
        NodeId node = 0;
        std::int64_t ms_ago = 0;
        MOTET_FIELDS(node, ms_ago)
    };
    struct Beside {
        std::string transport;
        bool connected = false, used = false;
        Text<kSentenceMax> cause;
        std::int64_t changed_ms_ago = 0;
        std::uint64_t mtu = 0, latency_ave = 0, loss_permille = 0;
        MOTET_FIELDS(transport, connected, used, cause, changed_ms_ago, mtu, latency_ave, loss_permille)
    };
    struct Link {
        NodeId node = 0;
        std::uint32_t link = 0;
        Text<kNameMax> address;
        bool enabled = false, connected = false, one_way = false, unauthenticated = false;
        Text<kSentenceMax> cause;
        std::optional<std::string> transport;
        std::optional<Beside> beside;
        std::optional<Text<kSentenceMax>> knet_down;
        std::optional<bool> closed, unresolved;
        std::int64_t changed_ms_ago = 0;
        std::uint64_t mtu = 0, latency_ave = 0, latency_min = 0, latency_max = 0, latency_samples = 0, loss_permille = 0,
                      up_count = 0, down_count = 0, send_errors = 0;
        MoreCounters traffic;
        MOTET_FIELDS(node, link, address, enabled, connected, one_way, unauthenticated, cause, transport, beside, knet_down,
                     closed, unresolved, changed_ms_ago, mtu, latency_ave, latency_min, latency_max, latency_samples,
                     loss_permille, up_count, down_count, send_errors, traffic)
    };
    struct Rejected {
        std::uint64_t unauthenticated = 0, malformed = 0, duplicate = 0, unknown_sender = 0, unreachable_sender = 0,
                      not_for_us = 0, in_kernel = 0;
        MOTET_FIELDS(unauthenticated, malformed, duplicate, unknown_sender, unreachable_sender, not_for_us, in_kernel)
    };

    NodeId node = 0;
    Text<kLongTextMax> name, cluster, transport, witness, sync;
    std::string state = "unknown";
    Ring ring;
    std::vector<Member> members;
    bool encrypted = false, tries_links = false, stays_alone = false;
    std::optional<Witness> witness_state;
    Null quorate;  // motetctl puts the word of the quorum service here
    std::vector<Text<kLongTextMax>> unenforced;
    Text<kSentenceMax> not_in_force;
    std::vector<Family> families;
    std::optional<Wait> wait;
    std::optional<Parts> parts;
    Told told;
    std::vector<NodeId> bad_links_to, peers_alone, members_without_quorum, peers_with_bad_links;
    std::vector<NodeId> peers_not_joining;
    std::vector<std::string> late_workers;
    std::int64_t timeout_ms = 0, syncing_ms = 0;
    std::optional<std::int64_t> slew_ppm;
    std::vector<Loss> losses;
    std::optional<NearMiss> pause, late_token;
    std::vector<Lost> lost;
    Counters counters;
    std::optional<std::vector<Link>> links;
    std::optional<Rejected> rejected;
    std::optional<Counters> knet;
    MOTET_FIELDS(node, name, cluster, state, ring, members, transport, encrypted, witness, witness_state, sync, quorate,
                 unenforced, not_in_force, tries_links, families, bad_links_to, wait, peers_alone, late_workers, timeout_ms,
                 syncing_ms, slew_ppm, losses, pause, late_token, lost, members_without_quorum, peers_not_joining,
                 peers_with_bad_links, stays_alone, parts, told, counters, links, rejected, knet)
};

}  // namespace motet::status
