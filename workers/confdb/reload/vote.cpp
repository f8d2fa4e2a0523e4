#include "workers/confdb/reload/vote.h"

namespace motet::cfg {
namespace {

// A vote has no field for "busy": nodes tell it by these very words.
constexpr std::string_view kBusy = "another reload is under way there; reload again when that reload has ended";

}  // namespace

Vote vote_for(const Prepared& file, bool skips_trial) {
    using namespace wire::cfg;
    const auto trial = static_cast<std::uint8_t>(kTriesLinks | kReloadsRrpMode | (file.needs_trial() ? kLosesLink : 0) |
                                                 (skips_trial ? kSkipsTrial : 0));
    return vote_in(
        {.good = file.good, .rekeyed = file.rekeyed, .key_check = file.key_check, .trial = trial, .text = file.text});
}

Vote vote_in(const wire::cfg::ReloadMessage& message) {
    if (message.good) return Accepts{std::string(message.text), message.rekeyed, message.key_check, message.trial};
    if (message.text.empty()) return Withdraws{};
    if (message.text == kBusy) return Busy{};
    return Refuses{std::string(message.text)};
}

wire::cfg::ReloadMessage message_of(const Vote& vote) {
    wire::cfg::ReloadMessage message{.step = wire::cfg::ReloadStep::vote, .text = {}};
    if (const auto* accepts = std::get_if<Accepts>(&vote)) {
        message.good = true;
        message.rekeyed = accepts->new_key;
        message.key_check = accepts->key_check;
        message.trial = accepts->trial;
        message.text = accepts->settings;
    }
    if (const auto* refuses = std::get_if<Refuses>(&vote)) message.text = refuses->why;
    if (std::holds_alternative<Busy>(vote)) message.text = kBusy;
    return message;
}

}  // namespace motet::cfg
