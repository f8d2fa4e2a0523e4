#include "reader/host_names.h"

#include <algorithm>
#include <map>
#include <set>

#include "libs/base/format.h"
#include "libs/config/address.h"
#include "reader/families.h"

namespace motet::reader {
namespace {

// Gives addresses to names, but none that the checks would refuse.
class Giver {
public:
    explicit Giver(config::Snapshot& snapshot) : snapshot_(snapshot) {
        for (const config::NodeSettings& node : config::derive(snapshot).nodes)
            for (std::size_t link = 0; link < node.addresses.size(); ++link)
                if (const auto address = config::parse_address(node.addresses[link])) note(link, *address);
    }

    bool give(const HostName& host, const std::string& text) {
        const auto address = config::parse_address(text);
        if (!address || address->unspecified() || address->multicast() || address->broadcast()) return false;
        const auto other = on_link_.find(host.link);
        // A loopback address among others is what a resolver makes up, and never a peer's.
        if (other != on_link_.end() &&
            (other->second.ipv6 != address->ipv6 || (address->loopback() && !other->second.loopback())))
            return false;
        if (std::ranges::count(taken_, *address) != 0) return false;
        note(host.link, *address);
        snapshot_.set(config::address_key(host.node, host.link), text);
        return true;
    }

private:
    void note(std::size_t link, const config::Address& address) {
        taken_.push_back(address);
        on_link_.emplace(link, address);
    }

    config::Snapshot& snapshot_;
    std::vector<config::Address> taken_;
    std::map<std::size_t, config::Address> on_link_;  // the first of each
};

// By name, for places in the list change.
std::map<std::string, std::string> addresses_in(const config::Snapshot& snapshot) {
    std::map<std::string, std::string> out;
    for (const HostName& host : host_names(snapshot)) out[host.name] = host.address;
    return out;
}

struct Request {
    bool only_note = false;
    std::string address;  // empty: the name is looked up
};

std::map<std::pair<NodeId, std::size_t>, Request> links_in(ByteView down) {
    std::map<std::pair<NodeId, std::size_t>, Request> links;
    for (Reader in(down); in.ok() && in.remaining() != 0;) {
        const NodeId id = in.u32();
        const std::uint8_t link = in.u8();
        Request& request = links[{id, link & ~(config::kOnlyNote | config::kToAddress)}];
        request.only_note = (link & config::kOnlyNote) != 0;
        if ((link & config::kToAddress) != 0) request.address = as_text(in.bytes(in.u8()));
    }
    return links;
}

// A name keeps its address if the wanted one is not to be had. This node takes only one that the machine has.
void move_names(config::Snapshot& running, const std::vector<std::pair<HostName, std::string>>& wanted,
                const config::Host& machine) {
    const auto is_own = [&](const HostName& host) { return host.node == running.number(config::kLocalPosition); };
    // Two names may have exchanged their addresses.
    for (const auto& [host, address] : wanted)
        if (!is_own(host)) running.erase(config::address_key(host.node, host.link));
    Giver giver(running);
    for (const auto& [host, address] : wanted)
        if (is_own(host) && is_here(address, machine)) giver.give(host, address);
    std::vector<HostName> without;
    for (const auto& [host, address] : wanted)
        if (!is_own(host) && !giver.give(host, address)) without.push_back(host);
    for (const HostName& host : without) giver.give(host, host.address);
}

// A node whose id follows from its address would be another node at another one.
std::vector<HostName> asked_for(const config::Snapshot& running, ByteView down) {
    const auto links = links_in(down);
    std::vector<HostName> hosts = host_names(running);
    std::erase_if(hosts, [&](const HostName& host) {
        return !links.contains({host.id, host.link}) || running.get(config::derived_id_key(host.node));
    });
    return hosts;
}

// They are of use only on a link on which this machine has one too.
void note_other_family(config::Snapshot& running, const std::vector<HostName>& hosts, std::span<const std::string> found,
                       const config::Host& machine) {
    std::set<std::size_t> links;
    for (std::size_t i = 0; i < hosts.size(); ++i)
        if (hosts[i].node == running.number(config::kLocalPosition) && is_here(found[i], machine))
            links.insert(hosts[i].link);
    for (std::size_t i = 0; i < hosts.size(); ++i)
        if (links.contains(hosts[i].link) && config::parse_address(found[i]))
            running.set(config::other_address_key(hosts[i].node, hosts[i].link), found[i]);
}

// A node that has started without its peers' addresses had to guess the family. It has guessed wrong if they have addresses
// in the other family only.
void revise_families(config::Snapshot& running, ByteView down, std::size_t local) {
    const auto requests = links_in(down);
    const std::vector<config::NodeSettings> nodes = config::derive(running).nodes;
    const config::NodeSettings& self = nodes.at(local);
    for (std::size_t link = 0; link < self.addresses.size(); ++link) {
        const auto is_here = [&](const config::NodeSettings& node) { return node.id != self.id && !node.unresolved(link); };
        const auto is_there = [&](const config::NodeSettings& node) {
            return node.id != self.id && !node.in_other_family(link).empty();
        };
        const std::size_t to_other = is_ipv6(self.addresses[link]) ? config::kToIpv4 : config::kToIpv6;
        if (requests.contains({self.id, link | to_other}) ||
            (std::ranges::none_of(nodes, is_here) && std::ranges::any_of(nodes, is_there)))
            change_family(running, link);
    }
}

}  // namespace

std::string HostName::key() const { return formatted("nodelist.node.{}.ring{}_addr", node, link); }

std::vector<HostName> host_names(const config::Snapshot& snapshot) {
    const std::vector<config::NodeSettings> nodes = config::derive(snapshot).nodes;
    std::vector<HostName> out;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        for (std::size_t link = 0; link < nodes[i].addresses.size(); ++link) {
            if (!nodes[i].by_name(link)) continue;
            HostName& host = out.emplace_back(HostName{i, link, nodes[i].id, {}, {}});
            host.name = snapshot.get_or(host.key(), "");
            host.address = snapshot.get_or(config::address_key(i, link), "");
        }
    }
    return out;
}

