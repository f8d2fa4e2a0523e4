// Corosync's votequorum between the nodes, as a value. Rings, messages, polls of the device and points in time go in;
// messages, notifications and counts come out. Copyable, without clock and I/O: the model check runs thousands of it.
#pragma once
#include <optional>
#include <string>
#include <string_view>

#include "libs/base/bytes.h"
#include "libs/base/plausible_time.h"
#include "libs/quorum/need.h"
#include "libs/wire/leases.h"
#include "workers/quorum/core/count.h"

namespace motet::quorum {

// What the voting asks of its surroundings. No call may change the voting.
class Effects {
public:
    virtual ~Effects() = default;
    virtual void send(ByteView message) = 0;  // to all nodes, this one included
    virtual void nodes_changed() = 0;         // the ring's members, before the votes are counted
    virtual void decided() = 0;               // after each ring, and when quorum comes or goes in between
    virtual void expected_votes_changed(std::uint32_t) = 0;
    virtual void step_done() = 0;                          // of the synchronisation, late because of the device
    virtual void device_registered(bool ok) = 0;           // the answer to the registration that was sent
    virtual void store_expected_votes(std::uint32_t) = 0;  // for stored() in this node's next life
    virtual void note(const std::string& line) = 0;        // for the log
};

// A timer of a state machine without a clock. It runs from the next point in time that comes in, and asks for one.
struct Timer {
    Duration wait;
    Instant due = kNever;
    bool pending = false;
    MOTET_FIELDS(wait, due, pending)
    bool is_valid() const { return is_plausible(wait); }

    void start(Duration time) { *this = {time, kNever, true}; }
    void stop() { *this = {}; }
    Instant deadline() const { return pending ? Instant{} : due; }
    bool fires(Instant now) {
        if (pending) *this = {wait, now + wait, false};
        if (now < due) return false;
        stop();
        return true;
    }
};

// Why a request of a client was refused; the numbers are cs_error_t's.
enum class Refusal : std::uint8_t {
    ok = 1,
    try_again = 6,
    invalid_param = 7,
    not_exist = 12,
    exist = 14,
    name_not_found = 17,
    message_error = 22,
};

class Voting {
public:
    Voting() = default;
    Voting(NodeId self, const Rule& rule);

    // The synchronisation of a ring. `continuing`: members that come with this node from its previous ring.
    void init(RingId ring, NodeSpan members, NodeSpan continuing);
    // Sends what the others have to know. False: the device has to poll first; step_done() follows.
    bool process(Effects& out);
    // The sequence of the last ring in which this node was quorate, to be told before process(). 0 if it has voted since in
    // a ring that others may have counted as quorate.
    std::uint64_t quorate_ring() const { return quorate_ring_; }
    // Before its first ring the node names this one, in which it has stopped. It has voted in no later one.
    void stopped_in(std::uint64_t ring_seq);
    // All members have named the same. A node that has restarted learns from the others whom that ring prefers.
    void allow_tie(NodeId preferred);
    void activate(Effects& out);
    // The node has left its ring and is in no other: it has no quorum, and waits for all as after a start. Tells nobody.
    void lose_ring();

    // A service message of this or another node, from its header on. False: it made no sense and was dropped.
    bool message(NodeId from, ByteView body, bool foreign_order, Effects& out, Sender sender);
    Instant deadline() const { return std::min(device_.timer.deadline(), window_.deadline()); }
    void on_time(Instant now, bool all_motet, Effects& out);
    // What the binding files ask, as in Local.
    void bind(bool overruled, bool beside_last_man, Effects& out);
    // Whether the lease of the witness counts. That alone starts no count.
    void witness_grants(bool on) { local_.witness_grants = on && rule_.has_witness(); }
    // For members that have counted this node by another file so far.
    void repeat(Effects& out);

    Refusal set_expected(std::uint32_t votes, Effects& out) const;
    Refusal set_votes(NodeId node, std::uint32_t votes, Effects& out) const;  // node 0: the own
    static void cancel_wait_for_all(Effects& out);
    Rule in_force(Rule rule) const;  // without the changes that wait for a restart
    // `anew`: the votes follow it, also those set by hand and those of the members `with_other_files`.
    void reconfigure(const Rule& rule, bool anew, NodeSpan with_other_files, Effects& out);
    void stored(std::uint32_t expected_votes);
    void leave(Effects& out);  // the node is about to stop in order

