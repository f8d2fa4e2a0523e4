// Which links carry the frames for one peer. Pure.
//
// libknet leaves a link only after the time-out of its pings. Until then the frames of a peer in doubt go over all links,
// which is never wrong and needs no proof of where the fault is. But libknet ends the sending of a frame at the first
// error, for the further links and peers too. So a link whose sends fail has to be left.
#pragma once
#include <cstdint>
#include <map>
#include <utility>

#include "membership/transport/knet/detour.h"

namespace motet::transport {

struct Route {
    enum class Over : std::uint8_t { configured, all_links, one_link } over = Over::configured;
    unsigned link = 0;
    bool operator==(const Route&) const = default;
};

class Router {
public:
    Detour detour;

    // As libknet has it.
    struct Look {
        bool connected = false;
        std::uint64_t pongs = 0, errors = 0;
        std::uint8_t priority = 0;
        Duration ping_interval;
    };
    void on_look(unsigned number, const Look& look, Instant now) {
        Link& link = links_[number];
        const Look before = std::exchange(link.last, look);
        if (look.pongs != before.pongs) link = {look, State::sound, now};
        if (look.errors > before.errors) link.state = State::failing;
        if (!look.connected) link.state = State::down;
    }
    void forget(unsigned number) { links_.erase(number); }
    // The ring stands still. Each link is in doubt until it answers a ping, or libknet gives it up.
    void on_standstill() {
        for (auto& [number, link] : links_)
            if (link.state == State::sound) link.state = State::in_doubt;
    }

    // `passive`: one link carries the frames, so a doubt about the others is no reason to copy them.
    Route route(Instant now, bool passive) const {
        if (links_.size() < 2) return {};
        const auto any = [this](State state) {
            return std::ranges::any_of(links_, [state](const auto& each) { return each.second.state == state; });
        };
        const auto worth = [now](const auto& each) { return each.second.answers(now) ? each.second.last.priority : -1; };
        const auto best = std::ranges::max_element(links_, {}, worth);
        if (any(State::failing) && best->second.answers(now)) return {Route::Over::one_link, best->first};
        const auto rank = [](const auto& each) { return each.second.last.connected ? each.second.last.priority : -1; };
        const bool in_doubt =
            passive ? std::ranges::max_element(links_, {}, rank)->second.state == State::in_doubt : any(State::in_doubt);
        return {in_doubt || detour.taken(now) ? Route::Over::all_links : Route::Over::configured};
    }

private:
    // libknet's next ping and the next look both come within this time.
    static constexpr Duration kSlack = milliseconds(500);

    enum class State : std::uint8_t { down, failing, in_doubt, sound };
    struct Link {
        Look last;
        State state = State::down;
        Instant answered_at;
        bool answers(Instant now) const {
            return state > State::failing && now - answered_at <= last.ping_interval + kSlack;
        }
    };
    std::map<unsigned, Link> links_;
};

}  // namespace motet::transport
