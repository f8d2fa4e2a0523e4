// The ways on which a node calls its witness: each address with each key. Pure.
//
// A request goes out on every route that has answered lately, and the others are probed. So a route that carries only
// requests cannot use them up. If no route answers, all get the request.
#pragma once
#include <algorithm>
#include <string>
#include <vector>

#include "libs/witness/messages.h"

namespace motet::witness {

class Routes {
public:
    static constexpr std::size_t kAddressesMax = 16;

    struct Route {
        std::string address, key;
        unsigned unanswered = kSilent;
        bool answers() const { return unanswered < kSilent; }
    };

    // `kept`: the last key that has worked; empty: there is none.
    explicit Routes(std::string kept = {}) : kept_(std::move(kept)) {}

    // `key` follows from the cluster's key in force. An address that the name has lost stays while it answers.
    void aim(std::vector<std::string> addresses, const std::string& key) {
        key_ = key;
        if (kept_.empty()) kept_ = key;
        for (const Route& route : routes_)
            if (route.answers() && std::ranges::count(addresses, route.address) == 0) addresses.push_back(route.address);
        addresses.resize(std::min(addresses.size(), kAddressesMax));
        std::vector<Route> routes;
        for (const std::string& address : addresses) {
            routes.push_back(known(address, kept_));
            if (key_ != kept_) routes.push_back(known(address, key_));
        }
        routes_ = std::move(routes);
    }

    // `carry` takes a Route and the bytes for it.
    template <class Carry>
    void send(ByteView request, Carry carry) {
        const bool any = std::ranges::any_of(routes_, &Route::answers);
        for (Route& route : routes_) {
            if (route.answers() || !any)
                carry(route, request);
            else
                carry(route, probe());
            route.unanswered = std::min(route.unanswered + 1, kSilent);
        }
    }

    // `chosen`: it comes from the witness whose vote the node takes.
    void on_answer(const std::string& address, const std::string& key, bool chosen) {
        for (Route& route : routes_)
            if (route.address == address && route.key == key) route.unanswered = 0;
        if (!chosen || key != key_ || key == kept_) return;
        std::erase_if(routes_, [this](const Route& route) { return route.key == kept_; });
        kept_ = key;
    }

    const std::vector<Route>& all() const { return routes_; }
    const std::string& key() const { return key_; }
    const std::string& kept() const { return kept_; }

private:
    static constexpr unsigned kSilent = 4;  // requests

    Route known(const std::string& address, const std::string& key) const {
        for (const Route& route : routes_)
            if (route.address == address && route.key == key) return route;
        return {address, key};
    }

    std::vector<Route> routes_;
    std::string key_, kept_;
};

}  // namespace motet::witness
