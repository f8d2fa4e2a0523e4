#include "tests/sim/witness.h"

#include "libs/base/assert.h"

namespace motet::sim {
namespace {

std::string text_of(std::uint64_t number) { return {static_cast<char>('0' + number)}; }
std::uint8_t number_of(const std::string& text) { return static_cast<std::uint8_t>(text.at(0) - '0'); }

}  // namespace

Witness::Witness(const Plan& plan, EventQueue& queue, Mutator* mutator)
    : plan_(plan), queue_(queue), mutator_(mutator), chance_(plan.seed, 10), callers_(plan.nodes + 1) {
    for (Machine& machine : machines_) machine.identity = 2 + chance_.below(1'000'000'000);
    if (mutator_ != nullptr && mutator_->witnesses_look_alike()) machines_[1].identity = machines_[0].identity;
    start(machines_[0]);
}

void Witness::start(Machine& machine) {
    const bool hasty = mutator_ != nullptr && mutator_->witness_skips_wait();
    machine.writing.reset();
    machine.entry.emplace(witness::Entry::Start{machine.identity, machine.disk.back(), !machine.earlier_keys.empty(),
                                                ++lives_, queue_.now() - (hasty ? plan_.timeout() * 2 : Duration{})});
}

void Witness::finish_write(Machine& machine) {
    if (!machine.entry || !machine.writing || machine.written_at > queue_.now()) return;
    if (!write_fails_ && machine.writing->record != machine.disk.back()) machine.disk.push_back(machine.writing->record);
    if (!write_fails_ && machine.writing->erases_earlier_keys) machine.earlier_keys.clear();
    machine.writing.reset();
    machine.entry->on_written(!write_fails_, machine.written_at);
}

void Witness::aim(Caller& caller) {
    std::vector<std::string> addresses;
    for (std::size_t address = 0; address < kAddresses; ++address)
        if ((caller.name >> address & 1) != 0) addresses.push_back(text_of(address));
    caller.routes.aim(addresses, text_of(caller.key));
}

leases::WitnessChoice::Choice Witness::begin(NodeId id) {
    Caller& caller = callers_[id];
    if (caller.storing && (caller.stored_at <= queue_.now() || chance_.percent(50))) caller.stored = *caller.storing;
    caller.storing.reset();
    caller.routes = witness::Routes(mutator_ != nullptr && mutator_->forgets_witness_key() ? "" : caller.stored.key);
    aim(caller);
    return caller.stored.choice;
}

// Until a node has stored an identity it takes any, so the first writes are quick.
void Witness::follow_file(Caller& caller, node::Node& node) {
    if (caller.storing && caller.stored_at <= queue_.now()) {
        caller.stored = *caller.storing;
        caller.storing.reset();
        node.on_stored_choice(caller.stored.choice);
    }
    const Remembered wanted{caller.routes.kept(), node.leases().choice().choice()};
    if (caller.storing || wanted == caller.stored) return;
    caller.storing = wanted;
    caller.stored_at =
        queue_.now() + microseconds(caller.stored.choice.identity == 0 ? 0 : chance_.between(0, plan_.timeout().us() / 2));
}

// Now and then a packet comes again, much later.
void Witness::carry(NodeId node, Event::Kind way, std::uint8_t address, std::uint8_t key, ByteView message) {
    const std::size_t back = way == Event::Kind::to_witness ? 0 : 1;
    if ((callers_[node].cut.at(address) >> back & 1) != 0 || chance_.below(1'000'000) < callers_[node].loss[back]) return;
    Bytes datagram{address, key};
    datagram.insert(datagram.end(), message.begin(), message.end());
    const Event event{way, node, 0, std::make_shared<const Bytes>(std::move(datagram))};
    queue_.at(queue_.now() + microseconds(chance_.between(plan_.witness_us / 2, plan_.witness_us)), event);
    if (chance_.percent(2))
        queue_.at(queue_.now() + microseconds(chance_.between(plan_.witness_us, plan_.timeout().us() * 2)), event);
}

void Witness::send(NodeId from, node::Node& node, ByteView request) {
    follow_file(callers_[from], node);
    callers_[from].routes.send(request, [&](const witness::Routes::Route& route, ByteView message) {
        carry(from, Event::Kind::to_witness, number_of(route.address), number_of(route.key), message);
    });
}

void Witness::on_request(NodeId from, ByteView datagram) {
    Machine& machine = machines_.at(datagram[0] / 2);
    finish_write(machine);
    const std::uint8_t key = datagram[1];
    const std::optional<witness::Request> request = witness::decode_request(datagram.subspan(2));
    if (!machine.entry || !request || (key != machine.key && !machine.earlier_keys.contains(key))) return;
    const std::optional<witness::Answer> answer = machine.entry->on_request(*request, key == machine.key, queue_.now());
    if (!answer) return;
    MOTET_ASSERT(!answer->cluster_copy, "a restart is taken for a copy of the cluster");
    if (std::optional<witness::Entry::Write> write = machine.entry->take_write(queue_.now())) {
        machine.writing = std::move(write);
        machine.written_at = queue_.now() + write_takes_;
    }
    carry(from, Event::Kind::from_witness, datagram[0], key, witness::encode(*answer));
}

void Witness::on_answer(NodeId to, node::Node& node, ByteView datagram) {
    witness::Routes& routes = callers_[to].routes;
    const std::string key = text_of(datagram[1]);
    if (key == routes.key() || key == routes.kept())
        routes.on_answer(text_of(datagram[0]), key, node.on_witness(datagram.subspan(2), queue_.now()));
}

void Witness::change_caller(Caller& caller, const Step& step) {
    for (const std::uint32_t way : {1, 2})
        if (step.act == Act::witness_loss && (step.other == 0 || step.other == way)) caller.loss[way - 1] = step.a;
    if (step.act == Act::witness_path) caller.cut[step.other % kAddresses] = step.a;
    if (step.act == Act::witness_name) caller.name = step.a;
    if (step.act == Act::witness_rekey) caller.key = static_cast<std::uint8_t>(step.a);
    aim(caller);
}

void Witness::take_step(const Step& step) {
    for (Machine& machine : machines_) finish_write(machine);
    if (step.act <= Act::witness_rekey) {
        for (NodeId node = 1; node <= plan_.nodes; ++node)
            if (step.node == 0 || step.node == node) change_caller(callers_[node], step);
        return;
    }
    Machine& first = machines_[0];
    switch (step.act) {
        case Act::witness_disk:
            write_takes_ = microseconds(static_cast<std::int64_t>(step.a));
            write_fails_ = step.other != 0;
            return;
        case Act::witness_second: machines_[1].key = first.key; return start(machines_[1]);
        case Act::witness_stop: return first.entry.reset();
        case Act::witness_add:
            first.earlier_keys.insert(std::exchange(first.key, static_cast<std::uint8_t>(step.a)));
            first.earlier_keys.erase(first.key);
            break;
        case Act::witness_reinstall: first.identity = 2 + chance_.below(1'000'000'000); [[fallthrough]];
        case Act::witness_wipe: first.disk.emplace_back(); break;
        case Act::witness_restore: first.disk.resize(1 + chance_.below(first.disk.size())); break;
        default: break;
    }
    start(first);
}

}  // namespace motet::sim
