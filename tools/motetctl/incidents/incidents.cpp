#include "tools/motetctl/incidents/incidents.h"

#include <algorithm>
#include <functional>

#include "libs/base/format.h"

namespace motet::ctl::incidents {
namespace {

constexpr std::int64_t kRelapseMs = 60'000;  // a node that is lost again so soon after its return has the same incident
// Pacemaker's nodes learn of a fencing through the ring. So its time, which may be in whole seconds, does not say when it
// was ordered.
constexpr std::int64_t kRoundedMs = 1000;

// The members need not agree on the ring that has broken: some may have entered one more than the others.
Account account_near(const Record& record, const Account& first) {
    const std::int64_t formed = first.record->times[first.stay->begin], near = 3 * first.stay->timeout_ms;
    const Stay* stay = record.find(*first.stay, formed);
    if (stay == nullptr && first.stay != first.record->stays.data() && first.time_ms() - formed < near)
        stay = record.find(*(first.stay - 1), formed);
    Account account = stay == nullptr ? Account() : account_of(record, *stay);
    while (stay != nullptr && account.end == Account::End::none && stay != &record.stays.back()) {
        const std::int64_t entered = record.times[(++stay)->begin];
        account = account_of(record, *stay);
        if (record.times[account.at] - entered > near) return {};
    }
    return account;
}

// Those who have lost a peer know the time best, and among them the earliest, as a paused node learns of it late.
void date(BrokenRing& broken) {
    std::vector<std::int64_t> missed, ended, last;
    for (const auto& [node, account] : broken.accounts) {
        const bool mute = account.end == Account::End::broken_off && account.troubled().empty();
        (account.end == Account::End::lost_peers ? missed : mute ? last : ended).push_back(account.time_ms());
    }
    broken.seen = !missed.empty() || !ended.empty();
    broken.time_ms = broken.seen ? std::ranges::min(missed.empty() ? ended : missed) : std::ranges::max(last);
}

std::vector<BrokenRing> breaks_in(std::span<const Record> records) {
    std::vector<BrokenRing> breaks;
    std::set<const Stay*> used;
    for (const Record& record : records) {
        for (const Stay& stay : record.stays) {
            if (stay.members.size() < 2 || used.contains(&stay)) continue;
            const Account first = account_of(record, stay);
            if (first.end == Account::End::none) continue;
            BrokenRing& broken = breaks.emplace_back(BrokenRing{stay.members, stay.timeout_ms, {{record.node(), first}}});
            for (const Record& other : records) {
                if (&other == &record || !stay.members.contains(other.node())) continue;
                if (Account account = account_near(other, first); account.end != Account::End::none) {
                    if (account.stay->members == stay.members) used.insert(account.stay);
                    if (account.network != nullptr) broken.timeout_ms = account.stay->timeout_ms;
                    broken.accounts.emplace(other.node(), std::move(account));
                }
            }
            date(broken);
        }
    }
    std::ranges::stable_sort(breaks, {}, &BrokenRing::time_ms);
    return breaks;
}

// Pacemaker's nodes share their history, so the longest one is taken.
std::vector<Fencing> fencings_in(std::span<const Record> records, const Names& names) {
    std::vector<Fencing> out;
    const auto best = std::ranges::max_element(records, {}, [](const Record& one) { return one.history->fencings.size(); });
    if (best == records.end()) return out;
    for (const Json& one : best->history->fencings) {
        const auto name = std::ranges::find(names, text_of(one, "target"), &Names::value_type::second);
        out.push_back({best->aligned(ms_of(one)), name == names.end() ? 0 : name->first,
                       flag_of(one, "done", false) && !flag_of(one, "confirmed", false), flag_of(one, "by_hand", false),
                       text_of(one, "origin"), text_of(one, "text")});
    }
    std::ranges::stable_sort(out, {}, &Fencing::time_ms);
    return out;
}

// The first later ring that has the nodes together with another one.
std::int64_t return_of(const Nodes& nodes, const BrokenRing& ring) {
    std::int64_t first = -1;
    for (const auto& [node, account] : ring.accounts) {
        const Record& record = *account.record;
        const auto back = std::ranges::find_if(record.stays, [&](const Stay& stay) {
            return stay.begin > account.at && std::ranges::includes(stay.members, nodes) &&
                   (stay.members.size() > nodes.size() || nodes == ring.members);
        });
        if (back != record.stays.end() && (first < 0 || record.times[back->begin] < first))
            first = record.times[back->begin];
    }
    return first;
}

// A node that has started again can be kept out by what was changed while it was down.
void add_failed_return(Incident& incident, const BrokenRing& ring, const Names& names) {
    const std::int64_t node = *incident.nodes.begin();
    bool refused = false;
    std::set<std::int64_t> theirs, own;
    for (const auto& [observer, account] : ring.accounts) {
        const Record& record = *account.record;
        std::int64_t started = -1;
        if (observer != node && account.settings != 0) theirs.insert(account.settings);
        for (std::size_t i = account.at + 1; i < record.size(); ++i) {
            const Json& event = record[i];
            const Nodes members = nodes_in(event, "members"), strangers = nodes_in(event, "refused");
            if (members.size() > 1 && members.contains(node)) {
                if (started >= 0) own.erase(number_of(event, "settings"));
                break;
            }
            // Where all nodes are stopped for a change, it is no fault that they meet old and new for a while.
            if (observer != node && is(event, "motet", "start")) return;
            refused |= observer == node ? !strangers.empty() : strangers.contains(node);
            if (is(event, "motet", "start")) started = ms_of(event);
            if (event.contains("settings") && (observer != node || started >= 0))
                (observer == node ? own : theirs).insert(number_of(event, "settings"));
        }
    }
    const bool other_file = !theirs.empty() && !std::ranges::includes(theirs, own);
    if (!refused && !other_file) return;
    incident.evidence.push_back(sentence(formatted(
        "{} could not join again: {}", called({node}, names),
        other_file ? "it started with other nodes, addresses, ports or ciphers" : "its packets did not authenticate")));
    if (incident.causes != Causes{Cause::orderly_stop}) return;
    incident.causes = {other_file ? Cause::file_differs : Cause::key_differs};
    if (theirs.empty() || !ring.accounts.contains(node)) incident.causes.insert(Cause::file_differs);
}

// One fault can break several rings: the nodes do not all notice it at once, and a bad link lets its node in and out.
bool absorb(Incident& earlier, const Incident& later) {
    const bool lasts = earlier.until_ms < 0 || later.time_ms <= earlier.until_ms;
    const bool soon = later.time_ms - earlier.last_ms <= 2 * earlier.timeout_ms;
    const bool same = later.causes == earlier.causes, orderly = earlier.causes == Causes{Cause::orderly_stop};
    const bool known = std::ranges::includes(earlier.nodes, later.nodes);
    // Those who are out can have a ring of their own, which ends when they are fenced.
    if (lasts && !orderly && !later.broken_off.empty() && std::ranges::includes(earlier.nodes, later.members)) return true;
    const bool relapse =
        known && !lasts && earlier.causes.size() == 1 && !orderly && later.time_ms - earlier.until_ms < kRelapseMs;
    if (later.secondary && soon && !orderly && !known && !same && later.until_ms >= 0) {
        if (std::ranges::count(earlier.evidence, kPartedToo) == 0) earlier.evidence.emplace_back(kPartedToo);
        return true;
    }
    if (!(same && ((lasts && soon) || relapse)) && !(later.secondary && soon && known && !orderly)) return false;
    if (!known) earlier.evidence.insert(earlier.evidence.end(), later.evidence.begin(), later.evidence.end());
    earlier.nodes.insert(later.nodes.begin(), later.nodes.end());
    if (same) earlier.unheard.insert(later.unheard.begin(), later.unheard.end());
    if (same) earlier.broken_off.insert(later.broken_off.begin(), later.broken_off.end());
    earlier.until_ms = std::min(earlier.until_ms, later.until_ms) < 0 ? -1 : std::max(earlier.until_ms, later.until_ms);
    earlier.last_ms = later.time_ms;
    earlier.times += relapse ? 1 : 0;
    return true;
}

// `back_ms`: when the node has last returned.
void add_fencing(Incident& incident, std::int64_t back_ms, std::span<const Fencing> all, const Names& names) {
    const auto first_of = [&](std::int64_t from_ms, std::int64_t until_ms, auto fits) {
        return std::ranges::find_if(all, [&](const Fencing& one) {
            return incident.nodes.contains(one.node) && one.time_ms >= std::max(back_ms, from_ms) - kRoundedMs &&
                   one.time_ms <= std::min(incident.last_ms + kRelapseMs, until_ms) && fits(one);
        });
    };
    const std::int64_t silent_ms = incident.silent_ms();
    const auto done =
        first_of(silent_ms, incident.until_ms < 0 ? INT64_MAX : incident.until_ms, std::mem_fn(&Fencing::done));
    if (done != all.end()) incident.fencing = *done;
    const auto reason = std::ranges::find(incident.quotes, Quote::Source::pacemaker, &Quote::source);
    if (reason == incident.quotes.end() || reason->time_ms >= silent_ms || reason->time_ms < silent_ms - kRelapseMs / 2)
        return;
    // An order that was given again has not been carried out.
    if (reason->by_hand && std::ranges::count(incident.quotes, true, &Quote::by_hand) > 1) return;
    const auto first =
        first_of(reason->time_ms, INT64_MAX, [&](const Fencing& one) { return one.by_hand == reason->by_hand; });
    if (first == all.end() || !first->done) return;
    incident.fencing = *first;
    if (incident.nodes.size() != 1 || !incident.causes.contains(Cause::fenced_as_member)) return;
    incident.causes = {Cause::fenced_as_member};
    incident.unheard = incident.broken_off = {};
    incident.evidence.insert(incident.evidence.begin(),
                             sentence(formatted("The fencing of {} was ordered{} before it fell silent",
                                                called(incident.nodes, names), first->by_hand ? " by hand" : "")));
}

// A fencing is carried out even if its node has come back meanwhile. No record tells that from a new fault.
void add_sequel(const Incident& earlier, Incident& later, const Names& names) {
    if (!later.causes.contains(Cause::machine_down) || earlier.until_ms < 0 || later.time_ms < earlier.until_ms ||
        later.time_ms - earlier.last_ms > kRelapseMs + later.timeout_ms || earlier.fencing || earlier.follows_ms >= 0 ||
        earlier.causes == Causes{Cause::orderly_stop} || (later.fencing && later.fencing->by_hand) ||
        !std::ranges::includes(earlier.nodes, later.nodes))
        return;
    later.evidence.insert(later.evidence.begin(), sentence(called(later.nodes, names) +
                                                           " had just been away, so this may be the fencing for that"));
    later.follows_ms = earlier.last_ms;
}

}  // namespace

std::vector<Incident> incidents_in(std::span<const History> histories, const Names& names, std::int64_t since_ms) {
    const std::vector<Record> records = records_of(histories);
    const std::vector<Fencing> fencings = fencings_in(records, names);
    std::vector<Incident> all;
    for (const BrokenRing& broken : breaks_in(records)) {
        for (Finding& finding : diagnose(broken, names)) {
            const std::int64_t back = return_of(finding.nodes, broken);
            Incident incident{finding,        broken.time_ms,    back < 0 ? back : std::max(back, broken.time_ms),
                              broken.time_ms, broken.timeout_ms, broken.seen,
                              broken.members};
            if (incident.nodes.size() == 1 && incident.causes != Causes{Cause::file_differs} &&
                incident.causes != Causes{Cause::key_differs})
                add_failed_return(incident, broken, names);
            if (std::none_of(all.rbegin(), all.rend(), [&](Incident& earlier) { return absorb(earlier, incident); }))
                all.push_back(std::move(incident));
        }
    }
    add_quotes(all, records, names);
    std::map<std::int64_t, const Incident*> last;  // of each node
    for (Incident& one : all) {
        const Incident* const earlier = last[*one.nodes.begin()];
        add_fencing(one, earlier == nullptr ? 0 : earlier->until_ms, fencings, names);
        if (earlier != nullptr) add_sequel(*earlier, one, names);
        for (const std::int64_t node : one.nodes) last[node] = &one;
    }
    // A listed node that is still away is of interest however long ago it went.
    std::erase_if(all, [&](const Incident& one) {
        const bool listed = std::ranges::all_of(one.nodes, [&](std::int64_t node) { return names.contains(node); });
        return std::max(one.last_ms, one.until_ms) < since_ms && !(one.until_ms < 0 && listed);
    });
    for (Incident& one : all) {
        one.evidence.resize(std::min(one.evidence.size(), kEvidenceMax));
        one.timeline = timeline_of(one, records, fencings);
    }
    return all;
}

}  // namespace motet::ctl::incidents
