#include "membership/status.h"

#include <algorithm>

#include "libs/base/json.h"
#include "libs/metrics/status_page.h"
#include "membership/wait_lines.h"

namespace motet {
namespace {

constexpr std::size_t kTextMax = 8192;      // of one string as it stands in the page
constexpr std::size_t kNodeTextMax = 256;   // of a node's name and of its address
constexpr std::size_t kLinksShown = 128, kLinkTextMax = 4096;
constexpr std::size_t kPageForLinks = metrics::kStatusPageSize - 4 * kLinkTextMax;
static_assert(kNodesMax * (2 * (kNodeTextMax + 8) + 80) + 3 * kTextMax < metrics::kStatusPageSize, "the largest cluster must fit");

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

// What stats.knet.node<id>.link<n>.* shows, and more. Beyond kLinksShown, and where the page would not hold them, links are only counted.
void links(JsonWriter& out, const transport::Transport& transport, const std::vector<transport::LinkState>& unresolved,
           const EarlyWarnings& warnings, Instant now) {
    static constexpr const char* kKinds[] = {"data", "ping", "pong", "pmtu"};
    std::vector<const transport::LinkState*> all;
    for (const transport::LinkState& l : unresolved) all.push_back(&l);
    for (const transport::LinkState& l : transport.links())
        if (std::ranges::none_of(unresolved, [&l](const auto& other) { return other.peer == l.peer && other.link == l.link; })) all.push_back(&l);
    std::size_t shown = 0;
    out.open("links", '[');
    for (const transport::LinkState* link : all) {
        const transport::LinkState& l = *link;
        if (shown++ >= kLinksShown || out.str().size() + kLinkTextMax > kPageForLinks) break;
        out.open('{');
        out.field("node", l.peer);
        out.field("link", l.link);
        out.key("address").value(l.address, kNodeTextMax).field("enabled", l.enabled).field("connected", l.connected);
        out.field("one_way", l.one_way).field("unauthenticated", l.unauthenticated).key("cause").value(l.cause, 2 * kNodeTextMax);
        if (l.over != nullptr) out.field("transport", l.over);
        if (!l.fallback_down.empty()) out.key("knet_down").value(l.fallback_down, 2 * kNodeTextMax);
        if (l.closed) out.field("closed", true);
        if (shown <= unresolved.size()) out.field("unresolved", true);
        out.field("changed_ms_ago", l.changed.ns == 0 ? 0 : static_cast<std::uint64_t>(std::max<std::int64_t>((now - l.changed).ms(), 0)));
        out.field("mtu", l.mtu);
        out.field("latency_ave", l.latency_us);
        out.field("latency_min", l.latency_min_us);
        out.field("latency_max", l.latency_max_us);
        out.field("latency_samples", l.latency_samples);
        out.field("loss_permille", warnings.loss_permille(l.peer, l.link));
        out.field("up_count", l.up_count);
        out.field("down_count", l.down_count);
        out.field("send_errors", l.send_errors);
        for (std::size_t k = 0; k < std::size(kKinds); ++k) {
            const transport::LinkState::Kind& kind = l.kinds[k];
            const auto field = [&](const char* before, const char* after, std::uint64_t value) {
                out.field(std::string(before) + kKinds[k] + after, value);
            };
            field("rx_", "_packets", kind.rx_packets);
            field("rx_", "_bytes", kind.rx_bytes);
            field("tx_", "_packets", kind.tx_packets);
            field("tx_", "_bytes", kind.tx_bytes);
            field("tx_", "_errors", kind.tx_errors);
            field("tx_", "_retries", kind.tx_retries);
        }
        out.close();
    }
    out.close();
}

}  // namespace

void MemberLog::note(const node::Event& event) {
    if (event.kind != node::Event::Kind::regular) return;
    for (auto& [id, joined] : joined_) joined = false;
    for (const NodeId id : event.members) joined_[id] = true;
}

const char* MemberLog::state(NodeId node) const {
    const auto found = joined_.find(node);
    if (found == joined_.end()) return "never";
    return found->second ? "joined" : "left";
}

std::string status_json(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport,
                        const MemberLog& members, const WitnessContact& witness, const std::vector<std::string>& unenforced,
                        const std::vector<std::string>& late_workers, std::string_view not_in_force, const EarlyWarnings& warnings, Instant now) {
    const totem::Totem& totem = node.totem();
    const totem::Counters& c = totem.counters();
    const transport::Counters& t = transport.counters();
    JsonWriter out;
    out.open('{').field("node", settings.self().id).key("name").value(settings.self().name, kTextMax);
    out.key("cluster").value(settings.cluster_name, kTextMax).field("state", totem::name(totem.state()));
    out.open("ring", '{').field("rep", totem.ring().rep).field("seq", totem.ring().seq).close().open("members", '[');
    for (const config::NodeSettings& n : settings.nodes) {
        out.open('{').field("id", n.id).key("name").value(n.name, kNodeTextMax);
        out.key("address").value(n.addresses.empty() ? "" : n.addresses[0], kNodeTextMax).field("state", members.state(n.id)).close();
    }
    out.close().key("transport").value(transport.describe(), kTextMax).field("encrypted", settings.encrypted);
    out.key("witness").value(settings.witness.host, kTextMax);
    witness.write_status(out, node, now);
    out.key("sync").value(node.sync().describe(), kTextMax).key("quorate").literal("null").open("unenforced", '[');
    for (const std::string& what : unenforced) out.value(what, kTextMax);
    out.close().key("not_in_force").value(not_in_force, kNodeTextMax * 2);
    out.field("tries_links", true).open("families", '[');
    for (const auto& [link, family] : settings.families) out.open('{').field("link", link).key("ip_version").value(family, 8).close();
    out.close();
    out.list("bad_links_to", node.heartbeats().detector(now).bad());
    if (const node::Node::Wait wait = node.wait(now); wait.reason != node::Node::Wait::For::nothing) {
        out.open("wait", '{').field("for", name_of(wait.reason)).field("at", wait.at).field("node", wait.node);
        out.field("ms", (wait.until - now).ms()).key("text").value(describe(wait, settings.self().id, now), kNodeTextMax * 2).close();
    }
    out.open("peers_alone", '[');
    for (const auto& [id, peer] : node.heartbeats().peers()) {
        const bool hung = peer.report.departure == wire::Departure::stalled || peer.report.departure == wire::Departure::late_worker;
        if (hung && !peer.report.admits && peer.link.usable()) out.value(id);
    }
    out.close().list("late_workers", late_workers);
    warnings.write(out, now);
    out.field("stays_alone", node.heartbeats().closed()).open("counters", '{');
    out.field("mcast_sent", c.mcast_sent);
    out.field("mcast_received", c.mcast_received);
    out.field("mcast_retransmitted", c.mcast_retransmitted);
    out.field("retransmit_requests", c.retransmit_requests);
    out.field("tokens_received", c.tokens_received);
    out.field("tokens_retransmitted", c.tokens_retransmitted);
    out.field("token_losses", c.token_losses);
    out.field("token_hold_cancels", c.token_hold_cancels);
    out.field("joins_sent", c.joins_sent);
    out.field("joins_received", c.joins_received);
    out.field("commits_received", c.commits_received);
    out.field("merge_detects_received", c.merge_detects_received);
    out.field("gather_entered", c.gather_entered);
    out.field("commit_entered", c.commit_entered);
    out.field("recovery_entered", c.recovery_entered);
    out.field("operational_entered", c.operational_entered);
    out.field("consensus_timeouts", c.consensus_timeouts);
    out.field("fail_to_receive", c.fail_to_receive);
    out.field("messages_submitted", c.messages_submitted);
    out.field("messages_delivered", c.messages_delivered);
    out.field("fragments_dropped", c.fragments_dropped);
    out.field("unknown_messages", node.unknown_messages());
    out.field("sync_dropped", node.sync().dropped());
    out.field("dropped_malformed", c.dropped_malformed);
    out.field("dropped_unlisted", c.dropped_unlisted);
    out.field("dropped_foreign_ring", c.dropped_foreign_ring);
    out.field("dropped_duplicate", c.dropped_duplicate);
    out.field("dropped_out_of_window", c.dropped_out_of_window);
    out.field("dropped_state", c.dropped_state);
    out.field("datagrams_sent", t.datagrams_sent);
    out.field("datagrams_received", t.datagrams_received);
    out.field("bytes_sent", t.bytes_sent);
    out.field("bytes_received", t.bytes_received);
    out.field("send_calls", t.send_calls);
    out.field("receive_calls", t.receive_calls);
    out.field("send_errors", t.send_errors);
    out.field("datagrams_unlisted", t.dropped_unlisted);
    out.field("datagrams_truncated", t.dropped_truncated);
    out.close();
    if (const auto unresolved = unresolved_links(settings); !unresolved.empty() || !transport.links().empty()) {
        links(out, transport, unresolved, warnings, now);
        out.open("rejected", '{');
        const transport::Rejected r = transport.rejected();
        out.field("unauthenticated", r.unauthenticated);
        out.field("malformed", r.malformed);
        out.field("duplicate", r.duplicate);
        out.field("unknown_sender", r.unknown_sender);
        out.field("unreachable_sender", r.unreachable_sender);
        out.field("not_for_us", r.not_for_us);
        out.field("in_kernel", r.in_kernel);
        out.close();
        out.open("knet", '{');
        for (const transport::HandleStatistic& s : transport.handle_statistics()) out.field(s.name, s.value);
        out.close();
    }
    return out.close().str();
}

}  // namespace motet
