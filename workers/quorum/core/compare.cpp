// The comparison of files (files.h) carried into the count.
#include <algorithm>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

Present Core::present(std::span<const NodeId> nodes) const {
    return {nodes, votes_.local().device_casts() || votes_.local().witness_grants};
}

std::uint32_t Core::quorate_members() const { return quorate() ? static_cast<std::uint32_t>(decided_.members.size()) : 0; }

// In front of the votes, so that nobody counts those first.
void Core::state_terms_in(std::uint32_t service, Round round) {
    const auto statement =
        comparison_.state_for_ring(quorate_members(), votes_.quorate_ring(), votes_.threshold().tie_breaker);
    if (!statement) return;
    Bytes message;
    wire::encode_statement(static_cast<wire::Service>(service), *statement, message);
    out_->submit_sync(round, message);
}

void Core::state_terms(bool due) {
    const bool votes = rule().has_votes();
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
    if (!votes_.message(from, body, foreign_order, *this, comparison_.sender(from))) ++dropped_;
    hear_extra_info(from, body, foreign_order);
}

void Core::judge() {
    comparison_.retire(present(members_));
    const auto shrinks = [](const Rule* file) { return file->last_man_standing; };
    votes_.bind(unsatisfied_file() != nullptr,
                rule().has_votes() && std::ranges::any_of(comparison_.other_rules(), shrinks), *this);
}

// After anybody's file, the binding files or the device's vote may have changed.
void Core::compare_again() {
    const bool overruled = votes_.local().overruled;
    if (!votes_.counting() && rule().provider != Provider::none) judge();
    const bool count_anew = comparison_.reconcile() || (overruled && !votes_.local().overruled);
    if (!synchronised_ && !count_anew) return;
    state_terms(false);
    if (rule().has_votes() && count_anew) votes_.repeat(*this);
}

}  // namespace motet::quorum
