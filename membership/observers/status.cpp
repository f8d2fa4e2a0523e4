#include "membership/observers/status.h"

#include <algorithm>

#include "libs/metrics/status_page.h"
#include "membership/observers/wait_lines.h"

namespace motet {
namespace {

using Page = status::Membership;

constexpr std::size_t kLinksShown = 128, kLinksDropped = 8;
constexpr std::size_t kTextMax = metrics::kStatusPageSize - 1024;
static_assert(kNodesMax * (2 * (status::kNameMax + 8) + 80) + 3 * status::kLongTextMax < kTextMax,
              "the largest cluster must fit");

// The transport knows nothing of these, or not why they are down.
std::vector<transport::LinkState> unresolved_links(const config::TotemSettings& settings) {
    std::vector<transport::LinkState> out;
    for (const config::NodeSettings& node : settings.nodes)
        for (unsigned link = 0; link < node.addresses.size(); ++link) {
            if (!node.unresolved(link)) continue;
            transport::LinkState& state = out.emplace_back();
            state.peer = node.id;
            state.link = link;
            state.address = node.addresses[link];
            state.cause = "the name " + state.address + " does not resolve";
        }
    return out;
}

// What stats.knet.node<id>.link<n>.* shows, and more.
Page::Link shown(const transport::LinkState& l, const EarlyWarnings& warnings, Instant now) {
    static constexpr const char* kKinds[] = {"data", "ping", "pong", "pmtu"};
    Page::Link out;
    out.node = l.peer;
    out.link = l.link;
    out.address = l.address;
    out.enabled = l.enabled;
    out.connected = l.connected;
    out.one_way = l.one_way;
    out.unauthenticated = l.unauthenticated;
    out.cause = l.cause;
    if (l.over != nullptr) out.transport = l.over;
    if (!l.fallback_down.empty()) out.knet_down = l.fallback_down;
    if (l.closed) out.closed = true;
    const auto ms_ago = [now](Instant then) { return then.ns == 0 ? 0 : std::max<std::int64_t>((now - then).ms(), 0); };
    out.changed_ms_ago = ms_ago(l.changed);
    if (l.beside)
        out.beside = {.transport = l.beside->over,
                      .connected = l.beside->connected,
                      .used = l.beside->used,
                      .cause = l.beside->cause,
                      .changed_ms_ago = ms_ago(l.beside->changed),
                      .mtu = l.beside->mtu,
                      .latency_ave = l.beside->latency_us,
                      .loss_permille = l.beside->loss_permille};
    out.mtu = l.mtu;
    out.latency_ave = l.latency_us;
    out.latency_min = l.latency_min_us;
    out.latency_max = l.latency_max_us;
    out.latency_samples = l.latency_samples;
    out.loss_permille = warnings.loss_permille(l.peer, l.link);
    out.up_count = l.up_count;
    out.down_count = l.down_count;
    out.send_errors = l.send_errors;
    for (std::size_t k = 0; k < std::size(kKinds); ++k) {
        const transport::LinkState::Kind& kind = l.kinds[k];
        const auto add = [&](const char* before, const char* after, std::uint64_t value) {
            out.traffic.all.emplace_back(std::string(before) + kKinds[k] + after, value);
        };
        add("rx_", "_packets", kind.rx_packets);
        add("rx_", "_bytes", kind.rx_bytes);
        add("tx_", "_packets", kind.tx_packets);
        add("tx_", "_bytes", kind.tx_bytes);
        add("tx_", "_errors", kind.tx_errors);
        add("tx_", "_retries", kind.tx_retries);
    }
    return out;
}

void fill_links(Page& page, const config::TotemSettings& settings, const transport::Transport& transport,
                const EarlyWarnings& warnings, Instant now) {
    const std::vector<transport::LinkState> unresolved = unresolved_links(settings);
    if (unresolved.empty() && transport.links().empty()) return;
    std::vector<Page::Link>& links = page.links.emplace();
    for (const transport::LinkState& l : unresolved)
        if (links.size() < kLinksShown) links.emplace_back(shown(l, warnings, now)).unresolved = true;
    for (const transport::LinkState& l : transport.links()) {
        const auto is_same = [&l](const auto& other) { return other.peer == l.peer && other.link == l.link; };
        if (links.size() < kLinksShown && std::ranges::none_of(unresolved, is_same))
            links.push_back(shown(l, warnings, now));
    }
    const transport::Rejected r = transport.rejected();
    page.rejected = {.unauthenticated = r.unauthenticated,
                     .malformed = r.malformed,
                     .duplicate = r.duplicate,
                     .unknown_sender = r.unknown_sender,
                     .unreachable_sender = r.unreachable_sender,
                     .not_for_us = r.not_for_us,
                     .in_kernel = r.in_kernel};
    status::Counters& knet = page.knet.emplace();
    for (const transport::HandleStatistic& s : transport.handle_statistics()) knet.all.emplace_back(s.name, s.value);
}

Page::Told told_by(const detector::Peers& peers) {
    Page::Told told;
    for (const auto& [id, peer] : peers) {
        if (!peer.member || !peer.heartbeats || !peer.sends_links) continue;
        told.by.push_back(id);
        if (peer.report.misses_witness) told.misses_witness.push_back(id);
        if (peer.report.down.size() == wire::LinkReports::kDownMax ||
            told.down.size() + peer.report.down.size() > kLinksShown)
            told.has_more_down.push_back(id);
        for (const wire::LinkReports::Down& down : peer.report.down)
            if (told.down.size() < kLinksShown) told.down.push_back({id, down.node, down.link});
    }
    return told;
}

status::Counters counters_of(const node::Node& node, const transport::Counters& t) {
    const totem::Counters& c = node.totem().counters();
    return {{
        {"mcast_sent", c.mcast_sent},
        {"mcast_received", c.mcast_received},
        {"mcast_retransmitted", c.mcast_retransmitted},
        {"mcast_relayed", c.mcast_relayed},
        {"relay_pauses", c.relay_pauses},
        {"retransmit_requests", c.retransmit_requests},
        {"tokens_received", c.tokens_received},
        {"tokens_retransmitted", c.tokens_retransmitted},
        {"token_losses", c.token_losses},
        {"token_hold_cancels", c.token_hold_cancels},
        {"joins_sent", c.joins_sent},
        {"joins_received", c.joins_received},
        {"commits_received", c.commits_received},
        {"merge_detects_received", c.merge_detects_received},
        {"gather_entered", c.gather_entered},
        {"commit_entered", c.commit_entered},
        {"recovery_entered", c.recovery_entered},
        {"operational_entered", c.operational_entered},
        {"consensus_timeouts", c.consensus_timeouts},
        {"fail_to_receive", c.fail_to_receive},
        {"messages_submitted", c.messages_submitted},
        {"messages_delivered", c.messages_delivered},
        {"fragments_dropped", c.fragments_dropped},
        {"unknown_messages", node.unknown_messages()},
        {"sync_dropped", node.sync().dropped()},
        {"dropped_malformed", c.dropped_malformed},
        {"dropped_unlisted", c.dropped_unlisted},
        {"dropped_foreign_ring", c.dropped_foreign_ring},
        {"dropped_duplicate", c.dropped_duplicate},
        {"dropped_out_of_window", c.dropped_out_of_window},
        {"dropped_state", c.dropped_state},
        {"datagrams_sent", t.datagrams_sent},
        {"datagrams_received", t.datagrams_received},
        {"bytes_sent", t.bytes_sent},
        {"bytes_received", t.bytes_received},
        {"send_calls", t.send_calls},
        {"receive_calls", t.receive_calls},
        {"send_errors", t.send_errors},
        {"datagrams_unlisted", t.dropped_unlisted},
        {"datagrams_truncated", t.dropped_truncated},
    }};
}

}  // namespace

std::string status_json(const config::TotemSettings& settings, const node::Node& node,
                        const transport::Transport& transport, const node::MemberLog& members,
                        const WitnessContact& witness, const std::vector<std::string>& unenforced,
                        const std::vector<std::string>& late_workers, std::string_view not_in_force,
                        const EarlyWarnings& warnings, const PartsWatch& parts, Instant now) {
    Page page;
    page.node = settings.self().id;
    page.name = settings.self().name;
    page.cluster = settings.cluster_name;
    page.state = totem::name(node.totem().state());
    page.ring = {node.totem().ring().rep, node.totem().ring().seq};
    for (const config::NodeSettings& n : settings.nodes)
        page.members.push_back({n.id, n.name, n.addresses.empty() ? "" : n.addresses[0], members.state(n.id)});
    page.transport = transport.describe();
    page.encrypted = settings.encrypted;
    page.witness = settings.witness.host;
    page.witness_state = witness.state(node, now);
    page.sync = node.sync().describe();
    page.unenforced.assign(unenforced.begin(), unenforced.end());
    page.not_in_force = std::string(not_in_force);
    page.tries_links = true;
    for (const auto& [link, family] : settings.families) page.families.push_back({link, family});
    page.bad_links_to = node.heartbeats().bad_links(now);
    if (const std::optional<detector::Choice>& told = parts.told()) {
        status::Membership::Parts& shown = page.parts.emplace();
        for (const auto& [low, high] : told->bad_links) shown.bad_links.push_back({low, high});
        shown.chosen = told->best;
        shown.text = describe(*told);
    }
    if (const node::Node::Wait wait = node.wait(now); wait.reason != node::Node::Wait::For::nothing)
        page.wait = {.for_ = name_of(wait.reason),
                     .at = wait.at,
                     .node = wait.node,
                     .ms = (wait.until - now).ms(),
                     .text = describe(wait, page.node, now)};
    for (const auto& [id, peer] : node.heartbeats().peers()) {
        const bool hung =
            peer.report.departure == wire::Departure::stalled || peer.report.departure == wire::Departure::late_worker;
        if (hung && !peer.report.admits && peer.link.usable()) page.peers_alone.push_back(id);
    }
    page.told = told_by(node.heartbeats().peers());
    page.late_workers = late_workers;
    page.stays_alone = node.heartbeats().closed();
    page.counters = counters_of(node, transport.counters());
    warnings.fill(page, now);
    fill_links(page, settings, transport, warnings, now);

    // Links are left out where the page would not hold them.
    std::string text = status::to_json(page);
    while (text.size() > kTextMax && page.links && !page.links->empty()) {
        page.links->resize(page.links->size() - std::min(page.links->size(), kLinksDropped));
        text = status::to_json(page);
    }
    return text;
}

}  // namespace motet
