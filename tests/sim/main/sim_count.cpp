// The count: every small graph of bad links, played once for each seed. tests/sim/README.md explains the table.
//
// sim_count [--seeds N] [--every N] [--knet] [--row N] [--show]
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "libs/base/log.h"
#include "tests/sim/graphs.h"
#include "tests/sim/prng.h"
#include "tests/sim/run.h"

namespace {

using namespace motet;
using namespace motet::sim;
using Fault = Graph::Fault;
using Onset = Graph::Onset;

constexpr std::int64_t kTimeouts = 7;
constexpr std::size_t kPromisedRows = 4;

// Every way in which links can be dead; or each set of bad links once, dead, dead in ways that are drawn, or lossy.
enum class Faults : std::uint8_t { all, dead, drawn, lossy };
enum class Rule : std::uint8_t { plain, tie_lowest, tie_highest, device, witness };

struct Group {
    std::uint32_t nodes = 0;
    Onset onset = Onset::running;
    Faults faults = Faults::dead;
    Rule rule = Rule::plain;
    NodeId off = 0, misses = 0;
    unsigned one_in = 1;
};

struct Row {
    const char* name;
    std::vector<Group> groups;
};

std::vector<Row> rows() {
    using enum Onset;
    using enum Faults;
    using enum Rule;
    return {
        {"three or four running nodes",
         {{3, running, all},
          {3, start, all},
          {4, running, dead},
          {4, running, drawn},
          {4, start, dead},
          {4, outage, dead},
          {5, running, dead, plain, 5},
          {5, running, drawn, plain, 5}}},
        {"five nodes", {{5, running, dead}, {5, running, drawn, plain, 0, 0, 4}}},
        {"tie breaker, also with a node off",
         {{4, running, all, tie_lowest, 4},
          {4, outage, all, tie_lowest, 4},
          {4, running, all, tie_lowest, 1},
          {4, running, dead, tie_lowest},
          {4, running, drawn, tie_lowest},
          {4, running, dead, tie_highest},
          {4, outage, all, tie_highest, 1}}},
        {"device or witness", {{4, running, dead, device}, {4, start, dead, device}, {4, running, dead, witness}}},
        {"links die in turn, or as a split heals",
         {{3, split, all}, {4, split, dead}, {4, split, drawn}, {4, in_turn, dead}, {5, split, dead, plain, 0, 0, 4}}},
        {"one node also misses the arbiter",
         {{4, running, dead, device, 0, 1}, {3, running, all, device, 0, 1}, {4, running, dead, witness, 0, 1}}},
        {"60 % loss", {{3, running, lossy}, {4, running, lossy}}},
    };
}

struct Options {
    std::uint64_t seeds = 1, every = 1, row = 0;
    bool knet = false, show = false;
};

struct Tally {
    unsigned graphs = 0, unsettled = 0, owed = 0, no_quorum = 0, lost = 0, broken = 0;
    double longest = 0;
};

Graph empty_graph(const Group& group, std::uint64_t seed, bool knet) {
    Graph graph{.cluster = {}, .off = group.off, .misses = group.misses, .onset = group.onset, .links = {}};
    Plan& plan = graph.cluster;
    plan.seed = seed;
    plan.nodes = group.nodes;
    plan.clients_per_node = 1;
    plan.token_ms = 3000;
    plan.coefficient_ms = 650;
    plan.link.delay_us = 100;
    plan.link.knet = knet ? 1 : 0;
    plan.tie_breaker = group.rule == Rule::tie_lowest ? 1 : group.rule == Rule::tie_highest ? 2 : 0;
    plan.device = group.rule == Rule::device ? 1 : 0;
    plan.witness_us = group.rule == Rule::witness ? 500 : 0;
    graph.links = links_of(graph);
    return graph;
}

void play(const Graph& graph, bool promised, const Options& options, Tally& tally) {
    const Plan plan = plan_of(graph, kTimeouts);
    const Verdict verdict = run_plan(plan);
    const Figures& figures = verdict.figures;
    const double after = static_cast<double>(figures.settled_after_ms) / static_cast<double>(plan.timeout().ms());
    const bool owed = figures.owed_ring != 0, unsettled = after > kTimeouts - 2;
    const bool no_quorum = owed && figures.quorate_in_the_end == 0, lost = owed && figures.lost_on_the_way != 0;
    ++tally.graphs;
    tally.unsettled += unsettled;
    tally.owed += owed;
    tally.no_quorum += no_quorum;
    tally.lost += lost;
    tally.broken += !verdict.violations.empty();
    if (owed && !unsettled) tally.longest = std::max(tally.longest, after);
    if (verdict.violations.empty() && !((promised || options.show) && (unsettled || no_quorum || lost))) return;
    std::printf("# This graph%s%s%s\n", unsettled ? " never settles" : "", no_quorum ? " ends without quorum" : "",
                lost ? " loses quorum on the way" : "");
    for (const Violation& violation : verdict.violations)
        std::printf("# %s: %s\n", violation.property.c_str(), violation.text.c_str());
    if (options.show || tally.unsettled + tally.no_quorum + tally.lost + tally.broken <= 2)
        std::printf("%s\n", to_text(plan).c_str());
}

void count(const Group& group, bool promised, const Options& options, std::uint64_t& played, Tally& tally) {
    const unsigned bits = group.faults == Faults::all ? 2 : 1;
    const std::size_t links = empty_graph(group, 0, false).links.size();
    for (std::uint64_t number = 1; number < std::uint64_t{1} << (links * bits); ++number) {
        for (std::uint64_t seed = 0; seed < options.seeds; ++seed) {
            Prng chance(++played, 26);
            if (chance.below(group.one_in * options.every) != 0) continue;
            Graph graph = empty_graph(group, played, options.knet);
            for (std::size_t i = 0; i < links; ++i) {
                const auto digit = static_cast<std::uint8_t>(number >> (i * bits) & ((1U << bits) - 1));
                if (digit == 0) continue;
                graph.links[i].fault = group.faults == Faults::lossy   ? Fault::lossy
                                       : group.faults == Faults::drawn ? static_cast<Fault>(1 + chance.below(3))
                                                                       : static_cast<Fault>(digit);
            }
            play(graph, promised, options, tally);
        }
    }
}

}  // namespace

