// The workers of a node as its membership process sees them, and the decision to give one up. Pure: the process and the
// simulator both run it.
//
// A synchronisation without a service tells the other nodes that its clients are gone, and only the supervisor can
// disconnect those. So a worker that is given up stays attached, and holds its step, until the supervisor has ended its
// link.
#pragma once
#include <map>
#include <memory>
#include <optional>

#include "libs/wire/fencers.h"
#include "membership/node/node.h"
#include "membership/node/sync_limit.h"

namespace motet::node {

// A service that runs in another process. All of this is read from shared memory, so it needs no answer of that process.
class Worker : public Service {
public:
    // How far it has read its deliveries. The value is only compared with earlier ones.
    virtual std::uint64_t cursor() const = 0;
    virtual bool has_read_all() const = 0;
    // Whether a message of its synchronisation waits for room in Totem's queue.
    virtual bool holding() const { return false; }
    // Why its link can carry nothing more, or null.
    virtual const char* broken() const { return nullptr; }
    // Whether an earlier membership process has served it.
    virtual bool inherited() const { return false; }
    // The quorum worker answers these two. The state is returned only if it is news.
    virtual std::optional<wire::QuorumState> take_quorum_state() { return std::nullopt; }
    virtual quorum::Need votes_needed() { return {}; }
    // The cpg worker answers this one.
    virtual wire::Fencers fencers() { return {}; }
};

// The supervisor's name for a link. The link and its clients outlast the deaths of worker processes.
struct LinkId {
    std::uint32_t worker = 0;
    std::uint64_t incarnation = 0;
};

class Workers {
public:
    class Host {
    public:
        virtual ~Host() = default;
        // Asks the supervisor to end the link and to disconnect its clients. The request must not be lost.
        virtual void give_up(LinkId link, const char* why) = 0;
        // The node no longer refers to this worker's object.
        virtual void release(std::uint32_t worker) = 0;
    };

    // How long a synchronisation that is at its limit waits for the supervisor.
    static constexpr Duration kConfirmationMax = seconds(1);

    Workers(Node& node, Host& host) : node_(node), host_(host) {}

    // The supervisor has handed a link over, which takes the place of any earlier one of that worker.
    void add(LinkId link, ServiceSet services, Worker& worker, Instant now);
    // The same for a link that this process cannot use. It may have clients from the time of a predecessor.
    void add_unusable(LinkId link, ServiceSet services, Instant now);
    bool has(LinkId link) const;
    // The supervisor has ended the link, and has disconnected its clients before that.
    void remove(LinkId link, Instant now);
    // To be called after anything has happened, and at deadline().
    void advance(Instant now);
    Instant deadline() const { return look_due_; }

    Worker* serving(std::uint32_t service) const;
    wire::Fencers fencers() const;
    // The services for which the node must keep away from the others: they have held up a ring to the limit, and their
    // clients may still be connected.
    ServiceSet blocking() const;
    // Whether this worker has been given up, or has held up the present synchronisation for more than a moment.
    bool is_late(std::uint32_t worker) const;

private:
    struct Entry {
        LinkId link;
        ServiceSet services = 0;
        Worker* worker = nullptr;
        std::unique_ptr<Worker> stand_in = nullptr;  // for an unusable link
        enum class State : std::uint8_t { serving, given_up, blocking } state = State::serving;
        Duration given_up_for{};
        // What the last look in this synchronisation has seen.
        std::uint64_t cursor = 0;
        bool moved = false, unread = false;
        Duration unread_for{}, awaited_for{};

        void look(bool awaited, Duration passed);
    };

    void detach(std::uint32_t worker);
    void give_up(Entry& entry, const char* why);
    bool is_overdue(const Entry* awaited, Duration passed);
    void at_limit(Entry& entry, Instant now);

    Node& node_;
    Host& host_;
    std::map<std::uint32_t, Entry> entries_;
    SyncLimit limit_;
    bool beside_dlm_ = false;  // at any time in this synchronisation
    Instant looked_at_, look_due_ = kNever;
};

}  // namespace motet::node
