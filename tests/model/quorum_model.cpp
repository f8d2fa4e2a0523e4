// Every order of crashes, starts, partitions and merges of a few nodes, to a stated depth, for every combination of options.
//
// The world is asynchronous in the way that matters: any set of running nodes can form a ring at any time, while all others
// go on believing in the ring they were in. A ring can also be given up half way, or be counted by any part of its members. After
// each step no two nodes may be quorate that report disjoint members. What an option promises besides is checked too.
//
// Leases appear only beside a tie breaker, whose preferred node changes with the ring: a quorate ring then shares a node with the one
// before it, and not with all earlier ones. Its members end their leases to the nodes outside before they count it.
//
// Without arguments: what fits `make check`. --deep: some minutes. --only NAME: one combination. Exit status 1: a promise is
// broken; the shortest way there is printed.
#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <random>
#include <string>
#include <unordered_set>
#include <vector>

#include "libs/base/archive.h"
#include "workers/quorum/core/voting.h"

namespace {

using namespace motet;
using namespace motet::quorum;

using Mask = unsigned;

struct Combination {
    const char* name;
    bool two_node = false, wait_for_all = false, last_man = false, tie_breaker = false, downscale = false, device = false;
    Preference tie = Preference::lowest;
    std::vector<NodeId> list = {};
    const char* unsafe = nullptr;   // why two quorate parts are to be found here; null: there must be none
    std::vector<std::uint32_t> votes = {};
    bool some_wait = false;    // every other node has wait_for_all
};

// Messages of one node's step; everything else is of no interest here.
class Sent final : public Effects {
public:
    void send(ByteView message) override { messages.emplace_back(message.begin(), message.end()); }
    void nodes_changed() override {}
    void decided() override {}
    void expected_votes_changed(std::uint32_t) override {}
    void step_done() override {}
    void device_registered(bool) override {}
    void store_expected_votes(std::uint32_t) override {}
    void note(const std::string&) override {}
    std::vector<Bytes> messages;
};

struct Node {
    bool up = false;
    bool seen_all = false;      // was in a counted ring of all, or with one that had been
    unsigned ring = 0;          // nodes with the same number share a ring; 0: none
    Mask reported = 0;          // members of the last counted ring
    Mask leases_ended = 0;      // those that have since been in a quorate ring without this node
    unsigned named = 0;         // nodes with the same number name the same last quorate ring
    bool partly = false;        // which not all of its members counted, or a ring was given up since
    bool counted = false;       // it has counted the ring that it is in
    bool breaking = false;      // its ring delivers nothing more
    Voting votes;
};

enum class Kind : std::uint8_t { start, crash, restart, leave, form, announce, begin, count_some, window, window_for_some };
struct Action {
    Kind kind;
    Mask nodes = 0;
    bool grant = false;
    Mask some = 0;   // those who get so far
};

std::string text(Mask nodes) {
    std::string s = "{";
    for (unsigned i = 0; i < 8; ++i)
        if (nodes >> i & 1) s += (s.size() > 1 ? " " : "") + std::to_string(i + 1);
    return s + "}";
}

std::string text(const Action& a) {
    static const char* const names[] = {"start", "crash", "orderly restart", "leave", "ring", "ring given up before its votes", "ring given up half way", "ring counted", "window passes", "window passes"};
    return std::string(names[static_cast<int>(a.kind)]) + " " + text(a.nodes) + (a.some != 0 ? " by " + text(a.some) + " only" : "") + (a.grant ? " with the device's vote" : "");
}

class World {
public:
    World(const Combination& c, unsigned n) : c_(&c), nodes_(n) {}

    static Rule rule(const Combination& c, unsigned n, unsigned i) {
        Rule s;
        s.provider = Provider::votequorum;
        s.expected_votes = 0;
        for (unsigned k = 0; k < n; ++k) s.expected_votes += k < c.votes.size() ? c.votes[k] : 1;
        s.unlisted_votes = i < c.votes.size() ? c.votes[i] : 1;
        s.two_node = c.two_node;
        s.wait_for_all = c.wait_for_all || (c.some_wait && i % 2 == 0);
        s.last_man_standing = c.last_man;
        s.auto_tie_breaker = c.tie_breaker;
        if (c.tie_breaker && s.expected_votes % 2 == 0) s.tie_breaker = 1;   // Only its presence matters to a count.
        s.preference = c.tie;
        s.preferred_nodes = c.list;
        s.allow_downscale = s.expected_votes_tracking = c.downscale;
        if (c.device) {
            s.arbiter = Arbiter::device;
            s.device_votes = 1;
            s.expected_votes += 1;
        }
        return s;
    }

