// Greetings, pings, and which link carries what.
#include <algorithm>
#include <bit>
#include <utility>

#include "membership/transport/udps/core.h"

namespace motet::transport::udps {
namespace {

constexpr std::size_t kFromAt = 16;  // in a greeting: its sender, big-endian
constexpr Duration kLate = milliseconds(50);
constexpr std::array<std::uint8_t, kDatagramMax> kPadding{};

}  // namespace

std::optional<std::uint32_t> Core::find(NodeId id) const {
    const auto it = std::lower_bound(peers_.begin(), peers_.end(), id,
                                     [](const auto& peer, NodeId wanted) { return peer->id < wanted; });
    if (it == peers_.end() || (*it)->id != id) return std::nullopt;
    return static_cast<std::uint32_t>(it - peers_.begin());
}

bool Core::knows(NodeId peer) const {
    const auto found = find(peer);
    return found && peers_[*found]->opener.session().incarnation != 0;
}

void Core::reconfigure(CoreConfig config, Instant now) {
    now_ = std::max(now_, now);
    flush();  // what waits is addressed by position
    std::vector<std::unique_ptr<Peer>> peers;
    std::sort(config.peers.begin(), config.peers.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
    for (const CoreConfig::Node& node : config.peers) {
        const auto old = find(node.id);
        peers.push_back(old ? std::move(peers_[*old]) : std::make_unique<Peer>(node.id, keys_));
        // The rest of the old list must stay ordered for find().
        if (old) peers_.erase(peers_.begin() + static_cast<std::ptrdiff_t>(*old));
        Peer& peer = *peers.back();
        // It may have been listed before and still know this session, and then it never asks.
        peer.knows_us |= !old && now != Instant{};
        for (std::uint8_t n = 0; n < kLinksMax; ++n) {
            std::unique_ptr<OneLink>& link = peer.links[n];
            Path::Settings settings = config.links[n].path;
            settings.sole = std::has_single_bit(node.links);
            if ((node.links >> n & 1) == 0)
                link.reset();
            else if (link)
                link->path.set(settings);
            else {
                link = std::make_unique<OneLink>(OneLink{Path(settings), {}});
                if (peer.knows_us && peer.opener.session().incarnation != 0) link->path.begin(now_);
            }
            if (link && (node.moved >> n & 1) != 0) link->path.measure_anew();
        }
    }
    peers_ = std::move(peers);
    config_ = std::move(config);
    behind_next_ = 0;
    while (behind_next_ < peers_.size() && peers_[behind_next_]->id < config_.self) ++behind_next_;
    ++behind_next_;
    if (now != Instant{}) start(now);
}

void Core::start(Instant now) {
    now_ = due_ = now;
    if (lifetime_.end() == kNever) lifetime_.begin(sealer_.session(), now);
    for (const auto& peer : peers_)
        if (peer->opener.session().incarnation == 0) ask_soon(*peer);
    on_time(now);
}

Status Core::install_key(sealed::Secret secret) {
    if (old_key_until_ != kNever) drop_key();
    return keys_.install(std::move(secret));
}

void Core::forget_key(Instant now) {
    if (keys_.fresh()) return drop_key();
    old_key_until_ = now + kOldKeyOpens;
    wake_by(old_key_until_);
}

void Core::drop_key() {
    old_key_until_ = kNever;
    sealer_.forget(keys_.other());
    for (const auto& peer : peers_) peer->opener.forget(keys_.other());
    keys_.forget_other();
}

void Core::each_link(const std::function<void(const LinkView&)>& look) const {
    for (const auto& peer : peers_)
        for (std::uint8_t n = 0; n < kLinksMax; ++n)
            if (peer->links[n]) look({peer->id, n, peer->links[n]->path, peer->links[n]->counts});
}

std::uint64_t Core::ping(NodeId peer, unsigned link, Instant now) {
    const auto found = find(peer);
    OneLink* const one = found && link < kLinksMax ? peers_[*found]->links[link].get() : nullptr;
    if (one == nullptr) return 0;
    one->path.ask_now(now);
    due_ = std::min(due_, now);
    return one->counts.kinds[2].rx_packets;
}

// --- time

void Core::verify_sizes(Instant now) {
    for (const auto& peer : peers_)
        for (const auto& link : peer->links)
            if (link) link->path.verify();
    due_ = std::min(due_, now);
}

void Core::on_time(Instant now) {
    now_ = now;
    if (const Duration late = now - due_;
        late > kLate && due_ != Instant{})  // we were asleep, they need not have been silent
        for (const auto& peer : peers_)
            for (const auto& link : peer->links)
                if (link) link->path.excuse(late);
    if (now >= old_key_until_) drop_key();
    end_session_in_time();
    due_ = std::min(old_key_until_, lifetime_.end());
    for (std::uint32_t i = 0; i < peers_.size(); ++i) look_after(i);
    measure();
    flush();
}

void Core::look_after(std::uint32_t index) {
    Peer& peer = *peers_[index];
    peer.opener.on_time(now_);
    if (peer.asking && now_ >= peer.ask_due) ask(index);
    wake_by(peer.ask_due);
    for (std::uint8_t n = 0; n < kLinksMax; ++n) {
        if (!peer.links[n]) continue;
        Path& path = peer.links[n]->path;
        while (const auto ping = path.due(now_)) send_ping(index, n, *ping);
        wake_by(path.deadline());
        if (path.up() && path.doubted_from() > now_) wake_by(path.doubted_from());
    }
    const std::uint8_t best = best_link(peer), before = std::exchange(peer.best, best);
    rerouted_ |= best != before && best != kBestLink && before != kBestLink;
}

void Core::send_ping(std::uint32_t index, std::uint8_t link, const Path::Due& due) {
    const auto front = encode(Ping{.answer = false, .link = link, .size = due.size, .number = due.number});
    const std::size_t least = sealed::kOverhead + kPingSize;
    const auto receipt = sealed::encode(receipt_for(*peers_[index], link));
    const ByteView padding = ByteView(kPadding).first(due.size > least ? due.size - least : 0);
    const ByteView plain[] = {front, due.size == 0 ? ByteView(receipt) : padding};
    if (!seal(link, sealed::Class::probe, static_cast<std::int32_t>(index), link, plain)) return;
    OneLink& l = *peers_[index]->links[link];
    LinkState::Kind& kind = l.counts.kinds[due.size == 0 ? 1 : 3];
    ++kind.tx_packets;
    kind.tx_bytes += least + plain[1].size();
    if (due.size == 0) return;
    flush();  // at once: a size that this machine refuses makes room for the next one
}

void Core::on_ping(std::uint32_t index, std::uint8_t link, ByteView payload, std::size_t size) {
    const auto ping = decode_ping(payload);
    if (!ping || ping->link != link || (!ping->answer && ping->size != 0 && ping->size != size))
        return drop(Drop::malformed);
    OneLink& l = *peers_[index]->links[link];
    LinkState::Kind& kind = l.counts.kinds[ping->size != 0 ? 3 : ping->answer ? 2 : 1];
    ++kind.rx_packets;
    kind.rx_bytes += size;
    if (ping->answer) {
        const bool was_up = l.path.up();
        l.path.on_answer(ping->number, ping->size, now_);
        wake_by(l.path.deadline());
        if (ping->size != 0) due_ = now_;  // the next size
        if (!was_up || ping->size != 0) measure();
        return;
    }
    ++l.counts.pings_received;
    if (ping->size == 0) on_receipt(*peers_[index], link, payload.subspan(kPingSize));
    l.path.heard(now_);
    const auto answer = encode(Ping{.answer = true, .link = link, .size = ping->size, .number = ping->number});
    const ByteView plain = answer;
    if (!seal(link, sealed::Class::probe, static_cast<std::int32_t>(index), link, std::span(&plain, 1))) return;
    LinkState::Kind& back = l.counts.kinds[ping->size != 0 ? 3 : 2];
    ++back.tx_packets;
    back.tx_bytes += sealed::kOverhead + kPingSize;
}

std::uint8_t Core::best_link(const Peer& peer) const {
    std::uint8_t best = kBestLink;
    int best_worth = -1;
    for (std::uint8_t n = 0; n < kLinksMax; ++n) {
        if (!peer.links[n] || !peer.links[n]->path.up()) continue;
        const int worth = config_.links[n].priority + peer.links[n]->path.worth(now_);
        if (worth <= best_worth) continue;
        best = n;
        best_worth = worth;
    }
    return best;
}

// One size for all, because all get the same datagrams.
void Core::measure() {
    std::size_t least = SIZE_MAX;
    for (const auto& peer : peers_) {
        const std::uint8_t best = best_link(*peer);
        for (std::uint8_t n = 0; n < kLinksMax; ++n)
            if (peer->links[n] && peer->links[n]->path.up() && (n == best || config_.mode != Mode::passive))
                least = std::min(least, peer->links[n]->path.datagram_max());
    }
    if (least == SIZE_MAX) {
        least = PathMtu::kUsual;
        for (const CoreConfig::Link& link : config_.links) least = std::min(least, link.path.most);
    }
    datagram_ = least;
}

// --- greetings

// A node that has missed the new key would stop asking after one answer, and nobody would see that its key differs.
bool Core::greets_with(unsigned slot) const {
    return keys_.at(slot) != nullptr && (old_key_until_ == kNever || slot != keys_.other());
}

void Core::ask_soon(Peer& peer) {
    const Instant soon = std::max(now_, peer.asked == Instant{} ? now_ : peer.asked + kAskAgain);
    peer.pause = kAskFirst;
    peer.ask_due = peer.asking ? std::min(peer.ask_due, soon) : soon;
    peer.asking = true;
    wake_by(peer.ask_due);
}

void Core::ask(std::uint32_t index) {
    Peer& peer = *peers_[index];
    // An answer that was held back for long must not introduce a session that has ended since.
    if (now_ - peer.nonce_at >= kNonceAge) {
        peer.nonce = sealed::fresh_nonce();
        peer.nonce_at = now_;
    }
    peer.asked = now_;
    random_ ^= random_ << 13, random_ ^= random_ >> 17, random_ ^= random_ << 5;
    peer.ask_due = now_ + peer.pause * static_cast<std::int64_t>(75 + random_ % 51) / 100;
    peer.pause = std::min(peer.pause * 2, kAskMax);
    const sealed::Greeting question{.answer = false,
                                    .cluster = cluster_,
                                    .from = config_.self,
                                    .incarnation = sealer_.session().incarnation,
                                    .nonce = peer.nonce,
                                    .salt = sealer_.session().salt};
    // While the key is replaced the peer may have only one of the two.
    for (unsigned slot = 0; slot < sealed::Keyring::kSlots; ++slot) {
        if (!greets_with(slot)) continue;
        for (std::uint8_t n = 0; n < kLinksMax; ++n) {
            if (!peer.links[n]) continue;
            const auto bytes = sealed::encode(kProtocol, question, {.to = peer.id, .link = n}, keys_.at(slot));
            if (!bytes) continue;
            std::copy(bytes->begin(), bytes->end(), room(bytes->size()));
            queue(bytes->size(), static_cast<std::int32_t>(index), n);
        }
    }
}

void Core::on_greeting(const Arrived& arrived, bool answer) {
    if (arrived.bytes.size() != sealed::kGreetingSize) return drop(Drop::malformed);
    Reader in(ByteView(arrived.bytes).subspan(kFromAt), kSwapBigEndian);
    const auto found = find(in.u32());
    if (!found || (config_.check_sources && arrived.peer != *found) || !peers_[*found]->links[arrived.link])
        return drop(Drop::unknown_sender);
    Peer& peer = *peers_[*found];
    for (unsigned slot = 0; slot < sealed::Keyring::kSlots; ++slot) {
        if (!greets_with(slot)) continue;
        const auto greeting =
            sealed::decode(kProtocol, arrived.bytes, {.to = config_.self, .link = arrived.link}, keys_.at(slot));
        if (!greeting || greeting->answer != answer || !greeting->is_of(cluster_) || greeting->from != peer.id ||
            greeting->incarnation == 0)
            continue;
        return answer ? on_answer(*found, *greeting) : on_question(arrived, *found, *greeting, slot);
    }
    refuse(peer, arrived.link);
}

void Core::on_question(const Arrived& arrived, std::uint32_t index, const sealed::Greeting& question, unsigned slot) {
    Peer& peer = *peers_[index];
    sealed::Greeting answer{.answer = true,
                            .cluster = cluster_,
                            .from = config_.self,
                            .incarnation = sealer_.session().incarnation,
                            .nonce = question.nonce,
                            .salt = sealer_.session().salt};
    if (sealed::wants_position(question.nonce)) answer.position = sealer_.counter(kFrames);
    // Under the key of the question: the asker may not have a newer one yet.
    const auto bytes = sealed::encode(kProtocol, answer, {.to = peer.id, .link = arrived.link}, keys_.at(slot));
    if (!bytes) return;
    std::copy(bytes->begin(), bytes->end(), room(bytes->size()));
    queue(bytes->size(), static_cast<std::int32_t>(index), arrived.link);
    // What it says of itself proves nothing: a question can be replayed. It is a reason to ask.
    const Session asker{.node = peer.id, .incarnation = question.incarnation, .salt = question.salt};
    if (asker != peer.opener.session()) ask_soon(peer);
    if (asker == peer.answered) return;
    if (now_ - peer.welcomes_since >= kWelcomesPer) {
        peer.welcomes_since = now_;
        peer.welcomes = 0;
    }
    if (peer.welcomes++ >= kWelcomesMax) return;
    peer.knows_us = true;
    peer.answered = asker;
    if (peer.opener.session().incarnation != 0)
        for (const auto& link : peer.links)
            if (link) link->path.begin(now_);
    due_ = now_;
    send_joins(index);
}

void Core::on_answer(std::uint32_t index, const sealed::Greeting& answer) {
    Peer& peer = *peers_[index];
    if (!peer.asking || answer.nonce != peer.nonce) return;  // to a question that was answered already
    peer.asking = false;
    peer.ask_due = kNever;
    peer.nonce_at = {};
    const bool news = peer.opener.learn({.node = peer.id, .incarnation = answer.incarnation, .salt = answer.salt});
    if ((std::exchange(peer.stale, false) || news) && answer.position) peer.opener.refuse_up_to(kFrames, *answer.position);
    if (!news) return;
    peer.highest_incarnation = std::max(peer.highest_incarnation, answer.incarnation);
    peer.reassembly.clear();
    if (!peer.knows_us) return;
    for (const auto& link : peer.links)
        if (link) link->path.begin(now_);
    due_ = now_;
}

// Whoever has just been greeted could not open what was said a moment ago, and a join is said again only after a while.
void Core::send_joins(std::uint32_t index) {
    for (std::size_t i = 0; i < joins_.size(); ++i)
        if (joins_[i].at == Instant{} || now_ - joins_[i].at <= kJoinAge)
            send_frame(joins_[i].frame, static_cast<std::int32_t>(index));
}

}  // namespace motet::transport::udps
