#include "tools/motetctl/lock/contender.h"

#include "tools/motetctl/lock/names.h"

namespace motet::ctl::lock {
namespace {

namespace cpg = wire::cpg_client;

// Exact also where the ring's sequence has outgrown 32 bits.
std::string token_at(GroupLink::Position position) {
    std::string digits;
    for (__uint128_t left = (__uint128_t{position.ring} << 32U) + position.holders; left != 0; left /= 10)
        digits.insert(digits.begin(), static_cast<char>('0' + left % 10));
    return digits;
}

}  // namespace

cs_error_t Contender::advance(Turn& turn) {
    const Instant limit = loop::monotonic_now() + patience_;
    turn = Turn::settling;
    cs_error_t result = queue_ ? CS_OK : open(limit);
    if (result == CS_OK && !queued_) {
        result = queue_link_.join(group_of(cpg::kLockQueues, name_), limit);
        queued_ = result == CS_OK;
        if (result == CS_ERR_EXIST) {  // a process with this pid in another namespace
            turn = Turn::taken;
            return CS_OK;
        }
        if (result == CS_ERR_TRY_AGAIN) result = CS_OK;  // a ring is being formed; look() tells whether that is all
    }
    if (result == CS_OK) result = look(turn, limit);
    if (result == CS_OK && turn == Turn::ours) return take(turn, limit);
    holder_link_ = {};
    return result;
}

cs_error_t Contender::open(Instant limit) {
    cs_error_t result = queue_link_.open(limit);
    if (result == CS_OK) result = quorum_link_.open(limit);
    if (result == CS_OK) queue_.emplace(queue_link_.self());
    return result;
}

// The lease comes after the notices of quorum, so that every later notice is news.
cs_error_t Contender::look(Turn& turn, Instant limit) {
    bool lost = false;
    cs_error_t result = quorum_link_.read(lost);
    if (result == CS_OK) result = quorum_link_.lease(lease_, limit);
    if (result == CS_OK) result = queue_link_.read(&*queue_);
    if (result == CS_OK && queue_->needs_abandoned()) {
        GroupLink::Position position;
        result = queue_link_.position(position, limit);
        queue_->on_abandoned(position.abandoned);
    }
    if (result != CS_OK) return result;
    turn = queue_->turn(lease_, loop::monotonic_now());
    return CS_OK;
}

// The join of the holders' group is counted by every node, so the count behind it is above that of each earlier holder.
// A member of that group who is not in the queue is a job that has outlived its motetctl. It reads no events, so nobody
// joins beside it.
cs_error_t Contender::take(Turn& turn, Instant limit) {
    turn = Turn::settling;
    const std::string holders = group_of(cpg::kLockHolders, name_);
    const bool joins = holder_link_.fd() >= 0;
    cs_error_t result = joins ? holder_link_.read(nullptr) : CS_OK;
    if (result != CS_OK || (joins && !holder_link_.has_joined())) return result;
    std::uint32_t members = 0;
    result = queue_link_.count_members(holders, members, limit);
    if (result != CS_OK) return result;
    if (members > (joins ? 1U : 0U)) {
        turn = Turn::taken;
        holder_link_ = {};
        return CS_OK;
    }
    if (!joins) {
        result = holder_link_.open(limit);
        if (result == CS_OK) result = holder_link_.join(holders, limit);
        if (result != CS_OK) holder_link_ = {};
        return result == CS_ERR_TRY_AGAIN ? CS_OK : result;
    }
    GroupLink::Position position;
    result = holder_link_.position(position, limit);
    if (result != CS_OK || position.ring != lease_.ring) return result;
    token_ = token_at(position);
    turn = Turn::ours;
    return CS_OK;
}

cs_error_t Contender::keep() {
    bool lost = false;
    cs_error_t result = quorum_link_.read(lost);
    if (result == CS_OK) result = queue_link_.read(nullptr);
    if (result == CS_OK) result = holder_link_.read(nullptr);
    return result == CS_OK && (lost || !lease_.quorate) ? CS_ERR_NOT_EXIST : result;
}

void Contender::leave() {
    const Instant limit = loop::monotonic_now() + std::min(patience_, kGrace);
    if (holder_link_.has_joined()) (void)holder_link_.leave(limit);
    if (std::exchange(queued_, false)) (void)queue_link_.leave(limit);
}

}  // namespace motet::ctl::lock
