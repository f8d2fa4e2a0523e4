// What clients get: events (ring, then a bounded backlog), replies, flow-control bits.
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "libs/base/assert.h"
#include "libs/base/crash_point.h"
#include "libs/base/log.h"
#include "libs/ipc/server_client.h"

namespace motet::ipc {
namespace {

constexpr unsigned kSpaceTries = 4;
constexpr std::size_t kLocalShare = 4;  // behind a burst from another node, senders here may add a quarter of what is read
constexpr std::size_t kSharedFrom = 256;  // bytes; a shorter body would save less than its bookkeeping costs
constexpr Duration kThrottledWatch = milliseconds(20);  // how often a sleeping worker looks at laggards

std::size_t total(std::span<const ByteView> pieces) {
    std::size_t length = 0;
    for (const ByteView piece : pieces) length += piece.size();
    return length;
}

// With the cause in it, a client that is told the same again and again is as far behind as one that is told news.
std::size_t digest_of(const Cause& cause, ByteView bytes) {
    return std::hash<std::string_view>()(as_text(bytes)) + cause.delivery + (cause.journal << 32);
}

}  // namespace

void Server::event(ConnId conn, std::uint16_t type, const Cause& cause, std::span<const ByteView> pieces) {
    Client* client = find(conn);
    if (client == nullptr) return;
    if (resuming_) {
        // Counted from the first of its cause, whether it has this one or not.
        const bool same = client->repeating.cause == cause;
        client->repeating = {cause, same ? client->repeating.count + 1 : 1};
        if (client->repeating <= client->has && !defect("no id comparison")) return;
        client->last = client->repeating;
    } else {
        client->last = {cause, client->last.cause == cause ? client->last.count + 1 : 1};
    }
    if (client->conn.limited) {
        const std::size_t length = total(pieces), common = total(common_part(pieces));
        if (!within_fan_out(*client, cause, length - common)) return cut(*client, ring::CutReason::backlog);
        // However many such clients there are, they must not keep the worker from the others for long.
        if (common != 0 && client->backlog->empty() && (fan_out_.copied += length) > limits_.limited_copies) client->put_off = true;
    }
    ++client->events_given;
    if (client->backlog->empty() && !client->put_off) {
        if (client->events->worth_publishing()) publish_link(*client);   // long batches are taken while they grow
        const ring::Push pushed = client->events->push(type, cause.delivery, pieces);
        if (pushed == ring::Push::ok) {
            client->in_ring = client->last;
            return touch(*client);
        }
        if (pushed == ring::Push::violation) return violation(*client, "its event cursor is impossible");
    }
    append_backlog(*client, type, pieces, total(pieces));
}

void Server::set_alike(Alike alike) {
    alike_ = alike;
    if (body_) pool_.release(own_, *body_);
    body_.reset();
}

// The last pieces, if they are worth sharing.
std::span<const ByteView> Server::common_part(std::span<const ByteView> pieces) const {
    if (alike_ == Alike::no || pieces.empty()) return {};
    const std::span<const ByteView> common = pieces.subspan(alike_ == Alike::but_for_first_piece ? 1 : 0);
    return total(common) >= kSharedFrom ? common : std::span<const ByteView>();
}

std::uint64_t Server::events_of_last_cause(ConnId conn) {
    const Client* client = find(conn);
    return client == nullptr ? 0 : client->last.count;
}

bool Server::has_read_all(ConnId conn) {
    Client* client = find(conn);
    return client == nullptr || (client->backlog->empty() && client->events->consumer_caught_up());
}

bool Server::within_fan_out(const Client& client, const Cause& cause, std::size_t length) {
    if (!(fan_out_.cause == cause)) fan_out_ = {cause, 0, 0, {}};
    std::size_t& of_user = fan_out_.of_user[client.conn.uid];
    const std::size_t cost = length + pools::kEventCost;
    if (of_user + cost <= pools::kFanOutAssured || pools::kFanOut.has_room({of_user, fan_out_.all_users}, cost)) {
        of_user += cost;
        fan_out_.all_users += cost;
        return true;
    }
    MOTET_EVENT(warning, cut_off_event(client.conn.pid),
              "connection %llu of process %d is cut off: one message or change causes more events for user %u than that user's share allows",
              static_cast<unsigned long long>(client.conn.id), client.conn.pid, client.conn.uid);
    return false;
}

void Server::append_backlog(Client& client, std::uint16_t type, std::span<const ByteView> pieces, std::size_t length) {
    const auto id = static_cast<unsigned long long>(client.conn.id);
    const std::span<const ByteView> common = common_part(pieces);
    const std::size_t common_length = total(common), own_length = length - common_length;
    MOTET_ASSERT(!body_ || body_->length == common_length, "alike events have %u and %zu bytes", body_->length, common_length);
    std::optional<std::size_t> digest;
    if (alike_ == Alike::perhaps && common_length != 0) {
        digest = digest_of(client.last.cause, common.front());
        body_ = pool_.find(own_, *digest, common.front());
    }
    const std::size_t before = client.backlog->bytes();
    const bool again = body_ && client.backlog->ends_with(*body_);
    const std::size_t bytes = before + Backlog::cost_of(again ? own_length : length);
    if (length > client.events->record_max()) {
        MOTET_EVENT(error, cut_off_event(client.conn.pid),
                  "connection %llu of process %d is cut off: an event of %zu bytes, more than its ring can carry (%u)", id,
                  client.conn.pid, length, client.events->record_max());
        return cut(client, ring::CutReason::reset);
    }
    if (bytes > limits_.backlog_per_client) return give_up(client);
    if (common_length != 0 && !body_) {
        if (!make_room(client, EventPool::cost_of(common_length))) return;
        body_ = pool_.store(own_, common, common_length);  // if that fails, the client gets a copy
        if (body_ && digest) pool_.label(*body_, *digest);
    }
    if (!make_room(client, body_ ? Backlog::cost_beside_body(own_length) : Backlog::cost_of(length))) return;
    // Nobody is to blame for the later parts of one message.
    if (!client.warned && client.last.count == 1 && bytes > limits_.paced() / 4) {
        client.warned = true;
        MOTET_LOG(notice,
                  "connection %llu of process %d reads its events slowly: %zu bytes are waiting; it is cut off at %zu",
                  id, client.conn.pid, bytes, limits_.backlog_per_client);
    }
    // What waits counts at once; so everything before it must have been published.
    if (client.backlog->empty()) publish_link(client);
    const std::span<const ByteView> own = body_ ? pieces.first(pieces.size() - common.size()) : pieces;
    if (!client.backlog->append(type, client.last, own, total(own), body_)) return give_up(client);
    if (!from_other_node_) client.local_excess += client.backlog->bytes() - before;
    if (serving_ != nullptr && serving_->conn.limited) client.fed_by.insert(serving_->conn.uid);
    if (!client.lagging) {
        client.lagging = true;
        ++client.lags;
        lagging_.push_back(&client);
        if (next_watch_ == kNever) next_watch_ = {};
    }
    starving_ |= client.events->starved();
    if (!client.space_wanted) touch(client);  // publish() arranges for a token when there is room
}

// False: the client itself had to go.
bool Server::make_room(Client& client, std::size_t bytes) {
    while (!client.closing && pool_.bytes() + bytes > limits_.backlog_total) give_up(first_to_go(client));
    return !client.closing;
}

void Server::give_up(Client& client) {
    MOTET_EVENT(warning, cut_off_event(client.conn.pid),
              "connection %llu of process %d is cut off: %s; %zu bytes are waiting (limit %zu), "
              "%zu for all clients (limit %zu)",
              static_cast<unsigned long long>(client.conn.id), client.conn.pid,
              client.reads ? "its events come faster than it reads them" : "it does not read its events", client.backlog->bytes(),
              limits_.backlog_per_client, pool_.bytes(), limits_.backlog_total);
    cut(client, ring::CutReason::backlog);  // first: a successor must not take the rest for all
    client.backlog->clear();  // its memory is wanted at once
}

std::size_t Server::move_backlog(Client& client) {
    client.space_wanted = client.put_off = false;
    std::size_t copied = 0;
    const std::size_t before = client.backlog->bytes();
    while (!client.backlog->empty()) {
        const Backlog::Item item = client.backlog->front();
        const ring::Push pushed = client.events->push(item.type, item.key.cause.delivery, item.pieces());
        if (pushed == ring::Push::violation) violation(client, "its event cursor is impossible");
        if (pushed != ring::Push::ok) break;
        client.in_ring = item.key;
        copied += item.length;
        client.backlog->pop();
        if (client.events->worth_publishing()) publish_link(client);
    }
    const std::size_t moved = before - client.backlog->bytes();
    client.local_excess = std::min(client.local_excess - std::min(client.local_excess, moved / kLocalShare), client.backlog->bytes());
    touch(client);
    return copied;
}

// The commit slot first: a successor finds what everything up to the published head stands for. Then the end of the backlog:
// what has been moved from there is in the ring for good.
void Server::publish_link(Client& client) {
    if (client.events->head() == client.events->published()) return;
    client.events->commit({client.in_ring.cause.delivery, client.in_ring.cause.journal, client.in_ring.count});
    const bool sleeps = client.events->publish();
    client.backlog->settle();
    if (!sleeps) return;
    token(client, 'w');
    client.events->served();
}

void Server::publish_events() {
    for (Client* client : touched_)
        if (!client->closing) publish_link(*client);
}

// Whoever has had a turn and is not done goes behind those that have had none.
void Server::publish() {
    std::size_t waiting = 0, limited_copies = 0;
    const std::size_t count = touched_.size();
    for (std::size_t i = 0; i < count; ++i) {
        Client& client = *touched_[i];
        if (!client.closing) {
            publish_link(client);
            if (client.requests->release()) {
                token(client, 's');
                client.requests->space_served();
            }
            if (client.conn.limited && limited_copies >= limits_.limited_copies && !client.backlog->empty() && !client.space_wanted) {
                touched_[waiting++] = &client;
                continue;
            }
        }
        client.touched = !refill(client, limited_copies);
        if (client.touched) touched_.push_back(&client);
    }
    touched_.erase(touched_.begin() + static_cast<std::ptrdiff_t>(waiting), touched_.begin() + static_cast<std::ptrdiff_t>(count));
}

// Until the backlog is empty or a token will tell of room. False: the client reads while we write, and the next round carries on.
bool Server::refill(Client& client, std::size_t& limited_copies) {
    for (unsigned tries = 0; !client.backlog->empty() && !client.space_wanted && !client.closing; ++tries) {
        if (tries == kSpaceTries) return false;
        client.space_wanted = !client.put_off && client.events->want_space();
        if (client.space_wanted) break;
        const std::size_t copied = move_backlog(client);
        if (client.conn.limited) limited_copies += copied;
        publish_link(client);
    }
    return true;
}

void Server::reply(ConnId conn, std::uint64_t number, std::span<const ByteView> pieces) {
    Client* client = find(conn);
    if (client == nullptr) return;
    // It has it, whoever gave it; or a hostile client counts backwards.
    if (client->own.page()->reply_seq.load(std::memory_order_relaxed) >= number) return;
    ++client->replies;
    if (!client->replied) {
        client->replied = true;
        replied_.push_back(client);
    }
    // What a request has caused for its own client can be taken when the answer is there.
    if (client->touched && !client->closing) publish_link(*client);
    const std::size_t length = total(pieces);
    if (length > client->own.mailbox_capacity()) {
        MOTET_EVENT(error, cut_off_event(client->conn.pid), "connection %llu of process %d is cut off: a reply of %zu bytes, its mailbox has %zu",
                  static_cast<unsigned long long>(conn), client->conn.pid, length, client->own.mailbox_capacity());
        return cut(*client, ring::CutReason::reset);
    }
    std::uint8_t* to = client->own.mailbox();
    if (length > client->mailbox_backed) {   // the reply before this one has been read: there is nothing to keep
        const std::size_t wanted = (length + 15) / 16 * 16;
        if (!ring::obtain(to, wanted)) {
            MOTET_EVENT(error, cut_off_event(client->conn.pid), "connection %llu of process %d is cut off: there is no memory for a reply of %zu bytes",
                      static_cast<unsigned long long>(conn), client->conn.pid, length);
            return cut(*client, ring::CutReason::reset);
        }
        client->mailbox_backed = wanted;
    }
    for (const ByteView piece : pieces) {
        if (!piece.empty()) std::memcpy(to, piece.data(), piece.size());
        to += piece.size();
    }
    ring::SegmentPage* page = client->own.page();
    page->reply_len.store(static_cast<std::uint32_t>(length), std::memory_order_relaxed);
    crash_point("reply: before it counts");
    page->reply_seq.store(number, std::memory_order_release);
    crash_point("reply: before its caller is woken");
    wake_caller(*client);
}

void Server::wake_caller(Client& client) {
    ring::SegmentPage* page = client.own.page();
    const auto low = static_cast<std::uint32_t>(page->reply_seq.load(std::memory_order_relaxed));
    page->reply_futex.store(low, std::memory_order_release);
    std::atomic_thread_fence(std::memory_order_seq_cst);  // the answer must be visible before we decide that nobody sleeps
    if (low != 0 && client.peer.page()->reply_wait.load(std::memory_order_relaxed) == low)
        syscall(SYS_futex, &page->reply_futex, FUTEX_WAKE, 1, nullptr, nullptr, 0);
}

void Server::raise_epochs() {
    for (Client* client : replied_) {
        client->replied = false;
        client->own.page()->epoch.fetch_add(1, std::memory_order_acq_rel);
    }
    replied_.clear();
}

void Server::set_flow(ring::FlowBits bit, bool on) {
    const std::uint64_t flow = on ? flow_ | bit : flow_ & ~static_cast<std::uint64_t>(bit);
    if (bit == ring::kFlowCritical && !on) limited_served_ = false;
    if (flow == flow_) return;
    flow_ = flow;
    publish_flow();
}

std::uint64_t Server::flow_of(const Client& client) const {
    std::uint64_t flow = flow_;
    if (limited_served_ && !client.conn.limited) flow &= ~static_cast<std::uint64_t>(ring::kFlowCritical);
    if (held_groups_.empty()) return flow;
    const auto held = held_groups_.find(service_.group_of(client.conn.id));
    if (held == held_groups_.end() || (!held->second && !client.conn.limited)) return flow;
    flow |= ring::kFlowLagging;
    return client.slow_since != kNever ? flow | ring::kFlowOwnLag : flow;
}

void Server::publish_flow() {
    for (auto& [id, client] : by_id_)
        if (!client->closing) client->own.page()->flow_control.store(flow_of(*client), std::memory_order_release);
}

void Server::on_time(Instant now) {
    if (now >= next_watch_) watch_laggards(now);
    for (std::size_t i = 0; i < penalised_.size();) {
        Client& client = *penalised_[i];
        if (now < client.penalty_until) {
            ++i;
            continue;
        }
        client.penalised = false;
        if (!client.closing && !client.hung_up) {
            (void)poller_.modify(client.conn.socket, kTag | client.slot, {});
            activate(client);
        }
        penalised_[i] = penalised_.back();
        penalised_.pop_back();
    }
}

Instant Server::deadline() const {
    Instant first = (!held_groups_.empty() || starving_) && next_watch_ != kNever ? next_watch_ + kThrottledWatch : kNever;
    for (const Client* client : penalised_) first = std::min(first, client->penalty_until);
    return first;
}

}  // namespace motet::ipc
