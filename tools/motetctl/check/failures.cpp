// The part of each row that needs no Pacemaker.
#include <algorithm>
#include <ranges>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/check/rows.h"

namespace motet::check {
namespace {

using quorum::Arbiter;
using Kind = Row::Kind;
using Quorum = Row::Quorum;

// By which a lease outlasts T.
constexpr std::int64_t kMarginMs = 250;

const char* arbiter_of(const Site& site) { return site.arbiter == Arbiter::witness ? "witness" : "quorum device"; }

bool has_votes(const Site& site, const NodeIds& nodes, bool with_arbiter) {
    std::uint64_t votes = with_arbiter ? site.arbiter_votes : 0;
    for (const NodeId node : nodes) votes += site.members.at(node).votes;
    return !nodes.empty() && site.threshold.met_by(votes, std::vector(nodes.begin(), nodes.end()));
}

// If no other part asks for the arbiter's vote.
Known is_quorum(const Site& site, const NodeIds& nodes) {
    if (has_votes(site, nodes, false)) return Known::yes;
    Known all = has_votes(site, nodes, true) ? Known::yes : Known::no;
    for (const NodeId node : nodes) all = std::min(all, site.members.at(node).has_arbiter);
    return all;
}

NodeIds whose_arbiter_is(const Site& site, NodeIds nodes, Known known) {
    std::erase_if(nodes, [&](NodeId node) { return site.members.at(node).has_arbiter != known; });
    return nodes;
}

void judge_quorum(Row& row, const Site& site, const NodeIds& left) {
    const Known kept = is_quorum(site, left);
    row.quorum = kept == Known::yes ? Quorum::kept : kept == Known::no ? Quorum::lost : Quorum::unknown;
    if (kept == Known::unknown)
        row.note(Verdict::unknown, formatted("Whether {} would get the vote of the {} is not seen here. Run this there.",
                                             site.names(whose_arbiter_is(site, left, Known::unknown)), arbiter_of(site)));
    else if (kept == Known::no && has_votes(site, left, true))
        row.note(Verdict::attention, formatted("The {} gives {} no vote. See `motetctl status` there.", arbiter_of(site),
                                               site.names(whose_arbiter_is(site, left, Known::no))));
    else if (kept == Known::no)
        row.note(Verdict::attention,
                 "Too few votes would be left. Start the nodes that are missing, or add a node or a "
                 "witness: `motetctl witness add HOST`.");
    else if (site.resets_last_of_pair && site.members.size() == 2 && left.size() == 1) {
        row.quorum = Quorum::lost;
        row.note(Verdict::attention,
                 "sbd has no disk, and would reset the last node of this pair. Run `motetctl witness add HOST`.");
    }
}

Row loss_of(const Site& site, Kind kind, std::string name, const NodeIds& lost) {
    Row row{.kind = kind, .name = std::move(name), .lost = lost, .after_ms = site.timeout_ms + kMarginMs};
    const NodeIds left = site.without(lost);
    judge_quorum(row, site, left);
    // A ring that stands outlasts a dead link, but no new one forms across it.
    for (const Link& link : row.quorum == Quorum::kept ? site.down : std::set<Link>()) {
        const auto is_down = [&](unsigned network) { return site.down.contains({link.low, link.high, network}); };
        if (!left.contains(link.low) || !left.contains(link.high) || !std::ranges::all_of(site.networks, is_down)) continue;
        row.quorum = Quorum::unknown, row.lost.reset();
        row.note(
            Verdict::attention,
            formatted("No link is up between {} and {}, so one of them would be put out too. See `motetctl links` there.",
                      site.members.at(link.low).name, site.members.at(link.high).name));
    }
    return row;
}

Row loss_of_arbiter(const Site& site) {
    Row row{.kind = Kind::arbiter, .name = arbiter_of(site)};
    if (has_votes(site, site.without({}), false)) return row;
    row.quorum = Quorum::lost;
    row.note(Verdict::attention, "Quorum rests on its vote now. Start the nodes that are missing.");
    return row;
}

// Where all nodes are cut off from each other, no scheduler can be asked for all of them.
Row loss_of_only_network(const Site& site, std::string name) {
    Row row{.kind = Kind::network, .name = std::move(name), .quorum = Quorum::lost, .lost = std::nullopt};
    for (const auto& [node, member] : site.members)
        if (has_votes(site, {node}, true)) row.quorum = Quorum::unknown;
    row.note(Verdict::accepted, "This is the only network. A second link would carry the ring without it.");
    return row;
}

Row loss_of_network(const Site& site, unsigned network) {
    Row row{.kind = Kind::network, .name = formatted("network {}", network)};
    if (site.networks.size() == 1) return loss_of_only_network(site, row.name);
    NodeIds parted, silent;
    std::optional<Link> first;
    for (const auto& [low, one] : site.members)
        for (const auto& [high, other] : std::ranges::subrange(site.members.upper_bound(low), site.members.end())) {
            const auto remains = [&](unsigned each) { return each != network && !site.down.contains({low, high, each}); };
            if (std::ranges::none_of(site.networks, remains)) {
                parted.insert({low, high});
                first = first.value_or(Link{low, high});
            } else if (!one.tells_links && !other.tells_links) {
                silent.insert({low, high});
            }
        }
    if (site.arbiter != Arbiter::none && !has_votes(site, site.without({}), false)) {
        row.quorum = Quorum::unknown, row.lost.reset();
        row.note(Verdict::unknown,
                 formatted("Quorum rests on the {} now, and the way to it may need this network.", arbiter_of(site)));
    }
    if (parted.empty() && silent.empty()) return row;
    row.lost.reset();
    NodeIds doubted = parted;
    doubted.insert(silent.begin(), silent.end());
    if (!has_votes(site, site.without(doubted), false)) row.quorum = Quorum::unknown;
    if (first)
        row.note(Verdict::attention,
                 formatted("No other link is up between {} and {}, so a node would be put out. See `motetctl links` there.",
                           site.members.at(first->low).name, site.members.at(first->high).name));
    else
        row.note(Verdict::unknown, formatted("The links among {} are not seen here. Run this there.", site.names(silent)));
    return row;
}

// As the witness ranks two halves that both reach it.
bool is_preferred(const Site& site, const NodeIds& half, const NodeIds& other) {
    const auto rank = [&](const NodeIds& nodes) {
        const bool serves = std::ranges::any_of(nodes, [&](NodeId node) { return site.serving.contains(node); });
        return std::tuple(serves, nodes.contains(site.preferred), ~*nodes.begin());
    };
    return rank(half) > rank(other);
}

Row split(const Site& site, std::string name, const NodeIds& side) {
    const NodeIds rest = site.without(side);
    const auto strength = [&](const NodeIds& nodes) {
        return std::pair(has_votes(site, nodes, false), is_quorum(site, nodes));
    };
    const bool tied = strength(side) == strength(rest) && is_quorum(site, side) != Known::no;
    Row row{.kind = Kind::line, .name = std::move(name), .after_ms = 2 * site.timeout_ms};
    if (tied && has_votes(site, side, false)) {
        row.quorum = Quorum::both, row.lost.reset();
        row.note(Verdict::attention,
                 "Both sides keep quorum, and fencing decides. With a witness one side would give "
                 "way: `motetctl witness add HOST`.");
    } else if (tied && site.arbiter == Arbiter::device) {
        row.lost.reset();
        row.note(Verdict::unknown, "The server of the quorum device chooses the side that goes on.");
    } else {
        const bool side_wins = tied ? is_preferred(site, side, rest) : strength(side) > strength(rest);
        row.lost = side_wins ? rest : side;
        judge_quorum(row, site, side_wins ? side : rest);
    }
    return row;
}

}  // namespace

NodeIds Site::without(const NodeIds& lost) const {
    NodeIds left;
    for (const auto& [node, member] : members)
        if (!lost.contains(node)) left.insert(node);
    return left;
}

std::string Site::names(const NodeIds& nodes) const {
    Words out;
    for (const NodeId node : nodes) out.push_back(members.contains(node) ? members.at(node).name : "a remote node");
    return joined(out);
}

void Row::note(Verdict found, std::string text) {
    verdict = std::max(verdict, std::min(found, worst));
    if (!std::ranges::contains(advice, text)) advice.push_back(std::move(text));
}

std::vector<Row> failures_of(const Site& site) {
    std::vector<Row> rows;
    rows.reserve(site.members.size());
    for (const auto& [node, member] : site.members) rows.push_back(loss_of(site, Kind::node, member.name, {node}));
    for (const unsigned network : site.members.size() > 1 ? site.networks : std::set<unsigned>())
        rows.push_back(loss_of_network(site, network));
    if (site.arbiter != Arbiter::none) rows.push_back(loss_of_arbiter(site));
    for (const NodeIds& room : site.rooms) rows.push_back(loss_of(site, Kind::room, "room " + site.names(room), room));
    if (site.rooms.size() == 2) rows.push_back(split(site, "line between rooms", site.rooms[0]));
    for (const NodeIds& room : site.rooms.size() > 2 ? site.rooms : std::vector<NodeIds>())
        rows.push_back(split(site, "line to " + site.names(room), room));
    // A pair splits when its only network fails, or all of several. Neither is held against it.
    if (site.rooms.empty() && site.members.size() == 2) {
        Row& row = rows.emplace_back(split(site, "line of the pair", {site.members.begin()->first}));
        row.worst = Verdict::accepted;
        row.verdict = std::min(row.verdict, row.worst);
    }
    return rows;
}

}  // namespace motet::check
