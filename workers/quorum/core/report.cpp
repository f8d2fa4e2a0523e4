// The decision explained: who counts, why it is what it is, and what would change it.
#include <algorithm>

#include "libs/base/json.h"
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

std::string ids(const std::vector<NodeId>& nodes) {
    std::string text;
    for (std::size_t i = 0; i < std::min<std::size_t>(nodes.size(), 8); ++i)
        text += (i == 0 ? "" : i + 1 == nodes.size() ? " or " : ", ") + std::to_string(nodes[i]);
    return nodes.size() > 8 ? text + ", ..." : text;
}

// Nodes that are gone and whose votes alone would do.
std::vector<NodeId> enough_alone(std::span<const Voter> voters, std::uint32_t missing) {
    std::vector<NodeId> nodes;
    for (const Voter& v : voters)
        if (v.state != NodeState::member && v.votes >= missing) nodes.push_back(v.id);
    std::sort(nodes.begin(), nodes.end());
    return nodes;
}

struct Words {
    std::string why, change;
};

// Expected votes cannot be set below the tracked ones, nor below those present with the device's.
std::string by_hand(const Votes& v) {
    const std::string when = "; if all nodes that are not here are off: ";
    const bool device_away = v.settings().device.configured && (v.us().flags & wire_vq::kQdeviceCastVote) == 0;
    if (!device_away && !v.settings().expected_votes_tracking) return when + "corosync-quorumtool -e " + std::to_string(v.total_votes());
    const std::string cancel = "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1";
    if (v.total_votes() >= v.quorum()) return when + cancel;
    return when + "corosync-quorumtool -v " + std::to_string(v.us().votes + v.quorum() - v.total_votes()) +
           (v.waiting_for_all() ? " and " + cancel : "") + " here, and a reload when they are back";
}

std::string name_of(const FileRule& file) {
    return "the file of node " + std::to_string(file.holder) + " (config_version " + std::to_string(file.version) + ")";
}

const Words kLapsed{"too few members have renewed their leases, or membership has stopped", "a new ring"};

Words explain(const FileRule& file, Present present, Provider provider) {
    const std::uint64_t here = file.rule.votes_of(present.nodes) + (present.device ? file.rule.device_votes : 0);
    const std::string way_out = provider == Provider::votequorum ? "corosync-quorumtool -e with the votes that are present"
                                                                 : "a reload with a higher totem.config_version";
    return {"this node has met " + name_of(file) +
                ", under which the members have " + std::to_string(here) + " of " + count(file.rule.node_votes() + file.rule.device_votes, "vote"),
            "more nodes; motetctl apply of the right file with a higher totem.config_version; or, if all nodes that are not here are off, " + way_out};
}

Words explain(const Votes& v) {
    const std::uint32_t total = v.total_votes(), needed = v.quorum();
    const std::string sum = count(total, "vote") + " of " + std::to_string(v.expected_votes()) + " present, " +
                            std::to_string(needed) + " needed";
    if (v.waiting_for_device()) return {sum + "; waiting for the quorum device to vote on this membership", "the device's vote"};
    if (v.quorate()) {
        if (total < needed) return {sum + "; the tie breaker or the master's device decides for this part", "any further loss"};
        if (v.settings().two_node && needed == 1) return {sum + " (two_node)", "nothing but the end of this node"};
        return {sum, "the loss of " + count(total - needed + 1, "vote")};
    }
    if (v.waiting_for_all()) {
        const std::uint32_t all = std::max(v.expected_votes(), v.expected_floor());
        if (total >= all) return {sum + "; the end of wait_for_all is about to be counted", "nothing"};
        return {sum + "; waiting until all " + std::to_string(all) + " votes were seen at once (wait_for_all)",
                count(all - total, "more vote") + ", a quorate node that waits for nobody, or cancelling wait_for_all" + by_hand(v)};
    }
    const std::uint32_t missing = needed > total ? needed - total : 0;
    const std::vector<NodeId> back = enough_alone(v.voters(), missing);
    std::string change = count(missing, "more vote");
    if (!back.empty()) change += ", that is node " + ids(back) + " back";
    if (v.device_registered() && (v.us().flags & wire_vq::kQdeviceCastVote) == 0) change += ", or the device's vote";
    return {sum, change + by_hand(v)};
}

void write_leases(JsonWriter& json, const wire::LeaseTable& table, Instant now) {
    json.open("leases", '[');
    for (const wire::LeaseTable::Entry& lease : std::span(table.entries).first(std::min(table.entries.size(), kNodesShown)))
        json.open('{').field("node", lease.node).field("ends_in_ms", (std::max(lease.until, now) - now).ms()).close();
    json.close();
}

}  // namespace

bool Core::device_is_silent() const {
    return settings_.provider == Provider::votequorum && votes_.settings().device.configured && (votes_.us().flags & wire_vq::kQdeviceAlive) == 0;
}

