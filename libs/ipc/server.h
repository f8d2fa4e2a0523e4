// The worker's side of all client links: taking requests, giving events and replies, tokens, back-pressure, cutting
// off. Nothing here knows a service. A client is hostile: what it does wrong costs it its own link and one log line.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "libs/base/alike_events.h"
#include "libs/base/bytes.h"
#include "libs/base/event_fields.h"
#include "libs/base/pools.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "libs/config/keys.h"
#include "libs/ipc/backlog.h"
#include "libs/ipc/cause.h"
#include "libs/ipc/event_pool.h"
#include "libs/ipc/overflow.h"
#include "libs/loop/loop.h"
#include "libs/ring/ring.h"
#include "libs/ring/segment.h"

namespace motet::ipc {

using ConnId = std::uint64_t;

// A connection as the supervisor hands it over. The server owns the descriptors from adopt() on.
struct Connection {
    ConnId id = 0;
    std::int32_t pid = 0;  // the kernel's word at connect
    std::uint32_t uid = 0, gid = 0;
    char process[16] = {};  // name of the program, ended by NUL
    int socket = -1;
    int own_segment = -1;     // writable
    int client_segment = -1;  // read-only
    bool limited = false;     // its user has shares: libs/base/pools.h
};

// What is counted of one client.
struct ClientValues {
    ConnId id = 0;
    std::int32_t pid = 0;
    const char* process = "";
    std::uint64_t requests = 0, replies = 0, events = 0, lags = 0;
    std::size_t queued = 0;
    bool lagging = false;
    bool closed = false;
};

struct SlowReader {
    std::int32_t pid = 0;
    std::uint32_t uid = 0;
    const char* process = "";
    std::size_t waiting = 0;  // bytes
};

struct Request {
    ConnId conn = 0;
    std::uint16_t type = 0;
    std::uint64_t number = 0;
    ByteView payload;                  // in memory that the client may write at any time: read each field once
    std::uint64_t position_after = 0;  // in the client's request ring
    bool limited = false;              // as in its Connection
};

struct Limits {
    unsigned requests_per_round = 16;            // per client
    Duration round = milliseconds(20);           // no further request is taken in a round that has lasted longer
    Duration limited_round = milliseconds(2);    // the same for limited clients
    // Bytes of events beyond the ring; at the bound the client is cut off. A member that hands its state to a newcomer from inside
    // a callback reads nothing meanwhile and gets all of it too: 128 MiB with Proxmox VE's file system.
    std::size_t backlog_per_client = "ipc.client_backlog_bytes"_key.by_default();
    std::size_t backlog_total = pools::kBacklog.all;  // of memory, for all clients; at the bound the one with most is cut off
    std::size_t backlog_paced = 32u << 20;       // a client that reads, but slowly, is kept below this by slowing senders
    std::size_t limited_copies = 16u << 20;      // bytes into limited clients' rings for one input, and again in each round; the rest waits
    unsigned idle_tokens_per_second = 1000;      // wake-ups without any work; beyond: not listened to for the penalty
    Duration token_penalty = milliseconds(10);
    Duration lag_watch = milliseconds(1);    // how often laggards are looked at while there are any
    Duration hold_max = milliseconds(50);    // longest pause of deliveries for the sake of a laggard
    Duration pause_max = seconds(3);         // between two events, of a client that still counts as reading; see patience()
    Duration refusal_max = seconds(2);       // of an admin's sends in one stretch, up to an eighth of the bound
    Duration throttle_max = seconds(10);     // a limited client for no longer than this, until it has caught up
    Duration slow_after = seconds(3);        // then it is among the slow_readers()

    std::size_t paced() const { return std::min(backlog_paced, backlog_per_client); }
    std::size_t bound() const { return std::min(backlog_per_client, backlog_total); }
    // The more is at stake, the longer senders wait for a client's next event. They do not wait that long from the start: the
    // laggard may hang, or be a sender that reads nothing until its send has succeeded.
    Duration patience(std::size_t backlog) const {
        return {pause_max.ns * static_cast<std::int64_t>(backlog) / static_cast<std::int64_t>(bound())};
    }
};

// The service behind the server.
class Service {
public:
    virtual ~Service() = default;
    // False: no room for what a request may cause; requests stay in the clients' rings until the next round.
    virtual bool has_room() = 0;
    // False: the request makes no sense; the client is cut off.
    virtual bool on_request(const Request& request) = 0;
    // The link is closed; its id is not used again. Called from reap() only.
    virtual void on_closed(ConnId conn) = 0;
    // A slow reader holds back the senders that have the same answer as it.
    virtual std::string_view group_of(ConnId) const { return {}; }
};

class Server {
public:
    Server(loop::Poller& poller, Service& service, Limits limits = {}, Overflow overflow = Overflow::anonymous());
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    struct Adopted {
        bool used_before = false;  // an earlier incarnation of this worker served it
    };
    // Maps and registers. On failure the descriptors are closed and the client, if possible, told why.
    Result<Adopted> adopt(const Connection& connection);