std::vector<HostName> keep_addresses(const config::Snapshot& running, config::Snapshot& fresh) {
    std::map<std::string, std::string> last = addresses_in(running);
    std::vector<HostName> kept;
    Giver giver(fresh);
    for (HostName host : host_names(fresh)) {
        if (!host.address.empty() || !giver.give(host, last[host.name])) continue;
        host.address = last[host.name];
        kept.push_back(std::move(host));
    }
    return kept;
}

bool is_here(const std::string& text, const config::Host& host) {
    const auto address = config::parse_address(text);
    return address && (address->loopback() ||
                       std::any_of(host.addresses.begin(), host.addresses.end(),
                                   [&address](const std::string& own) { return config::parse_address(own) == address; }));
}

config::Snapshot with_new_addresses(config::Snapshot running, ByteView down, Names& names, const config::Host& machine) {
    const std::vector<config::NodeSettings> nodes = config::derive(running).nodes;
    const std::uint64_t local = running.number_or(config::kLocalPosition, UINT64_MAX);
    if (local >= nodes.size()) return running;
    const std::vector<std::string>& own = nodes[static_cast<std::size_t>(local)].addresses;
    const auto links = links_in(down);
    std::vector<HostName> hosts;
    std::vector<std::pair<HostName, std::string>> wanted;
    for (const HostName& host : asked_for(running, down)) {
        if (const std::string& address = links.at({host.id, host.link}).address; address.empty())
            hosts.push_back(host);
        else
            wanted.emplace_back(host, address);
    }
    const std::vector<HostName> others = with_choice_of_family(running, hosts);
    const auto over_ipv6 = [&own](const HostName& host) { return host.link < own.size() && is_ipv6(own[host.link]); };
    std::vector<Host> questions;
    questions.reserve(hosts.size() + others.size() + 1);
    for (const HostName& host : hosts) questions.push_back({host.name, only(over_ipv6(host))});
    for (const HostName& host : others) questions.push_back({host.name, only(!over_ipv6(host))});
    // Only on request, as node 0, so that neither a start nor a reload waits for this name.
    const bool witness = !links.empty() && links.begin()->first.first == 0;
    if (witness) questions.push_back({.name = config::derive(running).witness.host, .all = true});
    const std::vector<std::string> found = names.addresses(questions);
    // A name that does not resolve keeps its addresses.
    if (witness && !found.back().empty()) running.set(std::string(config::kWitnessAddresses), found.back());
    note_other_family(running, others, std::span(found).subspan(hosts.size()), machine);
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        const std::string key = config::found_address_key(hosts[i].node, hosts[i].link);
        if (!links.at({hosts[i].id, hosts[i].link}).only_note) {
            running.erase(key);
            wanted.emplace_back(hosts[i], found[i]);
        } else if (config::parse_address(found[i])) {
            running.set(key, found[i]);
        }
    }
    move_names(running, wanted, machine);
    revise_families(running, down, static_cast<std::size_t>(local));
    return running;
}

std::vector<std::string> address_changes(const config::Snapshot& before, const config::Snapshot& after) {
    const auto shown = [](const std::string& address) { return address.empty() ? "no address" : address; };
    const std::map<std::string, std::string> last = addresses_in(before);
    std::vector<std::string> out;
    for (const HostName& host : host_names(after))
        if (const auto was = last.find(host.name); was != last.end() && was->second != host.address)
            out.push_back(formatted("{} (node {}, link {}): {} -> {}", host.name, host.id, host.link, shown(was->second),
                                    shown(host.address)));
    for (const HostName& host : out.empty() ? host_names(after) : std::vector<HostName>())
        if (const std::string key = config::other_address_key(host.node, host.link);
            after.get(key) && after.get(key) != before.get(key))
            out.push_back(formatted("{} (node {}, link {}): {} in the other family, which is not in use", host.name,
                                    host.id, host.link, after.get_or(key, "")));
    for (const HostName& host : host_names(after))
        if (const std::string key = config::found_address_key(host.node, host.link);
            after.get(key) && after.get(key) != before.get_or(key, host.address))
            out.push_back(formatted("{} (node {}, link {}): {}, to be tried while the link is down", host.name, host.id,
                                    host.link, after.get_or(key, "")));
    if (after.get(config::kWitnessAddresses) != before.get(config::kWitnessAddresses))
        out.push_back("the witness: " + std::string(after.get_or(config::kWitnessAddresses, "")));
    return out;
}

}  // namespace motet::reader
