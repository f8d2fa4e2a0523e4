// Who leads, and who votes.
#include <algorithm>
#include <tuple>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr std::uint64_t kStandBeats = 4;  // then a candidate that has not won tries again

auto log_rank(const Report& report) { return std::pair(report.last_term, report.last); }

bool has_node(const Config& config, NodeId node) {
    return std::ranges::find(config.voters, node, &Voter::node) != config.voters.end();
}

}  // namespace

void Replica::enter(Term term) {
    lose_leader();
    promise_.term = term;
    promise_.vote = 0;
    host_.write(promise_);
    unsynced_ = true;
    match_ = commit_;
    leader_last_ = 0;
    heard_ = {};
    probing_.reset();
}

void Replica::follow(Member leader) {
    if (role_ == Role::leader) return fail("two leaders in one term: two replicas seem to use copies of one directory");
    role_ = Role::follower;
    leader_ = leader;
    peers_[leader].heard = beats_;
}

// A leader that steps down never leads in that term again.
void Replica::lose_leader() {
    role_ = Role::follower;
    leader_.reset();
    fetched_.reset();
    since_ = beats_;
}

void Replica::consider_vote(Identity candidate, const Report& theirs) {
    if (promise_.vote != 0 || leader_ || log_rank(theirs) < log_rank(report())) return;
    if (theirs.last == 0 && !accepts_founder(theirs)) return;
    promise_.vote = candidate;
    host_.write(promise_);
    unsynced_ = true;
}

// The way on where no majority of voters exists: at the very beginning, and when most replicas without a directory have
// started again. It takes a replica on every node, unless the founder is named. Directories are trusted: where most are
// lost, nothing goes on by itself.
std::optional<Config> Replica::new_voters(const Test& test) const {
    Config next = log_.config();
    if (next.durable) return new_partner(test);
    if (empty()) {
        if (!why_no_founding().empty()) return std::nullopt;
        next = {.origin = founded_origin(settings_.random), .version = UINT32_MAX, .durable = true, .voters = {}};
        for (const NodeId node : settings_.nodes)
            if (runs_on(node)) next.voters.push_back({node, 0});
        if (!has_node(next, self_.node)) return std::nullopt;  // it has not reported yet
    }
    next.generation = promise_.term;
    std::size_t kept = 0;
    for (Voter& voter : next.voters) {
        const Peer* holder = find(voter.node, [&](const Peer& peer) { return peer.identity == voter.identity; });
        const Peer* peer = holder != nullptr ? holder : find(voter.node, [](const Peer& p) { return p.report.durable; });
        if (peer == nullptr) peer = find(voter.node, test);
        if (peer == nullptr || !test(*peer)) return std::nullopt;
        kept += holder != nullptr ? 1 : 0;
        voter.identity = peer->identity;
        next.durable &= peer->report.durable;
        if (empty()) next.version = std::min(next.version, peer->report.version);
    }
    const auto knows_more = [&](const auto& peer) {
        return alive(peer.second) && log_rank(peer.second.report) > log_rank(report());
    };
    if (2 * kept > next.voters.size() || std::ranges::any_of(peers_, knows_more)) return std::nullopt;
    return next;
}

// Each of two voters has every committed entry, so one can give the other's seat to a replica that has lost its state. That
// holds unless the other may have gone on alone or with a third, which begins with an entry that is not committed here.
std::optional<Config> Replica::new_partner(const Test& test) const {
    const Voter own{self_.node, promise_.identity};
    const auto is_pair = [&](const Config& config) {
        return config.voters.size() == 2 && std::ranges::count(config.voters, own) == 1;
    };
    Config next = log_.config();
    if (!is_pair(next)) return std::nullopt;
    Voter& other = next.voters[next.voters[0] == own ? 1 : 0];
    const Peer* successor = find(other.node, [&](const Peer& peer) {
        return peer.report.durable && log_rank(peer.report) <= log_rank(report()) && test(peer);
    });
    if (successor == nullptr || find(other.node, [&](const Peer& peer) { return peer.identity == other.identity; }))
        return std::nullopt;
    const std::vector<NodeId> both{std::min(own.node, other.node), std::max(own.node, other.node)};
    if (!nodes_.empty() && nodes_ != both) return std::nullopt;
    const auto names_both = [&both](const Bytes& nodes) { return nodes == encoded(both); };
    if (!std::ranges::all_of(log_.nodes_behind(commit_), names_both) ||
        !std::ranges::all_of(log_.configs_from(std::max<Index>(commit_, 1)), is_pair))
        return std::nullopt;
    other.identity = successor->identity;
    return next;
}

// This replica becomes the only voter of a state of a new origin, with all that its log has. It listens first, since a
// group that works must not get a rival.
void Replica::recover() {
    if (empty()) return fail("the directory has no state to go on from; remove its file \"recover\"");
    if (leader_)
        return fail("node " + std::to_string(leader_->node) +
                    " leads this state, so there is nothing to recover; remove the file \"recover\" from the directory");
    if (!peers_.contains(self_) || !has_listened()) return;
    for (commit_ = match_ = log_.last(); applied_ < commit_ && failure_.empty();) apply();
    if (!failure_.empty()) return;
    enter(std::max({promise_.term + 1, log_.term_at(applied_) + 1, settings_.least_term}));
    nodes_ = std::ranges::binary_search(settings_.nodes, self_.node) ? settings_.nodes : std::vector{self_.node};
    const Voter own{self_.node, promise_.identity};
    const Config alone{recovered_origin(settings_.random), promise_.term, log_.config().version, true, {own}};
    commit_ = match_ = ++applied_;
    log_ = Log({applied_, promise_.term, alone, nodes_});
    for (auto& [member, peer] : peers_) peer = {};
    if (save() && !host_.remove_word("recover")) fail("the file \"recover\" cannot be removed");
    recovering_ = false;
}

