#include "membership/trial/trial.h"

#include <algorithm>

#include "libs/base/assert.h"
#include "libs/config/address.h"

namespace motet::trial {
namespace {

using config::kLinksMax;
using config::LinkTable;

bool has_link(const LinkTable& table, NodeId self, NodeId peer, std::size_t link) {
    return !table.address(self, link).empty() && !table.address(peer, link).empty();
}

// Whether the link `old` of the present table has the ends of this route, as far as a socket can tell.
bool has_ends_of(const Route& route, const LinkTable& now, NodeId self, NodeId peer, std::size_t old) {
    return now.address(self, old) == route.own && now.address(peer, old) == route.address &&
           now.ports.at(old) == route.port;
}

std::string obstacle_of(const Route& route, const LinkTable& now, NodeId self, std::span<const NodeId> members) {
    for (const std::string& end : {route.own, route.address})
        if (!config::parse_address(end)) return "the name " + end + " does not resolve";
    // A socket for it would take that member's frames away from the transport.
    for (const NodeId member : members)
        for (std::size_t old = 0; old < kLinksMax; ++old)
            if (has_ends_of(route, now, self, member, old))
                return "node " + std::to_string(member) + " has that address on link " + std::to_string(old) + " now";
    return {};
}

}  // namespace

Plan plan_trial(NodeId self, const LinkTable& now, const LinkTable& next, std::span<const NodeId> members,
                const std::set<NodeId>& unreached) {
    Plan plan{.self = self, .routes = {}, .to_show = {}};
    for (const NodeId peer : members) {
        if (peer == self || !next.nodes.contains(peer)) continue;
        for (std::uint8_t link = 0; link < kLinksMax; ++link) {
            Route route{peer, link, next.address(self, link), next.address(peer, link), next.ports.at(link), false, {}};
            route.stays = has_ends_of(route, now, self, peer, link);
            if (has_link(now, self, peer, link) && !route.stays && !unreached.contains(peer)) plan.to_show.insert(peer);
            if (!has_link(next, self, peer, link)) continue;
            if (!route.stays) route.obstacle = obstacle_of(route, now, self, members);
            route.unmeasured = route.stays && next.fixed_packet != 0;
            plan.routes.push_back(std::move(route));
        }
    }
    return plan;
}

Trial::Trial(Plan plan, std::uint64_t id, std::uint64_t nonce, Instant now)
    : plan_(std::move(plan)),
      progress_(plan_.routes.size()),
      open_(plan_.to_show),
      id_(id),
      nonce_(nonce),
      due_(now),
      end_(now + kLimit) {
    MOTET_ASSERT(!open_.contains(plan_.self));
}

void Trial::on_time(Instant now, Network& network) {
    if (now < deadline()) return;
    due_ = now + kProbeEvery;
    for (std::size_t i = 0; i < progress_.size(); ++i)
        if (open_.contains(plan_.routes[i].peer)) try_route(plan_.routes[i], progress_[i], now >= end_, network);
    if (open_.empty())
        verdict_.emplace();
    else if (now >= end_)
        verdict_ = failure();
}

void Trial::try_route(const Route& route, Progress& progress, bool last, Network& network) {
    if (route.stays) {
        const std::uint64_t pongs = network.ping(route);
        progress.pinged |= pongs > progress.pongs.value_or(pongs);
        progress.pongs = pongs;
        // Its probes come from another port, which NAT or a firewall may not let through. That says nothing of their size.
        if (progress.pinged && (!route.unmeasured || (last && !progress.passes_small()))) open_.erase(route.peer);
    }
    if (!route.is_probed()) return;
    const std::uint32_t size = progress.passes_small() ? network.datagram_size(route) : 0;
    if (size != 0) progress.large = size;
    progress.send_error = network.send(route, {.link = route.link,
                                               .from = plan_.self,
                                               .to = route.peer,
                                               .trial = id_,
                                               .nonce = nonce_,
                                               .number = ++progress.sent,
                                               .size = size});
}

void Trial::on_probe(const Probe& probe, Network& network) {
    const auto route = std::ranges::find_if(
        plan_.routes, [&](const Route& one) { return one.peer == probe.from && one.link == probe.link; });
    if (probe.to != plan_.self || probe.trial != id_ || route == plan_.routes.end() || !route->is_probed()) return;
    if (!probe.answer) {
        Probe answer = probe;
        answer.answer = true;
        std::swap(answer.from, answer.to);
        network.send(*route, answer);
        return;
    }
    Progress& progress = progress_[static_cast<std::size_t>(route - plan_.routes.begin())];
    if (probe.nonce != nonce_ || probe.number > progress.sent) return;
    if (probe.size != 0) return void(open_.erase(route->peer));
    if (probe.number <= progress.last_answered || progress.passes_small()) return;
    // What was sent before the peer had begun its own trial says nothing of the link.
    if (progress.answers++ == 0) progress.first_answered = probe.number;
    progress.last_answered = probe.number;
}

std::string Trial::cause(const Route& route, const Progress& progress) {
    if (!route.obstacle.empty()) return route.obstacle;
    if (route.stays && progress.large == 0) return "that link is down";
    if (!progress.send_error.empty()) return "sending fails: " + progress.send_error;
    if (progress.large != 0)
        return "small packets pass, and those of " + std::to_string(progress.large) + " bytes do not; check the MTU";
    if (progress.answers != 0) return "most packets get lost";
    return "no answer; check the cabling, the routes and the firewalls";
}

std::string Trial::failure() const {
    MOTET_ASSERT(!open_.empty());
    const NodeId peer = *open_.begin();
    std::string links;
    for (std::size_t i = 0; i < progress_.size(); ++i)
        if (const Route& route = plan_.routes[i]; route.peer == peer)
            links += std::string(links.empty() ? "" : ", nor") + " on link " + std::to_string(route.link) + " at " +
                     route.address + " port " + std::to_string(route.port) + " (" + cause(route, progress_[i]) + ")";
    std::string text = "node " + std::to_string(plan_.self) + " would not reach node " + std::to_string(peer) +
                       (links.empty() ? ", as no link between them would remain" : links);
    if (open_.size() == 2) text += ", nor node " + std::to_string(*open_.rbegin());
    if (open_.size() > 2) text += ", nor " + std::to_string(open_.size() - 1) + " more nodes";
    return text;
}

}  // namespace motet::trial
