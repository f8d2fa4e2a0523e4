// One replica, without I/O or clock. The protocol is Raft (Ongaro and Ousterhout, 2014) over a process group;
// docs/internals/rsm.md says where it differs. Safety rests on majorities alone: messages may be lost, and views may come
// late or differ. The group's views make failover quick, and since all hear every acknowledgement, each replica finds out
// by itself what is committed.
//
// founding.cpp begins a state, election.cpp chooses leaders and voters, replication.cpp copies and applies the log,
// requests.cpp looks after this replica's own commands, reads.cpp after its barriers, snapshots.cpp bounds the log and
// hands the state to newcomers, and seats.cpp tells what a replica waits for.
#pragma once
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>

#include "libs/base/time.h"
#include "libs/rsm/core/log.h"
#include "libs/rsm/core/proposals.h"

namespace motet::rsm {

enum class Outcome : std::uint8_t { applied, rejected, unknown };
enum class State : std::uint8_t { syncing, primary, minority };

struct Status {
    State state = State::minority;
    NodeId leader = 0;
    Term token = 0;
    Config config;  // as applied
    bool operator==(const Status&) const = default;
};

// A node that votes or is to vote.
struct Seat {
    enum class State : std::uint8_t { heard, silent, lost, awaited };
    NodeId node = 0;
    State state = State::awaited;
    bool operator==(const Seat&) const = default;
};

struct Member {
    NodeId node = 0;
    std::uint32_t pid = 0;
    auto operator<=>(const Member&) const = default;
};

// The group, the disk and the application. Where a call returns false, the replica stops.
class Host {
public:
    virtual ~Host() = default;
    virtual void send(Bytes message) = 0;  // to all members, this one too
    virtual bool quorate() = 0;            // this node is; false does not stop the replica

    virtual void write(const Promise& promise) = 0;
    virtual void write(Index index, const Entry& entry) = 0;  // as Log::put()
    virtual bool sync() = 0;                                  // makes what was written durable
    // Replaces the log on disk by the promise and what `log` has behind the stored snapshot.
    virtual bool rewrite(const Promise& promise, const Log& log, Index snapshot) = 0;

    virtual bool save(const Checkpoint& checkpoint) = 0;  // the application's state becomes the stored snapshot
    virtual std::uint64_t snapshot_size() const = 0;
    // False, at which the replica does not stop: this is the last piece, and the snapshot has failed its check.
    virtual bool read_snapshot(std::uint64_t offset, Bytes& piece) = 0;
    virtual void drop_snapshot() = 0;  // only of a replica without a directory
    virtual bool receive(std::uint64_t offset, ByteView piece) = 0;
    virtual std::optional<Checkpoint> check_received() = 0;  // nothing if it is damaged
    virtual bool restore_received() = 0;                     // it becomes the stored snapshot and the application's state
    virtual bool remove_word(const char* file) = 0;  // Settings::recover or found is done, and holds for no later start
    virtual bool restore() = 0;                      // the stored snapshot becomes the application's state

    virtual Bytes apply(Index index, ByteView command) = 0;
    virtual std::uint32_t checksum() = 0;
    // Empty if the application fails. A checksum will not do: all states that end with their own CRC have the same one.
    virtual Bytes digest() = 0;
    virtual void done(std::uint64_t request, Outcome outcome, ByteView result) = 0;
    virtual void tell(const Status& status) = 0;  // when that or Replica::obstacle() has changed
};

inline constexpr std::size_t kDefaultLogBytes = std::size_t{64} << 20;

struct Settings {
    std::string group = {};     // as a word of a command line
    std::vector<NodeId> nodes;  // ascending
    bool durable = false;
    bool damaged = false;  // its directory had a state that could not be read
    bool recover = false;  // the administrator's word: this replica's state is to be the group's
    bool found = false;    // likewise the application's data, if there is no state yet
    std::uint32_t version = 0;
    Duration timeout = seconds(2), request_timeout = seconds(30);
    std::size_t log_bytes = kDefaultLogBytes;
    std::uint64_t random = 0;
    Term least_term = 0;  // from the clock, so that tokens go on rising when all replicas have lost their memory
};

// What was on the disk. The application has restored the snapshot.
struct Stored {
    Promise promise;
    Checkpoint snapshot;
    Log log;
};

class Replica {
public:
    static constexpr std::uint64_t kBeatsPerTimeout = 8;
    static constexpr std::size_t kPendingMax = std::size_t{4} << 20;  // bytes of own requests; further ones are refused

