// What a worker's successor is given: the frame's state and the service's snapshot, damaged. Whatever is accepted must be
// able to go on: a status, a snapshot of its own, a ring change, time, the end of its clients. First byte: whose (0 to 3
// the services, 4 the frame); the rest is the snapshot. With 128 added the service makes the snapshot, and each three bytes
// of the rest change one of it: where, to what.
#include "libs/base/archive.h"
#include "libs/worker/frame_state.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/confdb/engine.h"
#include "workers/cpg/engine.h"
#include "workers/quorum/engine.h"
#include "workers/sam/engine.h"

namespace {

using namespace motet;
using namespace motet::fuzz;

// Listens to everything and checks nothing: the state may be anybody's.
class Nobody final : public worker::Host {
    void submit(ConnId, std::span<const ByteView>, Guarantee, bool, bool) override {}
    void submit_sync(std::uint64_t, std::span<const ByteView>) override {}
    void sync_done(std::uint32_t, std::uint64_t) override {}
    void reply(ConnId, std::uint64_t, std::span<const ByteView>) override {}
    void event(ConnId, std::uint16_t, std::span<const ByteView>) override {}
    void operate(std::uint32_t, std::uint64_t, std::string_view) override {}
    void close(ConnId, worker::Close) override {}
    void tell(const control::Header&, ByteView) override {}
};

struct Service {
    std::unique_ptr<worker::Engine> engine;
    std::vector<std::uint32_t> ids;
};

Service make(std::uint8_t whose, worker::Host& host) {
    const worker::Settings settings{.self = kSelf, .incarnation = 1, .services = 0, .config = base_configuration()};
    switch (whose) {
        case 0: return {std::make_unique<cpg::CpgEngine>(kSelf, host, [] { return Instant{}; }), {2}};
        case 1: return {std::make_unique<quorum::QuorumEngine>(settings, host), {3, 5}};
        case 2: return {std::make_unique<sam::SamEngine>(settings, host, sam::Files{}), {}};
        default: return {std::make_unique<confdb::Engine>(settings, host), {0, 1}};
    }
}

void form_ring(const Service& service, std::uint64_t round) {
    worker::Engine& engine = *service.engine;
    engine.on_sync_started();
    feed::Init init{.service = 0, .round = round, .ring = {1, 4 * round}, .members = {1, 2}, .continuing = {1}};
    for (const std::uint32_t id : service.ids) init.service = id, engine.on_init(init);
    for (const std::uint32_t id : service.ids) engine.on_process({id, round}), engine.on_activate({id, round});
    engine.on_complete({{1, 4 * round}, true});
}

Bytes snapshot_of(std::uint8_t whose, worker::Host& host) {
    const Service service = make(whose, host);
    form_ring(service, 1);
    for (ConnId conn = 1; conn < 4; ++conn) service.engine->on_connect(conn, 1000 + static_cast<std::int32_t>(conn), 0, 0);
    Bytes state;
    MOTET_ASSERT(service.engine->snapshot(state));
    return state;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 2) return 0;
    const ByteView given(data + 1, size - 1);
    const std::uint8_t whose = data[0] % 128 % 5;
    if (whose == 4) {
        worker::FrameState frame;
        if (load(given, frame)) MOTET_ASSERT(std::ranges::equal(saved(frame), given));
        return 0;
    }
    Nobody host;
    Bytes state(given.begin(), given.end());
    if (data[0] >= 128) {
        state = snapshot_of(whose, host);
        for (Draw draw(given); draw.more();) {
            const std::size_t at = draw.u16() % state.size();
            state[at] = draw.u8();
        }
    }
    const Service service = make(whose, host);
    worker::Engine& engine = *service.engine;
    if (!engine.restore(state)) return 0;
    Bytes again;
    engine.snapshot(again);
    (void)engine.status_json();
    engine.on_time(Instant{std::int64_t{1} << 40});
    form_ring(service, 9);
    for (ConnId conn = 0; conn < 16; ++conn) engine.on_disconnect(conn);
    (void)engine.status_json();
    return 0;
}
