// The quorum device of this node: a client that registers, polls, and whose vote counts as long as it polls.
#include <utility>

#include "workers/quorum/core/voting.h"

namespace motet::quorum {

namespace wire_vq = wire::votequorum;

namespace {

bool sound_name(std::string_view name) { return !name.empty() && name.size() < wire_vq::kQdeviceNameSize; }

void send_reg(bool registering, std::string_view name, Effects& out) {
    Bytes bytes;
    wire_vq::encode_qdevice_reg({registering ? 1U : 0U, name}, bytes);
    out.send(bytes);
}

}  // namespace

Refusal Voting::check_device(std::string_view name) const {
    if (!device_registered()) return Refusal::not_exist;
    return name == device_.name ? Refusal::ok : Refusal::invalid_param;
}

std::optional<Refusal> Voting::register_device(std::string_view name, Effects& out) {
    if (!sound_name(name)) return Refusal::invalid_param;
    if (device_registered()) return name == device_.name ? Refusal::ok : Refusal::exist;
    if (!device_.registering.empty()) return Refusal::try_again;
    if (!device_.name.empty() && name != device_.name) return Refusal::exist;
    device_.registering = name;
    send_reg(true, name, out);
    return std::nullopt;
}

Refusal Voting::unregister_device(std::string_view name, Effects& out) {
    if (const Refusal no = check_device(name); no != Refusal::ok) return no;
    if (!device_.registering.empty()) return Refusal::try_again;
    device_.timer.stop();
    set_device_flags(0, out);
    send_reg(false, name, out);
    end_wait_for_device(out);
    return Refusal::ok;
}

Refusal Voting::rename_device(std::string_view from, std::string_view to, Effects& out) const {
    if (!sound_name(to)) return Refusal::invalid_param;
    if (const Refusal no = check_device(from); no != Refusal::ok) return no;
    if (!device_.registering.empty()) return Refusal::try_again;
    Bytes bytes;
    wire_vq::encode_qdevice_reconfigure({from, to}, bytes);
    out.send(bytes);
    return Refusal::ok;
}

Refusal Voting::poll_device(std::string_view name, bool vote, RingId ring, Effects& out) {
    if (!device_registered()) return Refusal::not_exist;
    if (ring != ring_) return Refusal::message_error;
    if (name != device_.name) return Refusal::invalid_param;
    device_.timer.start(rule_.device_timeout);
    const std::uint32_t others = local_.device_flags & ~wire_vq::kQdeviceCastVote;
    set_device_flags(others | wire_vq::kQdeviceAlive | (vote ? wire_vq::kQdeviceCastVote : 0), out);
    end_wait_for_device(out);
    return Refusal::ok;
}

Refusal Voting::master_wins(std::string_view name, bool allow, Effects& out) {
    if (const Refusal no = check_device(name); no != Refusal::ok) return no;
    set_device_flags((local_.device_flags & ~wire_vq::kQdeviceMasterWins) | (allow ? wire_vq::kQdeviceMasterWins : 0), out);
    return Refusal::ok;
}

// The arbiter may give a vote that has ended here to another part at once, so that count does not wait for the token.
void Voting::set_device_flags(std::uint32_t flags, Effects& out) {
    const bool had_vote = local_.device_casts();
    if (std::exchange(local_.device_flags, flags) != flags) send_own(out);
    if (had_vote && !local_.device_casts()) recount(out);
}

void Voting::end_wait_for_device(Effects& out) {
    if (std::exchange(device_.awaited, false)) out.step_done();
}

void Voting::send_registrations(Effects& out) const {
    if (!device_.name.empty()) send_reg(true, device_.name, out);
    // One on its way may have been lost with the ring before; a second copy does nothing.
    if (!device_.registering.empty() && device_.registering != device_.name) send_reg(true, device_.registering, out);
}

void Voting::on_device_reg(NodeId from, const wire_vq::QdeviceReg& reg, Effects& out) {
    const NodeId self = voters().self;
    if (reg.operation == 0) {
        const auto uses_it = [&](const Voter& v) { return v.member() && v.id != self && (v.flags & wire_vq::kQdeviceRegistered) != 0; };
        if (!device_registered() && std::ranges::none_of(voters().all, uses_it)) device_.name.clear();
        return;
    }
    if (!sound_name(reg.name) || (from == self && device_.registering != reg.name)) return;
    if (device_.name.empty()) device_.name = reg.name;
    if (from != self) return;
    device_.registering.clear();
    if (device_.name == reg.name) {
        local_.device_flags |= wire_vq::kQdeviceRegistered;
        send_device(out);
        send_own(out);
    }
    out.device_registered(device_.name == reg.name);
}

}  // namespace motet::quorum
