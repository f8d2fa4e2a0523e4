// Mcasts from arrival to delivery: stored in order, handed up as soon as nothing is missing before them.
#include <algorithm>

#include "libs/wire/packing.h"
#include "membership/totem/core.h"

namespace motet::totem {

const Frame* Core::on_mcast(ByteView bytes, bool relayed) {
    const auto mcast = wire::decode_mcast(bytes);
    // A plain frame must leave room for the header of the frame that may have to carry it in recovery.
    if (!mcast || mcast->system_from != mcast->header.nodeid ||
        (!mcast->encapsulated() && bytes.size() > wire::kFrameMax - wire::kMcastHeaderSize)) {
        ++counters_.dropped_malformed;
        return nullptr;
    }
    if (!listed(mcast->system_from)) return nullptr;
    ++counters_.mcast_received;
    if (mcast->ring != ring_) {
        on_foreign(mcast->system_from, mcast->ring);
        return nullptr;
    }

    const bool recovering = state_ == State::recovery;
    // In GATHER the last ring's frames still improve what this node can offer in recovery.
    const bool current = recovering || state_ == State::operational || (state_ == State::gather && ring_ == operational_ring_);
    if (!current || mcast->encapsulated() != recovering || !contains(memb_now(), mcast->system_from)) {
        ++counters_.dropped_state;
        return nullptr;
    }
    SortQueue& store = recovering ? recovery_ : regular_;
    if (!store.covers(mcast->seq)) {
        ++(wire::seq_lt(mcast->seq, store.base()) ? counters_.dropped_duplicate : counters_.dropped_out_of_window);
        return nullptr;
    }
    const bool known = store.find(mcast->seq) != nullptr;
    // The window of a node that sends copies must not grow with what others relay, which takes the lines so much less time.
    const std::size_t weight = relayed && (!relays_ || relay_.gives_way(now_)) ? bytes.size() / memb_now().size() : bytes.size();
    congestion_.received(mcast->system_from, weight, known || store.misses(mcast->seq) >= miss_count(), now_);
    if (known) {
        ++counters_.dropped_duplicate;
        return nullptr;
    }
    pieces_.forget(mcast->seq);
    FramePtr copy = copy_frame(*mcast, bytes);
    copy->relayed = relayed;
    const Frame& frame = store.insert(std::move(copy));
    if (wire::seq_lt(high_seq_, frame.seq)) {
        high_seq_ = frame.seq;
        high_from_ = frame.from;
        rest_.note_sender(frame.from, frame.safe);
    }
    if (recovering) {
        wire::Mcast old;
        ByteView list;
        if (carries_old_frame(frame, old)) heard_[old.seq % SortQueue::kSlots] = true;
        else if (carries_list(frame, list)) tells_complete_ = !told_complete_;
    }
    advance_aru(store);
    if (state_ == State::operational) deliver_ready();
    return &frame;
}

void Core::on_foreign(NodeId from, RingId ring) {
    ++counters_.dropped_foreign_ring;
    seen_in_ring(from, ring.seq);
    // After a pause of this process the others may be waiting for it. What they say is to be heard before anybody's other ring.
    if (state_ == State::operational && process_was_paused()) return;
    // A member of this ring, formed or forming, that is in a later one already: nothing will come of this one any more.
    if (state_ != State::gather && ring.seq > ring_.seq && contains(state_ == State::operational ? memb_ : new_memb_, from)) return enter_gather();
    const bool open = state_ == State::gather || (state_ == State::operational && may_merge(from));
    if (open && !proc_.contains(from) && out_->may_merge(from) && proc_.add(from)) enter_gather();
}

FramePtr Core::copy_frame(const wire::Mcast& mcast, ByteView bytes) {
    FramePtr frame = pool_.take(bytes.size());
    frame->from = mcast.system_from;
    frame->seq = mcast.seq;
    frame->encapsulated = mcast.encapsulated();
    frame->safe = mcast.guarantee == static_cast<std::uint32_t>(Guarantee::safe);
    frame->relayed = false;
    frame->foreign_order = mcast.header.foreign_order;
    frame->size = static_cast<std::uint32_t>(bytes.size());
    std::copy(bytes.begin(), bytes.end(), frame->memory.get());
    // Some transports leave old memory here; sent again, the frame is for everybody.
    wire::patch_target(frame->writable().first(frame->size), 0);
    return frame;
}

void Core::advance_aru(const SortQueue& store) {
    while (store.find(my_aru_ + 1) != nullptr) ++my_aru_;
}

// Nothing is missing before the next message, but not every member is known to have it.
bool Core::safe_pending() const {
    if (state_ != State::operational) return false;
    for (std::uint32_t seq = high_delivered_ + 1; const Frame* next = regular_.find(seq); ++seq) {
        if (next->safe && !wire::seq_lte(seq, stable_)) return true;
    }
    return false;
}

void Core::deliver_ready() {
    while (const Frame* frame = regular_.find(high_delivered_ + 1)) {
        if (frame->safe && !wire::seq_lte(frame->seq, stable_)) return;
        high_delivered_ = frame->seq;
        deliver_frame(*frame);
    }
}

void Core::deliver_frame(const Frame& frame) {
    auto body = wire::decode_packed(frame.body(), frame.foreign_order);
    if (frame.encapsulated || !body) {
        ++counters_.dropped_malformed;
        return;
    }
    Sender& from = sender(frame.from);
    apply((wta_receive_ ? from.sync : from.normal).take(*body, frame.from, frame.foreign_order, *out_, counters_, frame.done));
}

void Core::apply(Verdict verdict) {
    if (verdict == Verdict::none || !wta_receive_) return;
    wta_send_ = wta_receive_ = false;
    if (verdict == Verdict::synchronised_restart) {
        for (Sender& each : senders_) each.normal.reset();
        normal_queue_.restart();
    }
    motet_ring_ = among_motet_ = verdict == Verdict::synchronised_restart;
    relays_ = among_motet_ && config_.relay != Config::Relay::never && out_->all_members_relay();
    relay_ = Relay(memb_.size());
    if (!normal_queue_.empty()) release_hold();
}

Core::Sender& Core::sender(NodeId node) {
    const auto at = std::lower_bound(senders_.begin(), senders_.end(), node,
                                     [](const Sender& each, NodeId wanted) { return each.node < wanted; });
    if (at != senders_.end() && at->node == node) return *at;
    return *senders_.insert(at, Sender{node, {}, {}});
}

}  // namespace motet::totem