std::vector<std::string> Core::troubles() const {
    std::vector<std::string> out = comparison_.troubles();
    if (const FileRule* file = unsatisfied_file()) {
        const Words words = explain(*file, present(members_), settings_.provider);
        out.push_back(words.why + "; quorum needs " + words.change);
    } else if (const FileRule* gone = comparison_.held_by_nobody()) {
        out.push_back(name_of(*gone) + " is binding although no member has it, so quorum may need more nodes; if no node is to come back with that file, " +
                      (settings_.provider == Provider::votequorum ? "run corosync-quorumtool -e " + std::to_string(votes_.expected_votes()) : "reload with a higher totem.config_version"));
    }
    if (settings_.witness && !witness_answers())
        out.emplace_back("the witness does not answer, so the next failure may cost quorum; look at motet-witness there, its firewall, and whether it has this cluster's key");
    if (device_is_silent())
        out.emplace_back("the quorum device does not answer, so the next failure may cost quorum; look at corosync-qdevice");
    else if (settings_.provider == Provider::votequorum && votes_.settings().device.configured && (votes_.us().flags & wire_vq::kQdeviceCastVote) == 0)
        out.emplace_back(leases_.device != wire::LeaseTable::Device::counts ? "the vote of the quorum device does not count yet" : "the quorum device gives this node no vote; look at corosync-qdevice-tool -s and at its server");
    const Settings& s = votes_.settings();
    const bool even = s.expected_votes == 2 * s.votes && !s.two_node && !s.breaks_ties() && !s.device.configured;
    if (settings_.provider == Provider::votequorum && s.listed == 2 && even)
        out.emplace_back("a pair without a tie breaker: either node's failure stops both; set quorum.two_node, or add a quorum device");
    return out;
}

std::string Core::status_json(Instant now) const {
    JsonWriter json;
    json.open('{').field("provider", provider_name(settings_.provider)).field("synchronised", synchronised_).field("quorate", quorate());
    json.field("ring", std::to_string(ring_.rep) + "." + std::to_string(ring_.seq)).field("node", settings_.self);
    json.field("connections", clients_.size()).field("dropped", dropped_).list("members", members_);
    write_leases(json, leases_, now);
    const FileRule* const other_file = unsatisfied_file();
    json.field("overruled", other_file != nullptr).open("troubles", '[');
    for (const std::string& trouble : troubles()) json.value(trouble);
    json.close();
    const Words overruled = other_file != nullptr ? explain(*other_file, present(members_), settings_.provider) : Words{};
    if (settings_.provider != Provider::votequorum) {
        const std::size_t here = members_.size(), listed = settings_.listed;
        const std::size_t needed = settings_.needed(listed);
        std::string why = "no provider is configured, so every node may always go on", change = "nothing";
        if (settings_.provider != Provider::none) {
            why = std::to_string(here) + " of " + std::to_string(listed) + " listed nodes present, " + std::to_string(needed) +
                  " needed";
            change = here >= needed ? "the loss of " + count(here - needed + 1, "node") : count(needed - here, "more node");
        }
        if (lapsed_) why = kLapsed.why, change = kLapsed.change;
        if (other_file != nullptr) why = overruled.why, change = overruled.change;
        return json.field("why", why).field("change", change).close().str();
    }
    const Settings& s = votes_.settings();
    Words words = other_file != nullptr ? overruled : lapsed_ ? kLapsed : explain(votes_);
    if (s.witness && !quorate() && votes_.witness_votes() == 0 && votes_.total_votes() + 1 == votes_.quorum())
        words.why += witness_answers() ? "; the witness gives no vote: the other half has or may still have the vote, or was quorate later than this half" : "; the witness does not answer";
    const bool others = quorate() && std::ranges::any_of(comparison_.binding(), [&](const FileRule& file) { return file.rule != comparison_.rule(); });
    json.field("why", words.why).field("change", words.change + (others ? ", or of fewer under another file that is binding" : ""));
    json.open("votes", '{').field("expected", votes_.expected_votes()).field("total", votes_.total_votes()).field("quorum", votes_.quorum());
    json.field("ev_barrier", votes_.expected_floor()).field("ev_tracking", votes_.expected_tracked());
    json.field("lowest_node_id", votes_.lowest()).field("highest_node_id", votes_.highest());
    json.field("wait_for_all_status", votes_.waiting_for_all() ? 1 : 0).close();
    json.open("features", '{').field("two_node", s.two_node).field("wait_for_all", s.wait_for_all);
    json.field("last_man_standing", s.last_man_standing).field("auto_tie_breaker", s.breaks_ties());
    json.field("allow_downscale", s.allow_downscale).field("expected_votes_tracking", s.expected_votes_tracking).close();
    const auto info = s.witness ? std::nullopt : votes_.info(0);
    const std::uint32_t flags = votes_.us().flags;
    json.open("device", '{').field("configured", s.device.configured).field("registered", votes_.device_registered());
    json.field("alive", (flags & wire_vq::kQdeviceAlive) != 0).field("votes_for_us", (flags & wire_vq::kQdeviceCastVote) != 0);
    json.field("votes", info ? info->device_votes : 0).field("name", info ? info->device_name : "").close();
    json.open("witness", '{').field("has_vote", s.witness).field("answers", witness_answers()).field("votes_for_us", votes_.witness_votes() != 0).close();
    std::vector<Voter> sorted(votes_.voters().begin(), votes_.voters().end());
    std::sort(sorted.begin(), sorted.end(), [](const Voter& a, const Voter& b) { return a.id < b.id; });
    json.open("nodes", '[');
    for (const Voter& v : std::span(sorted).first(std::min(sorted.size(), kNodesShown)))
        json.open('{').field("id", v.id).field("state", state_name(v.state)).field("votes", v.votes).field("expected_votes", v.expected_votes).close();
    return json.close().close().str();
}

}  // namespace motet::quorum
