// Applications under supervision: parents, standbys and administrators of several users, in any order. See engine_rig.h.
#include "libs/metrics/value_reader.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/sam/engine.h"

namespace {

using namespace motet;
using namespace motet::fuzz;
namespace client = wire::sam_client;
using client::Request;

client::Change change(Draw& draw) {
    client::Change c;
    c.state = draw.one_in(32) ? draw.u8() : draw.below(4);
    c.cause = draw.one_in(32) ? draw.u8() : draw.below(6);
    c.instance = draw.below(4);
    c.child = 100 + draw.below(4);
    c.restarts = static_cast<std::uint32_t>(draw.number());
    c.exit_status = draw.below(3);
    return c;
}
client::Enrol enrol(Draw& draw) {
    client::Enrol e;
    e.key[0] = draw.below(4);
    const std::string_view name = draw.text(client::kNameSize);
    std::copy(name.begin(), name.end(), e.name);
    e.interval_ms = static_cast<std::uint32_t>(draw.number());
    e.policy = draw.one_in(16) ? draw.u8() : draw.u8() & client::kPolicyMask;
    e.warn_signal = draw.u8();
    e.takeovers = draw.below(3);
    e.budget_used = static_cast<std::uint32_t>(draw.number());
    e.beat_ms = static_cast<std::uint32_t>(draw.number());
    e.data_size = draw.number();
    e.now = change(draw);
    return e;
}

void request(Rig& rig) {
    Draw& draw = rig.draw;
    const ConnId conn = rig.any_client();
    constexpr std::uint16_t kTypes[] = {1, 1, 2, 3, 4, 5, 6, 6, 7, 16, 17, 18, 19, 20, 21, 8};
    const std::uint16_t type = draw.one_in(32) ? draw.u16() : kTypes[draw.below(16)];
    Bytes payload;
    switch (static_cast<Request>(type)) {
        case Request::enrol: payload = record(enrol(draw)); break;
        case Request::attach: payload = record(client::Attach{enrol(draw), draw.u8(), 0}); break;
        case Request::change: payload = record(change(draw)); break;
        case Request::beat: payload = record(client::Beat{draw.number()}); break;
        case Request::data: {
            const ByteView text = draw.bytes(64);
            const auto length =
                draw.one_in(8) ? static_cast<std::uint32_t>(draw.number()) : static_cast<std::uint32_t>(text.size());
            payload =
                record(client::Data{draw.one_in(8) ? draw.number() : length, draw.one_in(16) ? 1u : 0u, length}, text);
            break;
        }
        case Request::failed: payload = record(client::Failed{change(draw), draw.below(2), draw.below(4)}); break;
        case Request::leave: payload = record(client::Leave{change(draw)}); break;
        case Request::list: payload = record(client::ListRequest{draw.number()}); break;
        default:
            payload = record(client::TargetRequest{draw.one_in(2) ? 100 + draw.below(4) : draw.number(),
                                                   draw.one_in(4) ? draw.number() : 0});
            break;
    }
    rig.request(conn, type, draw.damaged(std::move(payload)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    config::Snapshot configuration = base_configuration();
    if (draw.one_in(2)) configuration.set("sam.restarts_max", std::to_string(draw.below(8)));
    if (draw.one_in(2)) configuration.set("sam.restart_burst", std::to_string(1 + draw.below(4)));
    const worker::Settings settings{.self = kSelf, .incarnation = 1, .services = 0, .config = configuration};
    Rig rig([&](worker::Host& host) { return std::make_unique<sam::SamEngine>(settings, host, sam::Files{}); }, {}, draw);
    rig.pass(seconds(1));
    Bytes page(metrics::kValuesArea);
    while (draw.more()) {
        const std::uint8_t choice = draw.u8() % 32;
        if (rig.common(choice)) continue;
        if (choice == 9) {
            metrics::ValueWriter writer(page);
            writer.begin();
            rig.engine().values(writer);
            writer.commit(rig.now.ns);
            MOTET_ASSERT(metrics::read_values(page), "values that nobody can read");
        } else if (choice == 10) {
            // Time as the frame has it: whenever the deadline has passed.
            for (int i = 0; i < 8 && rig.engine().deadline() != kNever; ++i)
                rig.pass(std::max(rig.engine().deadline() - rig.now, Duration{}));
        } else {
            request(rig);
        }
    }
    rig.take_over();
    rig.look();
    return 0;
}
