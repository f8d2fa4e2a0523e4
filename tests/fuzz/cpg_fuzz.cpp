// The cpg service: clients, other nodes and ring changes in any order. See engine_rig.h.
#include "libs/wire/cpg.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/cpg/engine.h"

namespace {

using namespace motet;
using namespace motet::fuzz;
namespace client = wire::cpg_client;
using client::Request;

client::Name client_name(Draw& draw) {
    client::Name name;
    const std::uint32_t which = draw.below(8);
    name.length = which < 6 ? 1 : which == 6 ? static_cast<std::uint32_t>(draw.number()) : client::kNameMax;
    name.value[0] = static_cast<char>('a' + which % 3);
    return name;
}
wire::cpg::GroupName group(Draw& draw) {
    return wire::cpg::GroupName(std::string(1, static_cast<char>('a' + draw.below(3))));
}

Bytes payload_of(Draw& draw, std::uint32_t& length) {
    const ByteView text = draw.bytes(16);
    Bytes out(text.begin(), text.end());
    if (draw.one_in(16)) out.resize(client::kAtomicMax + draw.below(3) - 1, 0x55);
    length = draw.one_in(16) ? static_cast<std::uint32_t>(draw.number()) : static_cast<std::uint32_t>(out.size());
    return out;
}

void request(Rig& rig) {
    Draw& draw = rig.draw;
    const ConnId conn = rig.any_client();
    const std::uint16_t type = draw.one_in(16) ? draw.u16() : static_cast<std::uint16_t>(1 + draw.below(13));
    const std::uint32_t pid = draw.below(4);
    std::uint32_t length = 0;
    Bytes payload;
    switch (static_cast<Request>(type)) {
        case Request::model: payload = record(client::ModelRequest{pid, draw.below(3), draw.below(2), 0}); break;
        case Request::join: payload = record(client::JoinRequest{pid, client_name(draw)}); break;
        case Request::leave: payload = record(client::LeaveRequest{pid, client_name(draw)}); break;
        case Request::multicast:
        case Request::multicast_sync: {
            const Bytes text = payload_of(draw, length);
            payload = record(client::MulticastRequest{draw.below(5), length}, text);
            break;
        }
        case Request::multicast_part: {
            const Bytes text = payload_of(draw, length);
            payload = record(
                client::PartRequest{draw.below(5), static_cast<std::uint32_t>(draw.number()), length, draw.below(5)}, text);
            break;
        }
        case Request::membership: payload = record(client::NameRequest{client_name(draw)}); break;
        case Request::iteration_start: {
            const std::uint32_t kind = draw.below(5);
            payload = record(client::IterationRequest{kind, kind == 2 ? 1u : 0u, client_name(draw)});
            break;
        }
        case Request::iteration_next:
        case Request::iteration_end: payload = record(std::uint64_t{draw.below(8)}); break;
        default: break;
    }
    rig.request(conn, type, draw.damaged(std::move(payload)));
}

void peer(Rig& rig) {
    Draw& draw = rig.draw;
    Bytes out;
    const std::uint32_t pid = draw.below(4);
    const ByteView text = draw.bytes(16);
    switch (draw.below(8)) {
        case 0:
        case 1: wire::cpg::encode_procjoin({group(draw), pid, 1}, out); break;
        case 2: wire::cpg::encode_procleave({group(draw), pid, draw.below(6)}, out); break;
        case 3: {
            std::vector<wire::cpg::JoinlistEntry> list;
            for (std::uint32_t i = draw.below(5); i > 0; --i) list.push_back({draw.below(4), group(draw)});
            wire::cpg::encode_joinlist(list, out);
            break;
        }
        case 4:
            out.resize(wire::cpg::kMcastSize);
            wire::cpg::write_mcast({group(draw), pid, {}, text}, std::span<std::uint8_t, wire::cpg::kMcastSize>(out));
            out.insert(out.end(), text.begin(), text.end());
            break;
        case 5:
        case 6:
            out.resize(wire::cpg::kPartialMcastSize);
            wire::cpg::write_partial_mcast(
                {group(draw), static_cast<std::uint32_t>(draw.number()), pid, draw.below(5), {}, text},
                std::span<std::uint8_t, wire::cpg::kPartialMcastSize>(out));
            out.insert(out.end(), text.begin(), text.end());
            break;
        default: wire::cpg::encode_downlist({}, out);
    }
    const NodeId from = 2 + draw.below(3);
    rig.message(from, draw.damaged(std::move(out)), draw.one_in(32));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    Rig rig([](worker::Host& host) { return std::make_unique<cpg::CpgEngine>(kSelf, host, [] { return Instant{}; }); },
            {static_cast<std::uint32_t>(wire::Service::cpg)}, draw);
    rig.form_ring();
    while (draw.more()) {
        const std::uint8_t choice = draw.u8() % 32;
        if (rig.common(choice)) continue;
        if (choice < 20)
            request(rig);
        else
            peer(rig);
    }
    rig.take_over();
    rig.look();
    return 0;
}
