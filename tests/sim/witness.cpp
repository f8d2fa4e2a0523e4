#include "tests/sim/witness.h"

namespace motet::sim {

Witness::Witness(const Plan& plan, EventQueue& queue, Mutator* mutator)
    : plan_(plan), queue_(queue), mutator_(mutator), chance_(plan.seed, 10), loss_(plan.nodes + 1) {
    start();
}

void Witness::start() {
    const bool hasty = mutator_ != nullptr && mutator_->witness_skips_wait();
    voter_.emplace(disk_.back(), ++lives_, queue_.now() - (hasty ? plan_.timeout() * 2 : Duration{}));
}

// Now and then a packet comes again, much later.
void Witness::carry(NodeId node, Event::Kind way, ByteView bytes) {
    if (chance_.below(1'000'000) < loss_[node][way == Event::Kind::to_witness ? 0 : 1]) return;
    const Event event{way, node, 0, std::make_shared<const Bytes>(bytes.begin(), bytes.end())};
    queue_.at(queue_.now() + microseconds(chance_.between(plan_.witness_us / 2, plan_.witness_us)), event);
    if (chance_.percent(2))
        queue_.at(queue_.now() + microseconds(chance_.between(plan_.witness_us, plan_.timeout().us() * 2)), event);
}

void Witness::on_request(NodeId from, ByteView bytes) {
    const std::optional<witness::Request> request = witness::decode_request(bytes);
    if (!voter_ || !request) return;
    const witness::Answer answer = voter_->on_request(*request, queue_.now());
    if (voter_->record() != disk_.back()) disk_.push_back(voter_->record());
    carry(from, Event::Kind::from_witness, witness::encode(answer));
}

void Witness::take_step(const Step& step) {
    if (step.act == Act::witness_loss) {
        for (NodeId node = 1; node <= plan_.nodes; ++node)
            for (const std::uint32_t way : {1, 2})
                if ((step.node == 0 || step.node == node) && (step.other == 0 || step.other == way))
                    loss_[node][way - 1] = step.a;
        return;
    }
    voter_.reset();
    if (step.act == Act::witness_wipe) disk_.emplace_back();
    if (step.act == Act::witness_restore) disk_.resize(1 + chance_.below(disk_.size()));
    if (step.act != Act::witness_stop) start();
}

}  // namespace motet::sim
