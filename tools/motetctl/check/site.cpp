// The site as the pages of this node's engine show it.
#include "libs/base/text.h"
#include "libs/config/totem_settings.h"
#include "libs/health/pages.h"
#include "libs/wire/fencers.h"
#include "tools/motetctl/check/look.h"

namespace motet::check {
namespace {

using status::Membership;

Known known(bool is) { return is ? Known::yes : Known::no; }

void add_links(Site& site, const Membership& ring) {
    const auto is_down = [&](NodeId one, NodeId other, unsigned network) {
        site.down.insert({std::min(one, other), std::max(one, other), network});
    };
    std::size_t own = 0;
    for (const Membership::Link& link : ring.links.value_or(std::vector<Membership::Link>())) {
        own += site.members.contains(link.node) ? 1 : 0;
        if (!link.connected) is_down(ring.node, link.node, link.link);
    }
    for (const Membership::Told::Down& down : ring.told.down) is_down(down.from, down.node, down.link);
    // The page of a large cluster has room for only some of its links.
    for (auto& [node, member] : site.members)
        member.tells_links = node == ring.node ? own == (site.members.size() - 1) * site.networks.size()
                                               : std::ranges::contains(ring.told.by, node) &&
                                                     !std::ranges::contains(ring.told.has_more_down, node);
}

// Votes may have been set by hand, and last_man_standing and a tie breaker follow the ring.
void add_votes(Site& site, const status::Quorum& page, const quorum::Rule& rule) {
    site.arbiter = rule.arbiter;
    site.arbiter_votes = rule.has_device() && page.device ? page.device->votes : rule.device_votes;
    site.threshold =
        page.votes ? quorum::Threshold{page.votes->quorum, page.votes->tie_breaker} : rule.threshold(rule.expected_votes);
    for (const status::Quorum::Node& node : page.nodes.value_or(std::vector<status::Quorum::Node>())) {
        if (!site.members.contains(node.id)) continue;
        site.members.at(node.id).votes = node.votes;
        if (rule.has_device()) site.members.at(node.id).has_arbiter = known(node.has_device_vote);
    }
}

void add_witness(Site& site, const Membership& ring, const status::Quorum& page, const status::Cpg& cpg) {
    for (auto& [node, member] : site.members)
        if (node == ring.node)
            member.has_arbiter = known(page.witness && page.witness->answers);
        else if (std::ranges::contains(ring.told.by, node))
            member.has_arbiter = known(!std::ranges::contains(ring.told.misses_witness, node));
    for (const status::Cpg::Group& group : cpg.groups)
        if (group.name == wire::Fencers::kServingGroup && ring.witness_state && ring.witness_state->heeds_serving)
            for (const status::Cpg::Member& member : group.members) site.serving.insert(member.node);
}

Status add_rooms(Site& site, const change::Settings& settings, const Words& rooms) {
    NodeIds named;
    for (const std::string& list : rooms) {
        NodeIds room;
        const std::size_t before = named.size();
        for (const std::string& word : words_of(list, ',')) {
            const std::optional<change::Node> node = settings.node_called(word);
            if (!node) return Error{word + " is no node of this cluster; motetctl members lists them"};
            if (!named.insert(node->id).second) return Error{word + " is named twice; a node is in one room"};
            if (site.members.contains(node->id)) room.insert(node->id);
        }
        if (named.size() == before || (rooms.size() == 1 && named.size() == settings.nodes().size()))
            return Error{"--room takes the nodes of one room out of several, such as alpha,beta"};
        if (!room.empty()) site.rooms.push_back(room);
    }
    if (!rooms.empty() && !site.without(named).empty()) site.rooms.push_back(site.without(named));
    return Done{};
}

}  // namespace

Result<Site> site_in(const health::Answer& status, const change::Settings& settings, const Words& rooms) {
    const auto ring = health::read<Membership>(health::section(status, "membership"));
    const auto votes = health::read<status::Quorum>(health::section(status, "quorum"));
    const config::TotemSettings totem = config::derive(settings.snapshot());
    Site site;
    site.self = ring.node;
    for (const Membership::Member& member : ring.members)
        if (member.state == "joined") site.members[member.id].name = member.name.empty() ? member.address : member.name;
    const Words addresses = settings.node(ring.node).value_or(change::Node()).written;
    for (unsigned network = 0; network < addresses.size(); ++network)
        if (!addresses[network].empty()) site.networks.insert(network);
    site.timeout_ms = ring.timeout_ms;
    site.preferred = totem.witness.preferred;
    add_links(site, ring);
    add_votes(site, votes, totem.rule);
    if (totem.rule.has_witness()) add_witness(site, ring, votes, health::read<status::Cpg>(health::section(status, "cpg")));
    if (const Status good = add_rooms(site, settings, rooms); !good) return good.error();
    return site;
}

}  // namespace motet::check
