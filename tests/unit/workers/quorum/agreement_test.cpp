// All members of a ring count alike, whenever they started, whatever was reloaded since, and whoever's worker was replaced.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>

#include "libs/config/totem_settings.h"
#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

struct Options {
    bool wait_for_all = false, tie_breaker = false, last_man = false;
};

config::Snapshot file(std::uint32_t nodes, const Options& options) {
    config::Snapshot c;
    c.set("totem.transport", "udpu");
    c.set("quorum.provider", "corosync_votequorum");
    c.set("quorum.wait_for_all", options.wait_for_all ? "1" : "0");
    c.set("quorum.auto_tie_breaker", options.tie_breaker ? "1" : "0");
    c.set("quorum.last_man_standing", options.last_man ? "1" : "0");
    for (std::uint32_t i = 0; i < nodes; ++i) {
        const std::string node = "nodelist.node." + std::to_string(i) + ".";
        c.set(node + "nodeid", std::to_string(i + 1));
        c.set(node + "ring0_addr", "10.0.0." + std::to_string(i + 1));
    }
    return c;
}

TEST(QuorumLog, NamesTheDecisionAndNoCountOnTheWayToIt) {
    Cluster c(3);
    c.ring({1, 2, 3});
    EXPECT_EQ(c.node(1).notes.notes, Lines{"quorate: 3 votes of 3 present, 2 needed"});
}

TEST(QuorumSettings, TwoNodeBesideAPreferenceNeverCountsForThreeNodes) {
    config::Snapshot three = file(3, {.tie_breaker = true});
    three.set("quorum.two_node", "1");
    EXPECT_FALSE(config::derive(three).rule.two_node);
}

// Nodes that start, stop, split, merge and read their file again, each with a worker that may be replaced.
class Members {
public:
    static constexpr std::uint32_t kMost = 6;

    Members(std::uint32_t count, const Options& options) : options_(options), nodes_(count), cluster_(kMost) {
        for (NodeId id = 1; id <= count; ++id) start(id);
    }
    Rule rule() const { return config::derive(file(nodes_, options_)).rule; }
    void start(NodeId id) {
        leave(id);
        cluster_.rule(id) = rule();
        cluster_.start(id);
        form({id});
    }
    void stop(NodeId id) { leave(id); }
    // Longer than the window of last_man_standing. Each node has a clock of its own.
    void pass(NodeId id) {
        Node& node = cluster_.node(id);
        node.core.on_time(cluster_.now, node.notes);
        node.core.on_time(cluster_.now = cluster_.now + seconds(60), node.notes);
        for (const Nodes& ring : rings_) cluster_.deliver(ring);
    }
    void replace(NodeId id) {
        cluster_.node(id).file.rule = rule();
        replace_worker(cluster_.node(id));
    }
    void reload(std::uint32_t nodes) {
        nodes_ = nodes;
        for (const Nodes& ring : rings_) {
            for (const NodeId id : ring) cluster_.node(id).reload(rule());
            cluster_.deliver(ring);
        }
    }
    void form(Nodes members) {
        std::sort(members.begin(), members.end());
        for (Nodes& ring : rings_)
            std::erase_if(ring, [&](NodeId id) { return std::find(members.begin(), members.end(), id) != members.end(); });
        std::erase_if(rings_, [](const Nodes& ring) { return ring.empty(); });
        const std::vector<Nodes> others = rings_;
        rings_.push_back(members);
        cluster_.ring(members);
        // Who was left behind notices it.
        for (const Nodes& ring : others) {
            const auto behind = [&](NodeId id) {
                const Voting& votes = cluster_.node(id).core.votes();
                return votes.counting() || votes.members().size() != ring.size();
            };
            if (std::any_of(ring.begin(), ring.end(), behind)) cluster_.ring(ring);
        }
    }
    // A ring that is replaced by the next before its votes are counted.
    void give_up(const Nodes& members) { cluster_.begin(members); }
    Nodes up() const {
        Nodes all;
        for (const Nodes& ring : rings_) all.insert(all.end(), ring.begin(), ring.end());
        std::sort(all.begin(), all.end());
        return all;
    }
    std::uint32_t listed() const { return nodes_; }
    bool quorate(NodeId id) { return cluster_.quorate(id); }

