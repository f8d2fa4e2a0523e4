// A trial of links with any two tables and any probes. It ends in time, and passes no new link without an answer.
#include "membership/trial/trial.h"
#include "tests/fuzz/driver.h"

namespace {

using namespace motet;
using fuzz::Draw;

constexpr std::array<NodeId, 3> kMembers{1, 2, 3};

struct Silent final : trial::Network {
    std::string send(const trial::Route& route, const trial::Probe& probe) override {
        MOTET_ASSERT(route.is_probed() && probe.from == 1 && probe.to == route.peer);
        return {};
    }
    std::uint32_t datagram_size(const trial::Route& /*route*/) override { return 100; }
    std::uint64_t ping(const trial::Route& /*route*/) override { return 0; }
};

config::LinkTable draw_table(Draw& draw) {
    constexpr std::array kAddresses{"", "192.0.2.1", "192.0.2.2", "192.0.2.3", "fd00::1", "name"};
    config::LinkTable table;
    for (const NodeId node : kMembers)
        for (std::size_t link = 0; link < 2; ++link)
            table.nodes[node].at(link) = kAddresses.at(draw.below(kAddresses.size()));
    std::string bytes = table.encoded();
    if (draw.one_in(4)) bytes.at(draw.u16() % bytes.size()) = static_cast<char>(draw.u8());
    Reader in(as_bytes(bytes));
    return config::LinkTable::decode(in).value_or(table);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    (void)trial::decode_probe({data, size});
    Draw draw({data, size});
    const config::LinkTable now = draw_table(draw), next = draw_table(draw);
    trial::Trial trial(trial::plan_trial(1, now, next, kMembers, {}), 0, 0, Instant{});
    Silent network;
    bool answered = false;
    for (Instant at{}; at <= Instant{} + trial::Trial::kLimit; at = at + milliseconds(100)) {
        trial.on_time(at, network);
        const auto bytes = encode(trial::Probe{draw.one_in(2), static_cast<std::uint8_t>(draw.below(3)), draw.below(4), 1,
                                               0, 0, draw.u8(), draw.below(2) * std::uint32_t{trial::kProbeSize}});
        const std::optional<trial::Probe> probe = trial::decode_probe(bytes);
        if (!probe) continue;
        answered = answered || probe->answer;
        trial.on_probe(*probe, network);
    }
    MOTET_ASSERT(trial.verdict().has_value());
    MOTET_ASSERT(trial.verdict() != "" || answered || trial.plan().to_show.empty());
    return 0;
}