// Only where it can win, so that a replica that comes back disturbs no leader. The best log goes first; the others wait
// their turn.
bool Replica::should_stand() const {
    const auto unled = [](const Peer& peer) { return !peer.report.led; };
    if (!peers_.contains(self_) || (!majority(log_.config(), unled) && !new_voters(unled))) return false;
    // One that lists other nodes may be about to found the state, with a vote that this replica has given.
    if (empty() && node_where([](const Peer& peer) { return peer.report.role == Role::candidate; })) return false;
    if (is_named()) return true;
    const auto rank = [this](const Member& member, const Report& r) {
        return std::tuple(log_rank(r), has_node(log_.config(), member.node), -std::int64_t{member.node}, member.pid);
    };
    const auto ahead = std::ranges::count_if(peers_, [&](const auto& peer) {
        return peer.first != self_ && alive(peer.second) && rank(peer.first, peer.second.report) > rank(self_, report());
    });
    // Founders take their turns after the listening, or all would stand at its end.
    const std::uint64_t since = empty() ? std::max(since_, listens_since_ + kBeatsPerTimeout) : since_;
    return beats_ >= since + static_cast<std::uint64_t>(ahead) * kBeatsPerTimeout;
}

void Replica::elect() {
    if (role_ == Role::leader) {
        const bool settled = commit_ >= log_.config_index();
        const bool followed =
            beats_ - since_ < kBeatsPerTimeout || majority(log_.config(), [](const Peer&) { return true; });
        if (!followed || (settled && !has_node(log_.config(), self_.node))) return lose_leader();
        // One change at a time, and none before an entry of this term is committed: then any two majorities meet.
        // Nor one that a later choice of nodes has outdated: a follower may know that one, and new_partner() relies on it.
        const bool outdated = !log_.nodes_behind(applied_).empty();
        if (const std::optional<Config> next = settled && !outdated ? next_config() : std::nullopt)
            append(log_.last() + 1, {.term = promise_.term, .kind = Kind::config, .data = encoded(*next)});
        return;
    }
    if (leader_ && !alive(peers_.at(*leader_))) lose_leader();
    if (role_ == Role::candidate) {
        const auto for_us = [this](const Peer& peer) {
            return peer.term == promise_.term && peer.report.vote == promise_.identity;
        };
        if (!peers_.contains(self_)) return lose_leader();
        if (for_us(peers_.at(self_)) && majority(log_.config(), for_us)) return lead(Config(log_.config()));
        if (const std::optional<Config> voters = new_voters(for_us); voters && for_us(peers_.at(self_)))
            return lead(*voters);
        if (beats_ - since_ >= kStandBeats) lose_leader();
    } else if (!leader_ && should_stand()) {
        enter(std::max(promise_.term + 1, settings_.least_term));
        promise_.vote = promise_.identity;
        host_.write(promise_);
        role_ = Role::candidate;
    }
}

// Its first entry names the voters. When that is committed, so is everything that earlier leaders have left.
void Replica::lead(const Config& config) {
    if (empty()) found(config);
    if (!failure_.empty()) return;
    role_ = Role::leader;
    leader_ = self_;
    since_ = beats_;
    sessions_.clear();
    leader_last_ = log_.last();
    append(log_.last() + 1, {.term = promise_.term, .kind = Kind::config, .data = encoded(config)});
}

// One step towards the nodes that are to vote, each with the replica that runs there now.
std::optional<Config> Replica::next_config() const {
    Config next = log_.config();
    const auto ready = [&](const Peer& peer) {
        return peer.term == promise_.term && peer.report.caught_up && peer.report.match != 0 &&
               peer.report.version >= next.version && (peer.report.durable || !next.durable);
    };
    std::uint32_t version = UINT32_MAX;
    for (Voter& voter : next.voters) {
        const Peer* holder = find(voter.node, [&](const Peer& peer) { return peer.identity == voter.identity; });
        version = std::min(version, holder != nullptr ? holder->report.version : 0);
        const Peer* successor = holder == nullptr ? find(voter.node, ready) : nullptr;
        if (successor == nullptr) continue;
        // By way of a vacancy: the holder may only be silent, and the two must never count side by side.
        voter.identity = voter.identity != 0 ? 0 : successor->identity;
        return next;
    }
    for (const NodeId node : nodes_) {
        const Peer* newcomer = has_node(next, node) || next.voters.size() == kVotersMax ? nullptr : find(node, ready);
        if (newcomer == nullptr) continue;
        next.voters.push_back({node, newcomer->identity});
        return next;
    }
    // Not before the new ones have their votes, unless there is no room for them.
    const bool complete = std::ranges::all_of(nodes_, [&](NodeId node) { return has_node(next, node); });
    for (const Voter& voter : next.voters) {
        if (std::ranges::binary_search(nodes_, voter.node) || (!complete && next.voters.size() < kVotersMax)) continue;
        Config smaller = next;
        std::erase(smaller.voters, voter);
        if (majority(smaller, ready)) return smaller;
    }
    if (version <= next.version) return std::nullopt;
    next.version = version;
    return next;
}

}  // namespace motet::rsm