    unsigned size() const { return static_cast<unsigned>(nodes_.size()); }
    Mask all() const { return (1u << size()) - 1; }
    Mask up() const {
        Mask m = 0;
        for (unsigned i = 0; i < size(); ++i)
            if (nodes_[i].up) m |= 1u << i;
        return m;
    }
    // Nobody believes in a ring that is no more.
    bool settled() const {
        for (unsigned i = 0; i < size(); ++i)
            if (nodes_[i].up && (nodes_[i].ring == 0 || nodes_[i].breaking || sharing(i) != nodes_[i].reported)) return false;
        return true;
    }
    bool one_ring_of_all() const { return settled() && up() == all() && nodes_[0].reported == all(); }
    // Nodes of one ring have counted the same last. (Where a ring was counted by some of its members only, they may decide
    // differently about the next one; never so that two parts are quorate. With allow_downscale each node also keeps its own
    // expected votes from ring to ring.)
    bool same_memory(Mask nodes) const {
        for (unsigned i = 0; i < size(); ++i)
            for (unsigned k = 0; k < i; ++k)
                if ((nodes >> i & 1) != 0 && (nodes >> k & 1) != 0 && nodes_[i].ring == nodes_[k].ring && nodes_[i].ring != 0 &&
                    (nodes_[i].reported != nodes_[k].reported || nodes_[i].partly || nodes_[k].partly ||
                     (c_->downscale && nodes_[i].votes.last().expected() != nodes_[k].votes.last().expected())))
                    return false;
        return true;
    }
    bool quorate(unsigned i) const { return nodes_[i].up && nodes_[i].votes.quorate(); }
    bool quorate_by_leases(unsigned i) const {
        if (!quorate(i) || nodes_[i].leases_ended == 0) return quorate(i);
        wire::LeaseTable leases;
        for_each(all() & ~nodes_[i].leases_ended, [&](unsigned k) { leases.entries.push_back({k + 1, kNever}); });
        return nodes_[i].votes.holds(leases, {}) != Instant{};
    }

    std::vector<Action> actions(bool interruptions) const {
        std::vector<Action> list;
        for (unsigned i = 0; i < size(); ++i) {
            list.push_back({Kind::start, 1u << i});
            if (nodes_[i].up) list.push_back({Kind::crash, 1u << i});
            if (nodes_[i].up && c_->tie_breaker) list.push_back({Kind::restart, 1u << i});
            if (nodes_[i].up && c_->downscale) list.push_back({Kind::leave, 1u << i});
        }
        const Mask running = up();
        for (Mask s = running; s != 0; s = (s - 1) & running) {
            if (c_->device && may_grant(s)) list.push_back({Kind::form, s, true});
            list.push_back({Kind::form, s});
            if (!interruptions) continue;
            list.push_back({Kind::begin, s});
            if ((s & (s - 1)) != 0) list.push_back({Kind::count_some, s, false, s & ~(s - 1)});
        }
        if (c_->last_man && settled()) list.push_back({Kind::window, running});
        return list;
    }

    // Every way in which a ring, or the end of a window, is cut short.
    std::vector<Action> interruptions() const {
        std::vector<Action> list;
        for (Mask s = 1; s <= all(); ++s) {
            list.push_back({Kind::announce, s});
            list.push_back({Kind::begin, s});
            const bool stands = sharing(static_cast<unsigned>(std::countr_zero(s))) == s;
            for (Mask some = (s - 1) & s; some != 0; some = (some - 1) & s) {
                list.push_back({Kind::count_some, s, false, some});
                if (c_->last_man && stands) list.push_back({Kind::window_for_some, s, false, some});
            }
        }
        return list;
    }

