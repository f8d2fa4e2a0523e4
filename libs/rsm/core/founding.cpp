// How a state begins. What the founder's application holds replaces what all others hold, so the replicas never choose:
// either all hold the same, or somebody has named the founder.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr const char* kNameOnce = "stop motetctl rsm found, or remove the file \"found\" and restart, on all but one";

bool is_named_founder(const Report& report) { return report.offer && report.offer->named; }

}  // namespace

// The visitor is no replica, so its silence hides no state. Its word ends when it leaves.
void Replica::on(Member from, const Message&, const Found&) {
    if (!empty() || from == leader_) return;
    peers_.erase(from);
    visitors_.insert(from);
}

bool Replica::is_named() const {
    return empty() && (settings_.found || std::ranges::count(visitors_, self_.node, &Member::node) != 0);
}

// A replica without a state cannot tell its first day from the loss of its disk. So every other member has to say that it
// knows of no state, also one on a node that this replica does not list.
std::string Replica::why_a_state_may_exist() const {
    const std::string hint = settings_.damaged ? kHowToRecover : "";
    if (node_where([](const Peer& peer) { return peer.report.last != 0; }))
        return "it has no state yet, and the others have no leader" + hint;
    if (const auto node = node_where([](const Peer& peer) { return peer.foreign; }))
        return "it begins no state, as the replica on node " + std::to_string(*node) +
               " has one that does not name this node; call rsm_set_nodes() there, or choose another name for this group";
    if (settings_.damaged || node_where([](const Peer& peer) { return peer.report.damaged; }))
        return "no replica that runs has the state, and one has set damaged files aside" + hint +
               "; to begin a new state instead, move that folder \"damaged\" away";
    if (const auto node = node_where([this](const Peer& peer) { return !alive(peer); }))
        return "it begins no state while the group's member on node " + std::to_string(*node) +
               " does not answer, as that may have one";
    return quorate_ ? "" : "it begins no state while this node has no quorum, as the nodes that are missing may have one";
}

std::string Replica::why_no_founding() const {
    if (std::string why = why_a_state_may_exist(); !why.empty()) return why;
    const std::string how_to_name = "run \"motetctl rsm found " + settings_.group + "\" on the node whose data is to count";
    std::vector<NodeId> awaited = settings_.nodes;
    std::erase_if(awaited, [this](NodeId node) { return runs_on(node); });
    const std::string unlisted = std::ranges::binary_search(settings_.nodes, self_.node)
                                     ? ""
                                     : "this is node " + std::to_string(self_.node) + ", which is not in `nodes`";
    if (!awaited.empty() && !is_named())
        return "the first start needs a replica on every node, and none runs on " + in_words(awaited) + "; " +
               (unlisted.empty() ? "only if this group has never had a state, you can " + how_to_name : unlisted);
    if (!unlisted.empty()) return "it begins no state: " + unlisted;
    if (const auto node = node_where([](const Peer& peer) { return !peer.report.offer; }))
        return "it begins no state while libmotet-rsm on node " + std::to_string(*node) +
               " does not compare data; upgrade it there";
    if (const auto node = node_where([](const Peer& peer) { return is_named_founder(peer.report); }))
        return "node " + std::to_string(*node) + " is named as the founder" +
               (is_named() ? std::string(", and so is this one; ") + kNameOnce : "");
    const auto older = node_where([this](const Peer& peer) { return peer.report.version < settings_.version; });
    if (older && is_named())
        return "it is named as the founder, but the program on node " + std::to_string(*older) +
               " has a lower version and might not read its data; upgrade that program, or stop it";
    if (!has_listened()) return "it is about to begin a state, and listens first for a replica with one";
    return is_named() || peers_.size() == 1 ? "" : why_data_do_not_agree(how_to_name);
}

// Of all members, since one that this replica does not list may take its state too.
std::string Replica::why_data_do_not_agree(const std::string& how_to_name) const {
    std::map<Bytes, std::vector<NodeId>> by_data;
    for (const auto& [member, peer] : peers_)
        by_data[member == self_ ? digest_ : peer.report.offer.value_or(Offer{}).digest].push_back(member.node);
    if (by_data.contains({})) return "it is about to begin a state, and compares its data with that of the others";
    if (by_data.size() == 1) return "";
    std::vector<std::vector<NodeId>> sides(std::from_range, by_data | std::views::values);
    std::ranges::sort(sides);
    std::string list;
    for (const std::vector<NodeId>& side : sides) list += (list.empty() ? "" : " against ") + in_words(side);
    return "it begins no state, as the replicas hold different data (" + list + "); " + how_to_name +
           ", which replaces that of all others";
}

// A node that has just gained quorum, or lost a member, may be about to hear of a state. So the listening begins anew.
void Replica::prepare_founding() {
    const auto holder = node_where([](const Peer& peer) { return peer.report.last != 0 || peer.foreign; });
    if (settings_.found && (holder || leader_))
        return fail("node " + std::to_string(holder ? *holder : leader_->node) +
                    " has a state, so there is nothing to found; remove the file \"found\" from the directory");
    quorate_ = !holder && peers_.contains(self_) && host_.quorate();
    if (!quorate_) listens_since_ = beats_;

    // The application's save may take long, so it is called only when a founding depends on it.
    const auto has_all = [this](const auto& member) {
        return std::ranges::all_of(member.second.report.nodes, [this](NodeId node) { return runs_on(node); });
    };
    if (!digest_.empty() || peers_.size() < 2 || !has_listened() || !why_a_state_may_exist().empty()) return;
    if (settings_.found || !visitors_.empty() || node_where([](const Peer& peer) { return is_named_founder(peer.report); }))
        return;
    if (std::ranges::any_of(peers_, has_all) && (digest_ = host_.digest()).empty())
        fail("the application's save has failed");
}

// A founder needs the vote of each replica that it lists and hears.
bool Replica::accepts_founder(const Report& candidate) const {
    if (!candidate.offer || is_named()) return false;
    return candidate.offer->named || (!digest_.empty() && candidate.offer->digest == digest_);
}

// The log begins behind the founder's snapshot, so every other replica has to restore it. The snapshot has an earlier term,
// or it would pass for a commit of this one.
void Replica::found(const Config& config) {
    nodes_ = settings_.nodes;
    applied_ = commit_ = match_ = 1;
    log_ = Log({applied_, promise_.term - 1, config, nodes_});
    // The founder has the lowest version, or else the replica with that version would have written these bytes too.
    if (!save(config.version)) return;
    if (settings_.found && !host_.remove_word("found")) return fail("the file \"found\" cannot be removed");
    if (!host_.restore()) fail("the application's restore has failed");
}

}  // namespace motet::rsm