    Replica(Settings settings, Stored stored, Host& host);

    // Inputs only change memory. flush() writes, sends and applies what follows from them, so a burst costs one sync().
    void on_view(Member self, std::span<const Member> members);  // no members: the connection is lost
    void on_message(Member from, ByteView bytes);
    void on_join(std::string refusal) { refusal_ = std::move(refusal); }  // why it has failed; empty if it has not
    std::optional<std::uint64_t> submit(Kind kind, ByteView data);        // nothing: not now
    void flush(Instant now);
    void close();

    Instant deadline() const;                                // of the next flush()
    const std::string& failure() const { return failure_; }  // empty unless it has stopped for good
    bool empty() const { return log_.last() == 0; }
    bool receives_snapshot() const { return transfer_.has_value(); }
    std::vector<Seat> seats() const;
    // What keeps it from taking part or from having its vote, or else needs an administrator; empty if nothing does.
    std::string obstacle() const;

private:
    struct Peer {
        Identity identity = 0;
        Term term = 0;
        Report report;
        std::uint64_t heard = 0;  // at which of our beats
        bool foreign = false;     // it has another state, and nothing else is known of it
        // Of its snapshots that have failed their check here: how many, and the index of the last.
        unsigned bad_snapshots = 0;
        Index bad_snapshot = 0;
    };
    struct Request {
        std::uint64_t number = 0;
        Entry entry;
        Instant given_up = kNever;
        bool sent = false;  // in this session
    };
    struct Read {
        std::uint64_t number = 0;
        Instant given_up = kNever;
    };
    struct Probing {
        std::uint64_t id = 0, beat = 0;
        std::uint64_t covers = 0;  // the reads up to this number
        Index last = 0;            // as the leader has answered
        std::set<Identity> echoes;
    };
    struct Transfer {
        FetchSnapshot next;
        std::uint64_t asked = 0, answered = 0;  // beats
        Instant asked_at = {};
        std::optional<Instant> ask_at = {};  // the last piece asked for has come; kNever until flush() has seen that
    };
    struct Repair {
        NodeId donor = 0;            // of the last snapshot that has failed its check
        unsigned failures = 0;       // in a row
        std::uint64_t retry_at = 0;  // beat
    };
    using Test = std::function<bool(const Peer&)>;

    // replica.cpp
    void send(Body body);
    void fail(std::string why);
    bool is_foreign(Member from, const Message& message);
    void on(Member from, const Message& message, const Report& report);
    Report report() const;
    void send_report(Instant now);
    bool alive(const Peer& peer) const { return beats_ - peer.heard < kBeatsPerTimeout; }
    const Peer* find(NodeId node, const Test& test) const;
    bool runs_on(NodeId node) const {
        return find(node, [](const Peer&) { return true; }) != nullptr;
    }
    bool majority(const Config& config, const Test& test) const;
    void tell_status();

    // founding.cpp
    void on(Member from, const Message& message, const Found& found);
    bool is_named() const;
    bool has_listened() const { return beats_ >= listens_since_ + kBeatsPerTimeout; }
    std::string why_a_state_may_exist() const;
    std::string why_no_founding() const;  // empty if this replica may found a state
    std::string why_data_do_not_agree(const std::string& how_to_name) const;
    void prepare_founding();
    bool accepts_founder(const Report& candidate) const;
    void found(const Config& config);

    // election.cpp
    void enter(Term term);
    void follow(Member leader);
    void lose_leader();
    void consider_vote(Identity candidate, const Report& report);
    std::optional<Config> new_voters(const Test& test) const;
    std::optional<Config> new_partner(const Test& test) const;
    void recover();
    bool should_stand() const;
    void elect();
    void lead(const Config& config);
    std::optional<Config> next_config() const;

    // replication.cpp
    void append(Index index, Entry entry);
    void on(Member from, const Message& message, const Append& append);
    void on(Member from, const Message& message, const AppendHeard& append);
    void on(Member from, const Message& message, const Fetch& fetch);
    bool fetch_entry(Index index);
    Index send_entries(Index previous, bool asked_for);
    void catch_up();
    void commit();
    void apply();
    void compare_checksums();

    // requests.cpp
    void enqueue(Kind kind, ByteView data);
    void on(Member from, const Message& message, const Propose& propose);
    void accept(const Propose& propose);
    void propose();
    void finish(Outcome outcome, ByteView result = {});
    void give_up_sent();
    void begin_session();
    void expire(Instant now);

