// Quorum as a service: who is in the ring, whether they may act, and who of the clients has to hear of it. Two of
// Corosync's services live here, quorum (3) and votequorum (5). No clock, no I/O; messages between nodes are Corosync's
// (libs/wire/votequorum.h), what clients say and hear is libs/wire/client_quorum.h.
#pragma once
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "libs/base/trouble.h"
#include "libs/wire/client_quorum.h"
#include "libs/wire/leases.h"
#include "workers/quorum/core/files.h"
#include "workers/quorum/core/voting.h"

namespace motet::quorum {

using ConnId = std::uint64_t;
using Round = std::uint64_t;
inline constexpr std::uint32_t kQuorumService = 3, kVotequorumService = 5;

class Output {
public:
    virtual ~Output() = default;
    // A message of votequorum, from its header on: in the order of calls.
    virtual void submit(ByteView message) = 0;
    virtual void submit_sync(Round round, ByteView message) = 0;
    virtual void sync_done(std::uint32_t service, Round round) = 0;
    virtual void reply(ConnId conn, std::uint64_t request, std::span<const ByteView> pieces) = 0;
    virtual void event(ConnId conn, wire::quorum_client::Event type, std::span<const ByteView> pieces) = 0;
    enum class Close { violation, orderly };
    virtual void close(ConnId conn, Close why) = 0;
    virtual void store_expected_votes(std::uint32_t votes) = 0;
    virtual void note(const std::string& line) = 0;
    virtual void note_quorum(Reason reason, const std::string& why) = 0;  // quorum has come or gone
};

class Core final : private Effects {
public:
    Core(NodeId self, const OwnFile& file);

    // From membership, in the total order.
    void on_leases(const wire::LeaseTable& table, Output& out);
    void on_init(std::uint32_t service, Round round, RingId ring, std::span<const NodeId> members,
                 std::span<const NodeId> continuing);
    void on_process(std::uint32_t service, Round round, Output& out);
    void on_activate(std::uint32_t service, Round round, Output& out);
    void on_abort(std::uint32_t service, Round round);
    void on_complete(RingId ring, bool all_motet, Output& out);
    void on_message(NodeId from, ByteView body, bool foreign_order, Output& out);
    void on_time(Instant now, Output& out);
    Instant deadline() const;
    // When the next lease runs out. From then on on_time() has to come before every call but on_leases().
    Instant expires() const;
    // The configuration in force is this one. Unless it was reloaded, nothing happens if it was known.
    void on_config(const OwnFile& file, bool reload, Output& out);
    void on_stored(std::uint32_t expected_votes);  // what an earlier life of this node asked to be kept
    void on_cancel_wait_for_all(Output& out);      // an administrator's word
    void on_leave(Output& out);                    // the node stops in order

    // From clients. A ConnId is never 0.
    void on_connect(ConnId conn);
    void on_request(ConnId conn, wire::quorum_client::Request type, std::uint64_t request, ByteView payload, Output& out);
    void on_disconnect(ConnId conn);

    bool quorate() const { return votes_.quorate() && !lapsed_; }
    // The node is alone under two_node, and nothing tells it that the other one is off.
    bool peer_in_doubt() const;
    Reason reason() const;
    wire::QuorumState state() const { return {leases_.epoch, quorate(), lapsed_, stalled_}; }
    // Also while this node's own leases do not suffice, as the other members' may.
    Need votes_needed() const {
        Need need = votes_.need();
        if (vote_held_back_ && need.device == Need::Device::refuses) need.device = Need::Device::votes;
        return need;
    }
    bool synchronised() const { return synchronised_; }
    // Of an open connection; changes nothing. `since`: when the ring was completed or gained quorum, whichever was later.
    // `device_current`: when a request last found the device's vote to be about the present ring. The caller keeps it.
    void on_lease_request(ConnId conn, std::uint64_t request, Instant since, Instant& device_current, Instant now,
                          Output& out);
    RingId settled_ring() const { return settled_ring_; }
    const Voting& votes() const { return votes_; }
    const std::vector<FileRule>& binding_files() const { return comparison_.binding(); }
    std::span<const NodeId> members() const { return members_; }
    const Rule& rule() const { return votes_.rule(); }
    NodeId self() const { return votes_.voters().self; }
    std::uint32_t service_of(ConnId conn) const;  // Corosync's number of what a client uses
    std::string status_json(
        Instant now) const;     // bounded; for the status page: the decision, its reasons, and what would change it
    Troubles troubles() const;  // for Health, beside the lack of quorum
    std::size_t differences() const { return comparison_.troubles().size() + (unsatisfied_file() != nullptr ? 1 : 0); }
    bool device_is_silent() const { return rule().has_device() && !votes_.local().has(wire::votequorum::kQdeviceAlive); }
    bool witness_answers() const {
        return has_witness_in(leases_.entries) || has_witness_in(leases_.pending) || leases_.witness_withholds;
    }
    // For half of T or more, and this worker has run meanwhile.
    bool membership_stands_still() const { return look_ == Look::in_time; }
    std::uint64_t dropped() const { return dropped_; }

    static constexpr std::size_t kClientsMax = 65536;

private:
    struct Client {
        wire::quorum_client::Interface interface{};
        bool open = false, tracking = false;
        bool device = false;  // it has registered or polled for the quorum device
        std::uint32_t model = 0;
        std::uint64_t context = 0;
        MOTET_FIELDS(interface, open, tracking, device, model, context)
    };
    struct PendingRegistration {
        ConnId conn = 0;
        std::uint64_t request = 0;
        MOTET_FIELDS(conn, request)
    };

