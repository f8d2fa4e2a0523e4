// Goal: no damaged snapshot hurts a successor. Method: a script brings each worker into a rich state, and its snapshot is
// cut at every length and changed at every byte. A worker that takes one up has to get through the script again.
#include <gtest/gtest.h>

#include "libs/wire/cfg_reload.h"
#include "libs/wire/client_cfg.h"
#include "libs/wire/votequorum.h"
#include "tests/fuzz/engine_rig.h"
#include "tests/unit/workers/shapes.h"
#include "workers/cpg/engine.h"
#include "workers/quorum/terms.h"

namespace motet::test {
namespace {

using fuzz::kSelf;
using fuzz::record;
using worker::ConnId;

// Stands for the frame and for membership. It checks nothing, because the state may be anybody's.
class Stage final : public worker::Host {
public:
    void connect(ConnId conn) { engine->on_connect(conn, 1000 + static_cast<std::int32_t>(conn), 0, 0); }
    void ask(ConnId conn, auto type, const Bytes& payload = {}) {
        engine->on_request(conn, static_cast<std::uint16_t>(type), ++requests_, payload);
        deliver_own();
    }
    void hear(NodeId from, const Bytes& body) { engine->on_message({from, false, false, body}); }
    void deliver_own() {
        for (const Bytes& body : std::exchange(own_, {})) hear(kSelf, body);
    }
    void pass(Duration time) { engine->on_time(now = now + time); }
    void begin_ring(std::initializer_list<std::uint32_t> services, const std::vector<NodeId>& members) {
        engine->on_sync_started();
        ++round;
        for (const std::uint32_t id : services) engine->on_init({id, round, ring(), members, {kSelf}});
        for (const std::uint32_t id : services) engine->on_process({id, round});
        deliver_own();
    }
    void end_ring(std::initializer_list<std::uint32_t> services) {
        for (const std::uint32_t id : services) engine->on_activate({id, round});
        engine->on_complete({ring(), true});
    }
    RingId ring() const { return {kSelf, 4 * round}; }
    Bytes snapshot() const {
        Bytes state;
        EXPECT_TRUE(engine->snapshot(state));
        return state;
    }

    std::unique_ptr<worker::Engine> engine;
    Instant now = Instant{} + seconds(1);
    std::uint64_t round = 0, ticket = 0;
    std::size_t closed = 0;

private:
    void submit(ConnId /*conn*/, std::span<const ByteView> pieces, Guarantee, bool, bool) override {
        submit_sync(0, pieces);
    }
    void submit_sync(std::uint64_t /*round*/, std::span<const ByteView> pieces) override {
        Writer out(own_.emplace_back());
        for (const ByteView piece : pieces) out.bytes(piece);
    }
    void sync_done(std::uint32_t, std::uint64_t) override {}
    void reply(ConnId, std::uint64_t, std::span<const ByteView>) override {}
    void event(ConnId, std::uint16_t, std::span<const ByteView>) override {}
    void operate(std::uint32_t /*what*/, std::uint64_t number, std::string_view /*text*/) override { ticket = number; }
    void close(ConnId, worker::Close) override { ++closed; }
    void tell(const control::Header&, ByteView) override {}

