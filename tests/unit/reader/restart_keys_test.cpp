// Goal: no key that waits for a restart lets a reload leave a file with which a restarted node would be alone.
// Method: the table has a change of each such key, with what a ring of both values does. A new key needs a row.
#include <gtest/gtest.h>

#include <set>

#include "libs/base/format.h"
#include "libs/config/changes.h"
#include "libs/config/meeting.h"
#include "reader/compile.h"
#include "tests/unit/needs_knet.h"

namespace motet::reader {
namespace {

using config::Snapshot;
using Values = std::map<std::string, std::string>;

enum class Ring : std::uint8_t {
    works,
    parts,    // the ring refuses the reload, unless it is told that all nodes may stop
    refused,  // the reader refuses it, and says what to write instead
};

struct Row {
    std::string key, value;
    Ring ring;
    const char* why;
    Values base = {};  // of both files, and the key's old value
    Values with = {};  // of the new file only
};

constexpr const char *kTransport = "totem.transport", *kNext = "totem.transport_next";
constexpr const char* kPort = "totem.interface.mcastport";
constexpr const char *kOwn = "it concerns only this node", *kSender = "it concerns only what this node sends";
constexpr const char* kBinds = "the rules of both files bind the ring (decision 011)";

std::vector<Row> rows() {
    using enum Ring;
    const Values udp{{kTransport, "udp"}}, udpu{{kTransport, "udpu"}}, udps{{kTransport, "udps"}}, both{{kNext, "udps"}};
    const Values rdma{{kTransport, "rdma"}}, only_multicast{{kTransport, "rdma"}, {"totem.rdma_multicast", "yes"}};
    const Values service{{"services.name", "one"}, {"services.program", "/bin/true"}, {"services.id", "32"}};
    const Values derived{{kTransport, "udpu"}, {"nodeid", ""}};
    std::vector<Row> all{
        {"allow_unencrypted", "yes", works, "it only permits other keys"},
        {"allow_unencrypted", "yes", parts, "rdma takes its default cipher from it", rdma},
        {"totem.version", "3", refused, "it has one value"},
        {"totem.cluster_name", "other", parts, "the keys and the arbiters depend on it"},
        {kTransport, "udps", parts, "they share no transport"},
        {kTransport, "udp", parts, "they share no transport", udpu},
        {kTransport, "udps", parts, "udps has another port beside knet", both, {{kNext, ""}}},
        {kTransport, "udps", works, "it ends the move to udps", both, {{kNext, ""}, {kPort, "5415"}}},
        {kTransport, "knet", works, "it begins the move to knet", udps, {{kNext, "udps"}, {kPort, "5395"}}},
        {kNext, "udps", works, "they share knet"},
        {kNext, "", works, "they share knet", both},
        {"totem.clear_node_high_bit", "yes", works, "the file has the ids"},
        {"totem.clear_node_high_bit", "yes", refused, "the nodes would get other ids", derived},
        {"totem.link_mode", "active", works, kSender},
        {"totem.ip_version", "ipv4", parts, "the names lead to other addresses"},
        {"totem.ip_version", "ipv6", works, "the names lead to the same addresses"},
        {"totem.rdma_multicast", "yes", works, "auto hears multicasts", rdma},
        {"totem.rdma_multicast", "no", parts, "one only multicasts, and the other does not listen", only_multicast},
        {"totem.rdma_mtu", "1024", works, "the nodes tell each other, and the smaller counts", rdma},
        {"totem.rdma_recv_depth", "2048", works, kOwn, rdma},
        {"totem.rdma_send_depth", "512", works, kOwn, rdma},
        {"totem.rdma_poll_us", "50", works, kOwn, rdma},
        {"totem.netmtu", "9000", works, kSender, udpu},
        {"totem.ip_dscp", "46", works, kSender},
        {"totem.knet_compression_model", "zstd", works, "every model is read, and zstd is never sent"},
        {"totem.knet_compression_threshold", "500", works, kSender},
        {"totem.knet_compression_level", "99", works, "a node whose level is refused sends without compression"},
        {"totem.interface.mcastaddr", "239.1.1.1", parts, "they listen to different groups", udp},
        {"totem.interface.mcastaddr", "ff15::1", works, "auto sends to each node instead", rdma},
        {"totem.interface.mcastaddr", "ff15::1", parts, "they listen to different groups", only_multicast},
        {"totem.interface.broadcast", "yes", parts, "they listen to different addresses", udp},
        {kPort, "5505", parts, "they share no port"},
        {kPort, "5505", works, "they share the second link", {{"second link", "yes"}}},
        {"totem.interface.ttl", "2", works, kSender, udp},
        {"quorum.provider", "majority", parts, "they would not count each other"},
        {"quorum.wait_for_all", "1", works, "it only makes this node wait"},
        {"quorum.last_man_standing", "1", works, kBinds},
        {"quorum.last_man_standing_window", "20000", works, "it only says when a step is tried"},
        {"quorum.auto_tie_breaker", "1", works, kBinds},
        {"quorum.auto_tie_breaker_node", "highest", works, kBinds, {{"quorum.auto_tie_breaker", "1"}}},
        {"quorum.allow_downscale", "1", works, "the members agree on the expected votes"},
        {"quorum.expected_votes_tracking", "1", works, "the members agree on the expected votes"},
        {"services.id", "33", parts, "the service would work in two halves", service},
        {"services.name", "two", works, kOwn, service},
        {"services.name", "two", parts, "two programs would have one id", service, {{"services.program", "/bin/false"}}},
        {"services.program", "/bin/false", works, "it is an update of the service", service},
        {"services.user", "daemon", works, kOwn, service},
    };
    for (const auto& [key, value] : Values{{"system.sched_rr", "no"},
                                           {"system.priority", "10"},
                                           {"system.move_to_root_cgroup", "no"},
                                           {"system.allow_knet_handle_fallback", "yes"},
                                           {"system.state_dir", "/var/lib/other"},
                                           {"workers.spin_us", "0"},
                                           {"sam.restart_burst", "5"},
                                           {"sam.restart_window", "5"},
                                           {"sam.restart_delay_max", "5"},
                                           {"sam.restarts_max", "5"},
                                           {"ipc.client_backlog_bytes", "1000000"},
                                           {"metrics.listen", "127.0.0.1:19664"}})
        all.push_back({key, value, works, kOwn});
    return all;
}

// Every host has an address of each family.
class EveryFamily final : public Names {
public:
    std::optional<std::string> address(std::string_view host, config::IpVersion version) override {
        const std::string net = host.front() == 'n' ? "2" : "3";
        return (version == config::IpVersion::ipv4 ? "192.0." + net + "." : "fd00:" + net + "::") + host.back();
    }
    std::optional<std::uint32_t> user(std::string_view) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
};

// A corosync.conf with these values in the place of the usual ones. An empty value leaves the key out.
std::string file_with(Values values) {
    values.insert({{"totem.version", "2"}, {"totem.cluster_name", "c"}, {"quorum.provider", "corosync_votequorum"}});
    const auto lines_of = [&](std::string_view section) {
        std::string lines;
        for (const auto& [key, value] : values)
            if (const config::Key* known = config::find_key(section, key.substr(key.rfind('.') + 1));
                known != nullptr && key.starts_with(section) && !value.empty())
                lines += formatted("{}: {}\n", known->name, value);
        return lines;
    };
    std::string text = lines_of("") + "totem {\n" + lines_of("totem") + "interface {\nlinknumber: 0\n" +
                       lines_of("totem.interface") + "}\n}\nnodelist {\n";
    for (const int n : {1, 2})
        text += "node {\n" +
                (values.contains("nodeid") ? formatted("name: {}\nring0_addr: 192.0.2.{}\n", n, n)
                                           : formatted("nodeid: {}\nring0_addr: n{}\n", n, n)) +
                (values.contains("second link") ? formatted("ring1_addr: m{}\n", n) : "") + "}\n";
    text += "}\n";
    for (const std::string section : {"quorum", "system", "services", "workers", "sam", "ipc", "metrics"})
        if (const std::string lines = lines_of(section); !lines.empty())
            text.append(section).append(" {\n").append(lines).append("}\n");
    return text;
}

Result<Snapshot> read_with(const Values& values, std::optional<Snapshot> running = std::nullopt) {
    EveryFamily names;
    Problems problems;
    const Snapshot read =
        compile({{"/etc/motet/file", file_with(values)}, {}, "1", {}, std::move(running)}, names, problems);
    return problems.ok() ? Result<Snapshot>(read) : Error{problems.lines().back()};
}

TEST(RestartKeys, EachHasARow) {
    std::set<std::string> wanted, present;
    for (const config::Key& key : config::keys())
        if (key.reload == config::Reload::never || key.reload == config::Reload::restart)
            wanted.insert(key.section.empty() ? std::string(key.name) : formatted("{}.{}", key.section, key.name));
    for (const Row& row : rows()) present.insert(row.key);
    EXPECT_EQ(present, wanted) << "decide what a ring with both values does, and teach libs/config/meeting.cpp if it parts";
}

TEST(RestartKeys, AReloadKnowsThoseThatPartTheRing) {
    MOTET_NEEDS_KNET();
    for (const Row& row : rows()) {
#ifndef HAVE_RDMA
        if (std::ranges::contains(row.base, Values::value_type(kTransport, "rdma"))) continue;
#endif
        SCOPED_TRACE(formatted("{}: {}, as {}", row.key, row.value, row.why));
        Values next = row.with;
        next[row.key] = row.value;
        next.insert(row.base.begin(), row.base.end());
        const Result<Snapshot> running = read_with(row.base);
        ASSERT_TRUE(running) << running.error().text;
        const Result<Snapshot> merged = read_with(next, *running);
        EXPECT_EQ(!merged, row.ring == Ring::refused) << (merged ? "" : merged.error().text);
        if (!merged) continue;
        const std::string keys = config::keys_that_part_at_restart(*running, *merged);
        EXPECT_EQ(!keys.empty(), row.ring == Ring::parts) << keys;
        EXPECT_EQ(config::keys_that_part(*read_with(next), *running).empty(), keys.empty()) << "as motetctl sees it";
    }
}

TEST(RestartKeys, AChangeThatWaitsAlreadyHoldsNoOtherReloadUp) {
    const Values old{{kTransport, "udpu"}}, renamed{{kTransport, "udpu"}, {"totem.cluster_name", "other"}};
    const Result<Snapshot> running = read_with(old), waiting = read_with(renamed, *running);
    EXPECT_EQ(config::keys_that_part_at_restart(*running, *waiting), "totem.cluster_name");
    EXPECT_EQ(config::keys_that_part_at_restart(*waiting, *read_with(renamed, *waiting)), "");
    EXPECT_EQ(config::keys_that_part_at_restart(*waiting, *read_with(old, *waiting)), "");
    EXPECT_EQ(config::keys_that_part_at_restart(*waiting, *read_with({{kTransport, "udps"}}, *waiting)), kTransport);
}

TEST(RestartKeys, ALinkThatIsDownJoinsNobody) {
    const Values old{{kTransport, "udps"}, {"second link", "yes"}};
    Values next = old;
    next[kPort] = "5505";
    const Result<Snapshot> running = read_with(old), merged = read_with(next, *running);
    EXPECT_EQ(config::keys_that_part_at_restart(*running, *merged, 0b01), "");
    EXPECT_EQ(config::keys_that_part_at_restart(*running, *merged, 0b10), "totem.interface.0.mcastport");
}

TEST(RestartKeys, TheSecondStepOfAMoveWaitsForTheRestartsOfTheFirst) {
    MOTET_NEEDS_KNET();
    const Result<Snapshot> first = read_with({{kNext, "udps"}}, *read_with({}));
    const Result<Snapshot> second = read_with({{kTransport, "udps"}, {kPort, "5415"}}, *first);
    EXPECT_EQ(config::keys_that_part_at_restart(*first, *second), "totem.interface.0.mcastport, totem.transport");
}

}  // namespace
}  // namespace motet::reader
