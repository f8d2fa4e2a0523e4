// quorum and votequorum: clients (a device among them), votes of other nodes, ring changes, time, new configurations. See
// engine_rig.h.
#include <sys/mman.h>
#include <unistd.h>

#include "libs/config/changes.h"
#include "libs/wire/votequorum.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/quorum/engine.h"

namespace {

using namespace motet;
using namespace motet::fuzz;
namespace client = wire::quorum_client;
namespace vq = wire::votequorum;
using client::Request;

client::DeviceName device(Draw& draw) {
    client::DeviceName name;
    name.text[0] = static_cast<char>('x' + draw.below(2));
    if (draw.one_in(16)) std::fill(std::begin(name.text), std::end(name.text), 'y');
    return name;
}

void request(Rig& rig) {
    Draw& draw = rig.draw;
    const ConnId conn = rig.any_client();
    const std::uint16_t type = draw.one_in(16) ? draw.u16() : static_cast<std::uint16_t>(1 + draw.below(17));
    const auto number = [&] { return static_cast<std::uint32_t>(draw.number()); };
    Bytes payload;
    switch (static_cast<Request>(type)) {
        case Request::open:
            payload = record(client::OpenRequest{static_cast<client::Interface>(1 + draw.below(2)), draw.below(3)});
            break;
        case Request::track_start: payload = record(client::TrackRequest{draw.u8(), draw.below(8), 0}); break;
        case Request::set_extra_info: payload = Bytes(draw.below(client::kExtraInfoMax + 2), 'x'); break;
        case Request::get_extra_info:
        case Request::info: payload = record(draw.below(6)); break;
        case Request::set_expected: payload = record(number()); break;
        case Request::set_votes: payload = record(std::array<std::uint32_t, 2>{draw.below(6), number()}); break;
        case Request::device_register:
        case Request::device_unregister: payload = record(device(draw)); break;
        case Request::device_rename: payload = record(device(draw)) + record(device(draw)); break;
        case Request::device_poll:
            payload = record(client::PollRequest{rig.ring().seq, rig.ring().rep, draw.below(2), device(draw)});
            break;
        case Request::device_master_wins: payload = record(client::MasterWinsRequest{device(draw), draw.below(2)}); break;
        default: break;
    }
    rig.request(conn, type, draw.damaged(std::move(payload)));
}

void peer(Rig& rig) {
    Draw& draw = rig.draw;
    const NodeId from = 2 + draw.below(3);
    const auto number = [&] { return static_cast<std::uint32_t>(draw.number()); };
    Bytes out;
    const std::string a(1, static_cast<char>('x' + draw.below(2))), b(1, static_cast<char>('x' + draw.below(2)));
    switch (draw.below(8)) {
        case 0:
        case 1:
        case 2: vq::encode_nodeinfo({from, number(), number(), draw.u16()}, out); break;
        case 3: vq::encode_nodeinfo({0, number(), 0, 0}, out); break;
        case 4:
        case 5: vq::encode_reconfigure({draw.below(5), number(), static_cast<std::uint8_t>(draw.below(5))}, out); break;
        case 6: vq::encode_qdevice_reg({draw.below(3), a}, out); break;
        default: vq::encode_qdevice_reconfigure({a, b}, out);
    }
    rig.message(from, draw.damaged(std::move(out)), draw.one_in(32));
}

config::Snapshot configuration(Draw& draw) {
    config::Snapshot out = base_configuration();
    const std::uint16_t flags = draw.u16();
    const char* const kKeys[] = {"quorum.two_node",         "quorum.wait_for_all",    "quorum.last_man_standing",
                                 "quorum.auto_tie_breaker", "quorum.allow_downscale", "quorum.expected_votes_tracking"};
    for (std::size_t i = 0; i < std::size(kKeys); ++i)
        if ((flags >> i & 1) != 0) out.set(kKeys[i], "1");
    if ((flags & 64) != 0)
        out.set("quorum.device.model", "net"), out.set("quorum.device.votes", std::to_string(draw.below(5)));
    if ((flags & 128) != 0) out.set("quorum.auto_tie_breaker_node", draw.below(2) == 0 ? "highest" : "2 1");
    if ((flags & 0x700) == 0x700) out.set("quorum.provider", draw.below(2) == 0 ? "majority" : "all");
    if ((flags & 0x3800) == 0x3800)
        out.set("quorum.expected_votes", std::to_string(static_cast<std::uint32_t>(draw.number())));
    return out;
}

int file_of(const Bytes& bytes) {
    const int fd = memfd_create("configuration", 0);
    MOTET_ASSERT(write(fd, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
    return fd;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    worker::Settings settings{
        .self = kSelf, .incarnation = 1, .services = service_set(3) | service_set(5), .config = configuration(draw)};
    Rig rig([&](worker::Host& host) { return std::make_unique<quorum::QuorumEngine>(settings, host); }, {3, 5}, draw);
    rig.form_ring();
    while (draw.more()) {
        const std::uint8_t choice = draw.u8() % 32;
        if (rig.common(choice)) continue;
        if (choice == 9) {
            constexpr control::Type kTypes[] = {control::Type::config, control::Type::expected_votes,
                                                control::Type::cancel_wait_for_all};
            control::Message message;
            message.header.type = static_cast<std::uint32_t>(kTypes[draw.below(3)]);
            if (message.type() == control::Type::config) {
                // As a reload would have it: keys that wait for a restart keep their values, for successors too.
                config::Merged merged = config::merge(settings.config, configuration(draw));
                if (std::any_of(merged.findings.begin(), merged.findings.end(),
                                [](const config::Finding& f) { return !f.warning; }))
                    continue;
                settings.config = std::move(merged.snapshot);
                message.fds.push_back(file_of(settings.config.encode()));
            }
            if (message.type() == control::Type::expected_votes)
                message.header.words[0] = static_cast<std::uint32_t>(draw.number());
            rig.told(message);
            for (const int fd : message.fds) close(fd);
        } else if (choice == 10) {
            rig.tell([](worker::Engine& e, Ear&) { e.on_stopping(); });
        } else if (choice == 31) {
            wire::LeaseTable table{1 + draw.below(4U), draw.one_in(8), {}};
            for (NodeId node = 1; node <= 4; ++node)
                if (!draw.one_in(4)) table.entries.push_back({node, Instant{} + seconds(draw.u8())});
            rig.tell([&](worker::Engine& e, Ear&) { e.on_leases(table); });
        } else if (choice < 21) {
            request(rig);
        } else {
            peer(rig);
        }
    }
    rig.take_over();
    rig.look();
    return 0;
}