    // reads.cpp
    void on(Member from, const Message& message, const Probe& probe);
    void on(Member from, const Message& message, const Echo& echo);
    void probe();
    void finish_confirmed_reads();
    void finish_reads(std::uint64_t through, Outcome outcome);

    // snapshots.cpp
    bool save() { return save(settings_.version); }
    bool save(std::uint32_t layout);
    // A save copies the log behind it, and the disk may have no room for that.
    bool is_replaying() const { return applied_ < std::min(commit_, stored_last_); }
    void compact();
    void fetch_snapshot(Index at_least);
    void on(Member from, const Message& message, const FetchSnapshot& fetch);
    void on(Member from, const Message& message, const Piece& piece);
    void install(const Checkpoint& checkpoint, std::uint32_t donor_version);

    // seats.cpp
    static constexpr const char* kHowToRecover = "; rsm_overview(3) says how to recover";
    static std::string in_words(const std::vector<NodeId>& nodes);  // "node 2", "nodes 2, 3"
    const std::vector<NodeId>& wanted() const { return nodes_.empty() ? settings_.nodes : nodes_; }
    std::optional<NodeId> node_where(const Test& test) const;
    std::string why_no_majority() const;

    const Settings settings_;
    Host& host_;
    std::string failure_, refusal_;
    std::optional<Status> told_;
    std::string told_obstacle_;
    std::uint64_t heeded_origin_ = 0;  // of the state that it is about to take

    Promise promise_;
    Log log_;
    bool unsynced_ = false, recovering_ = settings_.recover;
    // log_.base() <= applied_ <= commit_ <= match_ <= log_.last()
    Index applied_ = 0, commit_ = 0, match_ = 0;
    std::vector<NodeId> nodes_;  // that are to vote, as applied
    Index checked_ = 0;
    std::uint32_t checksum_ = 0;

    // Time is counted in this replica's own heartbeats as they come back. While the ring stands still nobody seems silent.
    Member self_;
    std::map<Member, Peer> peers_;  // the view, this replica too; identity 0 until one is heard
    std::uint64_t beats_ = kBeatsPerTimeout, beat_sent_ = kBeatsPerTimeout;
    Instant now_{}, beat_sent_at_{}, in_touch_at_{};  // the last: when the latest beat that came back was sent
    std::optional<std::pair<Term, Report>> reported_;

    std::uint64_t listens_since_ = kBeatsPerTimeout;  // beat; for a state that exists already
    bool quorate_ = false;
    std::set<Member> visitors_;  // who have sent Found; they are not in peers_
    Bytes digest_;               // as in Offer

    Role role_ = Role::follower;
    std::optional<Member> leader_;
    std::uint64_t since_ = kBeatsPerTimeout;           // beat at which it began to stand or to be without a leader
    Index leader_last_ = 0;                            // what the leader has sent
    std::optional<std::uint64_t> fetched_;             // beat of a Fetch that is not answered yet
    std::map<std::uint64_t, std::uint64_t> sessions_;  // of a leader: the next request of each

    Proposals heard_;  // in this term

    // Requests are numbered for the application. Entries have numbers of their own, which have no gaps for the reads.
    std::deque<Request> pending_;
    std::deque<Read> reads_;
    std::optional<Probing> probing_;
    std::uint64_t entries_ = 0, probes_ = 0, confirmed_ = 0;  // the last: reads up to this number may be done
    std::size_t pending_bytes_ = 0, proposed_ = 0;            // the latter: how many of them need not be sent now
    std::uint64_t requests_ = 0, session_ = 0, session_first_ = 0, progress_ = 0;  // the last: beat of the latest answer
    Term session_term_ = 0;
    bool submitted_ = false;       // since the last flush()
    bool voters_changed_ = false;  // in what was applied since the stored snapshot

    const Index stored_last_ = log_.last();  // at the start
    Index snapshot_ = 0;                     // of the stored one
    std::uint64_t written_ = 0;              // to the log since then
    std::uint64_t donated_ = 0;              // beat of the last piece sent
    std::uint64_t written_at_first_piece_ = 0;
    Index needs_snapshot_ = 0;  // at least this one
    std::optional<Transfer> transfer_;
    Repair repair_;
    std::uint64_t tells_of_damage_until_ = 0;  // beat; of its own snapshot, which it has saved anew
};

}  // namespace motet::rsm
