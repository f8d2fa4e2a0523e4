// Which of knet and udps carries the frames for one peer. udps does unless its pings show it to be worse than knet. While
// nobody knows where packets get lost, the frames go over both, as they go over all links of knet. Pure.
#pragma once
#include <array>
#include <cstdint>
#include <span>
#include <utility>

#include "membership/transport/knet/core/detour.h"
#include "membership/transport/transport.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport {

// The pings of one link over one transport. Heartbeats say nothing here, as their answers may take the other transport.
class PingAccount {
public:
    // Pings count as lost when there are fewer answers than there were pings one look earlier, and no longer if the answers
    // come after all. So those that are under way never count.
    void on_look(const LinkState& link);
    // One was lost lately.
    bool misses() const { return debt_ > 0; }
    // Two were, with few answers in between.
    bool lossy() const { return debt_ > kAnswersPerLoss; }
    std::uint32_t permille() const;

private:
    static constexpr std::int64_t kAnswersPerLoss = 16, kDebtMax = 3 * kAnswersPerLoss, kRememberedMax = 128;

    bool up_ = false;
    std::int64_t sent_ = 0, answered_ = 0, lost_ = 0;  // since the start
    std::int64_t debt_ = 0;                            // answers that it takes until the losses are forgotten
    std::int64_t recent_answers_ = 0, recent_losses_ = 0;
};

class Choice {
public:
    enum class Over : std::uint8_t { udps, both, knet };

    static constexpr Duration kLookMin = milliseconds(200);  // earlier looks would take pings under way for lost
    static constexpr Duration kStandstill = seconds(1);      // by then pings have shown whether udps is to blame
    // udps is slow if its round trips take half as long again as knet's, and so much more. That has to last longer than
    // one late answer stays in the average.
    static constexpr Duration kSlower = milliseconds(10), kSlowFor = seconds(3);
    static constexpr Duration kTellAfter = seconds(10);  // so that a node which stops is not blamed on udps

    // About four times a second, with all links to the peer.
    void on_look(std::span<const LinkState> knet, std::span<const LinkState> udps, Instant now);
    // These two are as in Transport.
    void doubt(Instant now, Instant session_since);
    void stands_still(Instant now);

    Over over() const { return over_; }
    // False also while neither is known to carry, for udps is the first to work after a start.
    bool spares_udps() const { return over_ == Over::knet && over_knet_.carries; }
    // udps saves most of its pings, and the decision needs more of them now.
    bool wants_ping() const { return over_ == Over::both || (over_ == Over::udps && slow_since_ != kNever); }
    // True once each time that udps is up and has been the worse of the two for a while.
    bool take_complaint() { return std::exchange(complains_, false); }
    const PingAccount& knet_pings(unsigned link) const { return knet_.at(link); }
    const PingAccount& udps_pings(unsigned link) const { return udps_.at(link); }

private:
    using Accounts = std::array<PingAccount, udps::kLinksMax>;
    // Of the best link that carries.
    struct Quality {
        bool carries = false, misses = true, lossy = true;
        std::uint32_t permille = UINT32_MAX, latency_us = UINT32_MAX;
    };

    static Quality quality_of(std::span<const LinkState> links, const Accounts& accounts);
    void decide(Instant now);

    Accounts knet_, udps_;
    Quality over_knet_, over_udps_;
    // Without its traffic udps may look sound again, as behind a rate limit. So it is tried ever more rarely.
    knet::Detour avoided_, doubted_;
    Instant counted_, standstill_until_, slow_since_ = kNever, worse_since_ = kNever;
    Over over_ = Over::knet;
    bool complained_ = false, complains_ = false;
};

}  // namespace motet::transport
