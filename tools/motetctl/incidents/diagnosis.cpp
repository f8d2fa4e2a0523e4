// First the faults that a node has of its own. What they do not explain is left to diagnose_network().
#include "tools/motetctl/incidents/diagnosis.h"

#include <algorithm>
#include <optional>

#include "libs/base/format.h"

namespace motet::ctl::incidents {
namespace {

// When a whole machine wakes, its processes run within the first of these times of each other. A starved one needs longer.
constexpr std::int64_t kWakeMs = 300, kStarvedWakeMs = 1500;
constexpr const char* kOutrun = "recorded the end of its quorum while its membership process stood still";

class Diagnosis {
public:
    Diagnosis(const BrokenRing& ring, const Names& names) : ring_(ring), names_(names) {}

    std::vector<Finding> findings() {
        running_ = ring_.members;
        for (const auto& [node, account] : ring_.accounts) add(recorded_fault(node, account));
        const Nodes kept = surviving_part();
        for (const std::int64_t node : Nodes(running_))
            if (!kept.contains(node)) add(inferred_fault(node));
        Nodes lost = running_;
        std::erase_if(lost, [&](std::int64_t node) { return kept.contains(node); });
        // Where nobody has missed anybody, a member without a record may have run on.
        const bool missed = any_account([&](const Account& one) {
            return running_.contains(one.record->node()) && (meets(one.left, lost) || meets(one.troubled(), lost) ||
                                                             (one.is_unsure() && lost.contains(one.record->node())));
        });
        if (missed) add(diagnose_network(ring_, lost, running_, names_));
        const bool parted =
            any_account([&](const Account& one) { return kept.contains(one.record->node()) && meets(one.parted, kept); });
        if (parted && !found_.empty()) {
            std::vector<std::string>& evidence = found_.back().evidence;
            evidence.emplace(evidence.begin() + (evidence.empty() ? 0 : 1), kPartedToo);
        }
        return found_;
    }

private:
    using End = Account::End;
    using Contact = Account::Contact;
    using enum Cause;

    static bool meets(const Nodes& some, const Nodes& others) {
        return std::ranges::any_of(some, [&](std::int64_t node) { return others.contains(node); });
    }
    template <class Test>
    bool any_account(Test test) const {
        return std::ranges::any_of(ring_.accounts, [&](const auto& each) { return test(each.second); });
    }
    bool seen_as(std::int64_t node, Contact contact) const {
        return any_account([&](const Account& one) { return one.contact_with(node) == contact; });
    }
    const Json* reason_of(std::int64_t node) const {
        for (const auto& [observer, account] : ring_.accounts)
            if (account.aside.contains(node)) return account.aside.at(node);
        return nullptr;
    }
    Finding finding(std::int64_t node, Causes causes, const std::string& words) const {
        return {.nodes = {node},
                .causes = std::move(causes),
                .evidence = {sentence(formatted("{} {}", called({node}, names_), words))}};
    }
    void add(std::optional<Finding> one) {
        if (!one) return;
        for (const std::int64_t node : one->nodes) running_.erase(node);
        found_.push_back(std::move(*one));
    }

    std::optional<Finding> recorded_fault(std::int64_t node, const Account& account) const {
        const std::string said =
            formatted("recorded: {} {}", text_of(account.event(), "process"), text_of(account.event(), "text"));
        const std::string stood = formatted(
            "was not scheduled for {}, and {}", seconds_of(account.paused_ms),
            account.stay->with_evidence ? formatted("a silence of {} costs a node its place", seconds_of(ring_.timeout_ms))
                                        : "ran on afterwards");
        if (account.end == End::broken_off) return std::nullopt;
        if (account.end == End::hung)
            return finding(node, {engine_hung}, account.event().contains("membership_hangs") ? kOutrun : said);
        // A node that stays with most of the others was not lost, unless they have all slept through T together.
        const bool overslept =
            account.paused_ms >= ring_.timeout_ms * 9 / 10 && !account.announced && account.troubled().empty();
        if (account.end == End::lost_peers && account.left.size() * 2 < ring_.members.size() && !overslept)
            return std::nullopt;
        if (account.outrun_ms > kStarvedWakeMs && account.stay->with_evidence) return finding(node, {engine_hung}, kOutrun);
        if (account.end == End::killed) {
            // Membership ends itself with this code when it has found a hang under a program that would fence the others.
            Causes causes{engine_killed};
            if (number_of(account.event(), "exit_code") == 4) causes.insert(engine_hung);
            if (account.paused_ms >= ring_.timeout_ms * 3 / 4) causes.insert(machine_paused);
            return finding(node, causes, said);
        }
        // A pause that the node has not seen cost its ring may have cost nothing.
        const bool later_trouble = account.awake_ms > ring_.timeout_ms / 4 && !account.troubled().empty();
        if (account.end == End::lost_peers && account.paused_ms >= ring_.timeout_ms * 3 / 4 && !later_trouble)
            return finding(node, account.outrun_ms > kWakeMs ? Causes{machine_paused, engine_hung} : Causes{machine_paused},
                           stood);
        // A hypervisor can stop the clocks with the machine.
        const bool alone = account.end == End::lost_peers && account.left.size() + 1 == ring_.members.size();
        if (alone && account.stay->with_evidence && account.troubled().empty() && seen_as(node, Contact::silent))
            return finding(node, {machine_paused}, "was silent and has noticed no time pass, so its clock stood still too");
        return std::nullopt;
    }

