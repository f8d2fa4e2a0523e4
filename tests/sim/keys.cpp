#include "tests/sim/keys.h"

#include <algorithm>

#include "libs/wire/service.h"

namespace motet::sim {

std::string Keys::describe() const {
    return "file " + std::to_string(file_) + " in force " + std::to_string(in_force_) + " " + slots_.describe() +
           ", in network " + std::to_string(edit_.network) + ", " + core_.stage() +
           (said_.empty() ? "" : " (" + said_ + ")");
}

void Keys::try_links(Instant now) {
    if (const std::optional<std::string> request = std::exchange(to_try_, {})) {
        Reader in(as_bytes(*request));
        const std::uint64_t id = in.u64();
        const config::LinkTable next = config::LinkTable::decode(in).value_or(config::LinkTable());
        trial::Plan plan =
            trial::plan_trial(self_, Addresses::table(edit_.network, nodes_), next, node_->totem().members(), {});
        if (mutator_ != nullptr && mutator_->skips_trial()) plan.to_show.clear();
        trial_.emplace(std::move(plan), id, static_cast<std::uint64_t>(now.ns), now);
    }
    if (!trial_) return;
    trial_->on_time(now, *this);
    if (const auto& verdict = trial_->verdict(); verdict && trial_ticket_ != 0)
        core_.on_verdict(std::exchange(trial_ticket_, 0), *verdict, *this);
}

std::string Keys::send(const trial::Route& route, const trial::Probe& probe) {
    const auto front = encode(probe);
    Bytes datagram(front.begin(), front.end());
    if (!probe.answer && probe.size != 0) datagram.resize(probe.size);
    const auto network = static_cast<std::uint32_t>(std::stoul(route.own.substr(3)));
    if (around_.addresses.carries(network, self_, route.peer, datagram.size()))
        around_.network.send(self_, route.peer, std::make_shared<const Bytes>(std::move(datagram)), false);
    return {};
}

void Keys::install_key() {
    in_force_ = prepared_;
    changed_in_ = node_->totem().ring().seq;
    (void)change_->install({}, static_cast<int>(in_force_), now_, node_->config().timeout());
    if (mutator_ != nullptr && mutator_->switches_at_once(self_)) change_->forget_old_key(now_);
}

void Keys::finish_key_change(Instant now) {
    now_ = now;
    change_->on_time(now);
    if (slots_.refusals() != 0)
        around_.history.violate("K3", "the transport of node %u is asked for a step out of turn: %s", self_,
                                describe().c_str());
}

void Keys::submit_all(Instant now) {
    try_links(now);
    core_.on_time(now, *this);
    while (!submitted_.empty()) {
        const Submission& s = submitted_.front();
        const ServiceSet own = service_set(static_cast<std::uint32_t>(wire::Service::cfg));
        if (node_->submit(own, s.message, s.guarantee, true, true, now) == node::Submitted::no_room) return;
        submitted_.pop_front();
    }
}

void Keys::complete(RingId, bool all_motet) { core_.on_complete(all_motet, *this); }

void Keys::message(NodeId from, ByteView body, bool foreign_order, bool) {
    const auto step = wire::cfg::decode_reload_message(body, foreign_order);
    if (step && step->step == wire::cfg::ReloadStep::prepare) question_ = {step->asker, step->number};
    if (step) core_.on_step(from, *step, *this);
}

void Keys::operate(cfg::Operation what, std::uint64_t number, std::string_view text) {
    switch (what) {
        case cfg::Operation::prepare:
        case cfg::Operation::commit: asked_.push_back({what, number, question_, members_}); return;
        case cfg::Operation::try_links:
            to_try_ = text;
            trial_ticket_ = number;
            return;
        case cfg::Operation::discard: prepared_ = 0; return;
        case cfg::Operation::switch_key: return change_->use_new_key(now_);
        case cfg::Operation::forget_key: return change_->forget_old_key(now_);
        default: return;
    }
}

void Keys::work() {
    const Asked asked = asked_.front();
    asked_.pop_front();
    if (asked.what == cfg::Operation::prepare) {
        prepared_ = file_;
        prepared_edit_ = around_.on_disk;
        read_for_ = asked;
        const std::string settings = "network=" + std::to_string(prepared_edit_.network) +
                                     "\nsetting=" + std::to_string(prepared_edit_.setting) + "\n";
        const cfg::Prepared found{.good = !prepared_edit_.broken,
                                  .rekeyed = prepared_ != in_force_,
                                  .moved = false,
                                  .key_check = prepared_,
                                  .text = prepared_edit_.broken ? "a fault in the file" : settings,
                                  .nodes = nodes_,
                                  .loses_link = prepared_edit_.network != edit_.network,
                                  .links = Addresses::table(prepared_edit_.network, nodes_).encoded(),
                                  .file = {}};
        return core_.on_prepared(asked.number, found, *this);
    }
    if (prepared_ != 0 && prepared_ != in_force_) install_key();
    around_.addresses.on_commit(self_, read_for_.question, read_for_.members, edit_, prepared_edit_);
    edit_ = prepared_edit_;
    core_.on_applied(asked.number, true, {}, *this);
}

}  // namespace motet::sim
