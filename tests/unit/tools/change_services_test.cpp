// What runs on a cluster while it is changed: a clone, a database whose replicas lag, standby, fence devices, an arbiter,
// and units that are enabled or not. The model judges each stop; this judges what "Done" has left.
#include <random>

#include "tests/unit/tools/model_cluster.h"

namespace motet::change::model {
namespace {

constexpr unsigned kSeeds = 150;
constexpr const char* kArbiter = "quorum.device.net.host";

class Site final : public Console {
public:
    explicit Site(unsigned seed) : random_(seed) {
        std::vector<Host*> nodes;
        for (Host& one : std::span(world_.hosts).first(4)) nodes.push_back(&one);
        Settings file = World::file_of(nodes);
        file.keys.insert({{"quorum.device.model", "net"}, {"quorum.device.votes", "1"}, {kArbiter, "old"}});
        world_.has_clone = true;
        world_.lag_after_stop = std::array{0, 5, 1000}.at(below(3));
        Host* const primary = nodes[below(4)];
        for (Host* one : nodes) {
            one->disk = {file, "", "the key", {"db", "web"}};
            one->enabled = one->boot() && boots_;
            one->primary = one == primary;
            one->standby = !one->primary && below(2) == 0;
            one->start_device();
            world_.start_pacemaker(*one);
            one->broken = below(4) == 0;
        }
        newcomer_.fenceable = below(2) == 0;
        newcomer_.enabled = true;
    }

    void run() {
        const std::string other = world_.hosts[1 + below(3)].name;
        const std::vector<Words> commands{{"cluster", "restart"},
                                          {"node", "remove", other},
                                          {"node", "add", newcomer_.name},
                                          {"node", "replace", other, newcomer_.name},
                                          {"apply"}};
        const Words& words = commands[below(commands.size())];
        if (words[0] == "apply" && origin_.disk.file) origin_.disk.file->set(kArbiter, "new");
        std::optional<Verdict::Kind> kind = attempt(words, below(24));
        const bool called_off =
            !world_.host(other).running && world_.look(origin_).settled() && origin_.loaded.version() == 1;
        if (!kind) kind = attempt(called_off ? Words{"cluster", "start"} : words, SIZE_MAX);
        EXPECT_TRUE(newcomer_.fenceable || !newcomer_.pacemaker) << "nothing can fence it";
        if (kind != Verdict::Kind::done) return;
        for (const Node& node : origin_.loaded.nodes()) {
            const Host& one = world_.host(node.name);
            EXPECT_TRUE(one.running && one.pacemaker && one.mark.empty()) << one.name;
            EXPECT_EQ(one.enabled, boots_) << one.name << " does not boot like its peers";
            EXPECT_EQ(one.arbiter, one.loaded.get(kArbiter)) << one.name << " asks another arbiter";
        }
        done = true;
    }

    void say(List, const std::string& line) override { log += line + "\n"; }
    std::optional<bool> confirm(const std::string&) override { return std::nullopt; }

    std::string log;
    bool done = false;

private:
    std::size_t below(std::size_t end) { return random_() % end; }

    // Nothing: it was interrupted, after so many orders.
    std::optional<Verdict::Kind> attempt(const Words& words, std::size_t orders) {
        log += "# " + joined(words, " ") + "\n";
        const Request request = world_.request_of(words);
        Connections connections(world_, origin_, request);
        connections.fault = [&](Host&) { return orders-- == 0 ? throw Interrupted{} : false; };
        connections.served = [&](const Host& host, const Action&) {
            for (const Host& one : world_.hosts)
                EXPECT_FALSE(host.arbiter == "new" && one.arbiter == "old") << "two arbiters";
            EXPECT_TRUE(host.enabled || !boots_ || host.id_in(origin_.loaded) == 0)
                << host.name << " is listed and disabled";
        };
        try {
            const Verdict verdict = carry_out(connections, *this, request);
            log += verdict.error + "\n";
            return verdict.kind;
        } catch (const Interrupted&) {
            return std::nullopt;
        }
    }

    std::mt19937 random_;
    const bool boots_ = below(3) != 0;
    World world_{5};
    Host &origin_ = world_.hosts[0], &newcomer_ = world_.hosts[4];
};

TEST(ChangeServices, NothingIsStoppedUnaskedAndDoneLeavesSoundNodes) {
    unsigned done = 0;
    for (unsigned seed = 1; seed <= kSeeds; ++seed) {
        Site site(seed);
        site.run();
        ASSERT_FALSE(HasFailure()) << "seed " << seed << "\n" << site.log;
        done += site.done ? 1 : 0;
    }
    EXPECT_GT(done, kSeeds / 2);
}

}  // namespace
}  // namespace motet::change::model
