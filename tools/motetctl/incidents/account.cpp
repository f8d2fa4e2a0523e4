#include "tools/motetctl/incidents/account.h"

#include <algorithm>

namespace motet::ctl::incidents {
namespace {

using End = Account::End;

constexpr std::int64_t kReasonLateMs = 2000;  // a node's reason can arrive after the ring without it

Nodes troubled_in(const Json& network) {
    Nodes all = nodes_in(network, "silent");
    all.merge(nodes_in(network, "unanswering"));
    all.merge(nodes_in(network, "lossy"));
    return all;
}

End end_by(const Json& event) {
    if (event.contains("left")) return End::lost_peers;
    if (is(event, "membership", "hung")) return End::hung;
    if (!is(event, "membership", "exit") && !is(event, "motet", "stop")) return End::none;
    return number_of(event, "exit_code", event.contains("signal") ? 1 : 0) == 0 ? End::stopped : End::killed;
}

void find_end(Account& account) {
    const Record& record = *account.record;
    const Stay& stay = *account.stay;
    for (std::size_t i = stay.begin; i < stay.end; ++i) {
        const End end = end_by(record[i]);
        // A supervisor that gives up stops membership in order.
        const bool given_up = account.end == End::stopped && end == End::killed;
        // The warnings of the next start come before its event.
        if (given_up || (account.end == End::none && text_of(record[i], "kind") != "log"))
            account.end = end, account.at = i;
    }
    const bool breaks_off = stay.end == record.size() ? record.history->down : is(record[stay.end], "motet", "start");
    if (account.end == End::none && breaks_off) account.end = End::broken_off;
    // The node may be switched off before the supervisor ends the hang, but the quorum worker has seen it by then.
    if (account.end == End::broken_off && flag_of(account.event(), "membership_hangs", false)) account.end = End::hung;
    account.left = nodes_in(account.event(), "left");
    account.announced = flag_of(account.event(), "announced", false);
}

void look_back(Account& account) {
    const Record& record = *account.record;
    const std::int64_t end_ms = ms_of(account.event()), timeout = account.stay->timeout_ms;
    std::int64_t lapsed_ms = -1;
    for (std::size_t i = account.stay->begin; i <= account.at; ++i) {
        const Json& event = record[i];
        const std::string saw = text_of(event, "saw");
        const bool recent = end_ms - ms_of(event) < 2 * timeout;
        account.settings = number_of(event, "settings", account.settings);
        account.reloaded |= recent && saw == "settings";
        if (recent && saw == "pause")
            account.paused_ms += ms_of(event, "lasted_ms"), account.awake_ms = end_ms - ms_of(event);
        if (recent && event.contains("outdated"))
            account.outdated.insert(number_of(event, "outdated") == 0 ? record.node() : number_of(event, "outdated"));
        // A network that returns at the last moment has still cost the ring.
        const bool just_mended = account.end == End::lost_peers && !account.announced && end_ms - ms_of(event) < timeout &&
                                 troubled_in(event).empty();
        if (saw == "network" && (!just_mended || account.troubled().empty())) account.network = &event;
        if (saw == "network")
            account.trouble = troubled_in(event).empty() && !event.contains("unwatched") ? nullptr : &event;
        if (recent && saw == "pause") account.trouble = &event;
        if (recent && event.contains("chosen")) account.parts = &event;
        if (text_of(event, "kind") == "quorum") {
            const bool lapsed = text_of(event, "reason_name") == "leases-ended" && account.network == nullptr;
            lapsed_ms = lapsed && account.paused_ms == 0 ? ms_of(event) : -1;
            account.outrun_ms = -1;
        }
        if (lapsed_ms >= 0 && !saw.empty()) {
            account.outrun_ms = saw == "pause" ? ms_of(event) - lapsed_ms : -1;
            lapsed_ms = -1;
        }
    }
    if (account.network != nullptr && (account.end == End::lost_peers || !account.troubled().empty()))
        account.paused_ms = std::max(account.paused_ms, ms_of(*account.network, "late_ms"));
}

void look_ahead(Account& account) {
    const Record& record = *account.record;
    const Stay& stay = *account.stay;
    const std::int64_t end_ms = ms_of(account.event());
    const std::size_t next_end = &stay == &record.stays.back() ? record.size() : (&stay + 1)->end;
    for (std::size_t i = stay.begin; i < next_end; ++i) {
        const std::int64_t later = ms_of(record[i]) - end_ms;
        if (text_of(record[i], "saw") == "stop" && std::abs(later) < kReasonLateMs)
            account.stopped.merge(nodes_in(record[i], "peers"));
        if (record[i].contains("stepped_aside") && later < kReasonLateMs && later > -4 * stay.timeout_ms)
            account.aside.emplace(number_of(record[i], "stepped_aside"), &record[i]);
    }
    account.quorate = true;  // a decision that stays is no event
    for (std::size_t i = stay.begin; i < next_end && ms_of(record[i]) - end_ms < stay.timeout_ms; ++i)
        account.quorate = flag_of(record[i], "quorate", account.quorate);
    // Only the first membership process after the gap can tell.
    int starts = 0;
    for (std::size_t i = stay.end; i < next_end && starts < 2; ++i) {
        starts += is(record[i], "membership", "start") ? 1 : 0;
        account.same_boot |= text_of(record[i], "saw") == "same-boot";
    }
}

// When a node fails while a ring is being entered, sound nodes can see each other leave and join.
void set_parted_aside(Account& account) {
    if (account.stay == &account.record->stays.back()) return;
    if (std::ranges::includes((account.stay + 1)->members, account.left)) return;  // this node was the one away
    Nodes gone, parted;
    for (const std::int64_t node : account.left) {
        const bool back =
            (account.stay + 1)->members.contains(node) && account.contact_with(node) == Account::Contact::answering;
        (back ? parted : gone).insert(node);
    }
    account.left = gone, account.parted = parted;
}

}  // namespace

Nodes Account::troubled() const { return network == nullptr ? Nodes() : troubled_in(*network); }

Account::Contact Account::contact_with(std::int64_t node) const {
    const auto among = [&](const char* field) { return network != nullptr && nodes_in(*network, field).contains(node); };
    if (!stay->with_evidence || among("unwatched")) return Contact::unknown;
    if (among("lossy")) return Contact::lossy;
    if (among("unanswering")) return Contact::unanswering;
    return among("silent") ? Contact::silent : Contact::answering;
}

Account account_of(const Record& record, const Stay& stay) {
    Account account{.record = &record, .stay = &stay};
    find_end(account);
    if (account.end == End::none) return account;
    look_back(account);
    look_ahead(account);
    set_parted_aside(account);
    return account;
}

}  // namespace motet::ctl::incidents
