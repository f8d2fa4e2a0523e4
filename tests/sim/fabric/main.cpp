// Draws a cluster and the faults of its fabric from a seed, and judges the properties of README.md.
//
// fabric --seed N | fabric [--seeds FIRST COUNT]
#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "libs/base/assert.h"
#include "libs/base/log.h"
#include "tests/seeds.h"
#include "tests/sim/fabric/faults.h"
#include "tests/sim/fabric/member.h"
#include "tests/sim/fabric/scenarios.h"

namespace motet::sim::fabric {
namespace {

using Multicast = transport::rdma::Multicast;

class Run {
public:
    Run(std::uint64_t seed, bool traces) : world_(seed), draw_(seed, 2), traces_(traces) {}

    // Empty: all is right.
    std::string play() {
        build(draw_layout());
        start(kMissingPercent);
        for (int i = 0; i < kEpisodes && world_.failure.empty(); ++i) play(draw_episode());
        members_.clear();
        return world_.failure;
    }
    // The seed gives only the delays.
    std::string play(const Scenario& scenario) {
        build(scenario.layout);
        start(0);
        for (const Episode& episode : scenario.episodes) play(episode);
        members_.clear();
        return world_.failure;
    }

private:
    static constexpr int kEpisodes = 3;
    static constexpr unsigned kMissingPercent = 15;
    static constexpr Duration kLookEvery = milliseconds(100);

    void say(const std::string& line) const {
        if (traces_) std::printf("%lld %s\n", static_cast<long long>(world_.now.ns / 1'000'000), line.c_str());
    }

    Layout draw_layout() {
        Layout layout;
        layout.roce = draw_.percent(30);
        layout.links = draw_.percent(50) ? 1 : 2;
        layout.settings.token = milliseconds(draw_.percent(50) ? 1000 : draw_.between(1000, 5000));
        layout.settings.multicast = draw_.percent(70)   ? Multicast::automatic
                                    : draw_.percent(50) ? Multicast::never
                                                        : Multicast::required;
        layout.settings.encrypted = draw_.percent(80);
        layout.one_device = draw_.percent(50);
        layout.nodes = draw_.between(2, 4);
        return layout;
    }

    void build(const Layout& layout) {
        world_.roce = layout.roce;
        world_.subnets.resize(layout.links);
        settings_ = layout.settings;
        one_device_ = layout.one_device;
        for (NodeId id = 1; id <= layout.nodes; ++id) {
            Machine& machine = world_.machines.emplace_back();
            machine.id = id;
            for (unsigned link = 0; link < world_.subnets.size(); ++link) {
                Port& port = machine.ports.emplace_back();
                port.machine = &machine;
                port.link = link;
                port.address = "10.0." + std::to_string(link) + "." + std::to_string(id);
                add_device(port);
                if (link == 0 || !one_device_) continue;
                port.device = machine.ports[0].device;
                port.number = 2;
                machine.devices.pop_back();
            }
        }
        say(std::to_string(world_.machines.size()) + " nodes, " + std::to_string(world_.subnets.size()) + " links over " +
            (world_.roce ? "RoCE" : "InfiniBand") + (one_device_ ? " on one device" : "") + ", token " +
            std::to_string(settings_.token.ms()) + ", multicast " + std::to_string(static_cast<int>(settings_.multicast)));
    }

    // Some nodes start while their link is missing. With two links, the other one has to form the ring meanwhile.
    void start(unsigned missing_percent) {
        const unsigned link = draw_.below(world_.subnets.size());
        const Duration lasts = settings_.timeout() * 3;
        bool missing = false, other_works = world_.subnets.size() == 2;
        for (Machine& machine : world_.machines) {
            if (draw_.percent(missing_percent)) {
                const Fault& fault = pick(Fault::Breaks::link, Fault::Breaks::device);
                say(std::string(fault.name) + " at node " + std::to_string(machine.id) + ", link " + std::to_string(link));
                fault.strike(machine.ports[link], lasts);
                missing = true;
                other_works = other_works && !(fault.breaks == Fault::Breaks::device && one_device_);
            }
            world_.after(milliseconds(draw_.between(1, 500)), [this, &machine] { boot(machine); });
        }
        look();
        if (missing) run_for(lasts - kLookEvery);
        if (missing && other_works && !ring_is_whole()) world_.fail("Start: no ring forms over the other link");
        run_for(milliseconds(500));
        settle();
    }

