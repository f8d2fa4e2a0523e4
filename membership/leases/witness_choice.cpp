#include "membership/leases/witness_choice.h"

#include <algorithm>
#include <set>
#include <tuple>

namespace motet::leases {

using wire::WitnessReport;
using witness::Identity;
using witness::kAnonymous;

bool WitnessChoice::hears(const witness::Answer& answer, Duration timeout, Instant now) {
    const Instant asked = answer.echo.at;
    if (asked + timeout <= now) return false;
    const auto is_it = [&](const Sighting& one) { return one.witness.session == answer.sent.session; };
    auto found = std::ranges::find_if(sightings_, is_it);
    if (found == sightings_.end()) {
        if (sightings_.size() == WitnessReport::kHeardMax)
            sightings_.erase(std::ranges::min_element(sightings_, {}, &Sighting::at));
        found = sightings_.insert(sightings_.end(), Sighting());
    }
    found->witness = {answer.identity, answer.sent.session};
    found->at = std::max(found->at, asked);
    found->until = found->at + timeout;

    // An anonymous witness draws its identity once it can store it. It is another witness if the anonymous one goes on
    // answering.
    const auto goes_on = [&](const Sighting& one) {
        return one.witness.identity == kAnonymous && one.at + timeout / 4 > asked;
    };
    const bool named = choice_.identity == kAnonymous && std::ranges::none_of(sightings_, goes_on);
    if (choice_.identity == 0 || named) choice_ = {answer.identity, true};
    return choice_ == Choice{answer.identity, true};
}

std::optional<WitnessReport> WitnessChoice::report(Instant now) const {
    if (!asks_) return std::nullopt;
    WitnessReport report{stored_ == choice_.identity ? stored_ : 0, {}};
    for (const Sighting& one : sightings_)
        if (one.until > now) report.heard.push_back(one.witness);
    return report;
}

void WitnessChoice::on_report(NodeId member, Instant asked, const std::optional<WitnessReport>& report) {
    if (!asks_) return;
    if (Member& known = members_[member]; asked >= known.asked) known = {asked, report};
}

// A witness that all hear is of use to all. Among such, none that is in use is given up.
Identity WitnessChoice::best_of(const std::vector<WitnessReport>& reports) {
    std::set<Identity> known;
    for (const WitnessReport& report : reports) {
        if (report.chosen != 0) known.insert(report.chosen);
        for (const WitnessReport::Heard& heard : report.heard) known.insert(heard.identity);
    }
    const auto rank = [&](Identity identity) {
        const auto hears = [identity](const WitnessReport& report) {
            return std::ranges::count(report.heard, identity, &WitnessReport::Heard::identity) != 0;
        };
        return std::tuple(std::ranges::all_of(reports, hears),
                          std::ranges::count(reports, identity, &WitnessReport::chosen) != 0, identity);
    };
    return known.empty() ? 0 : std::ranges::max(known, {}, rank);
}

bool WitnessChoice::follow(std::size_t whole, Duration timeout, Instant now) {
    const std::optional<WitnessReport> own = report(now);
    if (!own) return false;
    std::vector<WitnessReport> reports{{choice_.identity, own->heard}};
    for (const auto& [node, member] : members_)
        if (member.report) reports.push_back(*member.report);

    std::map<std::uint64_t, Instant> sessions;
    for (const WitnessReport& one : reports)
        for (const WitnessReport::Heard& heard : one.heard)
            sessions[heard.session] = heard_since_.contains(heard.session) ? heard_since_[heard.session] : now;
    heard_since_ = std::move(sessions);
    several_ = std::ranges::count_if(heard_since_, [&](const auto& each) { return now - each.second > timeout * 2; }) > 1;

    if (members_.size() + 1 != whole) return false;
    if (const Identity best = best_of(reports); best != choice_.identity) {
        choice_ = {best, false};
        chosen_at_ = now;
        return true;
    }
    const auto agrees = [this](const auto& each) {
        const auto& [asked, report] = each.second;
        return !report || (asked > chosen_at_ && report->chosen == choice_.identity);
    };
    choice_.agreed = choice_.agreed || (choice_.identity != 0 && std::ranges::all_of(members_, agrees));
    return false;
}

bool WitnessChoice::hears_other(Instant now) const {
    return std::ranges::any_of(
        sightings_, [&](const Sighting& one) { return one.until > now && choice_ != Choice{one.witness.identity, true}; });
}

}  // namespace motet::leases
