// Opening, queries, what the device reports. Datagrams are in link_traffic.cpp, and the group is in link_group.cpp.
#include "membership/transport/rdma/link.h"

#include <algorithm>
#include <bit>

#include "libs/base/log.h"

namespace motet::transport::rdma {
namespace {

constexpr std::uint32_t kSendDepthMax = 4096;

// What one node sends at a token's visit: new frames in the widest window, retransmissions, and the token.
constexpr std::uint32_t kVisit = 8 * 17 + 30 + 1;
static_assert(2 * kVisit <= Link::kSlots);      // of the visit before some may still be under way

// Fanned out, each of them to everybody.
std::uint32_t send_depth(std::size_t peers) {
    return std::clamp(static_cast<std::uint32_t>(std::bit_ceil(kVisit * peers)), Link::kSlots, kSendDepthMax);
}

}  // namespace

const char* name(Drop why) {
    constexpr const char* kNames[] = {"truncated", "not_ours", "unknown_sender", "other_destination", "plaintext", "unknown_key", "unknown_life",
                                      "replayed", "forged", "malformed_probe", "bad_query"};
    return kNames[static_cast<std::size_t>(why)];
}

Link::Link(LinkConfig config, const Keyring* keys, std::uint64_t incarnation, std::unique_ptr<Fabric> fabric)
    : config_(std::move(config)),
      keys_(keys),
      incarnation_(incarnation),
      cluster_(hash_of(config_.cluster_name)),
      fabric_(std::move(fabric)),
      slots_(kSlots, kSlots),
      polled_(64) {
    if (config_.fabric.send_depth == 0) config_.fabric.send_depth = send_depth(config_.peers.size());
    config_.fabric.send_slots = std::min(kSlots, config_.fabric.send_depth);
    slots_ = SendSlots(config_.fabric.send_slots, config_.fabric.send_depth);
    for (const LinkConfig::Node& node : config_.peers) {
        Peer peer{.id = node.id, .address = node.address, .query = Query(config_.self * 2654435761u + node.id),
                  .watch = LinkWatch(node.id, config_.number, node.address, config_.probe_period)};
        if (!plaintext()) peer.opener.emplace(*keys_, Opener::Windows::by_class);
        peers_.push_back(std::move(peer));
    }
    if (!plaintext()) sealer_.emplace(*keys_, session_of(config_.self, incarnation_, fresh_salt(0)));
}

Link::~Link() {
    if (open_) shut(false);
}

Status Link::open(Instant now) {
    if (const Status opened = try_to_open(now); !opened) {
        if (!fabric_->is_missing()) return opened;
        stay_closed(opened.error().text);
    }
    on_time(now);
    return Done{};
}

Status Link::try_to_open(Instant now) {
    ++generation_;
    reopen_due_ = now + config_.probe_period;
    Result<Opened> opened = fabric_->open(config_.fabric);
    if (!opened) return opened.error();
    // The commit token is the longest message that must fit into one datagram.
    const std::size_t commit = 41 + 28 * (peers_.size() + 1);
    if (opened->mtu < overhead() + commit) {
        fabric_->close(false);
        return error("%s port %u carries %zu bytes in a datagram, a ring of %zu nodes needs %zu: raise the MTU of the fabric "
                     "(Ethernet 4200 and more give 4096)", opened->device.c_str(), opened->port,
                     static_cast<std::size_t>(opened->mtu) - std::min<std::size_t>(opened->mtu, overhead()), peers_.size() + 1, commit);
    }
    opened_ = *opened;
    open_ = true;
    if (!plaintext() && lifetime_.end() == kNever) lifetime_.begin(session(), now);
    broken_ = port_down_ = false;
    slots_ = SendSlots(slots_.size(), config_.fabric.send_depth);
    MOTET_LOG(notice, "link %u: %s port %u, %s: datagrams of %u bytes, queue pair %u", config_.number, opened_.device.c_str(), opened_.port,
              config_.fabric.address.c_str(), opened_.mtu, opened_.queue_pair);
    join_soon();
    probe_due_ = now;
    return Done{};
}

void Link::stay_closed(const std::string& why) {
    if (std::exchange(closed_why_, why) != why) MOTET_LOG(warning, "link %u is closed until it can be opened: %s", config_.number, why.c_str());
}

void Link::shut(bool removed) {
    for (Peer& peer : peers_) {
        peer.query.reset();
        peer.target = {};
        peer.ticket = 0;
        peer.path = {};
    }
    group_ = {};
    replaced_.clear();
    staged_.clear();
    reposts_.clear();
    pending_.clear();
    fabric_->close(removed);
    open_ = false;
    ++generation_;
}

void Link::fail(const std::string& why, bool removed) {
    if (!open_) return;
    MOTET_LOG(warning, "link %u: %s; it is closed and opened again", config_.number, why.c_str());
    closed_why_ = why;
    shut(removed);
    broken_ = false;
    ++counters_.reopens;
}

void Link::on_time(Instant now) {
    if (broken_) fail(broken_why_, false);
    end_session_in_time(now);
    for (Peer& peer : peers_)
        if (peer.opener) peer.opener->on_time(now);
    if (!open_ && now >= reopen_due_)
        if (const Status opened = try_to_open(now); !opened) stay_closed(opened.error().text);
    watch(now);
    if (!open_) return;
    keep_group(now);
    for (Peer& peer : peers_) act(peer, peer.query.on_time(now, config_.probe_period), now);
    if (now >= probe_due_) send_probes(now);
    forget_replaced();
    flush();
}

// --- queries

Link::Peer* Link::find(NodeId id) {
    const auto it = std::find_if(peers_.begin(), peers_.end(), [&](const Peer& p) { return p.id == id; });
    return it == peers_.end() ? nullptr : &*it;
}

Link::Peer* Link::holder(Ticket ticket) {
    const auto it = std::find_if(peers_.begin(), peers_.end(), [&](const Peer& p) { return p.ticket == ticket && ticket != 0; });
    return it == peers_.end() ? nullptr : &*it;
}

void Link::set_address(NodeId id, const std::string& address) {
    Peer* const peer = find(id);
    if (peer == nullptr || peer->address == address) return;
    peer->address = peer->watch.state().address = address;
    if (open_) act(*peer, Query::Do::abandon, {});
    peer->query.reset();
}

// Some adapters read a handle only when the send leaves.
void Link::replace(Target& kept, const Target& newer) {
    if (kept.handle != kNoHandle) replaced_.emplace_back(kept.handle, slots_.retired() + slots_.in_use());
    kept = newer;
    if (replaced_.size() >= kSlots) break_link("sends do not complete");
}

void Link::forget_replaced() {
    for (; !replaced_.empty() && replaced_.front().second <= slots_.retired(); replaced_.pop_front()) fabric_->forget(replaced_.front().first);
}

// Datagrams do not need the interface, so its loss may be found much later, when the subnet manager is away. A new queue pair
// could not be made known then.
void Link::follow_interface() {
    if (!fabric_->has_lost_interface()) return;
    if (fabric_->rebind()) join_soon();
    else break_link("its interface has been deleted, or its address has moved");
}

void Link::act(Peer& peer, Query::Do what, Instant now) {
    bool possible = true;
    switch (what) {
        case Query::Do::nothing: return;
        case Query::Do::resolve_address:
            follow_interface();
            peer.ticket = ++tickets_;
            ++counters_.queries;
            possible = fabric_->resolve_address(peer.ticket, peer.address);
            break;
        case Query::Do::resolve_route: possible = fabric_->resolve_route(peer.ticket); break;
        case Query::Do::ask: {
            peer.nonce = fresh_nonce();
            const Greeting request{.answer = false, .plaintext = plaintext(), .cluster = cluster_, .from = config_.self,
                                   .incarnation = incarnation_, .nonce = peer.nonce, .salt = salt()};
            const bool other = peer.ask_with_other && secret(keys_->other()) != nullptr;
            const auto data = encode(kProtocol, request, {.to = peer.id, .link = config_.number}, secret(other ? keys_->other() : sending()));
            possible = data && fabric_->ask(peer.ticket, *data);
            break;
        }
        case Query::Do::adopt:
        case Query::Do::abandon:
            if (peer.ticket != 0) fabric_->abandon(peer.ticket);
            peer.ticket = 0;
            return;
    }
    if (!possible) act(peer, peer.query.on_failed(now, false), now);
}

void Link::on_event(const Event& event, Instant now) {
    Peer* const peer = holder(event.ticket);
    switch (event.kind) {
        case Event::Kind::address_resolved:
            if (peer != nullptr) act(*peer, peer->query.on_address_resolved(), now);
            return;
        case Event::Kind::route_resolved:
            if (peer != nullptr) act(*peer, peer->query.on_route_resolved(now), now);
            return;
        case Event::Kind::answered:
            if (peer != nullptr) return on_answered(*peer, event, now);
            if (event.target.handle != kNoHandle) fabric_->forget(event.target.handle);   // of a query given up meanwhile
            return;
        case Event::Kind::failed:
            if (peer == nullptr) return;
            // It may have been started with the one of our two keys that we do not send with.
            peer->ask_with_other = event.refused && !peer->ask_with_other && !plaintext() && secret(keys_->other()) != nullptr;
            if (peer->ask_with_other) return act(*peer, peer->query.on_failed(now, false), now);
            if (event.refused && !std::exchange(peer->refusal_said, true))
                MOTET_LOG(warning, "link %u: node %u (%s) refuses this node: another cluster name, another key, or one side without encryption",
                          config_.number, peer->id, peer->address.c_str());
            return act(*peer, peer->query.on_failed(now, event.refused), now);
        case Event::Kind::asked: return on_asked(event, now);
        case Event::Kind::joined: return on_joined(event.target, now);
        case Event::Kind::join_failed: return on_join_failed(event.status);
        case Event::Kind::device_removed: return fail(opened_.device + " is being removed", true);
        case Event::Kind::address_changed: return fail("the interface of " + config_.fabric.address + " has changed", false);
        case Event::Kind::other: return;
    }
}

void Link::on_answered(Peer& peer, const Event& event, Instant now) {
    const Context context{.to = config_.self, .link = config_.number, .queue_pair = event.target.queue_pair};
    unsigned slot = 0;
    const auto answer = read(event.data, context, slot);
    const bool good = answer && answer->answer && answer->is_of(cluster_) && answer->from == peer.id && answer->nonce == peer.nonce &&
                      answer->incarnation != 0 && event.target.handle != kNoHandle;
    if (!good) {
        drop(Drop::bad_query);
        if (event.target.handle != kNoHandle) fabric_->forget(event.target.handle);
        return act(peer, peer.query.on_failed(now, true), now);
    }
    replace(peer.target, event.target);
    if (peer.incarnation != answer->incarnation) {      // within one life counters go on, also over a reopened link
        peer.windows = {};
        peer.mtu = 0;
        peer.path = {};
    }
    peer.incarnation = answer->incarnation;
    if (!plaintext()) learn(peer, *answer);
    peer.refusal_said = peer.ask_with_other = false;
    act(peer, peer.query.on_answer(), now);
    probe_due_ = now;   // it shall hear us, too
}

void Link::on_asked(const Event& event, Instant now) {
    unsigned slot = 0;
    const auto request = read(event.data, {.to = config_.self, .link = config_.number}, slot);
    Peer* const peer = request && !request->answer && request->cluster == cluster_ ? find(request->from) : nullptr;
    if (peer == nullptr) {
        drop(Drop::bad_query);
        return fabric_->reject(event.asker);
    }
    Greeting answer{.answer = true, .plaintext = plaintext(), .cluster = cluster_, .from = config_.self, .incarnation = incarnation_,
                    .nonce = request->nonce, .salt = salt()};
    if (!plaintext() && wants_position(request->nonce)) answer.position = sealer_->counter(config_.number);
    // Under the key of the question: the asker may not have a newer one yet.
    const auto data = encode(kProtocol, answer, {.to = peer->id, .link = config_.number, .queue_pair = opened_.queue_pair}, secret(slot));
    if (data) fabric_->accept(event.asker, *data);
    else fabric_->reject(event.asker);
    // What it says of itself proves nothing: a request can be replayed. It is a reason to ask, also after a refusal.
    if (!peer->query.ready() || request->incarnation != peer->incarnation || (!plaintext() && request->salt != peer->opener->session().salt))
        peer->query.on_changed(now);
}

std::optional<Greeting> Link::read(ByteView greeting, const Context& context, unsigned& slot) const {
    if (plaintext()) return decode(kProtocol, greeting, context, nullptr);
    for (slot = 0; slot < Keyring::kSlots; ++slot)
        if (secret(slot) != nullptr)
            if (auto found = decode(kProtocol, greeting, context, secret(slot))) return found;
    return std::nullopt;
}

// --- keys

void Link::learn(Peer& peer, const Greeting& answer) {
    const bool news = peer.opener->learn(session_of(peer.id, answer.incarnation, answer.salt));
    if ((std::exchange(peer.stale, false) || news) && answer.position) peer.opener->refuse_up_to(config_.number, *answer.position);
    if (answer.incarnation > peer.highest_incarnation) peer.highest_counter = 0;
    peer.highest_incarnation = std::max(peer.highest_incarnation, answer.incarnation);
}

void Link::on_wall_clock(Instant now, Duration wall) {
    if (plaintext()) return;
    if (lifetime_.on_wall_clock(now, wall)) MOTET_LOG(info, "link %u: the clock has been set, which ends this node's session", config_.number);
    end_session_in_time(now);
}

void Link::end_session_in_time(Instant now) {
    if (now >= lifetime_.end()) sealer_->renew(lifetime_.next(session(), now));
}

// A machine that is restored with its memory goes on with counters that it has used already, and only a peer can tell.
void Link::on_receipt(Peer& peer, const Receipt& receipt, Instant now) {
    const bool ahead = receipt.incarnation == incarnation_ && receipt.frames > sealer_->counter(config_.number);
    if (!ahead && receipt.incarnation <= std::max(incarnation_, outrun_by_)) return;
    MOTET_LOG(warning, "link %u: node %u confirms more datagrams than this node has sent: was this machine restored from a snapshot? This node goes on under new keys",
              config_.number, peer.id);
    outrun_by_ = std::max(outrun_by_, receipt.incarnation);
    // Other peers may have had some more, so begin far behind all of it.
    sealer_->skip(config_.number, receipt.frames + (std::uint64_t{1} << kEpochBits));
    sealer_->renew(session_of(config_.self, incarnation_, fresh_salt(static_cast<std::uint64_t>(now.ns) * 31 + peer.opener->highest(config_.number))));
    lifetime_.begin(session(), now);
    for (Peer& other : peers_) {
        other.stale = true;
        other.query.on_changed(now);
    }
    probe_due_ = now;
}

void Link::drop_key(unsigned slot) {
    sealer_->forget(slot);
    for (Peer& peer : peers_) peer.opener->forget(slot);
}

// --- what the device says

void Link::on_condition(Condition condition, Instant now) {
    switch (condition) {
        case Condition::port_down:
            if (!port_down_) MOTET_LOG(warning, "link %u: %s port %u has lost its carrier", config_.number, opened_.device.c_str(), opened_.port);
            port_down_ = true;
            return;
        case Condition::port_up:
            if (!port_down_) return;
            port_down_ = false;
            MOTET_LOG(notice, "link %u: %s port %u has its carrier again", config_.number, opened_.device.c_str(), opened_.port);
            probe_due_ = now;
            return join_soon();
        case Condition::addresses_changed:
            // Mostly the handles still work, and the subnet manager may not answer for a long time.
            for (Peer& peer : peers_) peer.query.on_changed(now);
            return;
        case Condition::broken: return fail("the device reports a fatal error, or the queue pair's partition has moved", false);
        case Condition::other: return;
    }
}

// --- liveness

bool Link::carries(const Peer& peer) const {
    return up() && peer.path.both_ways() && peer.target.handle != kNoHandle && (config_.multicast != Multicast::required || peer.path.theirs().group);
}

void Link::watch(Instant now) {
    for (Peer& peer : peers_) {
        if (peer.path.on_time(now, silence_max())) probe_due_ = now;
        if (!peer.path.both_ways()) peer.query.on_doubt(now);
        LinkState& state = peer.watch.state();
        peer.sample.connected = carries(peer);
        if (peer.sample.connected != state.connected) ++(state.connected ? state.down_count : state.up_count);
        // What is wrong with the own port has had its line.
        if (const auto line = peer.watch.on_sample(peer.sample, now); line && up()) log::write(line->level, "%s", line->text.c_str());
    }
    decide_mode(now);
}

bool Link::reaches(NodeId peer) const {
    const Peer* const p = find(peer);
    return p != nullptr && carries(*p);
}

std::size_t Link::peers_reached() const {
    return static_cast<std::size_t>(std::count_if(peers_.begin(), peers_.end(), [this](const Peer& p) { return carries(p); }));
}

std::size_t Link::frame_max() const {
    std::uint32_t mtu = opened_.mtu;
    for (const Peer& peer : peers_)
        if (peer.mtu != 0) mtu = std::min(mtu, peer.mtu);
    return mtu > overhead() ? mtu - overhead() : 0;
}

std::vector<LinkState> Link::states() const {
    std::vector<LinkState> out;
    for (const Peer& peer : peers_) {
        LinkState s = peer.watch.state();
        s.carries = s.connected;
        s.closed = !open_;
        s.mtu = peer.mtu != 0 ? std::min(peer.mtu, opened_.mtu) : opened_.mtu;
        if (!open_) s.cause = closed_why_;
        else if (port_down_) s.cause = opened_.device + " port " + std::to_string(opened_.port) + " has no carrier";
        else if (!s.connected && peer.path.both_ways()) s.cause = "node " + std::to_string(peer.id) + " does not hear this node's multicast";
        out.push_back(std::move(s));
    }
    return out;
}

std::string Link::describe() const {
    std::string text = "link " + std::to_string(config_.number) + " ";
    if (!open_) return text + "closed";
    const auto ready = std::count_if(peers_.begin(), peers_.end(), [](const Peer& p) { return p.target.handle != kNoHandle; });
    text += opened_.device + "/" + std::to_string(opened_.port) + (port_down_ ? " down" : " up") + ", mtu " + std::to_string(opened_.mtu) +
            (uses_group() ? ", multicast" : ", fan-out") + (plaintext() ? ", unencrypted" : ", aes256-gcm") + ", " + std::to_string(ready) + " of " +
            std::to_string(peers_.size()) + " peers known, reopened " + std::to_string(counters_.reopens) + " times";
    for (std::size_t i = 0; i < counters_.dropped.size(); ++i)
        if (counters_.dropped[i] != 0) text += std::string(", ") + name(static_cast<Drop>(i)) + " " + std::to_string(counters_.dropped[i]);
    return text;
}

}  // namespace motet::transport::rdma
