// What has parted nodes that have recorded no fault of their own.
#include <algorithm>
#include <cerrno>

#include "libs/base/format.h"
#include "tools/motetctl/incidents/diagnosis.h"

namespace motet::ctl::incidents {
namespace {

class Network {
public:
    Network(const BrokenRing& ring, const Nodes& lost, const Nodes& running, const Names& names)
        : ring_(ring), running_(running), names_(names), found_{.nodes = lost} {
        for (const auto& [node, account] : ring.accounts)
            if (running.contains(node) && account.stay->with_evidence && account.end != Account::End::broken_off &&
                (account.network != nullptr || !account.left.empty()))
                observers_[node] = &account;
        for (const std::int64_t node : lost)
            if (!observers_.contains(node)) found_.unheard.insert(node);
    }

    Finding finding() {
        if (!by_interfaces() && !by_settings() && !by_sending()) by_heartbeats();
        for (const auto& [node, account] : ring_.accounts) {
            if (found_.nodes.contains(node) && account.end == Account::End::stopped) found_.causes.insert(orderly_stop);
            if (!running_.contains(node) || account.paused_ms < ring_.timeout_ms / 3) continue;
            found_.causes.insert(machine_paused);
            say({node}, "was not scheduled for " + seconds_of(account.paused_ms));
        }
        for (const auto& [node, account] : observers_) {
            if (account->network == nullptr || !found_.nodes.contains(node)) continue;
            found_.links = std::max(found_.links, nodes_in(*account->network, "links").size());
            found_.link_was_down |= account->network->contains("down_before");
        }
        quote();
        if (found_.causes.size() == 1) found_.unheard.clear();
        return found_;
    }

private:
    using Contact = Account::Contact;
    using enum Cause;

    void say(const Nodes& nodes, const std::string& words) {
        const std::string line = sentence(formatted("{} {}", called(nodes, names_), words));
        if (std::ranges::count(found_.evidence, line) == 0) found_.evidence.push_back(line);
    }
    template <class Test>
    Nodes those_who_saw(Test test) const {
        Nodes nodes;
        for (const auto& [node, account] : observers_)
            if (account->network != nullptr && test(*account->network)) nodes.insert(node);
        return nodes;
    }
    Nodes those_with(const char* field) const {
        return those_who_saw([field](const Json& saw) { return !nodes_in(saw, field).empty(); });
    }
    bool stepped_aside_for(const char* reason) const {
        for (const auto& [observer, account] : ring_.accounts)
            for (const auto& [node, event] : account.aside)
                if (found_.nodes.contains(node) && text_of(*event, "reason_name") == reason) return true;
        return false;
    }
    // Whether every path that has failed ends at one of these nodes.
    bool explained_by(const Nodes& nodes) const {
        return !nodes.empty() && std::ranges::all_of(observers_, [&](const auto& each) {
            const Nodes troubled = each.second->troubled();
            return nodes.contains(each.first) || std::ranges::all_of(troubled, [&](std::int64_t n) {
                       return nodes.contains(n) || !running_.contains(n);
                   });
        });
    }

    // These three add what they find, and return whether that explains everything.
    bool by_interfaces() {
        Nodes no_carrier = those_with("no_carrier");
        const auto no_route = [](const Json& saw) { return number_of(saw, "send_errno") == ENETUNREACH; };
        Nodes no_address = those_who_saw([&](const Json& saw) {
            return !nodes_in(saw, "no_address").empty() || (no_route(saw) && nodes_in(saw, "no_carrier").empty());
        });
        const Nodes cut_off = those_who_saw([&](const Json& saw) {
            const std::size_t down = nodes_in(saw, "no_carrier").size() + nodes_in(saw, "no_address").size();
            return std::max<std::size_t>(down, no_route(saw) ? 1 : 0) >=
                   std::max<std::size_t>(nodes_in(saw, "links").size(), 1);
        });
        // A node that has kept a link has no part in it then.
        if (explained_by(cut_off))
            for (Nodes* nodes : {&no_carrier, &no_address})
                std::erase_if(*nodes, [&](std::int64_t n) { return !cut_off.contains(n); });
        if (!no_address.empty()) found_.causes.insert(address_lost);
        // A pair can have a cable of its own, both of whose ends lose the carrier, also when one machine goes down.
        const bool pair = ring_.members.size() == 2;
        const bool own_cable =
            pair && those_who_saw([](const Json& saw) { return flag_of(saw, "no_witness", false); }).size() < 2;
        if (no_carrier.size() == 1 || (no_carrier.size() == 2 && own_cable)) found_.causes.insert(carrier_lost);
        if (no_carrier.size() > 1 || (no_carrier.size() == 1 && observers_.size() == 1)) found_.causes.insert(switch_down);
        if (no_carrier.size() == 1 && observers_.size() == 1 && pair)
            found_.causes.insert({machine_down, fenced_as_member});
        if (no_carrier.size() > 1) say(no_carrier, "lost their carriers at the same time");
        return explained_by(cut_off);
    }

    bool by_settings() {
        std::set<std::int64_t> settings;
        Nodes reloaded;
        for (const auto& [node, account] : observers_) {
            settings.insert(account->settings);
            if (account->reloaded) reloaded.insert(node);
        }
        const Nodes refusing = those_who_saw([&](const Json& saw) {
            return std::ranges::any_of(nodes_in(saw, "refused"),
                                       [&](std::int64_t node) { return running_.contains(node); });
        });
        if (!reloaded.empty()) say(reloaded, "had just put other nodes, addresses, ports or ciphers into force");
        const bool differ = !reloaded.empty() && settings.size() > 1;
        if (differ || (!refusing.empty() && !found_.unheard.empty())) found_.causes.insert(file_differs);
        if (!refusing.empty() && !differ) found_.causes.insert(key_differs);
        return differ || !refusing.empty();
    }