    void take(const Action& a, unsigned stopped_in = 0) {
        Mask gains = 0;
        for_each(all(), [&](unsigned i) { gains |= quorate(i) ? 0 : 1u << i; });
        switch (a.kind) {
            case Kind::start:
                for_each(a.nodes, [&](unsigned i) {
                    nodes_[i] = Node{};
                    nodes_[i].up = true;
                    nodes_[i].votes = Voting(i + 1, rule(*c_, size(), i));
                    nodes_[i].named = stopped_in;
                    nodes_[i].votes.stopped_in(stopped_in != 0 ? 1 : 0);
                });
                break;
            case Kind::crash: for_each(a.nodes, [&](unsigned i) { nodes_[i] = Node{}; }); break;
            case Kind::restart:   // It names its last ring, whether or not it has counted that one itself.
                for_each(a.nodes, [&](unsigned i) {
                    unsigned named = 0;
                    for_each(sharing(i), [&](unsigned k) { named = quorate(k) && nodes_[k].counted ? nodes_[k].named : named; });
                    take({Kind::start, 1u << i}, named);
                });
                break;
            case Kind::leave:
                for_each(a.nodes, [&](unsigned i) {
                    Sent out;
                    nodes_[i].votes.leave(out);
                    deliver(sharing(i), i, out);
                    nodes_[i] = Node{};
                });
                break;
            case Kind::window:
            case Kind::window_for_some:   // the ring breaks while the word of it goes round
                for_each(a.some != 0 ? a.some : a.nodes, [&](unsigned i) {
                    Sent out;
                    nodes_[i].votes.on_time(Instant{1}, true, out);                        // the timer learns its start
                    nodes_[i].votes.on_time(Instant{1} + seconds(3600), true, out);
                    deliver(a.some != 0 ? a.some : sharing(i), i, out);
                });
                if (a.some != 0) for_each(a.nodes, [&](unsigned i) { nodes_[i].partly = true, nodes_[i].breaking = true; });
                break;
            default: ring(a);
        }
        for_each(all(), [&](unsigned i) {
            if ((gains >> i & 1) != 0 && quorate(i)) nodes_[i].named = size() + 1;
            if (nodes_[i].votes.quorate_ring() == 0) nodes_[i].named = 0;
        });
        relabel(&Node::ring);
        relabel(&Node::named);
    }

    // Empty: all promises are kept. `before`: the world that `a` was taken in.
    std::string broken(const World& before, const Action& a) const {
        for (unsigned i = 0; i < size(); ++i)
            for (unsigned k = i + 1; k < size(); ++k)
                if ((nodes_[i].reported & nodes_[k].reported) == 0 && quorate_by_leases(i) && quorate_by_leases(k))
                    return "two quorate parts: " + text(nodes_[i].reported) + " and " + text(nodes_[k].reported);
        if (a.kind != Kind::form) return "";
        unsigned agree = 0, members = 0;
        bool unseen = false;
        for_each(a.nodes, [&](unsigned i) {
            ++members;
            agree += quorate(i);
            unseen = unseen || (quorate(i) && !nodes_[i].seen_all);
        });
        if (agree != 0 && agree != members && !c_->device && before.same_memory(a.nodes)) return "the members of " + text(a.nodes) + " decide differently";
        if (c_->wait_for_all && unseen) return "quorate without ever having seen all, or one who had";
        if (c_->tie_breaker && before.one_ring_of_all() && before.quorate(0) && members * 2 == size() && c_->votes.empty() &&
            before.nodes_[0].votes.last().expected() == size()) {
            const bool wins = (a.nodes >> winner() & 1) != 0;
            if (wins != (agree != 0)) return "the tie of " + text(a.nodes) + " is decided against auto_tie_breaker_node";
        }
        if (c_->device && !c_->wait_for_all && a.grant && before.one_ring_of_all() && before.quorate(0) && agree == 0 && members * 2 >= size())
            return "half of the nodes with the device's vote are not quorate";
        return "";
    }

