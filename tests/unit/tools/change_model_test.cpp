// The commands that change a cluster, against a model: with failures and interruptions at every step, stale nodes, a
// machine of another cluster and a second administrator. Every advice is followed.
#include <random>

#include "tests/seeds.h"
#include "tests/unit/tools/model_cluster.h"

namespace motet::change::model {
namespace {

using Kind = Verdict::Kind;

constexpr std::size_t kHosts = 7, kForeign = kHosts - 1;
constexpr int kAdviceMax = 5, kCommands = 6;

class History final : public Console {
public:
    explicit History(unsigned seed) : random_(seed), world_(kHosts) {}

    void run() {
        create();
        for (int i = 0; i < kCommands && !testing::Test::HasFailure(); ++i) {
            disturb();
            command();
        }
        if (!testing::Test::HasFailure()) heal();
    }

    void say(List, const std::string& line) override { log += "    " + line + "\n"; }
    std::optional<bool> confirm(const std::string&) override { return std::nullopt; }

    std::string log;

private:
    std::size_t below(std::size_t end) { return random_() % end; }

    // The running nodes of the largest ring.
    std::vector<Host*> members() {
        std::vector<Host*> best;
        for (Host& one : world_.hosts)
            if (one.running && !one.foreign && world_.ring_of(one).size() > best.size()) best = world_.ring_of(one);
        return best;
    }

    // Nothing: it was interrupted.
    std::optional<Verdict> attempt(Host& origin, const Words& words, bool with_fault) {
        log += origin.name + "# " + joined(words, " ") + "\n";
        const Request request = world_.request_of(words);
        Connections connections(world_, origin, request);
        if (request.verb == Verb::create) connections.given = first_;
        const std::size_t moment = with_fault ? below(30) : SIZE_MAX, kind = below(3);
        connections.fault = [&, count = std::size_t{0}](Host& at) mutable {
            if (count++ != moment) return false;
            log += "  fault " + std::to_string(kind) + " at " + at.name + "\n";
            if (kind == 0) throw Interrupted{};
            if (kind == 1) {
                EXPECT_EQ(attempt(at, {"key", "rotate"}, false).value_or(Verdict()).kind, Kind::refused);
            }
            return kind == 2;
        };
        try {
            Verdict verdict = carry_out(connections, *this, request);
            log += "  -> " + std::to_string(static_cast<int>(verdict.kind)) + " " + verdict.error + "\n";
            return verdict;
        } catch (const Interrupted&) {
            return std::nullopt;
        }
    }

    std::string state() {
        std::string out;
        for (const Host& one : world_.hosts)
            out += one.name + (one.running ? " runs " + std::to_string(one.loaded.version()) + one.key : "") +
                   (one.pacemaker ? " pacemaker " : " ") + one.disk.key + " " +
                   std::to_string(one.disk.file.value_or(Settings()).nodes().size()) + joined(one.disk.resources) + "\n";
        return out;
    }

    void expect_marks(const std::string& before, const std::vector<Host*>& were) {
        if (state() == before) return;
        const bool none = std::ranges::all_of(world_.hosts, [](const Host& one) { return one.mark.empty(); });
        const bool all = std::ranges::all_of(were, [](const Host* one) { return !one->mark.empty(); });
        // The marks are being taken off: all files are in force then.
        const std::vector<Host*> are = members();
        EXPECT_TRUE(all || (!none && std::ranges::all_of(are, [&](Host* one) { return world_.look(*one).settled(); })))
            << state();
    }

    // False: it is refused for a reason that no command cures.
    bool see_through(Host& first, Words words, bool with_fault) {
        Host* origin = &first;
        for (int tries = 0; tries < kAdviceMax; ++tries) {
            const std::string before = state();
            const std::vector<Host*> were = members();
            const std::optional<Verdict> verdict = attempt(*origin, words, with_fault && tries == 0);
            if (!verdict || verdict->kind == Kind::unfinished) {
                expect_marks(before, were);
                if (verdict && verdict->error.find("are the firewalls open") != std::string::npos)
                    for (Host& one : world_.hosts) one.blocked = false;
                continue;
            }
            if (verdict->kind == Kind::done) return true;
            // What an interrupted attempt has left may be taken back too; its mark stays.
            if (verdict->kind == Kind::undone && !origin->mark.empty())
                expect_marks(before, were);
            else
                EXPECT_EQ(state(), before);
            if (verdict->advice.empty()) return false;
            const Verdict::Next& next = verdict->advice[below(verdict->advice.size())];
            // An administrator leaves the other cluster alone, and keeps quorum.
            if (next.words.back() == "reset" || std::ranges::count(next.words, "--lose-quorum") != 0) return false;
            origin = next.machine.empty() ? origin : &world_.host(next.machine);
            words = next.words;
        }
        ADD_FAILURE() << "the advice leads nowhere";
        return false;
    }

