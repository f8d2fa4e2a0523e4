#include "reader/families.h"

#include <algorithm>
#include <array>
#include <optional>

#include "libs/config/address.h"

namespace motet::reader {
namespace {

using config::IpVersion;
using config::kLinksMax;
using Family = std::optional<bool>;  // whether it is IPv6

bool allows_both(IpVersion version) { return version == IpVersion::ipv4_6 || version == IpVersion::ipv6_4; }

Family of_numeric_addresses(const config::TotemSettings& settings, std::size_t link) {
    for (const config::NodeSettings& node : settings.nodes)
        if (link < node.addresses.size() && !node.addresses[link].empty() && !node.by_name(link))
            return is_ipv6(node.addresses[link]);
    return std::nullopt;
}

// None if the link gets new names, or if no peer has an address on it: then it was only a guess.
Family in_force(const config::Snapshot& running, const std::vector<HostName>& hosts, std::size_t link) {
    const auto own = running.number(config::kLocalPosition);
    Family family;
    bool with_peer = false;
    for (const HostName& was : host_names(running)) {
        const auto stays = [&was](const HostName& host) { return host.link == was.link && host.name == was.name; };
        if (was.link != link || was.address.empty() || std::ranges::none_of(hosts, stays)) continue;
        family = is_ipv6(was.address);
        with_peer = with_peer || was.node != own;
    }
    return with_peer ? family : std::nullopt;
}

void advise(config::Snapshot& snapshot, std::size_t link, bool ipv6) {
    snapshot.set(config::family_key(link), ipv6 ? "ipv6" : "ipv4");
}

}  // namespace

void resolve(config::Snapshot& snapshot, const std::vector<HostName>& hosts, Names& names,
             const config::Snapshot* running) {
    const config::TotemSettings settings = config::derive(snapshot);
    // Another ip_version waits for a restart, and the addresses with it.
    if (running != nullptr && config::derive(*running).ip_version != settings.ip_version) running = nullptr;
    std::vector<Host> questions(hosts.size());
    std::ranges::transform(hosts, questions.begin(),
                           [&](const HostName& host) { return Host{host.name, settings.ip_version}; });
    std::vector<std::string> found = names.addresses(questions);
    std::ranges::replace_if(found, [](const std::string& text) { return !config::parse_address(text); }, "");

    for (std::size_t link = 0; link < kLinksMax && allows_both(settings.ip_version); ++link) {
        const Family numeric = of_numeric_addresses(settings, link);
        const Family bound = numeric || running == nullptr ? numeric : in_force(*running, hosts, link);
        std::vector<std::size_t> asked;
        std::array<std::size_t, 2> count{};  // of names with an address, by whether it is IPv6
        for (std::size_t i = 0; i < hosts.size(); ++i)
            if (hosts[i].link == link && !found[i].empty()) {
                ++count.at(is_ipv6(found[i]) ? 1 : 0);
                if (is_ipv6(found[i]) != bound) asked.push_back(i);
            }
        // Only then is the next source asked, which may be a name server that does not answer.
        if (bound ? asked.empty() : count[0] == 0 || count[1] == 0) continue;
        questions.clear();
        for (const std::size_t i : asked) questions.push_back({hosts[i].name, only(!is_ipv6(found[i]))});
        const std::vector<std::string> others = names.addresses(questions);
        for (const std::string& other : others)
            if (config::parse_address(other)) ++count.at(is_ipv6(other) ? 1 : 0);
        const bool ipv6 =
            bound.value_or(count[0] == count[1] ? settings.ip_version == IpVersion::ipv6_4 : count[1] > count[0]);
        for (std::size_t k = 0; k < asked.size(); ++k) {
            std::string& address = found[asked[k]];
            // At a start, an address of the wrong family stays for the checks to name it.
            if (is_ipv6(address) != ipv6 && (config::parse_address(others[k]) || (bound && !numeric))) address = others[k];
        }
        if (!numeric) advise(snapshot, link, ipv6);
    }
    for (std::size_t i = 0; i < hosts.size(); ++i)
        if (config::parse_address(found[i])) snapshot.set(config::address_key(hosts[i].node, hosts[i].link), found[i]);
}

std::vector<HostName> with_choice_of_family(const config::Snapshot& running, const std::vector<HostName>& down) {
    const config::TotemSettings settings = config::derive(running);
    const bool can_move = settings.transport != config::Transport::udp && settings.transport != config::Transport::rdma;
    std::vector<HostName> hosts =
        can_move && allows_both(settings.ip_version) ? host_names(running) : std::vector<HostName>();
    std::erase_if(hosts, [&](const HostName& host) {
        return std::ranges::count(down, host.link, &HostName::link) == 0 || of_numeric_addresses(settings, host.link);
    });
    return hosts;
}

void change_family(config::Snapshot& running, std::size_t link) {
    const auto local = static_cast<std::size_t>(running.number_or(config::kLocalPosition, 0));
    const std::string own(running.get_or(config::other_address_key(local, link), ""));
    if (own.empty()) return;
    config::Snapshot changed = running;
    for (const HostName& host : host_names(running)) {
        if (host.link != link) continue;
        const std::string key = config::address_key(host.node, link), other = config::other_address_key(host.node, link);
        for (const auto& [to, from] : {std::pair(key, other), {other, key}}) {
            changed.erase(to);
            if (const auto address = running.get(from)) changed.set(to, std::string(*address));
        }
    }
    advise(changed, link, is_ipv6(own));
    if (config::totem_settings(changed, "")) running = std::move(changed);
}

}  // namespace motet::reader