    // Equal worlds have equal keys; a key of 128 bits is taken for the world.
    struct Key {
        std::uint64_t a, b;
        bool operator==(const Key&) const = default;
    };
    Key key(Bytes& scratch) const {
        scratch.clear();
        for (const Node& n : nodes_) {
            scratch.push_back(n.up);
            if (!n.up) continue;
            scratch.push_back(static_cast<std::uint8_t>(n.seen_all | n.partly << 1 | n.breaking << 2 | n.counted << 3));
            scratch.push_back(static_cast<std::uint8_t>(n.ring | n.named << 4));
            scratch.push_back(static_cast<std::uint8_t>(n.reported));
            scratch.push_back(static_cast<std::uint8_t>(n.leases_ended));
            save(n.votes, scratch);
        }
        Key k{0x9E3779B97F4A7C15ull, 0xC2B2AE3D27D4EB4Full};
        for (std::size_t i = 0; i < scratch.size(); i += 8) {
            std::uint64_t word = 0;
            std::memcpy(&word, scratch.data() + i, std::min<std::size_t>(8, scratch.size() - i));
            k.a = (k.a ^ word) * 0xFF51AFD7ED558CCDull;
            k.a ^= k.a >> 32;
            k.b = (k.b + word) * 0xC4CEB9FE1A85EC53ull;
            k.b ^= k.b >> 29;
        }
        return k;
    }

private:
    template <class Do>
    void for_each(Mask nodes, Do action) const {
        for (unsigned i = 0; i < size(); ++i)
            if (nodes >> i & 1) action(i);
    }
    Mask sharing(unsigned i) const {
        Mask m = 0;
        for (unsigned k = 0; k < size(); ++k)
            if (nodes_[k].up && nodes_[i].ring != 0 && nodes_[k].ring == nodes_[i].ring) m |= 1u << k;
        return m;
    }
    unsigned winner() const {
        if (c_->tie == Preference::lowest) return 0;
        if (c_->tie == Preference::highest) return size() - 1;
        return c_->list.front() - 1;
    }
    // The device takes its vote from everybody else, and waits until that was counted, before it gives it.
    bool may_grant(Mask s) const {
        for (unsigned i = 0; i < size(); ++i)
            if (nodes_[i].up && (s >> i & 1) == 0 &&
                (nodes_[i].votes.local().device_casts() || (quorate(i) && (nodes_[i].reported & s) == 0)))
                return false;
        return true;
    }
    void deliver(Mask to, unsigned from, const Sent& sent) {
        Sent answers;
        for (const Bytes& message : sent.messages) {
            for_each(to, [&](unsigned k) { nodes_[k].votes.message(from + 1, message, false, answers, Sender::same_rule); });
            if (answers.messages.empty()) continue;
            Sent next;
            next.messages.swap(answers.messages);
            deliver(to, from, next);  // only a registration is answered, and by its own sender
        }
    }
    void poll(unsigned i, bool vote, Sent& out) {
        nodes_[i].votes.poll_device("D", vote, nodes_[i].votes.ring(), out);
    }
    void ring(const Action& a) {
        std::vector<NodeId> members;
        for_each(a.nodes, [&](unsigned i) { members.push_back(i + 1); });
        const std::vector<Node> before = nodes_;
        bool all_seen = a.nodes == all();
        for_each(a.nodes, [&](unsigned i) { all_seen = all_seen || before[i].seen_all; });
        for_each(a.nodes, [&](unsigned i) {
            std::vector<NodeId> continuing;
            for_each(a.nodes, [&](unsigned k) {
                if (k == i || (before[i].ring != 0 && before[k].ring == before[i].ring)) continuing.push_back(k + 1);
            });
            nodes_[i].votes.init({members.front(), 1}, members, continuing);
            nodes_[i].ring = size() + 1;
            nodes_[i].partly = nodes_[i].breaking = a.kind != Kind::form;
            nodes_[i].seen_all = all_seen;
            nodes_[i].counted = false;
        });
        if (a.kind == Kind::announce) return;
        bool name_one = true;
        NodeId preferred = 0;
        for_each(a.nodes, [&](unsigned i) {
            if (preferred == 0) preferred = nodes_[i].votes.threshold().tie_breaker;
            name_one = name_one && nodes_[i].votes.quorate_ring() != 0 && nodes_[i].named == nodes_[members.front() - 1].named;
        });
        std::vector<Sent> sent(size());
        for_each(a.nodes, [&](unsigned i) {
            nodes_[i].votes.process(sent[i]);
            if (c_->device && nodes_[i].votes.device_lags()) poll(i, a.grant, sent[i]);
        });
        for_each(a.nodes, [&](unsigned i) {
            if (a.kind == Kind::begin && i % 2 != 0) return;  // half of the messages come through
            deliver(a.nodes, i, sent[i]);
        });
        if (a.kind == Kind::begin) return;
        for_each(a.kind == Kind::count_some ? a.some : a.nodes, [&](unsigned i) {
            Sent out;
            if (name_one) nodes_[i].votes.allow_tie(preferred);
            nodes_[i].votes.activate(out);
            if (quorate(i)) nodes_[i].named = size() + 1;
            nodes_[i].reported = a.nodes;
            nodes_[i].counted = true;
            nodes_[i].leases_ended = 0;
            if (c_->tie_breaker && quorate(i))
                for_each(all() & ~a.nodes, [&](unsigned k) { nodes_[k].leases_ended |= nodes_[k].up ? a.nodes : 0; });
        });
        if (!c_->device || a.kind != Kind::form) return;
        for_each(a.nodes, [&](unsigned i) {
            Sent out;
            if (!nodes_[i].votes.device_registered()) nodes_[i].votes.register_device("D", out);
            deliver(a.nodes, i, out);
            Sent vote;
            poll(i, a.grant, vote);
            deliver(a.nodes, i, vote);
        });
    }
    // Rings are numbered by the lowest node in them, so that equal worlds look equal.
    void relabel(unsigned Node::*label) {
        std::vector<unsigned> old;
        for (const Node& n : nodes_) old.push_back(n.*label);
        for (unsigned i = 0; i < size(); ++i) {
            if (old[i] == 0) continue;
            unsigned first = i;
            for (unsigned k = 0; k < i; ++k)
                if (old[k] == old[i]) {
                    first = k;
                    break;
                }
            nodes_[i].*label = first + 1;
        }
    }

