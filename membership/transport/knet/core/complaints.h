// Turns what libknet has noted of strangers and of itself into lines of the log, within limits.
#pragma once
#include <span>
#include <vector>

#include "membership/transport/knet/core/orders.h"

namespace motet::transport::knet {

class Complaints {
public:
    void pass_on(const Noted& noted, Instant now, std::vector<Order>& orders) {
        for (const std::string& line : noted.others) {
            if (now - others_since_ >= kEvery) others_since_ = now, others_ = 0;
            if (others_++ < kOthersMax) orders.emplace_back(Log{log::Level::info, "libknet: " + line});
        }
    }

    // A link that is down tells of its own packets that do not authenticate. All others are told here.
    void tell_intruders(const Noted& noted, std::span<const LinkState> links, Instant now, std::vector<Order>& orders) {
        std::uint64_t all = noted.unlisted;
        std::string last = noted.last_stranger;
        for (const LinkState& link : links) {
            const auto seen = noted.peers.find(link.address);
            if (!link.connected || seen == noted.peers.end() || seen->second.unauthenticated == 0) continue;
            all += seen->second.unauthenticated;
            if (last.empty()) last = link.address;
        }
        told_ = std::min(told_, all);  // a link went down and tells for itself
        if (all == told_ || now < intruders_due_) return;
        orders.emplace_back(
            Log{log::Level::warning, std::to_string(all - told_) +
                                         " packets that do not authenticate were dropped, for example from " + last +
                                         ": a node of another cluster, another key, or forged"});
        told_ = all;
        intruders_due_ = now + kEvery;
    }

private:
    static constexpr Duration kEvery = seconds(60);
    static constexpr unsigned kOthersMax = 10;  // in that time

    Instant others_since_, intruders_due_;
    unsigned others_ = 0;
    std::uint64_t told_ = 0;
};

}  // namespace motet::transport::knet