int main(int argc, char** argv) {
    log::set_level(log::Level::error);
    const std::vector<std::string> words(argv + 1, argv + argc);
    Options options{.knet = std::ranges::contains(words, "--knet"), .show = std::ranges::contains(words, "--show")};
    for (const auto& [name, number] :
         {std::pair{"--seeds", &options.seeds}, {"--every", &options.every}, {"--row", &options.row}})
        if (const auto at = std::ranges::find(words, name); at != words.end() && at + 1 != words.end())
            *number = std::max<std::uint64_t>(std::strtoull(at[1].c_str(), nullptr, 10), 1);

    std::puts(
        "| Cluster | Graphs | Never settles | A quorum reaches each other | Of those: no quorum in the end | Quorum lost "
        "on the way | Longest, in T |");
    bool failed = false;
    const std::vector<Row> all = rows();
    for (std::size_t i = 0; i < all.size(); ++i) {
        if (options.row != 0 && options.row != i + 1) continue;
        Tally tally;
        std::uint64_t played = i << 32;
        for (const Group& group : all[i].groups) count(group, i < kPromisedRows, options, played, tally);
        failed |= tally.broken != 0 || (i < kPromisedRows && tally.unsettled + tally.no_quorum + tally.lost != 0);
        std::printf("| %s | %u | %u | %u | %u | %u | %.2f |\n", all[i].name, tally.graphs, tally.unsettled, tally.owed,
                    tally.no_quorum, tally.lost, tally.longest);
    }
    return failed ? 1 : 0;
}