    // Empty if the ring fell into parts of which none went on for the others.
    Nodes surviving_part() const {
        std::map<Nodes, bool> parts;
        for (const auto& [node, account] : ring_.accounts) {
            if (account.end != End::lost_peers || !running_.contains(node)) continue;
            Nodes part = ring_.members;
            for (const std::int64_t gone : account.left) part.erase(gone);
            parts[part] |= account.quorate;
        }
        const auto quorate = std::ranges::count_if(parts, [](const auto& part) { return part.second; });
        for (const auto& [part, has_quorum] : parts)
            if (part.size() * 2 > ring_.members.size()) return part;
        for (const auto& [part, has_quorum] : parts)
            if ((has_quorum && quorate == 1) || (parts.size() == 1 && part.size() * 2 == ring_.members.size())) return part;
        return {};
    }

    // What it saw last may have passed, and a disk that takes no write hides any fault. So this excludes nothing.
    Finding break_of(std::int64_t node, const Account& account) const {
        std::string words = "recorded no stop and no trouble with the network";
        if (account.trouble != nullptr) {
            const std::int64_t later = account.time_of(*account.trouble) - ring_.time_ms;
            words = formatted("recorded no stop. Its last trouble, {}{}{}", seconds_of(std::abs(later)),
                              later > 0 ? " later: " : " before: ", text_of(*account.trouble, "text"));
        }
        Finding found = finding(node, any_cause(), words);
        found.broken_off = {node};
        return found;
    }

    Finding stop_of(std::int64_t node, const char* words) const {
        if (any_account([&](const Account& one) { return one.outdated.contains(node); }))
            return finding(node, {file_differs}, "stopped, as another node had a newer config_version");
        return finding(node, {orderly_stop}, words);
    }

    std::optional<Finding> inferred_fault(std::int64_t node) const {
        if (const Json* aside = reason_of(node)) {
            const std::string name = text_of(*aside, "reason_name"), words = "stepped aside: " + text_of(*aside, "reason");
            if (name == "stalled" || name == "late-worker") return finding(node, {engine_hung}, words);
            if (name == "booted") return finding(node, {machine_down, fenced_as_member, orderly_stop}, words);
            if (name == "rolled-back") return finding(node, {machine_paused}, words);
            return name == "disk" ? std::optional(finding(node, {disk_failed}, words)) : std::nullopt;
        }
        const auto entry = ring_.accounts.find(node);
        const Account* account = entry == ring_.accounts.end() ? nullptr : &entry->second;
        if (account != nullptr && account->end == End::lost_peers) return std::nullopt;
        const bool announced = any_account([&](const Account& one) {
            return one.left.contains(node) &&
                   (one.stopped.contains(node) || (one.announced && one.contact_with(node) <= Contact::answering));
        });
        if (account == nullptr || account->end != End::stopped) {
            if (announced) return stop_of(node, "announced its leave");
            if (account == nullptr) return std::nullopt;
            if (!account->same_boot) return break_of(node, *account);
            return finding(node, {engine_killed},
                           "recorded no stop, and Motet started again without a boot of the machine");
        }
        // It may have been cut off before its stop.
        return announced || account->troubled().empty() ? std::optional(stop_of(node, "recorded its stop")) : std::nullopt;
    }

    const BrokenRing& ring_;
    const Names& names_;
    Nodes running_;
    std::vector<Finding> found_;
};

}  // namespace

std::string sentence(std::string words) {
    if (!words.empty() && words[0] >= 'a' && words[0] <= 'z') words[0] = static_cast<char>(words[0] - 'a' + 'A');
    return words + ".";
}

std::vector<Finding> diagnose(const BrokenRing& ring, const Names& names) { return Diagnosis(ring, names).findings(); }

}  // namespace motet::ctl::incidents
