// The decision as bytes: what a worker that takes over has to know, and nothing a reader has to trust.
#include <algorithm>

#include "workers/quorum/core/votes.h"

namespace motet::quorum {

namespace {

// The first format has of the settings only the node's own votes and the expected ones, the second does not know what members have claimed,
// the third no ring that was left uncounted.
constexpr std::uint32_t kFormat = 4, kWithoutUncounted = 3, kWithoutClaims = 2, kWithoutSettings = 1;
constexpr std::uint8_t kWithWitness = 0x80;   // in the byte of the tie breaker
constexpr std::int64_t kWaitMax = std::int64_t{1} << 60;  // so that no sum of a restored wait overflows

void put_nodes(Writer& w, const std::vector<NodeId>& nodes) {
    w.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId id : nodes) w.u32(id);
}

bool take_nodes(Reader& in, std::vector<NodeId>& nodes) {
    const std::uint32_t count = in.u32();
    if (!in.ok() || count > kNodesMax || in.remaining() < std::size_t{count} * 4) return false;
    nodes.resize(count);
    for (NodeId& id : nodes) id = in.u32();
    return in.ok();
}

void put_text(Writer& w, const std::string& text) {
    w.u32(static_cast<std::uint32_t>(text.size()));
    w.bytes(as_bytes(text));
}

bool take_text(Reader& in, std::string& text) {
    const std::uint32_t size = in.u32();
    if (!in.ok() || size >= wire::votequorum::kQdeviceNameSize) return false;
    text = as_text(in.bytes(size));
    return in.ok();
}

}  // namespace

void Settings::save(Writer& out) const {
    out.u32(self);
    out.u8(static_cast<std::uint8_t>(provider));
    for (const std::uint32_t n : {listed, votes, expected_votes, stored_expected_votes, device.votes}) out.u32(n);
    for (const bool b : {two_node, wait_for_all, last_man_standing, auto_tie_breaker, allow_downscale, expected_votes_tracking, device.configured, device.master_wins})
        out.u8(b ? 1 : 0);
    out.u8(static_cast<std::uint8_t>(tie_breaker) | (witness ? kWithWitness : 0));
    put_nodes(out, tie_breaker_nodes);
    for (const Duration d : {last_man_standing_window, device.timeout, device.sync_timeout}) out.u64(static_cast<std::uint64_t>(d.ns));
}

bool Settings::restore(Reader& in) {
    self = in.u32();
    const std::uint8_t who = in.u8();
    for (std::uint32_t* n : {&listed, &votes, &expected_votes, &stored_expected_votes, &device.votes}) *n = in.u32();
    for (bool* b : {&two_node, &wait_for_all, &last_man_standing, &auto_tie_breaker, &allow_downscale, &expected_votes_tracking, &device.configured, &device.master_wins})
        *b = in.u8() != 0;
    const std::uint8_t both = in.u8(), tie = both & ~kWithWitness;
    witness = both != tie;
    if (!take_nodes(in, tie_breaker_nodes)) return false;
    for (Duration* d : {&last_man_standing_window, &device.timeout, &device.sync_timeout}) {
        d->ns = static_cast<std::int64_t>(in.u64());
        if (d->ns < 0 || d->ns > kWaitMax) return false;
    }
    if (!in.ok() || who > static_cast<std::uint8_t>(Provider::all) || tie > static_cast<std::uint8_t>(TieBreaker::list)) return false;
    provider = static_cast<Provider>(who);
    tie_breaker = static_cast<TieBreaker>(tie);
    return true;
}

void Timer::save(Writer& w) const {
    w.u64(static_cast<std::uint64_t>(wait_.ns));
    w.u64(static_cast<std::uint64_t>(due_.ns));
    w.u8(pending_ ? 1 : 0);
}

void Timer::restore(Reader& in) {
    wait_.ns = std::clamp(static_cast<std::int64_t>(in.u64()), std::int64_t{0}, kWaitMax);
    due_.ns = static_cast<std::int64_t>(in.u64());
    pending_ = in.u8() != 0;
}

