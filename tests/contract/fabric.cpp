// Plays the contract on the RDMA transport, over the simulated fabric.
//
// rdma [FIRST COUNT]
#include <cstdlib>

#include "libs/base/log.h"
#include "tests/contract/contract.h"
#include "tests/seeds.h"
#include "tests/sim/fabric/faults.h"

namespace motet::contract {
namespace {

namespace fabric = sim::fabric;

class Fabric final : public Rig {
public:
    explicit Fabric(std::uint64_t seed) : world_(seed), by_group_(seed / 4 % 2 == 0) {
        links = 1 + static_cast<unsigned>(seed % 2);
        changes_nodes = false;
        world_.roce = seed / 2 % 2 != 0;
        world_.subnets.resize(links);
        for (NodeId id = 1; id <= kNodes; ++id) {
            fabric::Machine& machine = world_.machines.emplace_back();
            machine.id = id;
            for (unsigned link = 0; link < links; ++link) {
                fabric::Port& port = machine.ports.emplace_back();
                port.machine = &machine;
                port.link = link;
                port.address = "10.0." + std::to_string(link) + "." + std::to_string(id);
                fabric::add_device(port);
            }
        }
    }

    Result<std::unique_ptr<transport::Transport>> open(NodeId self, const Nodes& listed, unsigned key) override {
        return transport::open_rdma(configs(self, listed).rdma, key_bytes(key), {++incarnation_, true});
    }
    void enter(NodeId self) override { world_.current = &world_.machines[self - 1]; }
    void closed(NodeId self) override { fabric::end_process(world_.machines[self - 1]); }
    Instant now() const override { return world_.now; }
    void pass(Duration time) override {
        const Instant end = now() + time;
        world_.after(time, [] {});
        while (world_.next() <= end) world_.step();
    }

    transport::Configs configs(NodeId self, const Nodes& listed) override {
        transport::Configs all;
        all.rdma.self = self;
        all.rdma.cluster_name = "contract";
        all.rdma.links.assign(links, {"239.192.77.1"});
        all.rdma.multicast = by_group_ ? transport::rdma::Multicast::automatic : transport::rdma::Multicast::never;
        all.rdma.probe_period = milliseconds(250);
        for (const NodeId id : listed) {
            all.rdma.nodes.push_back({id, {}});
            for (const fabric::Port& port : world_.machines[id - 1].ports)
                all.rdma.nodes.back().addresses.push_back(port.address);
        }
        return all;
    }
    void spoil(transport::Configs& all, std::uint64_t /*which*/) override {
        std::erase_if(all.rdma.nodes, [&](const auto& node) { return node.id == all.rdma.self; });
    }

private:
    fabric::World world_;
    bool by_group_;
    std::uint64_t incarnation_ = 0;
};

}  // namespace
}  // namespace motet::contract

int main(int argc, char** argv) {
    using namespace motet::contract;
    motet::log::set_sink([](auto&&...) {});
    const auto make = [](std::uint64_t seed) { return std::make_unique<Fabric>(seed); };
    motet::tests::Seeds seeds = motet::tests::chosen_seeds(8);
    if (argc > 2) seeds = {std::strtoull(argv[1], nullptr, 10), std::strtoull(argv[2], nullptr, 10)};
    return check("rdma", make, seeds.first, seeds.count) ? 0 : 1;
}