    std::string counted(NodeId id) {
        const Voting& v = cluster_.node(id).core.votes();
        return std::string(v.quorate() ? "quorate" : "not quorate") + ", " + std::to_string(v.total_votes()) + " of " +
               std::to_string(v.last().expected()) + " votes, " + std::to_string(v.last().needed) + " needed, floor " +
               std::to_string(v.last().floor) + (v.waiting_for_all() ? ", waits for all" : "") +
               (v.rule().breaks_ties() ? ", breaks ties" : "");
    }
    // Empty: the members of each ring agree, and no two parts are quorate.
    std::string disagreement() {
        unsigned quorate_rings = 0;
        for (const Nodes& ring : rings_) {
            for (const NodeId id : ring)
                if (counted(id) != counted(ring.front()))
                    return "node " + std::to_string(ring.front()) + ": " + counted(ring.front()) + "; node " +
                           std::to_string(id) + ": " + counted(id);
            quorate_rings += quorate(ring.front()) ? 1 : 0;
        }
        return quorate_rings > 1 ? "two parts are quorate" : "";
    }

private:
    void leave(NodeId id) {
        for (std::size_t i = 0; i < rings_.size(); ++i) {
            const auto at = std::find(rings_[i].begin(), rings_[i].end(), id);
            if (at == rings_[i].end()) continue;
            rings_[i].erase(at);
            const Nodes rest = rings_[i];
            if (rest.empty())
                rings_.erase(rings_.begin() + static_cast<std::ptrdiff_t>(i));
            else
                cluster_.ring(rest);
            return;
        }
    }

    Options options_;
    std::uint32_t nodes_;
    Cluster cluster_;
    std::vector<Nodes> rings_;
};

TEST(Agreement, ANodeThatStartedBetweenTwoReloadsBreaksTiesLikeTheOthers) {
    Members all(2, {.tie_breaker = true});
    all.form({1, 2});
    all.reload(3);
    all.start(3);
    all.form({1, 2, 3});
    all.reload(4);
    all.start(4);
    all.form({1, 2, 3, 4});
    ASSERT_EQ(all.disagreement(), "");
    all.form({1, 3});
    EXPECT_TRUE(all.quorate(1) && all.quorate(3));
    EXPECT_FALSE(all.quorate(2) || all.quorate(4));
}

TEST(Agreement, AReplacedWorkerDecidesByTheRuleOfItsPredecessor) {
    Members all(3, {.tie_breaker = true});
    all.form({1, 2, 3});
    all.reload(4);
    all.replace(1);
    EXPECT_EQ(all.disagreement(), "");
    all.start(4);
    all.form({1, 2, 3, 4});
    all.replace(2);
    all.form({1, 2});
    EXPECT_TRUE(all.quorate(1) && all.quorate(2));
}

TEST(Agreement, APartThatHasLostQuorumDoesNotGetItBackByAReload) {
    Members all(3, {.tie_breaker = true});
    all.form({1, 2, 3});
    all.form({1, 3});
    all.start(3);  // 1 is alone now
    all.form({2, 3});
    all.stop(3);  // and so is 2; both were quorate with 3
    all.reload(2);
    EXPECT_FALSE(all.quorate(1) || all.quorate(2));
}

// One history from one seed. `broken`: what the members disagree on at its end.
struct History {
    std::string steps, broken;
    unsigned length = 0;
};