    const Combination* c_;
    std::vector<Node> nodes_;
};

struct Hash {
    std::size_t operator()(const World::Key& k) const { return k.a; }
};

struct Limits {
    unsigned depth;
    std::size_t worlds;
    bool interruptions;
};

struct Outcome {
    std::size_t worlds = 0, steps = 0;
    unsigned depth = 0;
    bool complete = false;       // no further worlds can be reached
    std::string broken;
    std::vector<Action> trace;
};

Outcome search(const Combination& c, unsigned n, const Limits& limits) {
    Outcome out;
    struct Came {
        std::size_t from;
        Action by;
    };
    std::vector<Came> history;
    std::unordered_set<World::Key, Hash> known;
    std::vector<std::pair<World, std::size_t>> now, next;
    Bytes scratch;
    World start(c, n);
    for (unsigned i = 0; i < n; ++i) start.take({Kind::start, 1u << i});
    known.insert(start.key(scratch));
    history.push_back({0, {Kind::start, start.all()}});
    now.emplace_back(start, 0);
    // Further beginnings: a ring of all; its majority and the rest; the same after the window of last_man_standing.
    const Mask most = (1u << (n / 2 + 1)) - 1;
    std::vector<Action> begin = {{Kind::form, start.all(), c.device}, {Kind::form, most}};
    if (most != start.all()) begin.push_back({Kind::form, start.all() & ~most});
    if (c.last_man) begin.push_back({Kind::window, start.all()});
    World further = start;
    for (const Action& a : begin) {
        further.take(a);
        history.push_back({history.size() - 1, a});
        if (known.insert(further.key(scratch)).second) now.emplace_back(further, history.size() - 1);
    }
    for (; out.depth < limits.depth && !now.empty(); ++out.depth) {
        for (const auto& [world, at] : now) {
            for (const Action& action : world.actions(limits.interruptions)) {
                World then = world;
                then.take(action);
                ++out.steps;
                out.broken = then.broken(world, action);
                const bool fresh = known.insert(then.key(scratch)).second;
                if (fresh || !out.broken.empty()) history.push_back({at, action});
                if (!out.broken.empty()) {
                    for (std::size_t k = history.size() - 1; k != 0; k = history[k].from) out.trace.push_back(history[k].by);
                    std::reverse(out.trace.begin(), out.trace.end());
                    out.worlds = known.size();
                    return out;
                }
                if (!fresh) continue;
                next.emplace_back(std::move(then), history.size() - 1);
                if (known.size() >= limits.worlds) {
                    out.worlds = known.size();
                    return out;
                }
            }
        }
        now.swap(next);
        next.clear();
    }
    out.complete = now.empty();
    out.worlds = known.size();
    return out;
}

// The two disjoint rings that would both be quorate if they formed now.
std::vector<Action> rivals(const World& world) {
    std::vector<Mask> quorate;
    for (Mask s = 1; s <= world.all(); ++s) {
        World then = world;
        then.take({Kind::form, s});
        bool any = false;
        for (unsigned i = 0; i < world.size(); ++i) any = any || ((s >> i & 1) != 0 && then.quorate(i));
        if (!any) continue;
        for (const Mask other : quorate)
            if ((other & s) == 0) return {{Kind::form, other}, {Kind::form, s}};
        quorate.push_back(s);
    }
    return {};
}

// The search above gets only a few steps deep. This one goes from clusters that have shrunk step by step, through every interruption
// and every part that may finish it, to every split.
Outcome search_interruptions(const Combination& c, unsigned n, std::size_t most) {
    Outcome out;
    World start(c, n);
    start.take({Kind::start, start.all()});
    start.take({Kind::form, start.all()});
    struct Shrunk {
        World world;
        Mask ring;
        std::vector<Action> way;
    };
    std::vector<Shrunk> open{{start, start.all(), {{Kind::form, start.all()}}}};
    for (; !open.empty() && out.worlds < most; ++out.worlds) {
        const Shrunk shrunk = open.back();
        open.pop_back();
        for (const Action& action : shrunk.world.interruptions()) {
            World then = shrunk.world;
            then.take(action);
            ++out.steps;
            const std::vector<Action> split = rivals(then);
            if (split.empty()) continue;
            out.broken = "two quorate parts";
            out.trace = shrunk.way;
            out.trace.insert(out.trace.end(), {action, split[0], split[1]});
            return out;
        }
        for (Mask s = (shrunk.ring - 1) & shrunk.ring; s != 0; s = (s - 1) & shrunk.ring) {
            Shrunk next{shrunk.world, s, shrunk.way};
            for (const Action& a : {Action{Kind::form, s}, Action{Kind::form, start.all() & ~s}, Action{Kind::window, start.all()}}) {
                next.world.take(a);
                next.way.push_back(a);
                if (a.nodes != s && next.world.quorate(static_cast<unsigned>(std::countr_zero(s))) && (a.kind != Kind::window || c.last_man)) open.push_back(next);
            }
        }
    }
    out.complete = open.empty();
    return out;
}

// Long histories, which the searches above do not reach. The same ones in each run.
Outcome search_randomly(const Combination& c, unsigned n, unsigned histories) {
    Outcome out;
    std::mt19937 random(n);
    for (unsigned history = 0; history < histories; ++history) {
        World world(c, n);
        out.trace = {{Kind::start, world.all()}, {Kind::form, world.all()}};
        for (const Action& a : out.trace) world.take(a);
        while (out.trace.size() < 25) {
            std::vector<Action> choice = world.actions(random() % 4 == 0);
            if (random() % 8 != 0 && world.up() != 0) std::erase_if(choice, [](const Action& a) { return a.kind < Kind::form; });
            const bool window = c.last_man && world.settled() && random() % 2 == 0;
            const World before = world;
            world.take(out.trace.emplace_back(window ? choice.back() : choice[random() % choice.size()]));
            ++out.steps;
            out.broken = world.broken(before, out.trace.back());
            // Under allow_downscale each node keeps its own numbers, so members that come from different rings may differ on a tie.
            if (c.downscale && out.broken.ends_with("decide differently")) out.broken.clear();
            if (!out.broken.empty()) return out;
        }
    }
    return out;
}

const Combination kCombinations[] = {
    {.name = "majority"},
    {.name = "unequal votes", .votes = {3, 1, 1, 2, 1}},
    {.name = "wait_for_all", .wait_for_all = true},
    {.name = "wait_for_all on some nodes", .some_wait = true},
    {.name = "tie lowest, wait_for_all on some nodes", .tie_breaker = true, .some_wait = true},
    {.name = "tie lowest", .tie_breaker = true},
    {.name = "tie highest", .tie_breaker = true, .tie = Preference::highest},
    {.name = "tie list", .tie_breaker = true, .tie = Preference::list, .list = {2, 1, 3}},
    {.name = "tie lowest, wait_for_all", .wait_for_all = true, .tie_breaker = true},
    {.name = "tie list, wait_for_all", .wait_for_all = true, .tie_breaker = true, .tie = Preference::list, .list = {3, 2}},
    {.name = "last_man_standing, wait_for_all", .wait_for_all = true, .last_man = true},
    {.name = "last_man_standing, wait_for_all, tie", .wait_for_all = true, .last_man = true, .tie_breaker = true},
    {.name = "downscale", .downscale = true},
    {.name = "downscale, wait_for_all", .wait_for_all = true, .downscale = true},
    {.name = "downscale, tie, wait_for_all", .wait_for_all = true, .tie_breaker = true, .downscale = true},
    {.name = "downscale, last_man_standing, wait_for_all", .wait_for_all = true, .last_man = true, .downscale = true},
    {.name = "all options", .wait_for_all = true, .last_man = true, .tie_breaker = true, .downscale = true},
    {.name = "device", .device = true},
    {.name = "device, wait_for_all", .wait_for_all = true, .device = true},
    {.name = "two_node, wait_for_all", .two_node = true, .wait_for_all = true,
     .unsafe = "each of the two nodes goes on alone; fencing has to choose"},
    {.name = "last_man_standing alone", .last_man = true,
     .unsafe = "a node that restarted knows nothing of a lowered expectation; wait_for_all: 0 has to be written for this"},
};

}  // namespace

