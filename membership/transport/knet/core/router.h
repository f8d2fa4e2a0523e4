// Which links carry the frames for one peer.
//
// libknet leaves a link only after the time-out of its pings. Until then the frames of a peer in doubt go over all links,
// which is never wrong and needs no proof of where the fault is. But libknet ends the sending of a frame at the first
// error, for the further links and peers too. So a link whose sends fail has to be left.
#pragma once
#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "libs/base/time.h"

namespace motet::transport::knet {

struct Route {
    enum class Over : std::uint8_t { configured, all_links, one_link } over = Over::configured;
    unsigned link = 0;
    bool operator==(const Route&) const = default;
};

// Whether frames can be trusted to one link.
class LinkHealth {
public:
    // As libknet has it.
    struct Look {
        unsigned link = 0;
        bool connected = false;
        std::uint64_t pongs = 0, errors = 0;
        std::uint8_t priority = 0;
        Duration ping_interval;
    };
    void on_look(const Look& look, Instant now) {
        const Look before = std::exchange(last_, look);
        if (look.pongs != before.pongs) state_ = State::sound, answered_at_ = now;
        if (look.errors > before.errors) state_ = State::failing;
        if (!look.connected) state_ = State::down;
    }
    // The ring stands still. The link is in doubt until it answers a ping, or libknet gives it up.
    void on_standstill() {
        if (state_ == State::sound) state_ = State::in_doubt;
    }

    // `links`: the records of one peer, each with its `health`. `passive`: one link carries the frames, so a doubt about
    // the others is no reason to copy them.
    template <class Link>
    static Route route(const std::vector<Link>& links, bool passive, bool detour, Instant now) {
        if (links.size() < 2) return {};
        const auto any = [&](State state) {
            return std::ranges::any_of(links, [state](const Link& link) { return link.health.state_ == state; });
        };
        const auto worth = [now](const Link& link) { return link.health.answers(now) ? link.health.last_.priority : -1; };
        const LinkHealth& best = std::ranges::max_element(links, {}, worth)->health;
        if (any(State::failing) && best.answers(now)) return {Route::Over::one_link, best.last_.link};
        const auto rank = [](const Link& link) { return link.health.last_.connected ? link.health.last_.priority : -1; };
        const LinkHealth& in_use = std::ranges::max_element(links, {}, rank)->health;
        const bool in_doubt = passive ? in_use.state_ == State::in_doubt : any(State::in_doubt);
        return {in_doubt || detour ? Route::Over::all_links : Route::Over::configured};
    }

private:
    // libknet's next ping and the next look both come within this time.
    static constexpr Duration kSlack = milliseconds(500);

    enum class State : std::uint8_t { down, failing, in_doubt, sound };
    bool answers(Instant now) const {
        return state_ > State::failing && now - answered_at_ <= last_.ping_interval + kSlack;
    }

    Look last_;
    State state_ = State::down;
    Instant answered_at_;
};

}  // namespace motet::transport::knet