    std::vector<Bytes> own_;
    std::uint64_t requests_ = 0;
};

// The script goes on with the connections 1 to kClients, and ends in the middle of as much as it can.
constexpr ConnId kClients = 4;
struct Service {
    std::function<std::unique_ptr<worker::Engine>(worker::Host&)> make;
    std::function<void(Stage&)> script;
};

void expect_that_damage_is_harmless(const Service& service, std::initializer_list<std::string_view> shown) {
    log::set_sink([](log::Level, std::string_view, const EventFields&) {});
    Stage first;
    first.engine = service.make(first);
    for (ConnId conn = 1; conn <= kClients; ++conn) first.connect(conn);
    service.script(first);
    ASSERT_EQ(first.closed, 0U) << "the script breaks a rule";
    const Bytes state = first.snapshot();
    for (const std::string_view text : shown) ASSERT_TRUE(as_text(state).contains(text)) << "the state lacks " << text;

    const auto take_up = [&](ByteView bytes) {
        Stage next;
        next.engine = service.make(next);
        if (!next.engine->restore(bytes)) return Bytes();
        Bytes again = next.snapshot();
        next.now = first.now, next.round = first.round;
        (void)next.engine->status_json();
        service.script(next);
        next.pass(seconds(100));
        for (ConnId conn = 1; conn <= kClients; ++conn) next.engine->on_disconnect(conn);
        (void)next.engine->status_json();
        return again;
    };
    EXPECT_EQ(take_up(state), state);
    Bytes damaged = state;
    damaged.push_back(0);
    EXPECT_TRUE(take_up(damaged).empty());

    std::size_t refused = 0;
    for (std::size_t at = 0; at < state.size(); ++at) {
        EXPECT_TRUE(take_up(ByteView(state).first(at)).empty()) << "cut at " << at;
        for (const std::uint8_t bits : {0x01, 0xff}) {
            damaged = state;
            damaged[at] ^= bits;
            refused += take_up(damaged).empty() ? 1 : 0;
        }
    }
    EXPECT_GT(refused, 0U);
    EXPECT_LT(refused, 2 * state.size());
}

worker::Settings settings_with(config::Snapshot configuration) {
    return {.self = kSelf, .incarnation = 1, .services = 0, .config = std::move(configuration)};
}

void cpg_script(Stage& stage) {
    namespace client = wire::cpg_client;
    using client::Request;
    const wire::cpg::GroupName group("alpha");
    const client::Name name = cpg::client_name(group);
    stage.begin_ring({2}, {1, 2, 3});
    stage.end_ring({2});
    for (std::uint32_t conn = 1; conn < kClients; ++conn) {
        stage.ask(conn, Request::model, record(client::ModelRequest{conn, 1, 1, 0}));
        stage.ask(conn, Request::join, record(client::JoinRequest{conn, name}));
    }
    stage.ask(1, Request::iteration_next, record(std::uint64_t{1}));
    stage.ask(1, Request::iteration_start, record(client::IterationRequest{3, 0, {}}));
    Bytes message;
    wire::cpg::encode_procjoin({group, 7, 1}, message);
    stage.hear(2, message);
    message.assign(wire::cpg::kPartialMcastSize, 0);
    wire::cpg::write_partial_mcast({group, 20, 7, 1, {}, as_bytes("arriving")},
                                   std::span<std::uint8_t, wire::cpg::kPartialMcastSize>(message));
    Writer(message).bytes(as_bytes("arriving"));
    stage.hear(2, message);
    stage.ask(2, Request::multicast_part, record(client::PartRequest{2, 20, 7, 1}, as_bytes("leaving")));
}

TEST(Snapshots, OfCpg) {
    const auto make = [](worker::Host& host) {
        return std::make_unique<cpg::CpgEngine>(kSelf, host, [] { return Instant{}; });
    };
    expect_that_damage_is_harmless({make, cpg_script}, {"alpha", "arriving", "leaving"});
    const auto synchronising = [](Stage& stage) {
        stage.engine->on_activate({2, stage.round});
        cpg_script(stage);
        stage.begin_ring({2}, {1, 2});
        Bytes list;
        wire::cpg::encode_joinlist(std::vector<wire::cpg::JoinlistEntry>{{8, wire::cpg::GroupName("listed")}}, list);
        stage.hear(2, list);
    };
    expect_that_damage_is_harmless({make, synchronising}, {"listed"});
}

TEST(Snapshots, OfQuorum) {
    namespace client = wire::quorum_client;
    using client::Request;
    config::Snapshot configuration = fuzz::base_configuration();
    configuration.set("quorum.device.model", "net");
    const worker::Settings settings = settings_with(configuration);
    const quorum::OwnFile own = quorum::own_file(configuration);
    const wire::FileRule other{5, 2, {.nodes = {{1, 1}, {2, 1}}, .needed = 2}};
    const auto votes_of_node_2 = [&](Stage& stage) {
        Bytes message;
        wire::encode_statement(wire::Service::votequorum,
                               {stage.round, false, {5, "theirs=1\n", ""}, other, {other}, 0, 0, other}, message);
        stage.hear(2, message);
        message.clear();
        wire::votequorum::encode_nodeinfo({2, 1, 3, 0}, message);
        stage.hear(2, message);
    };
    const auto script = [&](Stage& stage) {
        stage.end_ring({3, 5});
        stage.begin_ring({3, 5}, {1, 2});
        votes_of_node_2(stage);
        stage.end_ring({3, 5});
        const Instant until = stage.now + own.timeout;
        stage.engine->on_leases({stage.round, false, {{1, until}, {2, until}}, {{3, until}}, wire::QuorateRing{other, 2}});
        for (ConnId conn = 1; conn < kClients; ++conn) {
            if (stage.round == 1)
                stage.ask(
                    conn, Request::open,
                    record(client::OpenRequest{conn == 1 ? client::Interface::quorum : client::Interface::votequorum, 1}));
            stage.ask(conn, Request::track_start, record(client::TrackRequest{77, 2, 0}));
        }
        const client::DeviceName device{"arbiter"};
        stage.ask(3, Request::device_register, record(device));
        stage.ask(3, Request::device_poll, record(client::PollRequest{stage.ring().seq, kSelf, 1, device}));
        stage.ask(2, Request::info, record(0U));
        stage.ask(1, Request::lease);
        stage.pass(milliseconds(10));
        stage.begin_ring({3, 5}, {1, 2, 3});
        votes_of_node_2(stage);
    };
    const auto make = [&](worker::Host& host) { return std::make_unique<quorum::QuorumEngine>(settings, host); };
    expect_that_damage_is_harmless({make, script}, {"arbiter", "theirs=1"});
}

TEST(Snapshots, OfSam) {
    namespace client = wire::sam_client;
    using client::Request;
    const auto script = [](Stage& stage) {
        stage.pass(milliseconds(10));
        client::Enrol enrol{
            .key = {1}, .name = "watched", .interval_ms = 1000, .policy = 2, .beat_ms = 500, .now = {2, 0, 1, 100}};
        stage.ask(1, Request::enrol, record(enrol));
        stage.ask(2, Request::attach, record(client::Attach{enrol, 1001, 0}));
        stage.ask(1, Request::data, record(client::Data{6, 0, 6}, as_bytes("stored")));
        stage.ask(3, Request::enrol,
                  record(client::Enrol{.key = {2}, .name = "ended", .policy = 1, .now = {2, 0, 1, 101}}));
        stage.ask(3, Request::leave, record(client::Leave{{3, 1, 1, 101}}));
        stage.pass(milliseconds(10));
        stage.ask(1, Request::failed, record(client::Failed{{0, 1, 1, 100}, 1, 1}));
        stage.ask(4, Request::list, record(client::ListRequest{}));
    };
    const worker::Settings settings = settings_with(fuzz::base_configuration());
    const auto make = [&](worker::Host& host) { return std::make_unique<sam::SamEngine>(settings, host, sam::Files{}); };
    expect_that_damage_is_harmless({make, script}, {"watched", "stored", "ended"});
}

TEST(Snapshots, OfConfdb) {
    namespace cmap = wire::cmap_client;
    namespace objects = wire::objects_client;
    using Cfg = wire::cfg_client::Request;
    const auto set = [](Stage& stage, std::string_view key, const confdb::Value& value) {
        const cmap::SetRequest head{static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.type)};
        stage.ask(1, cmap::type_of(cmap::Request::set), record(head, as_bytes(std::string(key) + value.bytes)));
    };
    const auto vote = [](Stage& stage, NodeId from) {
        Bytes message;
        wire::cfg::encode_reload_message({.step = wire::cfg::ReloadStep::vote,
                                          .asker = kSelf,
                                          .number = (1ULL << 32) + 1,
                                          .good = true,
                                          .text = "voted=1\n"},
                                         message);
        stage.hear(from, message);
    };
    const auto script = [&](Stage& stage) {
        const bool first = stage.round == 0;
        for (const NodeId node : {1, 3}) vote(stage, node);
        stage.begin_ring({0, 1}, {1, 2, 3});
        stage.end_ring({0, 1});
        if (first) {
            stage.ask(1, cmap::type_of(cmap::Request::open), record(0U));
            stage.ask(2, objects::type_of(objects::Request::open));
            // A real change of a live key checks the whole configuration, which takes too long to do for every byte.
            set(stage, "totem.token", confdb::Value::u32(4321));
        }
        stage.ask(1, cmap::type_of(cmap::Request::track), record(cmap::TrackRequest{1, 15, 0}, as_bytes("own.")));
        stage.ask(1, cmap::type_of(cmap::Request::track), record(cmap::TrackRequest{2, 7, 0}, as_bytes("tracked.key")));
        stage.ask(2, objects::type_of(objects::Request::track), record(objects::TrackRequest{confdb::kRoot, 1, 0}));
        stage.ask(2, objects::type_of(objects::Request::create), record(confdb::kRoot, as_bytes("made")));
        set(stage, "own.key", confdb::Value::text(first ? "written" : "again"));
        set(stage, "uidgid.uid.7", confdb::Value::u8(1));
        stage.ask(3, Cfg::track_start);
        stage.ask(3, Cfg::reload);
        vote(stage, 2);
        stage.ask(4, Cfg::try_shutdown, record(0U));
    };
    const worker::Settings settings = settings_with(fuzz::base_configuration());
    const auto make = [&](worker::Host& host) { return std::make_unique<confdb::Engine>(settings, host); };
    expect_that_damage_is_harmless({make, script}, {"tracked.key", "made", "written", "voted=1", "4321"});
}

TEST(Snapshots, TheirShapesReachTheInnermostTypes) {
    const std::string shapes = shapes_of_workers();
    for (const char* field : {"waiting_sync: list of", "assembly: maybe", "votes: set of", "by_quorate: u32", "level: f64"})
        EXPECT_TRUE(shapes.contains(field)) << field << " in " << shapes;
}

}  // namespace
}  // namespace motet::test
