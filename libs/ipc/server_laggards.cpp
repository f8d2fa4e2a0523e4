// What becomes of clients that read their events too slowly, and whom they may hold back.
#include <algorithm>
#include <map>

#include "libs/ipc/server_client.h"

namespace motet::ipc {
namespace {

constexpr Duration kFlowReview = milliseconds(20);  // while somebody is held back: clients join and leave groups

}  // namespace

// A laggard that takes its events, only slower than they come, holds back local senders of its group. A limited one holds
// back only its like, and not for long. An admin's also slows deliveries, which alone reaches senders on other nodes: to
// lose its connection may cost the node its life. One that takes nothing runs into its limit, but not by limited senders
// here.
void Server::watch_laggards(Instant now) {
    Groups held;
    bool far_behind = false;
    starving_ = false;
    enforce_backlog_shares();
    for (std::size_t i = 0; i < lagging_.size();) {
        Client& client = *lagging_[i];
        if (client.backlog->empty()) {
            client.lagging = false;
            client.fed_by.clear();
            client.slow_since = kNever;
            lagging_[i] = lagging_.back();
            lagging_.pop_back();
            continue;
        }
        if (client.events->starved() && !client.closing) move_backlog(client);
        starving_ |= client.events->starved();
        const std::uint64_t tail = client.peer.page()->tail.load(std::memory_order_relaxed);
        if (tail != client.lag_tail) client.lag_tail = tail, client.lag_moved = now;
        const bool slow = client.backlog->bytes() > limits_.paced() / (client.slow_since != kNever ? 8 : 4);
        client.slow_since = slow ? std::min(client.slow_since, now) : kNever;
        const bool moves = slow && now - client.lag_moved < limits_.lag_moved;
        const bool holds = client.conn.limited ? moves && now - client.slow_since < limits_.throttle_max : slow;
        const bool holds_admins = moves && !client.conn.limited;
        if (holds) held[std::string(service_.group_of(client.conn.id))] |= holds_admins;
        far_behind |= holds_admins && client.backlog->bytes() > limits_.paced() / 2;
        ++i;
    }
    if (!far_behind) {
        pace_ = Pace::usual;
    } else if (pace_ == Pace::usual || (pace_ == Pace::held && held_since_ == Instant{})) {
        pace_ = Pace::held;
        held_since_ = now;
    } else if (pace_ == Pace::held && now - held_since_ >= limits_.hold_max) {
        pace_ = Pace::one_batch;
    }
    if (held != held_groups_ || (!held.empty() && now >= flow_review_)) {
        held_groups_ = std::move(held);
        flow_review_ = now + kFlowReview;
        publish_flow();
    }
    next_watch_ = lagging_.empty() ? kNever : now + limits_.lag_watch;
}

void Server::enforce_backlog_shares() {
    if (backlog_total_ <= pools::kBacklog.user) return;
    std::map<std::uint32_t, std::size_t> of_user;
    for (Client* client : lagging_) {
        if (!client->conn.limited || client->closing) continue;
        std::size_t& held = of_user[client->conn.uid];
        if (held + client->backlog->bytes() > pools::kBacklog.user) give_up(*client);
        held += client->backlog->bytes();
    }
}

// Whoever holds most goes, not whoever asks last; and a limited user before any admin.
Server::Client& Server::first_to_go(Client& asking) {
    const auto rank = [](const Client& client) { return std::pair(client.conn.limited, client.backlog->bytes()); };
    Client* first = &asking;
    for (Client* other : lagging_)
        if (!other->closing && !other->backlog->empty() && rank(*other) > rank(*first)) first = other;
    return *first;
}

bool Server::overfeeds(ConnId conn) const {
    const std::uint32_t uid = by_id_.at(conn)->conn.uid;
    return std::ranges::any_of(lagging_, [uid](const Client* one) {
        return !one->conn.limited && one->slow_since != kNever && one->fed_by.contains(uid);
    });
}

std::vector<SlowReader> Server::slow_readers(Instant now) const {
    std::vector<SlowReader> slow;
    for (const Client* client : lagging_) {
        if (client->closing || client->slow_since == kNever || now - client->slow_since < limits_.slow_after) continue;
        slow.push_back({client->conn.pid, client->conn.uid, client->conn.process, client->backlog->bytes()});
    }
    return slow;
}

}  // namespace motet::ipc
