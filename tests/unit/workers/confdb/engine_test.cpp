// The worker as a whole: what one client may do to others and to the node, and what a successor knows.
#include "tests/unit/workers/confdb/engine_rig.h"

#include "libs/metrics/connections.h"
#include "libs/metrics/values.h"
#include "workers/confdb/cfg_output.h"
#include "workers/confdb/core/config_version.h"

namespace motet::confdb::test {
namespace {

using wire::objects_client::Request;

constexpr std::uint32_t kOk = 1, kInvalid = 7;

// --- what clients write

TEST(Worker, KeysThatNobodyHasCheckedAreNoPartOfTheConfiguration) {
    Process node(configuration());
    EXPECT_EQ(node.set("totem.interface.0.knet_pong_count", Value::u32(2147483648u)), kOk);
    EXPECT_EQ(node.set("totem.interface.0.knet_ping_timeout", Value::u32(1)), kOk);
    EXPECT_EQ(node.set("totem.token", Value::u32(4000)), kOk) << "what one client wrote stops no other";
    EXPECT_EQ(node.shown("runtime.config.totem.token"), "4000");
    EXPECT_EQ(node.shown("runtime.config.totem.interface.0.knet_ping_timeout"), "2000");
    EXPECT_EQ(node.set("totem.token", Value::u32(1)), kInvalid);
}

TEST(Worker, NoNumberOfInventedKeysStopsAChangeOfAnotherClient) {
    Process node(configuration());
    unsigned taken = 0;
    for (unsigned i = 0; i < 1000; ++i) {
        taken += node.set("logging.logger_subsys.X" + std::to_string(i) + ".debug", Value::text("on")) == kOk ? 1 : 0;
        node.pass(milliseconds(20));
    }
    EXPECT_GT(taken, 50u);
    EXPECT_LT(taken, 200u);
    node.pass(seconds(1));
    EXPECT_EQ(node.set("totem.token", Value::u32(4000)), kOk);
    node.pass(seconds(1));
    ASSERT_FALSE(node.host.told.empty());
    const auto last = config::decode_live(node.host.told.back().second);
    ASSERT_TRUE(last.has_value());
    EXPECT_TRUE(last->contains("totem.token"));
}

TEST(Worker, EveryValueOfTheConfigurationCanBeShown) {
    config::Snapshot odd = configuration();
    for (const char* key : {"totem.interface.0.knet_pong_count", "totem.interface.0.knet_ping_interval",
                            "totem.interface.0.knet_ping_timeout"})
        for (const char* value : {"0", "1", "2147483648", "4294967295", "18446744073709551615"}) {
            odd.set(key, value);
            Process node(odd);
            EXPECT_NE(node.shown("runtime.config.totem.interface.0.knet_ping_interval"), "(none)") << key << " " << value;
        }
}

TEST(Worker, WhatTheFileLeavesOutIsShown) {
    config::Snapshot file = configuration("1000", 2);
    Process knet(file);
    EXPECT_EQ(knet.shown("runtime.config.totem.interface.0.mcastport"), "5405");
    file.set("totem.transport", "udp");
    file.set("totem.cluster_name", "x");
    file.erase("nodelist.node.0.nodeid");
    file.erase("nodelist.node.1.nodeid");
    Process udp(file);
    EXPECT_EQ(udp.shown("nodelist.node.0.nodeid"), std::to_string(0x7F000001u));
    EXPECT_EQ(udp.shown("nodelist.node.1.nodeid"), std::to_string(0x7F000002u));
    EXPECT_EQ(udp.shown("totem.interface.0.mcastport"), "5405");
    EXPECT_TRUE(udp.shown("totem.interface.0.mcastaddr").starts_with("239.192."));
}

// corosync-notifyd tells of programs that connect and go by these.
TEST(Worker, ConnectionsThatComeAndGoAreToldToWhoTracksThem) {
    Process node(configuration());
    const int fd = memfd_create("page", MFD_CLOEXEC);
    ASSERT_EQ(ftruncate(fd, metrics::kPageSize), 0);
    void* page = mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    ASSERT_NE(page, MAP_FAILED);
    control::Message message;
    message.header.type = static_cast<std::uint32_t>(control::Type::pages);
    message.body = {'c', 'p', 'g'};
    message.fds = {fd};
    node.engine().on_told(message);
    const auto shows = [&](std::initializer_list<std::uint64_t> ids) {
        std::vector<metrics::ConnectionValues> all;
        for (const std::uint64_t id : ids) {
            metrics::ConnectionValues& one = all.emplace_back();
            one.id = id, one.pid = 77, one.service = 2;
            std::strcpy(one.process, "program");
        }
        metrics::write_connections(metrics::connections_area(page), all, 0);
        node.host.events.clear();
        node.pass(seconds(2));
        node.look();
        std::vector<std::string> told;
        for (const Host::Event& event : node.host.events) {
            wire::cmap_client::ChangeEvent head;
            std::memcpy(&head, event.bytes.data(), sizeof head);
            const std::string key(event.bytes.begin() + sizeof head, event.bytes.begin() + sizeof head + head.key_length);
            if (key.ends_with(".procname")) told.push_back((head.event == 4 ? "+" : "-") + key);
        }
        return told;
    };
    using wire::cmap_client::Request;
    node.connect(1);
    ASSERT_EQ(node.ask(1, wire::cmap_client::type_of(Request::open), record(wire::cmap_client::kStats)), kOk);
    ASSERT_EQ(node.ask(1, wire::cmap_client::type_of(Request::track),
                       record(wire::cmap_client::TrackRequest{1, 13, 0}, "stats.ipcs.")),
              kOk);
    using Lines = std::vector<std::string>;
    EXPECT_EQ(shows({1}), Lines{}) << "it was there before";
    EXPECT_EQ(shows({1, 2}), Lines{"+stats.ipcs.service2.77.0x000000000002.procname"});
    EXPECT_EQ(shows({1}), Lines{"-stats.ipcs.service2.77.0x000000000002.procname"});
    munmap(page, metrics::kPageSize);
}

struct Filled {
    explicit Filled(Process& node) {
        const std::string prefix = "some.application.with.a.rather.long.prefix.";
        node.set(prefix + "first", Value::u8(1));
        node.set("another.one", Value::u8(1));  // an object that is younger than the one that fills up
        for (std::size_t size = 16384; size > 0; size /= 2)
            while (keys < 10000 && node.set(prefix + std::to_string(keys), {Type::binary, std::string(size, 'v')}) == kOk)
                ++keys;
    }
    int keys = 0;
};

TEST(Worker, AFullStoreIsTakenUpAndHasRoomForTheNodeItself) {
    auto node = std::make_unique<Process>(configuration());
    node->synchronise();
    const Filled filled(*node);
    ASSERT_GT(filled.keys, 4000);
    EXPECT_NE(node->set("one.more.key", {Type::binary, std::string(16384, 'v')}), kOk);
    node->settle();
    node = node->successor(configuration());
    EXPECT_NE(node->shown("some.application.with.a.rather.long.prefix.first"), "(none)");

    const config::Snapshot fresh = configuration("5000", 300);
    node->tell(control::Type::config, 7, 0, 0, &fresh);
    node->look();
    EXPECT_EQ(node->shown("totem.token"), "5000");
    EXPECT_EQ(node->shown("nodelist.node.299.nodeid"), "300");
}

std::uint64_t create(Process& node, ConnId conn, std::uint64_t parent, std::string_view name) {
    std::uint64_t id = 0;
    if (node.ask(conn, wire::objects_client::type_of(Request::create), record(parent, name)) == kOk)
        std::memcpy(&id, node.host.last.data() + 8, sizeof id);
    return id;
}

TEST(Worker, ALongValueCutsOffNobodyWhoIsToldOfIt) {
    Process node(configuration());
    node.connect(1);
    node.connect(2);
    node.ask(1, wire::cmap_client::type_of(wire::cmap_client::Request::open), record(std::uint32_t{0}));
    node.ask(1, wire::cmap_client::type_of(wire::cmap_client::Request::track),
             record(wire::cmap_client::TrackRequest{1, 15, 0}, "long."));
    node.ask(2, wire::objects_client::type_of(Request::open), {});
    const std::uint64_t object = create(node, 2, kRoot, "long");
    ASSERT_NE(object, 0u);
    const std::size_t longest = Limits().value;
    for (const char letter : {'a', 'b'}) {
        const wire::objects_client::KeyRequest head{object, 3, static_cast<std::uint32_t>(Type::binary)};
        EXPECT_EQ(
            node.ask(2, wire::objects_client::type_of(Request::put), record(head, "key" + std::string(longest, letter))),
            kOk);
    }
    constexpr std::size_t kRecordMax = (1u << 20) - 16;
    ASSERT_EQ(node.host.events.size(), 2u);
    for (const Host::Event& event : node.host.events) EXPECT_LE(event.bytes.size(), kRecordMax);
    wire::cmap_client::ChangeEvent second;
    std::memcpy(&second, node.host.events[1].bytes.data(), sizeof second);
    EXPECT_EQ(second.new_length, longest);
    EXPECT_EQ(second.old_length, 0u);
}

// corosync-blackbox writes these keys.
TEST(Worker, AClientCanAskForTheFlightRecorder) {
    Process node(configuration());
    node.set("runtime.blackbox.dump_state", Value::text("now"));
    node.set("runtime.blackbox.dump_flight_data", Value::text("now"));
    ASSERT_EQ(node.host.told.size(), 2u);
    for (std::uint64_t i = 0; i < 2; ++i) {
        EXPECT_EQ(node.host.told[i].first.type, static_cast<std::uint32_t>(control::Type::flight_data));
        EXPECT_EQ(node.host.told[i].first.words[0], i + 1);
    }
}

TEST(Worker, ANodeWithAnOlderFileStopsAtTheFirstRingWithOthers) {
    config::Snapshot file = configuration("1000", 2);
    file.set("totem.config_version", "1");
    Process node(file);
    node.synchronise();
    node.begin_ring({1, 2}, 2);
    ConfigVersion other(2);
    other.on_init(1, 2);
    Bytes message;
    other.encode_sync(message);
    node.input([message](Engine& e) {
        e.on_message({.from = 2, .foreign_order = false, .of_predecessor = false, .body = message});
    });
    EXPECT_TRUE(node.host.told.empty());
    node.end_ring(2);
    ASSERT_EQ(node.host.told.size(), 1u);
    EXPECT_EQ(node.host.told[0].first.type, static_cast<std::uint32_t>(control::Type::shutdown));
}

// --- what a successor knows

class Reload : public testing::Test {
protected:
    // As far as the supervisor's answer to what the ring asks first.
    std::uint64_t begin() {
        node->synchronise();
        node->tell(control::Type::reload);
        node->look();
        node->deliver();
        return node->host.operations.empty() ? 0 : node->host.operations.back().second;
    }
    void expect_new() {
        EXPECT_EQ(node->shown("totem.token"), "5000");
        EXPECT_EQ(node->shown("runtime.config.totem.token"), "5000");
        EXPECT_EQ(node->shown("nodelist.node.1.ring0_addr"), "127.0.0.2");
        EXPECT_EQ(node->shown("config.reload_status"), "1");
        EXPECT_EQ(node->shown("config.reload_in_progress"), "0");
    }
    const config::Snapshot old = configuration("1000", 1), fresh = configuration("5000", 2);
    std::unique_ptr<Process> node = std::make_unique<Process>(old);
};

TEST_F(Reload, ASuccessorKnowsWhatCameIntoForceBefore) {
    const std::uint64_t ticket = begin();
    node->tell(control::Type::prepared, ticket, 1, 0, &fresh);
    node->look();
    node->deliver();
    node->tell(control::Type::config, ticket, 0, 0, &fresh);
    node->tell(control::Type::applied, ticket, 1);
    node->look();
    node->deliver();
    expect_new();
    node = node->successor(fresh);
    node->look();
    expect_new();
}

TEST_F(Reload, ADeathAtAnyStepEndsWithTheNewConfiguration) {
    for (int death = 0; death < 5; ++death) {
        SCOPED_TRACE(death);
        node = std::make_unique<Process>(old);
        const auto dies_at = [&](int step, const config::Snapshot& in_force) {
            if (death != step) return;
            node = node->successor(in_force);
            node->look();
        };
        const std::uint64_t ticket = begin();
        dies_at(0, old);
        node->tell(control::Type::prepared, ticket, 1, 0, &fresh);
        dies_at(1, old);
        node->deliver();
        dies_at(2, old);
        if (death != 3) node->tell(control::Type::config, ticket, 0, 0, &fresh);
        dies_at(3, fresh);  // it went to the dead worker; the next one was started with it
        dies_at(4, fresh);
        node->tell(control::Type::applied, ticket, 1);
        node->look();
        node->deliver();
        expect_new();
        node->tell(control::Type::reload);
        node->deliver();
        EXPECT_EQ(node->host.operations.back().first, static_cast<std::uint32_t>(cfg::Operation::prepare))
            << "the next reload begins";
    }
}

TEST_F(Reload, AReloadDuringTheWorkersReplacementIsNotMissed) {
    node->synchronise();
    node = node->successor(fresh);
    node->look();
    expect_new();
}

TEST_F(Reload, WhatAClientHasChangedStaysWithASuccessor) {
    node->synchronise();
    EXPECT_EQ(node->set("totem.token", Value::u32(4000)), kOk);
    node = node->successor(old);  // the supervisor has not been told yet
    node->look();
    EXPECT_EQ(node->shown("totem.token"), "4000");
    node->pass(seconds(1));
    ASSERT_FALSE(node->host.told.empty());
    EXPECT_EQ(node->host.told.back().first.type, static_cast<std::uint32_t>(control::Type::change));
}

TEST_F(Reload, AFewChangesOfClientsAreToldAtOnceAndAFloodIsNot) {
    node->synchronise();
    node->pass(seconds(60));
    node->host.told.clear();
    for (std::uint32_t written = 1; written <= 50; ++written) {
        ASSERT_EQ(node->set("totem.token", Value::u32(4000 + written)), kOk);
        node->pass(milliseconds(1));
        ASSERT_EQ(node->host.told.size(), std::min(written, 8U));
    }
    node->pass(LiveKeys::kPause);
    EXPECT_EQ(node->host.told.size(), 9U);
}

}  // namespace
}  // namespace motet::confdb::test
