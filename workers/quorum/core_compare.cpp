// The comparison of terms (core_terms.h) carried into the count.
#include <algorithm>

#include "workers/quorum/core.h"

namespace motet::quorum {

std::size_t Core::counted(std::span<const NodeId> nodes) const {
    return static_cast<std::size_t>(std::ranges::count_if(nodes, [&](NodeId node) { return !comparison_.apart(node); }));
}

// In front of the votes, so that nobody counts those first.
void Core::state_terms_in(std::uint32_t service, Round round) {
    const auto statement = comparison_.state(terms_, quorate(), true);
    if (!statement) return;
    Bytes message;
    wire::encode_statement(static_cast<wire::Service>(service), *statement, message);
    out_->submit_sync(round, message);
}

void Core::state_terms(bool due) {
    comparison_.set_terms(terms_);
    const bool votes = settings_.provider == Provider::votequorum;
    if (!votes && !all_motet_) return;
    const auto statement = comparison_.state(terms_, quorate(), due);
    if (!statement) return;
    Bytes message;
    wire::encode_statement(static_cast<wire::Service>(votes ? kVotequorumService : kQuorumService), *statement, message);
    send(message);
}

void Core::on_statement(NodeId from, const Statement& statement) {
    const bool was_apart = comparison_.apart(from);
    comparison_.on_statement(from, statement);
    if (!was_apart && comparison_.apart(from)) votes_.set_apart(from);
    compare_again();
}

void Core::judge() {
    if (settings_.provider == Provider::none) return;
    const bool before = comparison_.overruled();
    comparison_.judge();
    if (comparison_.overruled() == before) return;
    note(before ? "this node's file decides quorum as the others' again" : comparison_.troubles().front());
    if (settings_.provider == Provider::votequorum) votes_.withhold(!before, *this);
}

// After anybody's terms have changed.
void Core::compare_again() {
    comparison_.set_terms(terms_);
    const bool votes = settings_.provider == Provider::votequorum;
    const bool settled = votes ? !votes_.counting() : ring_ == settled_ring_;
    const bool overruled = comparison_.overruled();
    if (settled) judge();
    const bool heard_again = !comparison_.reconcile().empty() || (overruled && !comparison_.overruled());
    if (!synchronised_ && !heard_again) return;
    if (!votes && settled && settings_.provider != Provider::none && list_quorate_ != quorate_by_list() && !lapsed_)
        decide_by_list();
    state_terms(false);
    if (votes && heard_again) votes_.repeat(*this);
}

}  // namespace motet::quorum
