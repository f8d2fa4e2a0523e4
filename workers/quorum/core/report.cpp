// The decision explained: who counts, why it is what it is, and what would change it.
#include <algorithm>
#include <utility>

#include "libs/status/services.h"
#include "workers/quorum/core/core.h"

namespace motet::quorum {

namespace wire_vq = wire::votequorum;

namespace {

constexpr std::size_t kNodesShown = 512;

const char* state_name(NodeState state) {
    switch (state) {
        case NodeState::member: return "member";
        case NodeState::leaving: return "leaving";
        case NodeState::dead: return "dead";
        case NodeState::none: break;
    }
    return "unknown";
}

const char* provider_name(Provider provider) {
    switch (provider) {
        case Provider::votequorum: return "corosync_votequorum";
        case Provider::majority: return "majority";
        case Provider::all: return "all";
        case Provider::none: break;
    }
    return "none";
}

std::string count(std::uint64_t n, const char* what) { return std::to_string(n) + " " + what + (n == 1 ? "" : "s"); }

// "node 2", "nodes 2, 3 and 4"
std::string named(const std::vector<NodeId>& nodes) {
    constexpr std::size_t kMost = 8;
    if (nodes.empty()) return "other nodes";
    std::string text = nodes.size() == 1 ? "node " : "nodes ";
    for (std::size_t i = 0; i < std::min(nodes.size(), kMost); ++i)
        text += (i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ") + std::to_string(nodes[i]);
    return nodes.size() > kMost ? text + " and " + std::to_string(nodes.size() - kMost) + " more" : text;
}

// Those of the list, or without one all that were seen.
std::vector<NodeId> missing(const Voting& v) {
    std::vector<NodeId> nodes;
    for (const Rule::Node& node : v.rule().nodes) nodes.push_back(node.id);
    if (nodes.empty())
        for (const Voter& voter : v.voters().all) nodes.push_back(voter.id);
    std::erase_if(nodes, [&, here = v.voters().members()](NodeId id) { return among(here, id); });
    std::ranges::sort(nodes);
    return nodes;
}

std::string sum(const Voting& v) {
    const std::string needed = " present, " + std::to_string(v.last().needed) + " needed";
    if (v.rule().has_votes()) return count(v.total_votes(), "vote") + " of " + std::to_string(v.last().expected()) + needed;
    return std::to_string(v.total_votes()) + " of " + std::to_string(v.rule().expected_votes) + " listed nodes" + needed;
}

// Expected votes cannot be set below the tracked ones, nor below those present with the device's.
std::string by_hand(const Voting& v) {
    const bool device_away = v.rule().has_device() && !v.local().device_casts();
    if (!device_away && !v.rule().expected_votes_tracking)
        return "corosync-quorumtool -e " + std::to_string(v.total_votes());
    const std::string cancel = "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1";
    if (v.total_votes() >= v.last().needed)
        return v.local().overruled ? "corosync-quorumtool -e " + std::to_string(v.last().expected()) : cancel;
    return "corosync-quorumtool -v " + std::to_string(v.voters().own().votes + v.last().needed - v.total_votes()) +
           (v.waiting_for_all() ? " and " + cancel : "") + " here, and a reload " +
           (v.rule().expected_votes_tracking ? "before they start again, or the further votes are expected for good"
                                             : "when they are back");
}

std::string name_of(const FileRule& file) {
    return "the file of node " + std::to_string(file.holder) + " (config_version " + std::to_string(file.version) + ")";
}

}  // namespace

// The first that holds is the one to act on.
Reason Core::reason() const {
    if (quorate()) return Reason::none;
    if (leases_.epoch != 0 && own_lease_ends() == kNever) return Reason::no_ring;
    if (!leases_.bad_links.empty()) return Reason::bad_link;
    if (!votes_.quorate()) return votes_.last().reason;
    return votes_.counting() && votes_.device_lags() ? Reason::no_arbiter_vote : Reason::leases_ended;
}

std::string Core::why() const {
    const Reason now = reason();
    const Local& local = votes_.local();
    std::string detail = sum(votes_);
    const bool short_of_votes = votes_.total_votes() < votes_.last().needed;
    if (votes_.counting() && votes_.device_lags()) detail += "; waiting for the quorum device to vote on this membership";
    if (rule().provider == Provider::none) return "no provider is configured, so every node may always go on";
    if (now == Reason::none && short_of_votes && !votes_.counting())
        return detail +
               (rule().has_device() ? ", because the master's device votes for this part" : ", by the tie breaker");
    if (now == Reason::none && local.witness_grants && votes_.total_votes() == votes_.last().needed)
        return detail + ", with that of the witness";
    if (now == Reason::none) return detail + (rule().two_node && votes_.last().needed == 1 ? " (two_node)" : "");

    std::vector<NodeId> nodes = missing(votes_);
    if (now == Reason::no_ring) nodes = {self()}, detail.clear();
    if (now == Reason::bad_link) nodes = leases_.bad_links;
    if (now == Reason::leases_ended) {
        nodes = votes_.last().members;
        std::erase_if(
            nodes, [&](NodeId id) { return std::ranges::count(leases_.entries, id, &wire::LeaseTable::Entry::node) != 0; });
        if (nodes.empty()) nodes = missing(votes_);
        detail.clear();
    }
    if (const FileRule* file = unsatisfied_file(); now == Reason::other_file && file != nullptr) {
        nodes = {file->holder};
        detail = std::to_string(file->rule.votes_of(members_, present({}).device)) + " of " +
                 count(file->rule.node_votes() + file->rule.device_votes, "vote") + " under config_version " +
                 std::to_string(file->version);
    }
    if (const NodeId preferred = votes_.last().preferred; now == Reason::tie_lost)
        detail += preferred == 0 || among(members_, preferred)
                      ? "; a tie only keeps the quorum of members that had it together"
                      : "; the half with node " + std::to_string(preferred) + " wins";
    if (rule().has_witness() && !local.witness_grants && (now == Reason::no_arbiter_vote || now == Reason::leases_ended))
        detail += std::string(detail.empty() ? "" : "; ") +
                  (witness_answers()
                       ? "the witness has chosen the other half, may still be bound to it, or knows a later quorate ring"
                       : "the witness does not answer");
    std::string sentence(text_of(now).sentence);
    sentence.replace(
        sentence.find("NODES"), 5,
        nodes.empty() && rule().has_device() && !local.device_casts() ? "the vote of the quorum device" : named(nodes));
    return detail.empty() ? sentence : sentence + " (" + detail + ")";
}

// What would end quorum, or what to do to get it.
std::string Core::change() const {
    const Reason now = reason();
    const std::uint32_t total = votes_.total_votes(), needed = votes_.last().needed;
    if (now != Reason::none) {
        const bool by_votes = now <= Reason::other_file && rule().has_votes() && !votes_.counting() && total != 0;
        return std::string(text_of(now).remedy) +
               (by_votes ? "; if all nodes that are not here are off: " + by_hand(votes_) : "");
    }
    if (rule().provider == Provider::none) return "nothing";
    if (total < needed) return "any further loss";
    if (rule().two_node && needed == 1) return "nothing but the end of this node";
    return "the loss of " + count(total - needed + 1, rule().has_votes() ? "vote" : "node") +
           (comparison_.other_rules().empty() ? "" : ", or of fewer under another file that is binding");
}

void Core::note_reason() {
    const Reason before = std::exchange(noted_, reason());
    if (before == noted_) return;
    if (before == Reason::none || noted_ == Reason::none) return out_->note_quorum(noted_, why());
    note("no quorum: " + why() + " [" + std::string(text_of(noted_).name) + "]");
}

Troubles Core::troubles() const {
    Troubles out;
    for (const std::string& text : comparison_.troubles()) out.push_back({"settings-differ", text});
    if (reason() == Reason::other_file) {
        out.push_back({"binding-file", why() + "; " + change()});
    } else if (const FileRule* gone = comparison_.held_by_nobody()) {
        out.push_back({"binding-file",
                       name_of(*gone) +
                           " is binding although no member has it, so quorum may need more nodes; if no node is to come "
                           "back with that file, " +
                           (rule().has_votes() ? "run corosync-quorumtool -e " + std::to_string(votes_.last().expected())
                                               : "reload with a higher totem.config_version")});
    }
    if (rule().has_witness() && !witness_answers())
        out.push_back({"witness-silent",
                       "the witness does not answer, so the next failure may cost quorum; look at motet-witness there, its "
                       "firewall, and whether it has this cluster's key"});
    if (device_is_silent())
        out.push_back({"device-silent",
                       "the quorum device does not answer, so the next failure may cost quorum; look at corosync-qdevice"});
    else if (rule().has_device() && !votes_.local().device_casts())
        out.push_back(
            {"device-no-vote",
             leases_.device != wire::LeaseTable::Device::counts
                 ? "the vote of the quorum device does not count yet"
                 : "the quorum device gives this node no vote; look at corosync-qdevice-tool -s and at its server"});
    if (peer_in_doubt())
        out.push_back({"locks-wait",
                       "no new lock is granted, as the other node of the pair may still run; if it is off, run "
                       "corosync-quorumtool -e " +
                           std::to_string(votes_.total_votes())});
    const Rule& r = rule();
    const NodeId own = self();
    if (r.has_votes() && r.nodes.size() == 2 && r.expected_votes == 2 * r.votes_of({&own, 1}) && !r.two_node &&
        !r.breaks_ties() && !r.has_device())
        out.push_back({"no-tie-breaker",
                       "a pair without a tie breaker: either node's failure stops both; run motetctl witness add HOST, or "
                       "else add a quorum device or set quorum.two_node"});
    return out;
}

std::string Core::status_json(Instant now) const {
    status::Quorum page;
    page.provider = provider_name(rule().provider);
    page.synchronised = synchronised_;
    page.quorate = quorate();
    page.ring = std::to_string(ring_.rep) + "." + std::to_string(ring_.seq);
    page.node = self();
    page.connections = clients_.size();
    page.dropped = dropped_;
    page.members = members_;
    for (const wire::LeaseTable::Entry& lease :
         std::span(leases_.entries).first(std::min(leases_.entries.size(), kNodesShown)))
        page.leases.push_back({lease.node, (std::max(lease.until, now) - now).ms()});
    page.overruled = unsatisfied_file() != nullptr;
    page.troubles = {troubles()};
    page.reason_name = text_of(reason()).name;
    page.why = why();
    page.change = change();
    const Rule& s = rule();
    if (!s.has_votes()) return status::to_json(page);
    const Count& last = votes_.last();
    const Local& local = votes_.local();
    page.votes = {.expected = last.expected(),
                  .total = votes_.total_votes(),
                  .quorum = last.needed,
                  .ev_barrier = last.floor,
                  .ev_tracking = last.tracked,
                  .lowest_node_id = last.lowest,
                  .highest_node_id = last.highest,
                  .wait_for_all_status = votes_.waiting_for_all() ? 1U : 0U,
                  .tie_breaker = votes_.threshold().tie_breaker};
    page.features = {.two_node = s.two_node,
                     .wait_for_all = s.wait_for_all,
                     .last_man_standing = s.last_man_standing,
                     .auto_tie_breaker = s.breaks_ties(),
                     .allow_downscale = s.allow_downscale,
                     .expected_votes_tracking = s.expected_votes_tracking};
    page.device = {.configured = s.has_device(),
                   .registered = votes_.device_registered(),
                   .alive = local.has(wire_vq::kQdeviceAlive),
                   .votes_for_us = local.device_casts(),
                   .votes = s.has_witness() ? 0 : votes_.voters().device_votes,
                   .name = votes_.device_name()};
    page.witness = {.has_vote = s.has_witness(), .answers = witness_answers(), .votes_for_us = local.witness_grants};
    std::vector<Voter> sorted = votes_.voters().all;
    std::sort(sorted.begin(), sorted.end(), [](const Voter& a, const Voter& b) { return a.id < b.id; });
    page.nodes.emplace();
    for (const Voter& v : std::span(sorted).first(std::min(sorted.size(), kNodesShown)))
        page.nodes->push_back({v.id, state_name(v.state), v.votes, v.expected_votes, (v.flags & wire_vq::kQdeviceCastVote) != 0});
    return status::to_json(page);
}

}  // namespace motet::quorum