    // device.cpp. nullopt: the registration was sent, and Effects::device_registered() follows.
    std::optional<Refusal> register_device(std::string_view name, Effects& out);
    Refusal unregister_device(std::string_view name, Effects& out);
    Refusal rename_device(std::string_view from, std::string_view to, Effects& out) const;
    Refusal poll_device(std::string_view name, bool vote, RingId ring, Effects& out);
    Refusal master_wins(std::string_view name, bool allow, Effects& out);
    // The others see it in the flags from the next message on.
    void has_extra_info(bool has) {
        local_.device_flags =
            (local_.device_flags & ~wire::votequorum::kExtraInfo) | (has ? wire::votequorum::kExtraInfo : 0);
    }
    bool device_registered() const { return local_.has(wire::votequorum::kQdeviceRegistered); }
    const std::string& device_name() const { return device_.name; }
    bool device_lags() const { return device_.awaited; }  // it has not voted on this ring

    // holding.cpp. Until when these leases carry the last count, if none is renewed; zero if they do not.
    Instant holds(const wire::LeaseTable& leases, std::span<const Rule* const> binding) const;

    const Rule& rule() const { return rule_; }
    const Local& local() const { return local_; }
    const Count& last() const { return last_; }
    bool quorate() const { return last_.quorate(); }
    Threshold threshold() const { return threshold_of(rule_, last_.needed, last_.expected(), last_.preferred); }
    Need need() const;
    NodeSpan uncounted() const { return uncounted_; }
    // These are about the ring that is being counted, if there is one.
    bool counting() const { return tally_.has_value(); }
    RingId ring() const { return ring_; }
    NodeSpan members() const { return tally_ ? tally_->members : last_.members; }
    const Voters& voters() const { return tally_ ? tally_->voters : last_.voters; }
    std::uint32_t total_votes() const { return voters().member_votes() + local_.arbiter_votes(voters()); }
    bool waiting_for_all() const;
    std::uint32_t flags() const;  // Corosync's, of this node

private:
    Tally next_event() const;
    template <class Say>
    void hear(Effects& out, Say say);
    void recount(Effects& out);
    void conclude(const Tally& tally, Effects& out);
    void adopt_rule();
    void on_reconfigure(NodeId from, const wire::votequorum::Reconfigure& change, Effects& out);
    void send_own(Effects& out) const;
    void send_device(Effects& out) const;
    bool carried_by(const wire::LeaseTable& leases, Instant until, std::span<const Rule* const> binding) const;
    bool keeps_quorum(bool together) const;
    Refusal check_device(std::string_view name) const;
    void set_device_flags(std::uint32_t flags, Effects& out);
    void end_wait_for_device(Effects& out);
    void send_registrations(Effects& out) const;
    void on_device_reg(NodeId from, const wire::votequorum::QdeviceReg& reg, Effects& out);

    Rule rule_;
    Local local_;
    Count last_;
    std::optional<Tally> tally_;  // from init() to activate(), or to the next init()
    RingId ring_;
    std::vector<NodeId> continuing_;  // the members of the last count that have come with this node all the way since
    // The members of each ring with newcomers for which this node has sent its votes, but has not finished the count. Other
    // members may have finished that count, and would judge a tie or lowered expected votes by that ring.
    std::vector<NodeId> uncounted_;
    std::uint64_t quorate_ring_ = 0;
    std::uint32_t life_ = wire::votequorum::kFirst;  // Corosync's flags for a node that is new, or leaves
    bool repeated_ = false;                          // in this ring
    Timer window_;                                   // of last_man_standing
    struct Device {
        std::string name, registering;  // the latter is on its way around
        bool awaited = false;
        Timer timer;
        MOTET_FIELDS(name, registering, awaited, timer)
        bool is_valid() const { return std::max(name.size(), registering.size()) < wire::votequorum::kQdeviceNameSize; }
    } device_;

    MOTET_FIELDS(rule_, local_, last_, tally_, ring_, continuing_, uncounted_, quorate_ring_, life_, repeated_, window_,
                 device_)
    bool is_valid() const {
        return voters().self == last_.voters.self && std::max(continuing_.size(), uncounted_.size()) <= kNodesMax;
    }
};

}  // namespace motet::quorum
