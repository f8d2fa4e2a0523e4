// The state in place of the log: on disk, so that the log stays short, and for a replica that lacks what the leader has
// dropped.
#include <algorithm>
#include <tuple>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr std::uint64_t kAskAgainBeats = Replica::kBeatsPerTimeout;
constexpr std::uint64_t kDonorBeats =
    16 * Replica::kBeatsPerTimeout;    // a donor is silent while it saves; then another is asked
constexpr std::uint64_t kStretch = 4;  // of the log's bounds, for the sake of a newcomer
// Whatever else the donor's node sends waits behind a piece.
constexpr std::size_t kPieceBytes = std::size_t{64} << 10;
constexpr std::size_t kBurstMax = std::size_t{8} << 20;  // for one request, while the log grows fast
// After a snapshot that has failed its check the next is asked for a beat later. That pause doubles so many times.
constexpr unsigned kRetryDoublingsMax = 7;

}  // namespace

bool Replica::save(std::uint32_t layout) {
    if (!host_.save({applied_, log_.term_at(applied_), log_.config_at(applied_), nodes_, layout}) ||
        !host_.rewrite(promise_, log_, applied_)) {
        fail("the state cannot be saved");
        return false;
    }
    snapshot_ = applied_;
    voters_changed_ = false;
    written_ = 0;
    return true;
}

void Replica::compact() {
    if (!failure_.empty()) return;
    Index needed = UINT64_MAX;
    for (const auto& [member, peer] : peers_)
        if (member != self_ && peer.report.needs != 0) needed = std::min(needed, peer.report.needs);
    const auto is_spare = [&](Index oldest) {
        if (log_.is_paged(oldest) && oldest < needed) return true;
        return log_.bytes() > settings_.log_bytes * (oldest >= needed ? kStretch : 1);
    };
    while (log_.base() < applied_ && is_spare(log_.base() + 1)) log_.drop_oldest();

    const bool donating = donated_ != 0 && beats_ - donated_ < kDonorBeats;
    if (!settings_.durable) {
        if (snapshot_ != 0 && !donating) host_.drop_snapshot(), snapshot_ = 0;
        return;
    }
    if (is_replaying()) return;
    // After a restart only the snapshot is known to be committed, and one of a pair needs to know that it is one.
    if (voters_changed_ && applied_ > snapshot_ && log_.config_at(applied_).voters.size() == 2 && !save()) return;
    // A large state is saved less often. Replicas take turns, since each stands still meanwhile. All writes wait for the
    // leader, so its turn comes last, and as late as the bound of the log allows.
    const std::vector<Voter>& voters = log_.config().voters;
    const auto seat = static_cast<std::uint64_t>(std::ranges::find(voters, self_.node, &Voter::node) - voters.begin());
    const std::uint64_t last = voters.size() + 1, place = role_ == Role::leader ? last : seat;
    const std::uint64_t bound = std::max<std::uint64_t>(settings_.log_bytes, host_.snapshot_size());
    if (applied_ > snapshot_ && written_ > (donating ? kStretch * bound : bound + bound * place / last)) save();
}

void Replica::fetch_snapshot(Index at_least) {
    const auto is_donor = [this](const auto& peer) { return peer.second.identity == transfer_->next.donor; };
    if (transfer_ && (std::ranges::none_of(peers_, is_donor) || beats_ - transfer_->answered > kDonorBeats))
        transfer_.reset();
    // A pause as long as the last piece took leaves the ring to others for half of the time, whatever its speed.
    if (transfer_ && transfer_->ask_at == kNever)
        transfer_->ask_at = now_ + std::min(now_ - transfer_->asked_at, settings_.timeout / kBeatsPerTimeout);
    if (transfer_ && (transfer_->ask_at ? now_ < *transfer_->ask_at : beats_ - transfer_->asked < kAskAgainBeats)) return;
    if (!transfer_) {
        if (beats_ < repair_.retry_at) return;
        // One of a later version, or the leader, only if nobody else has it. Each has one chance to replace a bad snapshot.
        const auto cost = [this](const Peer& peer) {
            return std::tuple(peer.report.version > settings_.version, peer.bad_snapshots / 2,
                              peer.report.role == Role::leader);
        };
        const Peer* donor = nullptr;
        for (const auto& [member, peer] : peers_)
            if (alive(peer) && peer.report.applied >= at_least && (donor == nullptr || cost(peer) < cost(*donor)))
                donor = &peer;
        if (donor == nullptr) {
            needs_snapshot_ = 0;  // it is found out anew
            return;
        }
        // A donor that serves two replicas at once may never notice the damage itself. It saves anew for a later index.
        if (donor->report.applied > donor->bad_snapshot) at_least = std::max(at_least, donor->bad_snapshot + 1);
        transfer_ = {.next = {.donor = donor->identity, .at_least = at_least}, .answered = beats_};
    }
    transfer_->asked = beats_;
    transfer_->asked_at = now_;
    transfer_->ask_at.reset();
    send(transfer_->next);
}

