// What becomes of clients that read their events too slowly, and whom they may hold back.
#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "libs/ipc/server_client.h"

namespace motet::ipc {
namespace {

constexpr Duration kFlowReview = milliseconds(20);  // while somebody is held back: clients join and leave groups

constexpr std::size_t three_quarters(std::size_t bound) { return bound / 4 * 3; }

}  // namespace

// A laggard that takes its events, only slower than they come, holds back local senders of its group; admins only if they
// are the cause, or they would wait for minutes behind a burst from another node. A limited one holds back only its like,
// and not for long. Near a bound of the backlogs an admin's also slows the deliveries of all groups, which alone reaches
// senders on other nodes: to lose its connection may cost the node its life. One that takes nothing runs into its limit,
// but not by limited senders here.
void Server::watch_laggards(Instant now) {
    Groups held;
    std::size_t of_slowest_reader = 0;  // bytes of backlog; that reader is an admin's
    bool an_admin_reads = false;        // in a crowd, many short backlogs can fill the pool
    starving_ = false;
    enforce_backlog_shares();
    for (std::size_t i = 0; i < lagging_.size();) {
        Client& client = *lagging_[i];
        if (client.backlog->empty()) {
            client.lagging = client.stands_still = false;
            client.fed_by.clear();
            client.slow_since = client.overrun_since = client.lag_seen = kNever;
            lagging_[i] = lagging_.back();
            lagging_.pop_back();
            continue;
        }
        if (client.events->starved() && !client.closing) move_backlog(client);
        starving_ |= client.events->starved();
        if (const std::uint64_t progress = client.progress(); std::exchange(client.lag_progress, progress) != progress)
            client.lag_moved = now;
        client.reads = now - client.lag_moved < limits_.patience(client.backlog->bytes());
        client.lag_seen = std::min(client.lag_seen, now);
        client.stands_still = now - std::max(client.lag_moved, client.lag_seen) > limits_.pause_max;
        const bool slow = client.backlog->bytes() > limits_.paced() / (client.slow_since != kNever ? 8 : 4);
        client.slow_since = slow ? std::min(client.slow_since, now) : kNever;
        const bool moves = slow && client.reads;
        const bool holds = client.conn.limited ? moves && now - client.slow_since < limits_.throttle_max : slow;
        const bool is_reading_admin = moves && !client.conn.limited;
        // Senders give up after some seconds of refusals, so a very slow reader gets more while the backlogs are small.
        // The rest of the room is kept for a burst from another node, which cannot be refused.
        if (now - client.overrun_since > limits_.refusal_max && pool_.bytes() < limits_.bound() / 8)
            client.local_excess = 0;
        const bool overrun = client.local_excess > limits_.paced() / (client.overrun_since != kNever ? 8 : 4);
        client.overrun_since = overrun ? std::min(client.overrun_since, now) : kNever;
        const bool holds_admins = is_reading_admin && (overrun || far_behind());
        if (holds) held[std::string(service_.group_of(client.conn.id))] |= holds_admins;
        an_admin_reads |= client.reads && !client.conn.limited;
        if (is_reading_admin) of_slowest_reader = std::max(of_slowest_reader, client.backlog->bytes());
        ++i;
    }
    const bool near_bound = of_slowest_reader > three_quarters(limits_.backlog_per_client) ||
                            (an_admin_reads && admins_.bytes > three_quarters(limits_.backlog_total));
    if (!near_bound) {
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

// Those that are most to blame go first, as the others may share their events.
void Server::enforce_backlog_shares() {
    if (pool_.bytes() <= pools::kBacklog.user) return;
    const auto beyond_share = [this](const Client* client) {
        return client->conn.limited && !client->closing && !client->backlog->empty() &&
               users_.at(client->conn.uid).account.bytes > pools::kBacklog.user;
    };
    std::vector<Client*> suspects;
    std::ranges::copy_if(lagging_, std::back_inserter(suspects), beyond_share);
    std::ranges::sort(suspects, std::greater(), [this](const Client* client) { return client->blame(limits_); });
    for (Client* client : suspects)
        if (beyond_share(client)) give_up(*client);
}

// Whoever is most to blame goes, not whoever asks last; and a limited user before any admin.
Server::Client& Server::first_to_go(Client& asking) {
    const auto rank = [this](const Client& client) { return std::pair(client.conn.limited, client.blame(limits_)); };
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