void Votes::save(Bytes& out) const {
    Writer w(out);
    w.u32(kFormat);
    settings_.save(w);
    w.u32(static_cast<std::uint32_t>(voters_.size()));
    for (const Voter& v : voters_) {
        w.u32(v.id);
        w.u32(static_cast<std::uint32_t>(v.state));
        w.u32(v.votes);
        w.u32(v.expected_votes);
        w.u32(v.flags);
    }
    w.u32(ring_.rep);
    w.u64(ring_.seq);
    put_nodes(w, members_);
    put_nodes(w, settled_);
    put_nodes(w, continuing_);
    for (const std::uint32_t n : {quorum_, device_votes_, floor_, tracked_, low_, high_}) w.u32(n);
    for (const bool b : {quorate_, published_, wait_status_, counting(), incomplete(), claimed_.all_seen, phase_ != Phase::ringless, tie_allowed_, last_man_, device_waits_,
                         phase_ == Phase::voting})
        w.u8(b ? 1 : 0);
    for (const std::uint32_t n : {counted_.quorum, counted_.expected_votes, counted_.low, counted_.high}) w.u32(n);
    w.u8(counted_.quorate ? 1 : 0);
    w.u8(counted_.wait_status ? 1 : 0);
    put_text(w, device_name_);
    put_text(w, registering_);
    device_timer_.save(w);
    window_timer_.save(w);
    w.u32(claimed_.quorate);
    w.u32(claimed_.any);
    w.u8(static_cast<std::uint8_t>((claimed_.by_hand ? 2 : 0) | (withheld_ ? 4 : 0) | (catching_up_ ? 8 : 0) | (beside_last_man_ ? 16 : 0)));
    put_nodes(w, uncounted_);
}

bool Votes::restore(Reader& in) {
    Votes next;
    next.settings_ = settings_;
    const std::uint32_t format = in.u32();
    if (format == kWithoutSettings) {
        next.settings_.self = in.u32();
        next.settings_.votes = in.u32();
        next.settings_.expected_votes = in.u32();
    } else if ((format != kFormat && format != kWithoutUncounted && format != kWithoutClaims) || !next.settings_.restore(in)) {
        return false;
    }
    if (next.settings_.self != settings_.self) return false;
    const std::uint32_t count = in.u32();
    if (!in.ok() || count == 0 || count > kVotersMax || in.remaining() < std::size_t{count} * 20) return false;
    bool own = false;
    for (std::uint32_t i = 0; i < count; ++i) {
        Voter v;
        v.id = in.u32();
        const std::uint32_t state = in.u32();
        if (state > static_cast<std::uint32_t>(NodeState::leaving)) return false;
        v.state = static_cast<NodeState>(state);
        v.votes = in.u32();
        v.expected_votes = in.u32();
        v.flags = in.u32();
        own = own || v.id == settings_.self;
        next.voters_.push_back(v);
    }
    next.ring_.rep = in.u32();
    next.ring_.seq = in.u64();
    if (!own || !take_nodes(in, next.members_) || !take_nodes(in, next.settled_) || !take_nodes(in, next.continuing_))
        return false;
    for (std::uint32_t* n : {&next.quorum_, &next.device_votes_, &next.floor_, &next.tracked_, &next.low_, &next.high_})
        *n = in.u32();
    bool begun = false, had_ring = false, voting = false;
    for (bool* b : {&next.quorate_, &next.published_, &next.wait_status_, &begun, &begun, &next.claimed_.all_seen, &had_ring, &next.tie_allowed_, &next.last_man_,
                    &next.device_waits_, &voting})
        *b = in.u8() != 0;
    next.phase_ = !had_ring ? Phase::ringless : !begun ? Phase::counted : voting ? Phase::voting : Phase::begun;
    Counted& counted = next.counted_;
    for (std::uint32_t* n : {&counted.quorum, &counted.expected_votes, &counted.low, &counted.high}) *n = in.u32();
    counted.quorate = in.u8() != 0;
    counted.wait_status = in.u8() != 0;
    if (!take_text(in, next.device_name_) || !take_text(in, next.registering_)) return false;
    next.device_timer_.restore(in);
    next.window_timer_.restore(in);
    if (format >= kWithoutUncounted) {
        next.claimed_.quorate = in.u32();
        next.claimed_.any = in.u32();
        const std::uint8_t flags = in.u8();
        next.claimed_.by_hand = (flags & 2) != 0;
        next.withheld_ = (flags & 4) != 0;
        next.beside_last_man_ = (flags & 16) != 0;
        next.catching_up_ = (flags & 8) != 0;
    }
    if (!in.ok() || (format == kFormat && !take_nodes(in, next.uncounted_))) return false;
    *this = std::move(next);
    return true;
}

}  // namespace motet::quorum