void Replica::on(Member from, const Message& message, const FetchSnapshot& fetch) {
    if (recovering_) return;  // whoever took the old state would be stopped by the new one
    // Of a replica that has not reported yet nothing is known. It asks again.
    if (peers_.at(from).identity == 0) return;
    if (fetch.donor != promise_.identity || fetch.at_least == 0 || applied_ < fetch.at_least) return;
    if (snapshot_ < fetch.at_least && (is_replaying() || !save())) return;
    const std::uint64_t size = host_.snapshot_size(), first = fetch.index == snapshot_ ? fetch.offset : 0;
    if (first >= size) return;
    donated_ = beats_;
    // The leader keeps only so much of the log, so the snapshot has to be through before half of that is written.
    if (first == 0) written_at_first_piece_ = written_;
    const double used = static_cast<double>(written_ - std::min(written_, written_at_first_piece_)) * 2 /
                        static_cast<double>(kStretch * settings_.log_bytes);
    const auto due = static_cast<std::uint64_t>(std::min(used, 1.0) * static_cast<double>(size));
    const std::uint64_t end = std::min(size, std::clamp(due, first + kPieceBytes, first + kBurstMax));
    bool sound = true;
    for (std::uint64_t offset = first; offset < end; offset += kDataMax) {
        Piece piece{message.from, snapshot_, offset, size, Bytes(std::min<std::uint64_t>(kDataMax, end - offset))};
        sound = host_.read_snapshot(offset, piece.data);
        send(std::move(piece));
    }
    // The receiver's check fails too, and it asks again. The state in memory is sound, so it replaces the file.
    if (!sound && save()) tells_of_damage_until_ = beats_ + kDonorBeats;
}

void Replica::on(Member from, const Message& message, const Piece& piece) {
    if (!transfer_ || piece.to != promise_.identity || message.from != transfer_->next.donor || piece.data.empty()) return;
    FetchSnapshot& next = transfer_->next;
    if (piece.offset != (piece.index == next.index ? next.offset : 0)) return;
    next.index = piece.index;
    next.offset = piece.offset + piece.data.size();
    transfer_->answered = beats_;
    transfer_->ask_at = kNever;
    if (!host_.receive(piece.offset, piece.data)) return fail("a snapshot cannot be written");
    if (next.offset < piece.size) return;
    transfer_.reset();
    needs_snapshot_ = 0;
    fetched_.reset();
    Peer& donor = peers_.at(from);
    if (const std::optional<Checkpoint> checkpoint = host_.check_received()) {
        repair_ = {};
        return install(*checkpoint, donor.report.version);
    }
    ++donor.bad_snapshots;
    donor.bad_snapshot = piece.index;
    repair_ = {from.node, repair_.failures + 1, beats_ + (1U << std::min(repair_.failures, kRetryDoublingsMax))};
}

void Replica::install(const Checkpoint& checkpoint, std::uint32_t donor_version) {
    if (checkpoint.index <= commit_) return;
    if (checkpoint.config.version > settings_.version)
        return fail("the replicas have agreed on version " + std::to_string(checkpoint.config.version) +
                    "; upgrade this replica");
    // Entries behind it may have been acknowledged, so a log that has it stays.
    if (log_.has(checkpoint.index, checkpoint.term)) {
        commit_ = checkpoint.index;
        match_ = std::max(match_, commit_);
        return;
    }
    if (const std::uint32_t layout = checkpoint.layout.value_or(donor_version); layout > settings_.version)
        return fail("the snapshot that is needed was written by version " + std::to_string(layout) +
                    "; upgrade this replica");
    // The term first: a snapshot on disk must not be of a later one.
    if (!host_.sync() || !host_.restore_received()) return fail("a snapshot cannot be restored");
    log_ = Log(checkpoint);
    applied_ = commit_ = match_ = snapshot_ = checkpoint.index;
    nodes_ = checkpoint.nodes;
    written_ = 0;
    if (!host_.rewrite(promise_, log_, snapshot_)) return fail("the log cannot be written");
    give_up_sent();  // they may be in it
}

}  // namespace motet::rsm