int main(int argc, char** argv) {
    bool deep = false;
    std::string only;
    unsigned only_nodes = 0;
    for (int i = 1; i < argc; ++i) {
        if (std::strcmp(argv[i], "--deep") == 0) deep = true;
        else if (std::strcmp(argv[i], "--only") == 0 && i + 1 < argc) only = argv[++i];
        else if (std::strcmp(argv[i], "--nodes") == 0 && i + 1 < argc) only_nodes = static_cast<unsigned>(std::atoi(argv[++i]));
        else {
            std::fprintf(stderr, "usage: %s [--deep] [--only NAME] [--nodes N]\n", argv[0]);
            return 2;
        }
    }
    int bad = 0;
    std::size_t worlds = 0, steps = 0;
    for (const Combination& c : kCombinations) {
        if (!only.empty() && only != c.name) continue;
        bool found = false;
        for (unsigned n = 2; n <= (c.two_node ? 2u : 5u); ++n) {
            if (only_nodes != 0 && n != only_nodes) continue;
            // Corosync and the checks of the configuration refuse or ignore a tie breaker for an odd number without wait_for_all.
            if (c.tie_breaker && !c.wait_for_all && n % 2 == 1) continue;
            if (c.tie == Preference::list && n < 3) continue;
            const std::size_t most = deep ? 400'000 : 20'000;
            const Limits limits{deep ? 40u : 30u, most, n <= 4 || deep};
            const auto begin = std::chrono::steady_clock::now();
            Outcome o = search(c, n, limits);
            if (o.broken.empty() && c.unsafe == nullptr && (c.tie_breaker || c.last_man)) {
                const Outcome interrupted = search_interruptions(c, n, deep ? SIZE_MAX : n <= 4 ? 60 : 8);
                o.steps += interrupted.steps;
                o.broken = interrupted.broken;
                o.trace = interrupted.trace;
            }
            for (unsigned size = n; size <= (n == 4 ? 6 : n) && o.broken.empty() && c.unsafe == nullptr; size += 2) {
                const Outcome walked = search_randomly(c, size, deep ? 20'000 : 200);
                o.steps += walked.steps;
                o.broken = walked.broken;
                o.trace = walked.trace;
            }
            const double took = std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
            worlds += o.worlds;
            steps += o.steps;
            found = found || !o.broken.empty();
            const bool expected = c.unsafe != nullptr && !o.broken.empty();
            std::printf("%s - %s, %u nodes: %s; %zu worlds, %zu steps, %s%u steps deep (%.1f s)\n",
                        o.broken.empty() || expected ? "ok" : "not ok", c.name, n,
                        o.broken.empty() ? "no two quorate parts" : (expected ? "two quorate parts, as documented" : o.broken.c_str()),
                        o.worlds, o.steps, o.complete ? "all there are, " : "", o.depth, took);
            if (!o.broken.empty() && !expected) {
                ++bad;
                for (const Action& a : o.trace) std::printf("#   %s\n", text(a).c_str());
                std::printf("#   => %s\n", o.broken.c_str());
            }
            std::fflush(stdout);
        }
        if (c.unsafe != nullptr && !found && only_nodes == 0) {
            ++bad;
            std::printf("not ok - %s: no way to two quorate parts found, although %s\n", c.name, c.unsafe);
        }
    }
    std::printf("# %zu worlds, %zu steps\n", worlds, steps);
    return bad != 0;
}