    void boot(Machine& machine) {
        members_.erase(machine.id);
        auto started = std::make_unique<Member>(machine, settings_, disks_[machine.id]);
        if (world_.failure.empty()) members_[machine.id] = std::move(started);
        std::erase_if(works_since_, [&](const auto& each) { return each.first.touches(machine.id); });
    }

    const Fault& pick(Fault::Breaks least, Fault::Breaks most) {
        std::vector<const Fault*> fitting;
        for (const Fault& fault : faults())
            if (fault.breaks >= least && fault.breaks <= most &&
                fault.on != (world_.roce ? Fault::On::infiniband : Fault::On::roce))
                fitting.push_back(&fault);
        return *fitting[draw_.below(fitting.size())];
    }

    Episode draw_episode() {
        Episode episode{draw_.percent(45), {}};
        const std::size_t links = world_.subnets.size(), sound = draw_.below(links);
        const Fault::Breaks harmless =
            settings_.multicast == Multicast::required ? Fault::Breaks::nothing : Fault::Breaks::group;
        for (int count = static_cast<int>(draw_.between(1, 4)); count > 0; --count) {
            Strike& strike = episode.strikes.emplace_back();
            strike.node = 1 + draw_.below(world_.machines.size());
            strike.link = draw_.below(links);
            const Fault::Breaks most = episode.may_break      ? Fault::Breaks::device
                                       : strike.link == sound ? harmless
                                       : one_device_          ? Fault::Breaks::link
                                                              : Fault::Breaks::device;
            strike.fault = pick(Fault::Breaks::nothing, most).name;
            strike.at = {draw_.between(0, settings_.timeout().ns)};
            strike.lasts = {draw_.between(milliseconds(250).ns, settings_.timeout().ns * (draw_.percent(15) ? 8 : 2))};
            if (episode.may_break && draw_.percent(20))
                strike.restart = Duration{draw_.between(0, (strike.at + strike.lasts).ns)};
        }
        return episode;
    }

    void play(const Episode& episode) {
        Duration end;
        for (const Strike& strike : episode.strikes) {
            Machine& machine = world_.machines[strike.node - 1];
            const auto fault = std::ranges::find(faults(), strike.fault, &Fault::name);
            MOTET_ASSERT(fault != faults().end());
            end = std::max(end, strike.at + strike.lasts);
            world_.after(strike.at, [this, fault, strike, &machine] {
                say(std::string(fault->name) + " at node " + std::to_string(strike.node) + ", link " +
                    std::to_string(strike.link) + ", for " + std::to_string(strike.lasts.ms()) + " ms");
                fault->strike(machine.ports[strike.link], strike.lasts);
            });
            if (strike.restart)
                world_.after(*strike.restart, [this, &machine] {
                    say("node " + std::to_string(machine.id) + " restarts");
                    boot(machine);
                });
        }
        say(episode.may_break ? "the ring may break" : "packets pass throughout");
        const std::uint64_t lost = members_lost();
        run_for(end + settings_.timeout());
        settle();
        if (!episode.may_break && members_lost() != lost) world_.fail("Management: a member is lost although packets pass");
    }

    std::uint64_t members_lost() const {
        std::uint64_t sum = 0;
        for (const auto& [id, member] : members_) sum += member->members_lost();
        return sum;
    }

    bool ring_is_whole() const {
        return members_.size() == world_.machines.size() && std::ranges::all_of(members_, [this](const auto& each) {
                   return each.second->ring_size() == members_.size() &&
                          world_.now - each.second->delivered_at() < seconds(3);
               });
    }

    // Until all has been well for so long that no judgement of the past is pending.
    void settle() {
        const Instant limit = world_.now + settings_.timeout() * 5;
        for (Instant since = world_.now; world_.failure.empty() && world_.now - since < settings_.token;
             run_for(kLookEvery)) {
            if (!ring_is_whole() || !all_up_) since = world_.now;
            if (world_.now > limit) world_.fail("Return: the ring does not become whole");
        }
    }

    void run_for(Duration time) {
        const Instant end = world_.now + time;
        world_.after(time, [] {});
        while (world_.failure.empty() && world_.now < end) {
            Member* first = nullptr;
            Instant due = world_.next();
            for (const auto& [id, member] : members_)
                if (const Instant at = member->deadline(); at < due) first = member.get(), due = at;
            if (first == nullptr) {
                world_.step();
            } else {
                world_.now = std::max(world_.now + microseconds(1), due);
                first->run();
            }
        }
    }

