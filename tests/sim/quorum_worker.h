// The quorum core behind a delivery ring that is read late, with one client that has subscribed to its decisions.
#pragma once
#include <deque>
#include <functional>

#include "tests/sim/arbiter.h"
#include "tests/sim/mutator.h"
#include "tests/sim/plain_worker.h"
#include "tests/sim/promises.h"
#include "workers/quorum/core/core.h"

namespace motet::sim {

class QuorumWorker final : public LinkedWorker, private quorum::Output {
public:
    static constexpr ServiceSet kServices = service_set(sync::kQuorum) | service_set(sync::kVotequorum);

    QuorumWorker(NodeId self, const File& file, Duration token, const Plan& plan, Promises& promises, Arbiter& arbiter,
                 Mutator* mutator);

    // When work() has something to do.
    Instant due(Instant now) const { return inputs_.empty() ? std::max(now, std::min(core_.deadline(), poll_due_)) : now; }
    // One round of the worker: at most so many deliveries.
    void work(unsigned deliveries, Instant now);
    // What the worker has to say reaches the membership process.
    void submit_to(node::Node& node, Instant now);
    // The membership process has been replaced: what the one before had not taken belongs to rounds that are over.
    void take_over() {
        outputs_.clear();
        told_ = {};
        link.inherited = true;
    }
    // A worker that does not run answers no poll.
    void keep_device_waiting(bool waits, Instant now) {
        if (std::exchange(late_, waits) != waits && !polls_) arbiter_.blocked(self_, waits, now);
    }
    void reload(const File& file, Duration token);
    std::size_t members() const { return members_; }  // of the ring that the client has heard of last
    bool quorate() const { return core_.quorate(); }
    bool holds_poll() const { return polls_; }
    Instant core_deadline() const { return core_.deadline(); }
    // Asks as sbd does. Nothing: it could not connect, or the worker has yet to read what membership has said.
    std::optional<bool> answers_sbd();
    RingId synchronised() const { return synchronised_; }

private:
    std::uint64_t cursor() const override { return cursor_; }
    bool has_read_all() const override { return inputs_.empty(); }
    std::optional<wire::QuorumState> take_quorum_state() override;
    quorum::Need votes_needed() override { return core_.votes_needed(); }
    void sync_started() override {}
    void lease_table(const wire::LeaseTable& table) override;
    void init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
              std::span<const NodeId> continuing) override;
    void process(std::uint32_t service, sync::Round round) override;
    void activate(std::uint32_t service, sync::Round round) override;
    void abort(std::uint32_t service, sync::Round round) override;
    void complete(RingId ring, bool all_motet) override;
    void message(NodeId from, ByteView body, bool foreign_order, bool of_predecessor) override;

    void submit(ByteView message) override;
    void submit_sync(quorum::Round round, ByteView message) override;
    void sync_done(std::uint32_t service, quorum::Round round) override;
    void reply(quorum::ConnId, std::uint64_t, std::span<const ByteView>) override;
    void event(quorum::ConnId conn, wire::quorum_client::Event type, std::span<const ByteView> pieces) override;
    void close(quorum::ConnId, Close) override {}
    void store_expected_votes(std::uint32_t) override {}
    void note(const std::string&) override {}
    void note_quorum(quorum::Reason, const std::string&) override {}

    void subscribe();
    void poll_device();

    NodeId self_;
    const Plan& plan_;
    Promises& promises_;
    Arbiter& arbiter_;
    Mutator* mutator_;
    quorum::Core core_;
    struct Input {
        explicit Input(std::function<void()> what, bool table = false) : call(std::move(what)), leases(table) {}
        std::function<void()> call;
        bool leases;
    };
    std::deque<Input> inputs_;
    std::deque<std::function<void(node::Node&, Instant)>> outputs_;
    wire::QuorumState state_, told_;  // as the clients can read it; as membership has read it
    Instant now_, poll_due_ = kNever;
    RingId device_ring_;  // as the quorum device has heard of it
    std::vector<NodeId> device_members_;
    std::size_t members_ = 0;
    std::uint64_t cursor_ = 0;
    RingId synchronised_;
    bool late_ = false, sbd_answered_ = false;
    bool subscribed_ = false, polls_ = false;  // the device waits for the answer to a poll
};

}  // namespace motet::sim