    void create() {
        std::vector<Host*> nodes;
        for (std::size_t i = 0, count = 3 + below(3); i < count; ++i) nodes.push_back(&world_.hosts[i]);
        first_ = World::file_of(nodes);
        Host& other = world_.hosts[kForeign];
        other.disk = {World::file_of({&other}), "", "another key", {"theirs"}};
        other.foreign = other.boot();
        world_.hosts[kForeign - 1].disk.resources = {"trial"};
        ASSERT_TRUE(see_through(world_.hosts[0], {"create"}, true) || see_through(world_.hosts[0], {"create"}, false));
        ASSERT_EQ(members().size(), nodes.size());
        nodes[1]->disk.file.value().set("metrics.listen", "/run/own");
        ASSERT_EQ(world_.reload(*nodes[1]), "");
    }

    // One node at a time is down, and returns with what it has.
    void disturb() {
        const std::vector<Host*> ring = members();
        const auto down = std::ranges::find(world_.hosts, false, &Host::up);
        if (down != world_.hosts.end() && below(2) == 0) {
            down->up = true;
            down->pacemaker = down->enabled && down->boot();
            log += down->name + " returns\n";
        } else if (down == world_.hosts.end() && ring.size() > 2 && below(2) == 0) {
            Host& one = *ring[below(ring.size())];
            one.halt();
            one.up = false;
            log += one.name + " fails\n";
        }
    }

    void command() {
        std::vector<Host*> running;
        for (Host& one : world_.hosts)
            if (one.running && !one.foreign) running.push_back(&one);
        if (running.empty()) return;
        Host &origin = *running[below(running.size())], &any = world_.hosts[below(kHosts)];
        const std::string listed = running[below(running.size())]->name;
        const std::vector<Words> commands{{"apply"},
                                          {"apply", "--restart"},
                                          {"key", "rotate"},
                                          {"node", "add", any.name},
                                          {"node", "remove", members().size() > 3 ? listed : "n0"},
                                          {"node", "replace", listed, any.name},
                                          {"cluster", "restart"},
                                          {"cluster", "start"}};
        const Words& words = commands[below(commands.size())];
        const bool edits = words[0] == "apply" && origin.disk.file && origin.disk.file->get("metrics.listen").empty();
        const std::optional<Settings> unedited = origin.disk.file;
        if (edits)
            origin.disk.file->set(words.size() == 1 ? "totem.token" : "totem.netmtu", std::to_string(1000 + below(400)));
        any.blocked = !any.disk.file && below(4) == 0;
        const bool done = words[0] != "apply" || edits ? see_through(origin, words, true) : true;
        if (!done && edits && origin.mark.empty()) origin.disk.file = unedited;
        any.blocked = false;
    }

    // Whatever has happened, the commands that health names lead to one ring with one file.
    void heal() {
        for (Host& one : world_.hosts) {
            if (!std::exchange(one.up, true) && one.enabled) one.boot();
        }
        ASSERT_FALSE(members().empty());
        for (const Words& words : {Words{"apply"}, Words{"cluster", "start"}})
            ASSERT_TRUE(see_through(*members()[0], words, false));
        const std::vector<Host*> ring = members();
        EXPECT_EQ(ring.size(), ring[0]->loaded.nodes().size()) << state();
        for (Host* one : ring)
            EXPECT_TRUE(world_.look(*one).settled() && agree(one->loaded, ring[0]->loaded) && one->mark.empty())
                << one->name;
    }

    std::mt19937 random_;
    World world_;
    Settings first_;
};

TEST(ChangeModel, KeepsThePromisesAndEveryAdviceLeadsOn) {
    const auto [first, count] = tests::chosen_seeds(100);
    for (auto seed = static_cast<unsigned>(first); seed < first + count; ++seed) {
        History history(seed);
        history.run();
        ASSERT_FALSE(HasFailure()) << "SEED=" << seed << "\n" << history.log;
    }
}

}  // namespace
}  // namespace motet::change::model
