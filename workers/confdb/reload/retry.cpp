#include "workers/confdb/reload/retry.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::cfg {
namespace {

std::string fingerprint(const Prepared& file) { return file.text + std::to_string(file.key_check); }

}  // namespace

void Retry::on_request(bool first) {
    if (first) state_.repeats = 0;
    state_.tries = 0;
    state_.told.clear();
}

void Retry::on_callers_wait(const Prepared& own, const std::set<NodeId>& members) {
    state_.file = fingerprint(own);
    state_.members = members;
}

Retry::AfterDisagreement Retry::on_disagreement(bool wanted, bool newest) {
    const unsigned done = state_.repeats;
    const bool again = wanted && done < (goes_on_alone() || newest ? kRepeatsMax : kRepeatsAwaited);
    state_.repeats = again ? done + 1 : 0;
    state_.tries = 0;
    MOTET_ASSERT(state_.is_valid());
    return {.answers_callers = done >= kRepeatsAwaited,
            .goes_on_alone = again && done == kRepeatsAwaited,
            .gives_up = done == kRepeatsMax};
}

bool Retry::skips_turn(const std::set<NodeId>& ring) {
    if (!is_pending() || state_.repeats == kRepeatsMax || has_first_members(ring)) return false;
    ++state_.repeats;
    return true;
}

void Retry::on_decided() {
    state_.repeats = 0;
    state_.told.clear();
}

Duration Retry::pause() const { return std::min(kPauseFirst * (1 << std::min(state_.repeats, 8U)) / 2, kPauseMax); }

// Only what was asked for, and only on all for whom it was: a part of them could be quorate by the new file beside the rest
// with the old one.
std::string Retry::objection(const Prepared& own, const std::set<NodeId>& members) const {
    if (!is_pending()) return {};
    if (fingerprint(own) != state_.file) return "the file of this node has changed";
    return has_first_members(members) ? "" : "a node has left the ring";
}

bool Retry::has_first_members(const std::set<NodeId>& ring) const { return std::ranges::includes(ring, state_.members); }

}  // namespace motet::cfg