    // A successor goes through its predecessor's inputs again before anything else: from the construction until resumed()
    // events and replies that the clients have got already are dropped.
    // What the predecessor has taken from this client, however it is known.
    void taken(ConnId conn, std::uint64_t position);
    // The same, when only the low half of the connection's number is known.
    void taken_by_low(std::uint32_t conn, std::uint64_t position);
    // Deliveries up to here have reached some client: they must be repeated before any request is taken.
    std::uint64_t delivered_to_anyone() const;
    std::vector<ConnId> connections() const;
    bool knows(ConnId conn) const { return by_id_.contains(conn); }
    bool open(ConnId conn) const;   // and not about to be closed
    // Everything has been repeated: all links are looked at and every client gets a token.
    void resumed();

    // The tags under which client sockets are registered with the poller.
    static constexpr std::uint64_t kTag = std::uint64_t{1} << 63;
    static bool owns(std::uint64_t tag) { return (tag & kTag) != 0; }
    void on_ready(const loop::Ready& ready, Instant now);

    // One round: every active client in turn, at most requests_per_round each. When the service's room or the round's time is used up
    // before all had their turn, the others come first in the next round. Limited clients, however many,
    // get every other first turn. Number of requests taken.
    std::size_t serve();
    // The last round has used up its time: somebody who sleeps may be waiting.
    bool ran_long() const { return ran_long_; }
    // Makes this round's events visible and gives back consumed request space; tokens go to sleepers only. Requests are
    // given back here so that what they caused can be published first.
    void publish();
    // Closes what was cut off or hung up, and tells the service. False: there was nothing to do.
    bool reap();
    // A client that takes its events is so far behind that no more should be taken in for it: its senders may sit on other
    // nodes, which only a ring that fills up slows down. Never longer than `hold_max` at a time: one batch, then again.
    bool holds_deliveries() const { return pace_ == Pace::held; }
    bool far_behind() const { return pace_ != Pace::usual; }
    // Then on_time() is wanted every round: a millisecond of deliveries is megabytes.
    bool anyone_lags() const { return !lagging_.empty(); }
    // Of the events that are published. True also of a client that has gone.
    bool has_read_all(ConnId conn);
    void batch_delivered() {
        if (pace_ != Pace::usual) pace_ = Pace::held, held_since_ = {};
    }
    // Lagging clients and penalties; cheap when there are none. Call when deadline() has passed.
    void on_time(Instant now);
    Instant deadline() const;

    // Before sleeping: arms every active ring and looks once more. False: somebody has sent something.
    // `ignore_requests`: the service has no room, requests are left where they are.
    bool prepare_sleep(bool ignore_requests);
    // Any request waiting? Looks without arming, for a loop that spins.
    bool anything_waiting();

    // Events of one client keep their order; causes never go back. An unknown or closing connection is ignored.
    void event(ConnId conn, std::uint16_t type, const Cause& cause, std::span<const ByteView> pieces);
    // Until the next call, the events have that much in common, and backlogs share it.
    void set_alike(Alike alike);
    // 0 for an unknown or closing connection.
    std::uint64_t events_of_last_cause(ConnId conn);
    // Whether the following events are caused by a message of another node, which no sender here is to blame for.
    void set_from_other_node(bool other) { from_other_node_ = other; }
    // The answer to request `number`; the client sleeps on it or spins for it.
    void reply(ConnId conn, std::uint64_t number, std::span<const ByteView> pieces);
    // What clients keep of earlier replies is void: raises the epoch of all that got one since the last call, or may have got
    // one from a predecessor.
    void raise_epochs();
    // Sets or clears a bit of the flow-control word of all clients; clearing sends each a token.
    // An admin's client does not get kFlowCritical while limited clients have a part in it.
    void set_flow(ring::FlowBits bit, bool on);
    // Takes effect at the next reap(); the client hears nothing more.
    void cut_off(ConnId conn, ring::CutReason reason);
    void cut_off_all(ring::CutReason reason);
    // Everybody's events that are ready become visible; requests stay taken and not given back.
    void publish_events();

