// What separate machines around one switch would see, in virtual time. tests/sim/README.md explains the table.
//
// sim_speed [--nodes N] [--seeds N] [LINE...]; each LINE is added to the plans, in the syntax of scenarios.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <format>
#include <string>
#include <vector>

#include "libs/base/log.h"
#include "tests/sim/run.h"

namespace {

using namespace motet;
using namespace motet::sim;

constexpr unsigned kWrites = 20, kBeginMs = 4000;

// The costs are assumptions. Those of knet stand for a call and a cipher for each packet, and for two more threads.
struct Machine {
    const char *name, *costs;
};
constexpr Machine kUdps{"udps", "wake-ns 15000\nreceive-ns 2000\nsend-ns 3000\npacket-ns 500\n"};
constexpr Machine kKnet{"knet", "wake-ns 35000\nreceive-ns 10000\nsend-ns 7000\npacket-ns 6000\ncipher-ns 9000\n"};

struct Load {
    const char* name;
    std::string (*steps)(unsigned node);
    unsigned parts = 1;  // The time is that of one.
};

// As pmxcfs does it: a lock, the file, and the lock's release.
std::string writes(unsigned node) {
    std::string steps;
    for (unsigned i = 0; i < kWrites; ++i)
        for (const unsigned bytes : {128, 1152, 128})
            steps += std::format("at {} send {}.1 {} 1 awaited\n", kBeginMs, node, bytes);
    return steps;
}

constexpr Load kLoads[] = {
    {"all write", writes, kWrites},
    {"two write", [](unsigned node) { return node == 1 || node == 3 ? writes(node) : ""; }, kWrites},
    {"states", [](unsigned node) { return std::format("link queue 64\nat {} send {}.1 131072 1\n", kBeginMs, node); }},
    {"one floods", [](unsigned node) { return node == 1 ? std::format("at {} send 1.1 16384 256\n", kBeginMs) : ""; }},
};

struct Options {
    unsigned nodes = 32, seeds = 3;
    std::string lines;
};

// One for each seed. A broken property ends the program.
std::vector<Figures> play(const Options& options, const Load& load, const Machine& machine, const char* rules) {
    std::string text = std::format(
        "nodes {}\nclients 1\ntoken 3000\nnetmtu 65536\nsocket-frames 4000\nworker-delay 30\nlink mbit 1000\nlink queue "
        "4096\n"
        "link delay 35\nlink jitter 5\nend {}\n{}{}\n",
        options.nodes, kBeginMs + 8000, machine.costs, rules);
    for (unsigned node = 1; node <= options.nodes; ++node) text += std::format("at 0 join {}.1 g1\n", node);
    for (unsigned node = 1; node <= options.nodes; ++node) text += load.steps(node);
    Result<Plan> plan = parse_plan(text + options.lines);
    std::vector<Figures> runs;
    for (unsigned seed = 1; plan && seed <= options.seeds; ++seed) {
        plan->seed = seed;
        const Verdict verdict = run_plan(*plan);
        if (!verdict.violations.empty())
            plan = error("%s, %s: %s", load.name, rules, verdict.violations.front().text.c_str());
        runs.push_back(verdict.figures);
    }
    if (plan) return runs;
    std::fprintf(stderr, "sim_speed: %s\n", plan.error().text.c_str());
    std::exit(1);
}

void print_row(const Load& load, const std::string& engine, std::vector<Figures> runs, std::vector<Figures> corosync) {
    std::ranges::sort(runs, {}, &Figures::flow_us);
    std::ranges::sort(corosync, {}, &Figures::flow_us);
    const auto ratio = [](const Figures& a, const Figures& b) {
        return static_cast<double>(a.flow_us) / static_cast<double>(b.flow_us);
    };
    const Figures& median = runs[runs.size() / 2];
    std::printf("| %s | %s | %.2f | %.2f (%.2f to %.2f) | %.2f |\n", load.name, engine.c_str(),
                static_cast<double>(median.flow_us) / 1000 / load.parts, ratio(median, corosync[runs.size() / 2]),
                ratio(runs.front(), corosync.back()), ratio(runs.back(), corosync.front()),
                static_cast<double>(median.to_all_us) / 1000);
    std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) try {
    log::set_level(log::Level::error);
    Options options;
    for (int i = 1; i < argc; ++i) {
        const std::string word = argv[i];
        if ((word == "--nodes" || word == "--seeds") && i + 1 < argc)
            (word == "--nodes" ? options.nodes : options.seeds) =
                std::max(1U, static_cast<unsigned>(std::strtoul(argv[++i], nullptr, 10)));
        else
            options.lines += word + "\n";
    }
    std::printf("| Load | Engine | ms | Ratio to Corosync | ms until all have a message |\n|---|---|---|---|---|\n");
    for (const Load& load : kLoads) {
        const std::vector<Figures> corosync = play(options, load, kKnet, "as-corosync 1");
        print_row(load, "Corosync", corosync, corosync);
        for (const Machine& machine : {kKnet, kUdps}) {
            print_row(load, std::format("{} without the relay", machine.name), play(options, load, machine, "relay 0"),
                      corosync);
            print_row(load, machine.name, play(options, load, machine, "relay 1"), corosync);
        }
    }
} catch (const std::exception& wrong) {
    std::fprintf(stderr, "sim_speed: %s\n", wrong.what());
    return 1;
}
