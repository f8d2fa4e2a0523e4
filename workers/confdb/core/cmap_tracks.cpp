// Who is told of which change, and in which order: those on the key before those on prefixes.
#include <algorithm>
#include <array>
#include <utility>

#include "workers/confdb/core/cmap.h"

namespace motet::confdb {

namespace client = wire::cmap_client;

namespace {

constexpr std::uint32_t kDelete = 1, kModify = 2, kAdd = 4, kPrefix = 8, kKnown = 15;   // CMAP_TRACK_*
constexpr std::uint8_t kNul = 0;
// Of one notice. A ring carries records of 1 MiB less a header; a value of the 1.x API is 4 KiB shorter than that.
constexpr std::size_t kNoticeMax = (1u << 20) - 2048;

struct Shown {
    std::uint32_t type = 0, length = 0;
    std::array<ByteView, 2> pieces;
};
Shown show(const Value* value) {
    Shown shown;
    if (value == nullptr) return shown;
    const std::size_t length = shown_length(*value);
    const std::size_t nul = value->type == Type::text ? 1 : 0;
    shown.type = static_cast<std::uint32_t>(value->type);
    shown.length = static_cast<std::uint32_t>(length);
    shown.pieces = {as_bytes(std::string_view(value->bytes).substr(0, length - nul)), ByteView(&kNul, nul)};
    return shown;
}

// Those on a prefix of `key`, the longest first.
template <class TrackMap, class Tell>
void each_prefix(const TrackMap& prefixes, std::string_view key, Tell tell) {
    for (auto at = prefixes.upper_bound(key); at != prefixes.begin();) {
        const auto& [prefix, tracks] = *--at;
        const auto common = static_cast<std::size_t>(std::mismatch(key.begin(), key.end(), prefix.begin(), prefix.end()).first - key.begin());
        if (common < prefix.size()) {
            key = key.substr(0, common);
        } else {
            for (const auto& track : tracks) tell(track);
            if (common == 0) return;
            key = key.substr(0, common - 1);
        }
        at = prefixes.upper_bound(key);
    }
}

}  // namespace

Code Cmap::on_track(ConnId id, Connection& conn, ByteView payload) {
    client::TrackRequest head;
    if (!take(payload, head)) {
        malformed_ = true;
        return Code::ok;
    }
    std::string key(payload.begin(), payload.end());
    if ((head.events & ~kKnown) != 0) return Code::invalid_param;
    if (key.size() > client::kKeyMax) return Code::name_too_long;
    if (conn.tracks.contains(head.track)) return Code::exist;
    if (conn.statistics) {
        // Statistics that come and go can be followed by prefix, and only both together.
        constexpr std::uint32_t kBoth = kAdd | kDelete;
        if ((head.events & kPrefix) != 0 && (head.events & kBoth) != kBoth) return Code::not_supported;
    }
    return insert(id, conn, {id, head.track, head.events, std::move(key)}) ? Code::ok : Code::no_resources;
}

std::size_t Cmap::tracks(ConnId id) const {
    const auto conn = connections_.find(id);
    return conn == connections_.end() ? 0 : conn->second.tracks.size();
}

std::size_t Cmap::statistics_prefixes(ConnId id) const {
    const auto conn = connections_.find(id);
    if (conn == connections_.end() || !conn->second.statistics) return 0;
    return static_cast<std::size_t>(std::ranges::count_if(conn->second.tracks, [](const auto& one) { return (one.second->events & kPrefix) != 0; }));
}

bool Cmap::asks_for_statistics_prefix(ConnId id, ByteView track_request) const {
    const auto conn = connections_.find(id);
    client::TrackRequest head;
    return conn != connections_.end() && conn->second.statistics && take(track_request, head) && (head.events & kPrefix) != 0;
}

Cmap::TrackMap& Cmap::tracks_of(const Connection& conn, const Track& track) {
    if ((track.events & kPrefix) != 0) return conn.statistics ? prefixes_statistics_ : prefixes_;
    return conn.statistics ? exact_statistics_ : exact_;
}

bool Cmap::insert(ConnId id, Connection& conn, Track track) {
    if (conn.tracks.size() >= kTracksPerConnection || tracks_ >= kTracksMax) return false;
    track.conn = id;
    Tracks& list = tracks_of(conn, track)[track.key];
    const std::uint64_t number = track.id;
    // Where Corosync tells it: newest first on a key and on everything, oldest first on a prefix.
    const bool oldest_first = (track.events & kPrefix) != 0 && !track.key.empty();
    conn.tracks.emplace(number, list.insert(oldest_first ? list.end() : list.begin(), std::move(track)));
    ++tracks_;
    statistics_tracks_ += conn.statistics;
    return true;
}

Code Cmap::on_untrack(Connection& conn, ByteView payload) {
    std::uint64_t number = 0;
    if (!take(payload, number) || !payload.empty()) {
        malformed_ = true;
        return Code::ok;
    }
    const auto found = conn.tracks.find(number);
    if (found == conn.tracks.end()) return Code::bad_handle;
    remove(conn, found->second);
    conn.tracks.erase(found);
    return Code::ok;
}

void Cmap::remove(const Connection& conn, Tracks::iterator track) {
    --tracks_;
    statistics_tracks_ -= conn.statistics;
    TrackMap& all = tracks_of(conn, *track);
    const auto list = all.find(track->key);
    list->second.erase(track);
    if (list->second.empty()) all.erase(list);
}

void Cmap::on_key(const KeyChange& change) {
    if (change.flat.empty()) return;
    out_.changed();
    // Made again by a 1.x client with the value it had: nothing has changed for us.
    if (change.before != nullptr && change.after != nullptr && *change.before == *change.after) return;
    const std::uint32_t event = change.after == nullptr ? kDelete : change.before == nullptr ? kAdd : kModify;
    const AlikeEvents alike(out_, Alike::but_for_first_piece);
    if (const auto exact = exact_.find(change.flat); exact != exact_.end()) {
        for (const Track& track : exact->second)
            if ((track.events & event) != 0) tell(track, event, change.flat, change.after, change.before);
    }
    each_prefix(prefixes_, change.flat, [&](const Track& track) {
        if ((track.events & event) != 0) tell(track, event, change.flat, change.after, change.before);
    });
}

void Cmap::tell(const Track& track, std::uint32_t event, std::string_view key, const Value* now, const Value* before) {
    const Shown fresh = show(now);
    Shown old = show(before);
    // Two long values of the 1.x API are more than one notice can carry: the client is told the new one.
    if (std::size_t{fresh.length} + old.length > kNoticeMax) old = {};
    client::ChangeEvent head;
    head.track = track.id;
    head.event = event;
    head.key_length = static_cast<std::uint32_t>(key.size());
    head.new_type = fresh.type, head.new_length = fresh.length;
    head.old_type = old.type, head.old_length = old.length;
    const std::array<ByteView, 6> pieces{bytes_of(head), as_bytes(key), fresh.pieces[0], fresh.pieces[1], old.pieces[0], old.pieces[1]};
    out_.event(track.conn, static_cast<std::uint16_t>(client::Event::change), pieces);
}

// Statistics have no past: old and new are what is there now, as with Corosync.
void Cmap::tell_statistics(std::string_view key, const Value& value, std::uint32_t event) {
    if (event == kModify) {
        const auto exact = exact_statistics_.find(key);
        if (exact == exact_statistics_.end()) return;
        for (const Track& track : exact->second)
            if ((track.events & event) != 0) tell(track, event, key, &value, &value);
        return;
    }
    each_prefix(prefixes_statistics_, key, [&](const Track& track) {
        if ((track.events & event) != 0) tell(track, event, key, &value, &value);
    });
}

void Cmap::poll_statistics(const ValueMap& now) {
    if (statistics_tracks_ == 0) return polled_.reset();
    if (!polled_) polled_ = now;
    auto old = polled_->cbegin();
    for (auto fresh = now.cbegin(); fresh != now.cend() || old != polled_->cend();) {
        if (old == polled_->cend() || (fresh != now.cend() && fresh->first < old->first)) {
            tell_statistics(fresh->first, fresh->second, kAdd);
            ++fresh;
        } else if (fresh == now.cend() || old->first < fresh->first) {
            tell_statistics(old->first, old->second, kDelete);
            ++old;
        } else {
            if (!(fresh->second == old->second)) tell_statistics(fresh->first, fresh->second, kModify);
            ++fresh, ++old;
        }
    }
    polled_ = now;
}

// Each connection finds its tracks again.
bool Cmap::on_loaded() {
    for (TrackMap* all : {&exact_, &exact_statistics_, &prefixes_, &prefixes_statistics_})
        for (auto& [key, list] : *all)
            for (auto track = list.begin(); track != list.end(); ++track) {
                const auto found = connections_.find(track->conn);
                if (found == connections_.end()) return false;
                Connection& conn = found->second;
                if (track->key != key || &tracks_of(conn, *track) != all || !conn.tracks.emplace(track->id, track).second ||
                    conn.tracks.size() > kTracksPerConnection)
                    return false;
                ++tracks_;
                statistics_tracks_ += conn.statistics;
            }
    return tracks_ <= kTracksMax;
}

}  // namespace motet::confdb
