// The comparison of files (files.h) carried into the count.
#include <algorithm>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

Present Core::present(std::span<const NodeId> nodes) const {
    return {nodes, (votes_.us().flags & wire::votequorum::kQdeviceCastVote) != 0 || votes_.witness_votes() != 0};
}

std::uint32_t Core::quorate_members() const { return quorate() ? static_cast<std::uint32_t>(decided_.members.size()) : 0; }

bool Core::counting() const {
    return settings_.provider == Provider::votequorum ? votes_.counting() : ring_ != settled_ring_;
}

// In front of the votes, so that nobody counts those first.
void Core::state_terms_in(std::uint32_t service, Round round) {
    const auto statement = comparison_.state_for_ring(quorate_members());
    if (!statement) return;
    Bytes message;
    wire::encode_statement(static_cast<wire::Service>(service), *statement, message);
    out_->submit_sync(round, message);
}

void Core::state_terms(bool due) {
    const bool votes = settings_.provider == Provider::votequorum;
    if (!votes && !all_motet_) return;
    const auto statement = comparison_.state_news(due);
    if (!statement) return;
    Bytes message;
    wire::encode_statement(static_cast<wire::Service>(votes ? kVotequorumService : kQuorumService), *statement, message);
    send(message);
}

void Core::on_votes(NodeId from, ByteView body, bool foreign_order) {
    namespace vq = wire::votequorum;
    // Whoever sets the expected votes answers for all nodes that are not here.
    const auto change = vq::decode_reconfigure(body, foreign_order);
    if (change && change->parameter == static_cast<std::uint8_t>(vq::Parameter::expected_votes))
        comparison_.forget_others();
    if (!votes_.message(from, body, foreign_order, *this, comparison_.differs(from) ? &comparison_.rule() : nullptr))
        ++dropped_;
}

void Core::judge() {
    comparison_.retire(present(members_));
    const bool bound = comparison_.unsatisfied(present(members_)) != nullptr;
    if (settings_.provider != Provider::votequorum) return;
    const auto shrinks = [&](const FileRule& file) { return file.rule.shrinks && file.rule != comparison_.rule(); };
    votes_.beside_last_man(std::ranges::any_of(comparison_.binding(), shrinks));
    if (bound != votes_.withheld()) votes_.withhold(bound, *this);
}

// After anybody's file, the binding files or the device's vote may have changed.
void Core::compare_again() {
    const bool votes = settings_.provider == Provider::votequorum;
    const bool withheld = votes_.withheld();
    if (!counting()) judge();
    const bool count_anew = comparison_.reconcile() || (withheld && !votes_.withheld());
    if (!synchronised_ && !count_anew) return;
    if (!votes && !counting() && settings_.provider != Provider::none && list_quorate_ != quorate_by_list() && !lapsed_)
        decide_by_list();
    state_terms(false);
    if (votes && count_anew) votes_.repeat(*this);
}

}  // namespace motet::quorum
