#include "membership/observers/early_warnings.h"

#include <algorithm>
#include <bitset>
#include <ctime>
#include <utility>

#include "libs/base/log.h"
#include "libs/loop/loop.h"

namespace motet {
namespace {

// So long a node may take to join after its first answer, and a member to learn of its quorum.
constexpr Duration kSettle = seconds(5);
constexpr Duration kLossLineEvery = seconds(60);
constexpr std::size_t kLossesShown = 8, kLinkNumbers = 64;

bool blames_links(wire::Departure reason) {
    return reason == wire::Departure::bad_links || reason == wire::Departure::missing_frames;
}

}  // namespace

// On the only link to a peer the heartbeats measure best: they come faster after a loss, and every transport has them.
void EarlyWarnings::measure(Watched& watched, NodeId id, const detector::Peer& peer,
                            std::span<const transport::LinkState> links, Instant now) const {
    std::bitset<kLinkNumbers> numbers;
    std::uint64_t answers = peer.link.answers();
    for (const transport::LinkState& link : links)
        if (link.peer == id) numbers.set(link.link % kLinkNumbers), answers += link.answers;
    if (std::exchange(watched.answers, answers) < answers) watched.answered_at = now;

    // What no process was there to answer is not lost.
    const Instant known_since = peer.heartbeats ? peer.session_since : peer.considered_since;
    const bool by_heartbeats = peer.heartbeats && numbers.count() <= 1;
    if (watched.known_since != known_since || watched.by_heartbeats != by_heartbeats) watched.links.clear();
    watched.known_since = known_since;
    watched.by_heartbeats = by_heartbeats;

    const auto count = [&](unsigned link, std::uint64_t pings, std::uint64_t pongs) {
        watched.links[link].on_counts(by_heartbeats ? peer.link.sent() : pings, by_heartbeats ? peer.link.answers() : pongs,
                                      timeout_, now);
    };
    for (const transport::LinkState& link : links) {
        if (link.peer != id) continue;
        // Each transport counts its own pings.
        if (std::exchange(watched.over[link.link], link.over) != link.over && !by_heartbeats)
            watched.links.erase(link.link);
        count(link.link, link.pings, link.answers);
    }
    if (numbers.none()) numbers.set(0), count(0, 0, 0);  // udp and udpu list no links
    std::erase_if(watched.links, [&](const auto& each) { return !numbers[each.first % kLinkNumbers]; });
}

void EarlyWarnings::look(const node::Node& node, std::span<const transport::LinkState> links, Duration timeout,
                         Instant now) {
    timeout_ = timeout;
    const bool operational = node.totem().state() == totem::State::operational,
               counted = operational && node.sync().complete();
    syncing_since_ = operational && !counted ? std::min(syncing_since_, now) : kNever;
    const detector::Peers& peers = node.heartbeats().peers();
    std::erase_if(peers_, [&](const auto& each) { return !peers.contains(each.first); });
    for (const auto& [id, peer] : peers) {
        const auto [entry, added] = peers_.try_emplace(id);
        Watched& watched = entry->second;
        measure(watched, id, peer, links, now);
        watched.member = peer.member;
        watched.outside_since = added || peer.member ? now : std::max(watched.outside_since, peer.session_since);
        watched.parted_for_links = blames_links(peer.report.departure) || blames_links(peer.left);
        const bool tells = counted && peer.member && node.sync().is_motet(id);
        const bool inquorate = tells && !peer.report.quorate;
        watched.inquorate_since = inquorate ? std::min(watched.inquorate_since, now) : kNever;
        watched.lacks_quorum = inquorate && peer.report.at - watched.inquorate_since > kSettle;
    }
    if (now >= line_due_) log_losses(now);
    if (!peers.empty()) look_at_clock();
}

// CLOCK_MONOTONIC is kept at the true rate by whoever corrects the time, and stands still in a suspend like the raw clock.
void EarlyWarnings::look_at_clock() {
    const bool known = slew_.lasting_ppm() != 0;
    slew_.on_clocks(loop::read_clock(CLOCK_MONOTONIC), loop::read_clock(CLOCK_MONOTONIC_RAW));
    if (!known && slew_.lasting_ppm() != 0)
        MOTET_LOG(
            warning,
            "the clock has been slewed by %lld ppm for an hour, so the machine's counter seems more wrong than the leases "
            "allow for; see motetctl explain clock-slewed",
            static_cast<long long>(slew_.lasting_ppm()));
}

std::uint32_t EarlyWarnings::loss_permille(NodeId peer, unsigned link) const {
    const auto found = peers_.find(peer);
    return found == peers_.end() || !found->second.links.contains(link) ? 0 : found->second.links.at(link).permille();
}

// The worst ones, and the worst of them first.
std::vector<EarlyWarnings::Loss> EarlyWarnings::lasting_losses() const {
    std::vector<Loss> all;
    for (const auto& [id, watched] : peers_)
        for (const auto& [link, meter] : watched.links)
            if (meter.lasts()) all.push_back({id, link, meter.permille()});
    std::ranges::sort(all, std::greater(), &Loss::permille);
    all.resize(std::min(all.size(), kLossesShown));
    return all;
}

// A warning is an event too. The repetitions are notices, so that they push no other event out.
void EarlyWarnings::log_losses(Instant now) {
    std::string text;
    for (const Loss& loss : lasting_losses())
        text += (text.empty() ? "" : ", ") + std::to_string((loss.permille + 5) / 10) + " % on link " +
                std::to_string(loss.link) + " to node " + std::to_string(loss.node);
    if (text.empty()) return;
    const bool repeats = line_due_ != Instant{} && now - line_due_ < NearMisses::kShown;
    log::write(repeats ? log::Level::notice : log::Level::warning, "round trips lost in the last minute: %s", text.c_str());
    line_due_ = now + kLossLineEvery;
}

void EarlyWarnings::fill(status::Membership& page, Instant now) const {
    page.timeout_ms = timeout_.ms();
    page.syncing_ms = syncing_since_ == kNever ? 0 : (now - syncing_since_).ms();
    if (slew_.lasting_ppm() != 0 && !peers_.empty()) page.slew_ppm = slew_.lasting_ppm();
    for (const Loss& loss : lasting_losses()) page.losses.push_back({loss.node, loss.link, loss.permille});
    if (const auto miss = near_misses.pause(now)) page.pause = {{miss->lasted.ms(), (now - miss->ended).ms()}};
    if (const auto miss = near_misses.wait(now)) page.late_token = {{miss->lasted.ms(), (now - miss->ended).ms()}};
    for (const auto& [id, at] : near_misses.lost(now)) page.lost.push_back({id, (now - at).ms()});
    std::vector<NodeId>& not_joining = page.peers_not_joining;
    for (const auto& [id, watched] : peers_) {
        if (watched.lacks_quorum) page.members_without_quorum.push_back(id);
        if (watched.answered_at - watched.outside_since > kSettle) not_joining.push_back(id);
        const auto loses = [](const auto& each) { return each.second.lasts(); };
        if (!watched.member && (watched.parted_for_links || std::ranges::any_of(watched.links, loses)))
            page.peers_with_bad_links.push_back(id);
    }
}

}  // namespace motet