    using Addresses = std::array<unsigned, 6>;
    struct Path {
        NodeId from, to;
        unsigned link;
        bool touches(NodeId node) const { return from == node || to == node; }
        auto operator<=>(const Path&) const = default;
    };

    // Packets pass, and the subnet manager says where to send them.
    bool works(const Port& port) const {
        return members_.contains(port.machine->id) && world_.manages(port) && port.has_address && !port.hangs &&
               world_.subnets[port.link].latency == Subnet().latency;
    }

    void look() {
        world_.after(kLookEvery, [this] { look(); });
        all_up_ = true;
        for (const auto& [id, member] : members_)
            for (Port& own : world_.machines[id - 1].ports)
                for (Machine& other : world_.machines)
                    if (other.id != id)
                        judge({id, other.id, own.link}, own, other.ports[own.link], member->shows_up(other.id, own.link));
    }

    void judge(const Path& path, Port& own, Port& other, bool shown_up) {
        const Instant now = world_.now;
        const auto name = [&] {
            return "link " + std::to_string(path.link) + " of node " + std::to_string(path.from) + " to node " +
                   std::to_string(path.to);
        };
        all_up_ = all_up_ && shown_up;
        const Instant carried = std::min(own.got_from[path.to], other.got_from[path.from]);
        if (shown_up && now - carried > settings_.timeout())
            world_.fail("Truth: " + name() + " is shown up and carries nothing");
        // A change of any of these begins another path.
        const Addresses addresses{own.lid, other.lid, own.pkey_index, other.pkey_index, own.gid_index, other.gid_index};
        auto& [since, known] = works_since_.try_emplace(path, now, addresses).first->second;
        if (std::exchange(known, addresses) != addresses || !works(own) || !works(other) || shown_up) since = now;
        const Duration for_group = settings_.multicast == Multicast::required ? seconds(5) : Duration{};
        if (now - since > settings_.timeout() * 2 + for_group) world_.fail("Return: " + name() + " works and is not used");
    }

    World world_;
    Prng draw_;
    const bool traces_;
    Settings settings_;
    bool one_device_ = false, all_up_ = false;
    std::map<NodeId, std::uint64_t> disks_;
    std::map<NodeId, std::unique_ptr<Member>> members_;
    std::map<Path, std::pair<Instant, Addresses>> works_since_;
};

}  // namespace
}  // namespace motet::sim::fabric

int main(int argc, char** argv) {
    using namespace motet;
    const std::string_view option = argc > 1 ? argv[1] : "";
    const bool traces = option == "--seed" && argc == 3;
    if (argc > 1 && !traces && !(option == "--seeds" && argc == 4)) {
        std::fputs("usage: fabric --seed N | fabric [--seeds FIRST COUNT]\n", stderr);
        return 2;
    }
    const tests::Seeds chosen = tests::chosen_seeds(100);
    const std::uint64_t first = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : chosen.first;
    const std::uint64_t count = traces ? 1 : argc > 3 ? std::strtoull(argv[3], nullptr, 10) : chosen.count;
    log::set_level(traces ? log::Level::info : log::Level::error);
    log::set_sink([](log::Level level, std::string_view line, const EventFields&) {
        if (level > log::level()) return;
        const sim::fabric::World& world = sim::fabric::world();
        std::printf("%lld   node %u: %s\n", static_cast<long long>(world.now.ns / 1'000'000), world.current->id,
                    std::string(line).c_str());
    });
    std::uint64_t failed = 0;
    const auto judge = [&](const std::string& failure, const std::string& run) {
        if (failure.empty()) return;
        ++failed;
        std::printf("%s: %s\n", run.c_str(), failure.c_str());
    };
    for (std::uint64_t seed = first; seed < first + count; ++seed)
        judge(sim::fabric::Run(seed, traces).play(), argv[0] + (" --seed " + std::to_string(seed)));
    constexpr std::uint64_t kSeedsOfAScenario = 20;
    for (const sim::fabric::Scenario& scenario : sim::fabric::scenarios())
        for (std::uint64_t seed = 1; argc == 1 && seed <= kSeedsOfAScenario; ++seed)
            judge(sim::fabric::Run(seed, false).play(scenario), scenario.name);
    std::printf("%llu seeds, %llu failed\n", static_cast<unsigned long long>(count),
                static_cast<unsigned long long>(failed));
    return failed == 0 ? 0 : 1;
}
