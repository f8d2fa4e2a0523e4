#include "membership/addresses/address_choice.h"

#include <algorithm>
#include <utility>

namespace motet {
namespace {

bool has_colon(const std::string& address) { return address.find(':') != std::string::npos; }

}  // namespace

std::string AddressChoice::on_look(const Look& look, Instant now) {
    // A reload tries its change of a link that works, and a change of the family follows the peers.
    const bool reloaded = std::exchange(in_use_, look.in_use) != look.in_use && look.in_use != wanted_;
    if (reloaded && (carries_ || has_colon(carried_) != has_colon(in_use_))) carried_.clear();
    if (reloaded) other_ = in_use_;
    if (reloaded && !carried_.empty()) undisturbed_until_ = now + kTurn * 2;
    if (!look.named.empty()) other_ = look.named;
    carries_ = look.carries;
    if (carries_) carried_ = in_use_;
    if (carries_ && now > repeat_at_ + kTurn) wanted_.clear();
    if (carries_ || carried_.empty() || now < undisturbed_until_) return {};

    const Duration age = now - look.down_since - kFirstTurnAfter;
    const auto turn = static_cast<std::size_t>(age.ns / (age < kSlowAfter ? kTurn : kSlowTurn).ns);
    const bool tries = has_two() && !look.needed && age >= Duration{} && kTriesName.at(turn % kTriesName.size());
    if (const std::string& wanted = tries ? other_ : carried_; std::exchange(wanted_, wanted) != wanted) {
        repeat_at_ = now;
        repeat_after_ = kFirstRepeat;
    }
    if (wanted_ == in_use_ || now < repeat_at_) return {};
    repeat_at_ = now + repeat_after_;
    repeat_after_ = std::min(repeat_after_ * 2, kSlowTurn);
    return wanted_;
}

}  // namespace motet
