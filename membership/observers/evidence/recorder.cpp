#include "membership/observers/evidence/recorder.h"

#include <cstring>
#include <set>

#include "libs/base/crc32c.h"
#include "libs/base/log.h"
#include "libs/control/control.h"

namespace motet::evidence {
namespace {

constexpr Duration kDelayMin = milliseconds(100), kAskEvery = milliseconds(200);
constexpr std::size_t kNamedMax = 8;  // nodes in a text; the fields have all

// Of all that two nodes must agree on to exchange packets, but for the key.
std::uint32_t digest_of(const config::TotemSettings& settings) {
    std::set<std::string> places;
    for (const config::NodeSettings& node : settings.nodes)
        for (std::size_t n = 0; n < std::min(node.addresses.size(), config::kLinksMax); ++n)
            if (!node.addresses[n].empty())
                places.insert(std::to_string(node.id) + " " + node.addresses[n] + " " +
                              std::to_string(settings.knet.links[n].port) + " ");
    std::string all = config::name(settings.transport) + settings.cluster_name + settings.knet.crypto.cipher +
                      settings.knet.crypto.hash + std::to_string(settings.link0.port);
    for (const std::string& place : places) all += place;
    return crc32c(as_bytes(all));
}

std::string named(const std::vector<NodeId>& nodes) {
    if (nodes.size() > kNamedMax) return std::to_string(nodes.size()) + " nodes";
    std::string out = nodes.size() == 1 ? "node" : "nodes";
    for (const NodeId node : nodes) out += " " + std::to_string(node);
    return out;
}

void record(const std::string& text, const EventFields& fields) {
    control::send_line(control::Type::event, 0, text, fields);
}

}  // namespace

Recorder::Recorder(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport,
                   const Heard& heard, Interfaces& interfaces)
    : settings_(settings),
      node_(node),
      transport_(transport),
      heard_(heard),
      interfaces_(interfaces),
      digest_(digest_of(settings)) {}

void Recorder::on_late_wakeup(Duration late, Instant now) {
    if (late >= kDelayMin) delays_.emplace_back(now, late);
}

void Recorder::on_configuration() {
    asked_at_ = {};
    if (const std::uint32_t digest = digest_of(settings_); std::exchange(digest_, digest) != digest)
        record("other nodes, addresses, ports or ciphers are in force", saw("settings").number("settings", digest));
}

EventFields Recorder::on_ring(const std::vector<NodeId>& members) {
    for (auto& [id, peer] : peers_)
        if (std::ranges::count(members, id) > std::ranges::count(members_, id)) peer.contact.on_joined();
    delays_.clear();  // they have cost nothing, or have been told
    members_ = members;
    told_ = {};
    told_at_ = asked_at_ = stalled_at_ = {};
    EventFields fields(EventKind::view);
    fields.number("node", settings_.self().id).number("timeout_ms", timeout().ms()).number("settings", digest_);
    const bool multicast = settings_.transport == config::Transport::udp || settings_.transport == config::Transport::rdma;
    return multicast ? fields.flag("multicast", true) : fields;
}

void Recorder::look_at_peers(Instant now) {
    const detector::Peers& peers = node_.heartbeats().peers();
    std::erase_if(peers_, [&](const auto& each) { return !peers.contains(each.first); });
    const std::span<const transport::LinkState> links = transport_.links();
    if (links.empty()) links_[0].up_at = now;  // udp and udpu list none
    std::vector<NodeId> back;
    Duration silence;
    for (const auto& [id, known] : peers) {
        Peer& peer = peers_[id];
        std::uint64_t packets = 0, errors = links.empty() ? transport_.counters().send_errors : 0;
        if (links.empty()) peer.send_errno = transport_.counters().last_send_errno;
        peer.refused = false;
        for (const transport::LinkState& link : links) {
            if (link.peer != id || link.link >= links_.size()) continue;
            if (link.connected) links_[link.link].up_at = now;
            if (link.changed > asked_at_) asked_at_ = {};
            for (const transport::LinkState::Kind& kind : link.kinds) packets += kind.rx_packets;
            peer.refused |= link.unauthenticated && !known.link.good();
            // A spare link that has long been down explains nothing.
            if (!link.connected && !is_recent(link.changed, now)) continue;
            errors += link.send_errors;
            if (link.last_send_errno != 0) peer.send_errno = link.last_send_errno;
        }
        if (std::exchange(peer.packets, packets) < packets) peer.packet_at = now;
        if (std::exchange(peer.send_errors, errors) < errors) peer.send_failed_at = now;
        if (!known.heartbeats) {
            peer.contact = {};
            continue;
        }
        const auto ended =
            peer.contact.on_look({.session = known.session,
                                  .probes = known.link.sent(),
                                  .answers = known.link.answers(),
                                  .good = known.link.good(),
                                  .has_lost = known.link.has_lost(),
                                  .awaited_since = known.link.awaits(known.link.sent()) ? known.awaited_since : kNever,
                                  .answered_at = known.answered_at,
                                  .heard_at = std::max(peer.packet_at, heard_.last_of(id)),
                                  .round_trip = known.round_trip},
                                 timeout(), now);
        if (ended && *ended >= settings_.token) back.push_back(id), silence = std::max(silence, *ended);
        if (!known.link.good() && std::ranges::count(members_, id) != 0 && now - asked_at_ >= kAskEvery) asked_at_ = {};
    }
    if (!back.empty() && silences_.take(now))
        record("answers come again from " + named(back) + " after " + std::to_string(silence.ms()) + " ms",
               saw("return").numbers("peers", back).number("lasted_ms", silence.ms()));
}

void Recorder::look_at_interfaces(Instant now) {
    const auto answer = interfaces_.take_answer();
    for (std::size_t n = 0; answer && n < std::min(answer->size(), links_.size()); ++n) {
        const Interfaces::Link& seen = (*answer)[n];
        const Interfaces::Link before = std::exchange(links_[n].now, seen);
        if (seen.no_carrier) links_[n].no_carrier_at = now;
        if (seen.no_address) links_[n].no_address_at = now;
        if (seen.no_carrier && !before.no_carrier)
            MOTET_LOG(notice, "link %zu: %s has no carrier", n, seen.interface.c_str());
        if (seen.no_address && !before.no_address)
            MOTET_LOG(notice, "link %zu: %s has lost the address %s", n, seen.interface.c_str(), seen.address.c_str());
    }
    if (asked_at_ != Instant{}) return;
    asked_at_ = now;
    interfaces_.ask(settings_.self().addresses);
}

std::vector<NodeId> Recorder::unwatched() const {
    std::vector<NodeId> nodes;
    for (const auto& [id, peer] : node_.heartbeats().peers())
        if (!peer.heartbeats && std::ranges::count(members_, id) != 0) nodes.push_back(id);
    return nodes;
}

Recorder::Findings Recorder::findings(Instant now) const {
    Findings found;
    found.no_token = !unwatched().empty() && now - node_.totem().counters().token_received_at > settings_.token;
    bool troubled = !unwatched().empty();
    for (const auto& [id, peer] : peers_) {
        if (peer.refused) found.refused.push_back(id);
        const Contact::State state = peer.contact.state();
        if (state == Contact::State::answering || std::ranges::count(members_, id) == 0) continue;
        troubled = true;
        if (state == Contact::State::silent) found.silent.push_back(id);
        if (state == Contact::State::unanswering) found.unanswering.push_back(id);
        if (state == Contact::State::lossy) found.lossy.push_back(id);
        if (peer.contact.faded()) found.faded.push_back(id);
        if (is_recent(peer.send_failed_at, now)) found.send_errno = peer.send_errno;
    }
    for (std::uint32_t n = 0; troubled && n < links_.size(); ++n) {
        if (!is_recent(links_[n].up_at, now)) continue;
        if (is_recent(links_[n].no_carrier_at, now))
            found.no_carrier.push_back(n);
        else if (is_recent(links_[n].no_address_at, now))
            found.no_address.push_back(n);
    }
    found.no_witness = troubled && settings_.witness.configured() && !node_.hears_witness(now + timeout() / 2);
    return found;
}

void Recorder::tell(const Findings& found, Instant now) {
    told_ = found;
    told_at_ = now;
    EventFields fields = saw("network").number("timeout_ms", timeout().ms());
    std::string text;
    const auto say = [&](const std::string& part) { text += (text.empty() ? "" : "; ") + part; };
    const auto about = [&](const char* field, const std::vector<NodeId>& nodes, const std::string& words) {
        if (!nodes.empty()) fields.numbers(field, nodes), say(words + named(nodes));
    };
    std::vector<std::uint32_t> in_use, down_before;
    const std::vector<std::string>& addresses = settings_.self().addresses;
    for (std::uint32_t n = 0; n < links_.size(); ++n) {
        if (is_recent(links_[n].up_at, now))
            in_use.push_back(n);
        else if (n < addresses.size() && !addresses[n].empty())
            down_before.push_back(n);
    }
    fields.numbers("links", in_use).numbers("no_carrier", found.no_carrier).numbers("no_address", found.no_address);
    for (const std::uint32_t n : found.no_carrier) say(links_[n].now.interface + " has lost its carrier");
    for (const std::uint32_t n : found.no_address) say("the address " + links_[n].now.address + " is gone");
    if (found.send_errno != 0) {
        fields.number("send_errno", found.send_errno);
        say(std::string("sending fails: ") + std::strerror(found.send_errno));
    }
    about("refused", found.refused, "packets do not authenticate from ");
    about("silent", found.silent, "nothing comes from ");
    about("unanswering", found.unanswering, "packets come, but no answers, from ");
    std::int64_t loss = 0, round_trip = 0;
    for (const NodeId id : found.lossy) {
        loss = std::max(loss, peers_.at(id).contact.loss_permille());
        round_trip = std::max(round_trip, peers_.at(id).contact.longest_round_trip().ms() + 1);
    }
    if (!found.lossy.empty()) fields.number("loss_permille", loss).number("round_trip_ms", round_trip);
    about("lossy", found.lossy,
          std::to_string(loss / 10) + " % of the round trips are lost, and the others take up to " +
              std::to_string(round_trip) + " ms, with ");
    about("faded", found.faded, "before that, many packets were lost with ");
    if (is_recent(stalled_at_, now)) fields.flag("message_missed", true), say("tokens have passed, and a message has not");
    if (found.no_token) say("the token is lost");
    about("unwatched", unwatched(), "there are no heartbeats with ");
    if (!text.empty() && !in_use.empty() && !down_before.empty()) {
        fields.numbers("down_before", down_before);
        for (const std::uint32_t n : down_before) say("link " + std::to_string(n) + " was down already");
    }
    if (text.empty()) say("no heartbeat is overdue");
    if (found.no_witness) fields.flag("no_witness", true), say("the witness does not answer");
    Duration late;
    for (const auto& delay : delays_) late = late + delay.second;
    if (late > timeout() / 10) {
        fields.number("late_ms", late.ms());
        say("this process was not scheduled for " + std::to_string(late.ms()) + " ms in all");
    }
    record(text, fields);
}

void Recorder::look(Instant now) {
    while (!delays_.empty() && !is_recent(delays_.front().first, now)) delays_.pop_front();
    if (const std::uint64_t stalls = node_.totem().stalls(); std::exchange(stalls_, stalls) != stalls) stalled_at_ = now;
    look_at_peers(now);
    look_at_interfaces(now);
    const Findings found = findings(now);
    if (found.no_token && now - asked_at_ >= kAskEvery) asked_at_ = {};
    if (found == told_ || now - told_at_ < timeout() / 8) return;
    // The end of a trouble is always told, or it would seem to last.
    const bool ring_stands = members_.size() > 1 && node_.totem().state() != totem::State::operational;
    if (ring_stands || found == Findings{} || budget_.take(now)) tell(found, now);
}

void Recorder::on_departure(bool announced, Instant now) {
    look_at_peers(now);
    for (auto& [id, peer] : peers_)
        if (!announced) peer.contact.on_departure(now);
    if (const Findings found = findings(now); !announced || found != Findings{}) tell(found, now);
}

}  // namespace motet::evidence