    struct HeldPoll {
        ConnId conn = 0;
        std::uint64_t request = 0;
        wire::quorum_client::PollRequest poll;
        MOTET_FIELDS(conn, request, poll)
    };

    // Effects of the votes.
    void send(ByteView message) override;
    void nodes_changed() override;
    void decided() override;
    void expected_votes_changed(std::uint32_t votes) override;
    void step_done() override;
    void device_registered(bool ok) override;
    void store_expected_votes(std::uint32_t votes) override;
    void note(const std::string& line) override;

    template <class Call>
    auto with(Output& out, Call call);  // `out` is where effects go while `call` runs

    void answer(ConnId conn, std::uint64_t request, std::uint32_t error, ByteView rest = {});
    void open(ConnId conn, std::uint64_t request, ByteView payload);
    void track(ConnId conn, Client& client, std::uint64_t request, ByteView payload);
    void vote_request(ConnId conn, wire::quorum_client::Request type, std::uint64_t request, ByteView payload);
    void answer_poll(const HeldPoll& poll);
    void release_poll();
    void send_info(ConnId conn, std::uint64_t request, NodeId node);
    void tell_nodelist(ConnId conn, std::span<const NodeId> joined, std::span<const NodeId> left);
    void tell_quorum(ConnId conn);
    void tell_vote_nodelist(ConnId conn, const Client& client);
    void tell_vote_quorum(ConnId conn, const Client& client);
    // extra_info.cpp
    Refusal set_extra_info(ByteView info);
    void keep_extra_info(NodeId node, ByteView info);
    ByteView extra_info_of(NodeId node) const;
    void send_extra_info();
    void hear_extra_info(NodeId from, ByteView body, bool foreign_order);
    void tell_extra_info(ConnId conn, const Client& client, NodeId node, ByteView info);
    void answer_extra_info(ConnId conn, std::uint64_t request, NodeId node);
    // report.cpp
    std::string why() const;
    std::string change() const;
    void note_reason();
    // leases.cpp
    Instant quorate_until() const { return votes_.holds(leases_, comparison_.other_rules()); }
    static bool has_witness_in(std::span<const wire::LeaseTable::Entry> entries);
    Instant own_lease_ends() const;
    Instant look_due() const;
    Instant late_from() const;
    bool holds_polls() const;
    bool hides_from_sbd() const;
    void expire_leases(Instant now);
    void check_leases();
    // compare.cpp
    void state_terms(bool due);
    void state_terms_in(std::uint32_t service, Round round);
    void on_votes(NodeId from, ByteView body, bool foreign_order);
    void judge();
    void compare_again();
    Present present(std::span<const NodeId> nodes) const;
    const FileRule* unsatisfied_file() const { return comparison_.unsatisfied(present(members_)); }
    std::uint32_t quorate_members() const;  // of the ring that clients know; 0 without quorum
    // The service whose step ends with the count.
    bool decides(std::uint32_t service) const {
        return service == (rule().has_votes() ? kVotequorumService : kQuorumService);
    }
    std::vector<std::uint32_t> states() const;
    template <class Tell>
    void each(wire::quorum_client::Interface interface, Tell tell);

    Duration timeout_;  // the length of a lease
    Voting votes_;
    Comparison comparison_;
    Output* out_ = nullptr;
    std::map<ConnId, Client> clients_;
    PendingRegistration pending_;
    HeldPoll held_poll_;
    bool vote_held_back_ = false;         // The last poll had the vote, and membership does not let it count.
    std::map<NodeId, Bytes> extra_info_;  // none is empty
    // The quorum service's own view of rings.
    RingId ring_;
    std::vector<NodeId> members_, settled_, joined_, left_;
    // What subscribers were told last: the ring of the members in `settled_`; and the ring, members and states of nodes
    // that belong to the decision. A notice speaks of one ring, so whoever subscribes during a synchronisation is told the
    // same.
    RingId settled_ring_;
    struct Decided {
        RingId ring;
        std::vector<NodeId> members;
        std::vector<std::uint32_t> states;  // pairs of node and state, for votequorum
        MOTET_FIELDS(ring, members, states)
    } decided_;
    wire::LeaseTable leases_;  // those that have not run out
    bool lapsed_ = false;   // they have not sufficed at some moment: no quorum, whatever was counted, until the next ring
    bool stalled_ = false;  // and the node's own has run out while this worker ran
    Instant late_since_ = kNever;  // membership owes a table
    Instant held_until_ = kNever;  // it was replaced after a hang, and the poll stays held
    // The worker's look at the clock when half of the node's own lease has passed.
    // `extended`: it was late, and the lease was made longer.
    enum class Look : std::uint8_t { due, late, in_time, extended } look_ = Look::due;
    Reason noted_ = votes_.last().reason;  // in the log
    Round vote_round_ = 0;
    bool in_step_ = false;        // votequorum's own step of a synchronisation is open
    bool synchronised_ = false;   // once
    bool peer_given_up_ = false;  // an administrator has said that only this node is expected; until it has company
    bool all_motet_ = true, warned_wide_ = false;
    std::uint64_t dropped_ = 0;

    // What a successor of this process has to know.
    MOTET_FIELDS(timeout_, votes_, comparison_, clients_, pending_, held_poll_, extra_info_, ring_, members_, settled_,
                 joined_, left_, settled_ring_, decided_, leases_, lapsed_, stalled_, late_since_, held_until_, look_,
                 noted_, vote_round_, in_step_, synchronised_, peer_given_up_, all_motet_, warned_wide_, dropped_)
    bool is_valid() const;
};

}  // namespace motet::quorum