History history_of(unsigned seed) {
    constexpr unsigned kSteps = 25;
    std::mt19937 random(seed);
    const auto below = [&](std::uint32_t n) { return static_cast<std::uint32_t>(random() % n); };
    Options options;
    for (bool* option : {&options.wait_for_all, &options.tie_breaker, &options.last_man}) *option = below(2) == 0;
    options.wait_for_all = options.wait_for_all || options.last_man;
    Members all(2 + below(3), options);
    all.form(all.up());
    History out;
    out.steps = std::to_string(all.listed()) + " nodes" + (options.wait_for_all ? ", wait_for_all" : "") +
                (options.tie_breaker ? ", auto_tie_breaker" : "") + (options.last_man ? ", last_man_standing" : "");
    const auto some = [&](const Nodes& of) {
        Nodes part;
        for (const NodeId id : of)
            if (below(3) != 0) part.push_back(id);
        return part.empty() || below(3) == 0 ? of : part;
    };
    const auto step = [&](const std::string& what, const Nodes& nodes = {}) {
        out.steps += "; " + what;
        for (const NodeId id : nodes) out.steps += " " + std::to_string(id);
        ++out.length;
    };
    while (out.length < kSteps && out.broken.empty()) {
        const Nodes up = all.up();
        const NodeId one = 1 + below(all.listed());
        const bool runs = std::find(up.begin(), up.end(), one) != up.end();
        switch (below(9)) {
            case 0: step("start", {one}), all.start(one); break;
            case 1:
                if (!runs || up.size() < 2) continue;
                step("stop", {one}), all.stop(one);
                break;
            case 2:
                if (!runs) continue;
                step("replace the worker of", {one}), all.replace(one);
                break;
            case 3:
                if (all.listed() >= Members::kMost) continue;
                step("reload, nodes: " + std::to_string(all.listed() + 1)), all.reload(all.listed() + 1);
                break;
            case 4:
                if (all.listed() <= 2 || up.back() == all.listed()) continue;
                step("reload, nodes: " + std::to_string(all.listed() - 1)), all.reload(all.listed() - 1);
                break;
            case 5: {  // a minute for all, or the ring changes before the timers of all have run out
                const Nodes late = some(up);
                step("a minute for", late);
                for (const NodeId id : late) all.pass(id);
                if (late != up) {
                    const Nodes part = some(up);
                    step("ring", part), all.form(part);
                }
                break;
            }
            default: {
                if (below(3) == 0) {
                    const Nodes part = some(up);
                    step("a ring that is given up", part), all.give_up(part);
                }
                const Nodes part = some(up);
                step("ring", part), all.form(part);
            }
        }
        out.broken = all.disagreement();
    }
    return out;
}

TEST(Agreement, HoldsAfterEveryStepOfAnyHistory) {
    const unsigned histories = std::getenv("MOTET_LONG") != nullptr ? 40000 : 1500;
    History shortest;
    unsigned broken = 0;
    for (unsigned seed = 0; seed < histories; ++seed) {
        History history = history_of(seed);
        if (history.broken.empty()) continue;
        if (broken++ == 0 || history.length < shortest.length) shortest = std::move(history);
    }
    EXPECT_EQ(broken, 0u) << "the shortest: " << shortest.steps << "\n  " << shortest.broken;
}

TEST(Agreement, VotesSetByHandDuringASynchronisationStay) {
    Cluster c(5);
    const Nodes all{1, 2, 3, 4, 5}, rest{1, 2, 3, 4};
    c.ring(all);
    c.begin(rest);
    ASSERT_EQ(c.node(1).open(7, client::Interface::votequorum), kOk);
    for (const NodeId id : rest) c.node(id).core.on_process(kVotequorumService, 2, c.node(id).notes);
    // Node 4 spoke before it heard of the change.
    std::vector<Bytes> late;
    late.swap(c.node(4).notes.sent);
    c.deliver(rest);
    ASSERT_EQ(c.node(1).ask(7, Request::set_expected, record(std::uint32_t{4})), kOk);
    c.deliver(rest);
    c.node(4).notes.sent = late;
    c.deliver(rest);
    for (const NodeId id : rest) {
        Bytes state;
        save(c.node(id).core, state);  // and its worker is replaced
        c.node(id).core = Core(id, c.node(id).file);
        ASSERT_TRUE(load(state, c.node(id).core));
        c.node(id).core.on_activate(kVotequorumService, 2, c.node(id).notes);
        EXPECT_EQ(c.node(id).core.votes().last().expected(), 4u) << id;
        EXPECT_EQ(c.node(id).core.votes().last().floor, 4u) << id;
    }
}

}  // namespace
}  // namespace motet::quorum::test
