#include "libs/rsm/core/replica.h"

#include <algorithm>
#include <utility>

namespace motet::rsm {

Replica::Replica(Settings settings, Stored stored, Host& host)
    : settings_(std::move(settings)),
      host_(host),
      promise_(stored.promise),
      log_(std::move(stored.log)),
      applied_(stored.snapshot.index),
      commit_(applied_),
      match_(applied_),
      nodes_(std::move(stored.snapshot.nodes)),
      session_(settings_.random),
      snapshot_(applied_),
      written_(log_.bytes() + log_.bytes_paged_out()) {
    MOTET_ASSERT(promise_.identity != 0 && log_.base() == applied_);
}

void Replica::send(Body body) {
    if (peers_.contains(self_))
        host_.send(encode({promise_.identity, log_.config().origin, promise_.term, std::move(body)}));
}

void Replica::fail(std::string why) {
    if (failure_.empty()) failure_ = std::move(why);
}

void Replica::on_view(Member self, std::span<const Member> members) {
    // A member may acknowledge and leave between two calls of flush(). Nobody may be left to acknowledge in its place.
    commit();
    self_ = self;
    const auto has_left = [members](Member member) { return !std::ranges::contains(members, member); };
    if (std::erase_if(peers_, [&](const auto& peer) { return has_left(peer.first); }) != 0 && empty())
        listens_since_ = beats_;
    std::erase_if(visitors_, has_left);
    for (const Member& member : members)
        if (!visitors_.contains(member)) peers_.try_emplace(member);
    digest_.clear();  // whoever restarts a replica may have given all of them other data
    if (leader_ && !peers_.contains(*leader_)) lose_leader();
    // Whatever was under way may have missed somebody.
    reported_.reset();
    fetched_.reset();
    probing_.reset();
    proposed_ = 0;
    beat_sent_ = beats_;
    beat_sent_at_ = {};
}

void Replica::on_message(Member from, ByteView bytes) {
    if (!failure_.empty() || !peers_.contains(from)) return;
    const std::optional<Message> message = decode_message(bytes);
    if (!message) return;
    const Report* report = std::get_if<Report>(&message->body);
    if (from == self_) {
        if (report == nullptr || message->from != promise_.identity || report->beat != beat_sent_ || beats_ == beat_sent_)
            return;
        beats_ = beat_sent_;
        in_touch_at_ = beat_sent_at_;
        return;
    }
    if (is_foreign(from, *message)) return;
    if (message->term > promise_.term) enter(message->term);
    std::visit([&](const auto& body) { on(from, *message, body); }, message->body);
}

// A replica of another state with the same name, such as a trial, is ignored. Only one that was recovered later, and
// has taken over this replica's own nodes, stops it.
bool Replica::is_foreign(Member from, const Message& message) {
    const std::uint64_t origin = log_.config().origin;
    if (message.origin == 0 || message.origin == (origin != 0 ? origin : heeded_origin_)) return false;
    const Report* report = std::get_if<Report>(&message.body);
    const bool wants_us = report != nullptr && std::ranges::count(report->nodes, self_.node) != 0;
    const bool listed = std::ranges::count(wanted(), from.node) != 0;
    // It stays with the leader that it has, or it would carry the terms of two states to and fro.
    if (origin == 0 && !leader_ && (listed || wants_us || std::ranges::count(wanted(), self_.node) == 0)) {
        heeded_origin_ = message.origin;
        leader_last_ = 0;
        return false;
    }
    if (report == nullptr) return true;
    if (origin != 0 && listed && wants_us && report->role == Role::leader && is_recovered(message.origin) &&
        report->generation > log_.config().generation)
        fail("node " + std::to_string(from.node) +
             " leads a later state, which was recovered without this replica. Keep this directory: it may have "
             "acknowledged commands that the other state lacks. To take that state, move the directory aside; to keep this "
             "state, stop that replica");
    peers_[from] = {.report = {}, .foreign = true};
    return true;
}

void Replica::on(Member from, const Message& message, const Report& report) {
    Peer& peer = peers_[from];
    peer = {message.from, message.term, report, beats_, false, peer.bad_snapshots, peer.bad_snapshot};
    if (message.term != promise_.term) return;
    if (report.role == Role::candidate) consider_vote(message.from, report);
    if (report.role == Role::leader) {
        follow(from);
        leader_last_ = std::max(leader_last_, report.last);
    } else if (leader_ == from) {
        lose_leader();
    }
}

Report Replica::report() const {
    const bool behind = leader_ && match_ < leader_last_;
    // One that lists only itself and does not compare would found a state as soon as the last holder has left.
    const auto needs_no_vote = [](const Peer& peer) {
        return !peer.report.offer && peer.report.last == 0 && peer.report.nodes.size() == 1;
    };
    const bool open =
        !leader_ && (node_where(needs_no_vote) || !node_where([](const Peer& peer) { return peer.report.last != 0; }));
    return {.role = role_,
            .led = leader_.has_value(),
            .caught_up = leader_ && !behind,
            .durable = settings_.durable,
            .damaged = settings_.damaged,
            .version = settings_.version,
            .vote = promise_.vote,
            .match = match_,
            .last_term = log_.term_at(log_.last()),
            .last = log_.last(),
            .needs = transfer_ ? std::max(transfer_->next.index, transfer_->next.at_least) + 1
                     : behind  ? match_ + 1
                               : 0,
            .checked = checked_,
            .checksum = checksum_,
            .nodes = wanted(),
            .generation = is_recovered(log_.config().origin) ? log_.config().generation : 0,
            .offer = empty() ? Offer{is_named(), digest_, open} : Offer{}};
}

// Only what is durable is said, and counted as this replica's own vote.
void Replica::send_report(Instant now) {
    if (std::exchange(unsynced_, false) && !host_.sync()) return fail("the log cannot be written");
    if (!peers_.contains(self_)) return;
    Report current = report();
    peers_[self_] = {promise_.identity, promise_.term, current, beats_};
    // One beat is under way at a time; one that does not come back is taken for lost.
    const bool beat =
        now - beat_sent_at_ >= (beats_ == beat_sent_ ? settings_.timeout / kBeatsPerTimeout : settings_.timeout);
    if (!beat && reported_ == std::pair(promise_.term, current)) return;
    reported_ = {promise_.term, current};
    if (beat) {
        current.beat = beat_sent_ = beats_ + 1;
        beat_sent_at_ = now;
    }
    current.applied = applied_;
    send(current);
}

// A replica on that node that is heard and passes the test.
const Replica::Peer* Replica::find(NodeId node, const Test& test) const {
    for (auto at = peers_.lower_bound({node, 0}); at != peers_.end() && at->first.node == node; ++at)
        if (at->second.identity != 0 && (at->first == self_ || alive(at->second)) && test(at->second)) return &at->second;
    return nullptr;
}

bool Replica::majority(const Config& config, const Test& test) const {
    const auto count = std::ranges::count_if(config.voters, [&](const Voter& voter) {
        return find(voter.node, [&](const Peer& peer) { return peer.identity == voter.identity && test(peer); }) != nullptr;
    });
    return 2 * static_cast<std::size_t>(count) > config.voters.size();
}

void Replica::tell_status() {
    const auto anybody = [](const Peer&) { return true; };
    const bool in_reach = now_ - in_touch_at_ < settings_.timeout &&
                          (majority(log_.config(), anybody) || (!leader_ && new_voters(anybody)) || (leader_ && empty()));
    const bool primary = in_reach && leader_ && log_.term_at(applied_) == promise_.term && match_ >= leader_last_;
    const Status status{.state = primary    ? State::primary
                                 : in_reach ? State::syncing
                                            : State::minority,
                        .leader = primary ? leader_->node : 0,
                        .token = primary ? promise_.term : 0,
                        .config = log_.config_at(applied_)};
    const bool changed = status != told_;
    if (changed) told_ = status;
    std::string why = obstacle();
    if (!changed && why == told_obstacle_) return;
    told_obstacle_ = std::move(why);
    host_.tell(status);
}

void Replica::flush(Instant now) {
    if (!failure_.empty()) return;
    now_ = now;
    if (empty()) prepare_founding();
    if (!failure_.empty()) return;
    recovering_ ? recover() : elect();
    commit();
    apply();
    submitted_ = false;
    expire(now);
    probe();
    propose();
    // The leader's entries leave before its own sync(), so that all disks work at the same time.
    while (role_ == Role::leader && leader_last_ < log_.last() && failure_.empty())
        leader_last_ = send_entries(leader_last_, false);
    catch_up();
    if (failure_.empty()) send_report(now);
    commit();
    apply();
    finish_confirmed_reads();
    compare_checksums();
    compact();
    if (failure_.empty()) tell_status();
}

Instant Replica::deadline() const {
    if (submitted_ || applied_ < commit_) return now_;
    if (role_ == Role::candidate) return now_ + milliseconds(5);  // its own vote may be the last
    const Duration interval = settings_.timeout / kBeatsPerTimeout;
    const Instant beat = beat_sent_at_ + interval > now_ ? beat_sent_at_ + interval : now_ + interval;
    return transfer_ && transfer_->ask_at ? std::min(beat, *transfer_->ask_at) : beat;
}

}  // namespace motet::rsm
