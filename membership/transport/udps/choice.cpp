#include "membership/transport/udps/choice.h"

#include <algorithm>

namespace motet::transport {
namespace {

constexpr std::size_t kPings = 1, kPongs = 2;  // in LinkState::kinds

bool is_slower(std::uint32_t udps_us, std::uint32_t knet_us) {
    return microseconds(udps_us) > microseconds(knet_us) * 3 / 2 + Choice::kSlower;
}

// udps stays on a slow link that loses nothing, so a quick spare link does not make up for one.
bool is_slower_on_a_link(std::span<const LinkState> knet, std::span<const LinkState> udps) {
    return std::ranges::any_of(udps, [knet](const LinkState& link) {
        const auto same = std::ranges::find(knet, link.link, &LinkState::link);
        return link.carries && same != knet.end() && same->carries && is_slower(link.latency_us, same->latency_us);
    });
}

}  // namespace

void PingAccount::on_look(const LinkState& link) {
    const auto sent = static_cast<std::int64_t>(link.kinds[kPings].tx_packets);
    const auto answered = static_cast<std::int64_t>(link.kinds[kPongs].rx_packets);
    const std::int64_t due = std::exchange(sent_, sent), answers = answered - std::exchange(answered_, answered);
    const bool was_up = std::exchange(up_, link.connected);
    // An outage is no loss. The counts begin anew when libknet's link is set up anew.
    if (!was_up || !up_ || answers < 0) {
        lost_ = sent - answered;
        debt_ = recent_answers_ = recent_losses_ = 0;
        return;
    }
    const std::int64_t lost = std::min(std::max(lost_, due - answered), sent - answered);
    const std::int64_t losses = lost - std::exchange(lost_, lost);
    debt_ = std::clamp<std::int64_t>(debt_ + losses * kAnswersPerLoss - answers, 0, kDebtMax);
    recent_answers_ += answers;
    recent_losses_ = std::max<std::int64_t>(recent_losses_ + losses, 0);
    if (recent_answers_ + recent_losses_ <= kRememberedMax) return;
    recent_answers_ /= 2;
    recent_losses_ /= 2;
}

std::uint32_t PingAccount::permille() const {
    return static_cast<std::uint32_t>(recent_losses_ * 1000 / std::max<std::int64_t>(recent_answers_ + recent_losses_, 1));
}

Choice::Quality Choice::quality_of(std::span<const LinkState> links, const Accounts& accounts) {
    Quality best;
    for (const LinkState& link : links) {
        if (!link.carries) continue;
        const PingAccount& pings = accounts.at(link.link);
        best.carries = true;
        best.misses &= pings.misses();
        best.lossy &= pings.lossy();
        best.permille = std::min(best.permille, pings.permille());
        best.latency_us = std::min(best.latency_us, link.latency_us);
    }
    return best;
}

void Choice::on_look(std::span<const LinkState> knet, std::span<const LinkState> udps, Instant now) {
    if (now - counted_ >= kLookMin) {
        counted_ = now;
        for (const LinkState& link : knet) knet_.at(link.link).on_look(link);
        for (const LinkState& link : udps) udps_.at(link.link).on_look(link);
    }
    over_knet_ = quality_of(knet, knet_);
    over_udps_ = quality_of(udps, udps_);
    const bool both_carry = over_knet_.carries && over_udps_.carries;
    const bool slow =
        both_carry && (is_slower(over_udps_.latency_us, over_knet_.latency_us) || is_slower_on_a_link(knet, udps));
    slow_since_ = slow ? std::min(slow_since_, now) : kNever;
    const bool worse = both_carry && (over_udps_.lossy || (slow && now - slow_since_ >= kSlowFor));
    // A udps that goes down and up all the time must not get the frames back each time.
    if (worse || (over_knet_.carries && !over_udps_.carries && avoided_.taken(now))) avoided_.doubt(now, {});

    worse_since_ = avoided_.taken(now) ? std::min(worse_since_, now) : kNever;
    complained_ &= worse_since_ != kNever;
    if (worse && now - worse_since_ >= kTellAfter) complains_ |= !std::exchange(complained_, true);
    decide(now);
}

void Choice::doubt(Instant now, Instant session_since) {
    doubted_.doubt(now, session_since);
    decide(now);
}

void Choice::stands_still(Instant now) {
    standstill_until_ = now + kStandstill;
    decide(now);
}

// Copies could fill a line that is the cause of the losses, so they end as soon as the pings have decided.
void Choice::decide(Instant now) {
    const bool knet_loses_more = over_knet_.lossy && over_knet_.permille > over_udps_.permille;
    if (!over_udps_.carries)
        over_ = Over::knet;
    else if (!over_knet_.carries)
        over_ = Over::udps;
    else if (doubted_.taken(now) || now < standstill_until_)
        over_ = Over::both;
    else if (avoided_.taken(now))
        over_ = knet_loses_more ? Over::both : Over::knet;
    else
        over_ = over_udps_.misses ? Over::both : Over::udps;
}

}  // namespace motet::transport