    bool by_sending() {
        const Nodes barred = those_who_saw([](const Json& saw) { return number_of(saw, "send_errno") == EPERM; });
        if (!barred.empty()) found_.causes.insert(firewall);
        return explained_by(barred);
    }

    Contact contact(std::int64_t from, std::int64_t to) const {
        return observers_.contains(from) ? observers_.at(from)->contact_with(to) : Contact::unknown;
    }

    // What fits the two ends of one path; nothing if it worked. `first` comes first among the values of Contact.
    static Causes fitting(Contact first, Contact second) {
        if (first == Contact::unknown) return second <= Contact::answering ? Causes{} : any_cause();
        if (first == Contact::lossy || second == Contact::lossy) return {link_lossy};
        if (first == Contact::unanswering)
            return second == Contact::silent ? Causes{one_way_link} : Causes{link_lossy, long_packets_lost};
        if (first == Contact::silent) return {switch_down, firewall};
        return second == Contact::answering ? Causes{} : Causes{switch_down, firewall, one_way_link, link_lossy};
    }

    // The paths to one node have one fault. One that passes few packets can look dead, and never the reverse.
    Causes fitting(std::int64_t node) const {
        Causes both_ends, one_end;
        for (const std::int64_t other : running_) {
            if (other == node) continue;
            const auto [first, second] = std::minmax({contact(node, other), contact(other, node)});
            Causes path = fitting(first, second);
            if (path == Causes{link_lossy}) return path;
            (first == Contact::unknown ? one_end : both_ends).merge(path);
        }
        return both_ends.empty() ? one_end : both_ends;
    }

    // Its events are missing, but another lost node has gone on with it, so it ran and was behind the same fault.
    bool is_spoken_for(std::int64_t node) const {
        return !observers_.contains(node) && std::ranges::any_of(observers_, [&](const auto& each) {
            const Account& account = *each.second;
            return found_.nodes.contains(each.first) && account.end == Account::End::lost_peers &&
                   !account.left.contains(node) && account.contact_with(node) == Contact::answering;
        });
    }

    void by_heartbeats() {
        Causes causes;
        for (const std::int64_t node : found_.nodes)
            if (!is_spoken_for(node)) causes.merge(fitting(node));
        // Losses can cost a node its place just as its link dies, and they hide that long packets do not pass at all.
        const auto has_faded = [&](const auto& each) {
            const Nodes faded = each.second->network == nullptr ? Nodes() : nodes_in(*each.second->network, "faded");
            return std::ranges::any_of(
                faded, [&](std::int64_t node) { return found_.nodes.contains(node) != found_.nodes.contains(each.first); });
        };
        const auto missed = [](const Json& saw) { return flag_of(saw, "message_missed", false); };
        if (causes.contains(link_lossy) && (stepped_aside_for("missing-message") || !those_who_saw(missed).empty()))
            causes.insert(long_packets_lost);
        if (!causes.empty() && std::ranges::any_of(observers_, has_faded)) causes.insert(link_lossy);
        if (causes.empty() && stepped_aside_for("missing-message")) {
            causes = {long_packets_lost};
        } else if (causes.empty() && !found_.unheard.empty()) {
            causes = any_cause();
        } else if (causes.empty()) {
            causes = {link_lossy, long_packets_lost};
            found_.secondary = true;
            if (!those_with("unwatched").empty()) causes = any_cause();
        }
        // A node that has given its reason was running.
        if (found_.nodes.size() == 1 && stepped_aside_for("bad-links") && causes == any_cause())
            causes = {machine_paused, one_way_link, link_lossy, long_packets_lost};
        const bool multicast = std::ranges::any_of(ring_.accounts, [](const auto& each) {
            const Account& account = each.second;
            return flag_of((*account.record)[account.stay->begin], "multicast", !account.stay->with_evidence);
        });
        if (multicast && causes.contains(long_packets_lost)) causes.insert(multicast_lost);
        found_.causes.merge(causes);
    }

    void quote() {
        for (const auto& [observer, account] : ring_.accounts)
            for (const auto& [node, event] : account.aside)
                if (found_.nodes.contains(node) && (node == observer || !ring_.accounts.contains(node)))
                    say({node}, "stepped aside: " + text_of(*event, "reason", "it gave no reason"));
        std::map<std::pair<bool, std::string>, Nodes> seen;  // the lost nodes first
        for (const auto& [node, account] : ring_.accounts) {
            const bool kept = !found_.nodes.contains(node);
            if (!running_.contains(node)) continue;
            if (account.network != nullptr || !account.left.empty())
                seen[{kept, text_of(account.network != nullptr ? *account.network : account.event(), "text")}].insert(node);
        }
        std::map<std::string, Nodes> choices;
        for (const auto& [node, account] : ring_.accounts)
            if (account.parts != nullptr) choices[text_of(*account.parts, "text")].insert(node);
        for (const auto& [text, nodes] : choices) say(nodes, "found " + text);
        for (const auto& [what, nodes] : seen) say(nodes, "recorded: " + what.second);
    }

    const BrokenRing& ring_;
    const Nodes& running_;
    const Names& names_;
    std::map<std::int64_t, const Account*> observers_;  // the running nodes that have recorded what they saw
    Finding found_;
};

}  // namespace

Finding diagnose_network(const BrokenRing& ring, const Nodes& lost, const Nodes& running, const Names& names) {
    return Network(ring, lost, running, names).finding();
}

}  // namespace motet::ctl::incidents