    void describe(const std::function<void(const ClientValues&)>& each) const;   // every client, in any order; then the last closed ones
    // An admin's client is slow, and this limited user's requests have caused some of what waits for it.
    bool overfeeds(ConnId conn) const;
    std::vector<SlowReader> slow_readers(Instant now) const;
    std::size_t clients() const { return by_id_.size(); }
    std::size_t backlog_bytes() const { return pool_.bytes(); }

private:
    struct Client;
    using Groups = std::map<std::string, bool, std::less<>>;   // whether admins are held back too

    Client* find(ConnId conn);
    void activate(Client& client);
    bool take_requests(Client& client, Instant until, std::size_t& taken);
    bool rests(Client& client);
    void violation(Client& client, const char* what);
    void cut(Client& client, ring::CutReason reason);
    void close_link(Client& client);
    void token(Client& client, char kind);
    void drain_tokens(Client& client, Instant now);
    std::span<const ByteView> common_part(std::span<const ByteView> pieces) const;
    void append_backlog(Client& client, std::uint16_t type, std::span<const ByteView> pieces, std::size_t length);
    bool make_room(Client& client, std::size_t bytes);
    bool refill(Client& client, std::size_t& limited_copies);
    void wake_caller(Client& client);
    void give_up(Client& client);
    std::size_t move_backlog(Client& client);   // returns the bytes that it has copied
    void publish_link(Client& client);
    void touch(Client& client);
    bool within_fan_out(const Client& client, const Cause& cause, std::size_t length);
    std::uint64_t flow_of(const Client& client) const;
    void publish_flow();
    void watch_laggards(Instant now);
    void enforce_backlog_shares();
    Client& first_to_go(Client& asking);

    loop::Poller& poller_;
    Service& service_;
    const Limits limits_;
    Overflow overflow_;
    EventPool pool_{overflow_};
    struct User {
        EventPool::Account account;
        std::size_t clients = 0;
    };
    std::map<std::uint32_t, User> users_;   // the limited ones
    EventPool::Account admins_;
    Alike alike_ = Alike::no;
    std::optional<EventPool::Body> body_;   // of those alike events, once a backlog has needed it
    EventPool::Account own_;                // which holds that body
    bool resuming_ = true;
    std::unordered_map<ConnId, std::unique_ptr<Client>> by_id_;
    std::array<Client*, 1024> recent_{};  // by low bits of the id: the way from an id to its client without hashing
    std::vector<Client*> slots_;          // by epoll tag
    std::vector<std::uint32_t> free_slots_;
    std::vector<Client*> active_;   // may have requests
    std::vector<Client*> touched_;  // have unpublished events or unreleased requests
    std::vector<Client*> lagging_;  // have a backlog
    enum class Pace { usual, held, one_batch } pace_ = Pace::usual;   // of deliveries, while a client is far behind: the last two in turn
    bool starving_ = false;         // somebody's ring lacks memory: no token will tell when to go on
    Instant held_since_{};          // zero until the next look at the clock
    std::vector<Client*> replied_;  // since raise_epochs()
    std::vector<Client*> closing_;
    static constexpr std::size_t kClosedMax = 256;
    std::deque<Connection> closed_;   // for who follows the clients in the statistics: a short connection falls between two looks
    std::vector<Client*> penalised_;
    std::uint64_t flow_ = 0;
    Groups held_groups_;
    Instant flow_review_{};
    std::size_t limited_ = 0;       // clients
    bool limited_first_ = false;    // in the next round
    bool limited_served_ = false;   // since kFlowCritical was last found off
    bool ran_long_ = false;
    bool from_other_node_ = false;
    const Client* serving_ = nullptr;   // whose request is with the service
    struct {
        Cause cause;
        std::size_t all_users = 0, copied = 0;
        std::map<std::uint32_t, std::size_t> of_user;
    } fan_out_;
    Instant next_watch_ = kNever;
};

inline EventFields cut_off_event(std::int64_t client_pid) { return EventFields(EventKind::client).number("client_pid", client_pid); }

}  // namespace motet::ipc
