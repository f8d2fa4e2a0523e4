// Types are translated here, and shares are looked up; the rest is the core's.
#include "workers/cpg/engine.h"

namespace motet::cpg {

void CpgEngine::on_init(const feed::Init& init) {
    core_.on_init(init.round, init.ring, init.members, init.continuing, *this);
}

void CpgEngine::on_message(const feed::Message& message) {
    core_.on_message(message.from, message.body, message.foreign_order, *this, message.of_predecessor);
}

void CpgEngine::on_connect(ConnId conn, std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
    core_.on_connect(conn, pid, uid, gid, *this);
}

void CpgEngine::on_request(ConnId conn, std::uint16_t type, std::uint64_t request, ByteView payload) {
    core_.on_request(conn, static_cast<wire::cpg_client::Request>(type), request, payload, *this);
}

// What a request will take is not known yet: there has to be room for the most that it can.
const pools::Pool* CpgEngine::exhausted(const worker::Asker& asker, ConnId conn, std::uint16_t type, ByteView) const {
    if (static_cast<wire::cpg_client::Request>(type) == wire::cpg_client::Request::iteration_start) {
        const pools::Use use = asker.use([this](ConnId one) { return core_.holdings(one).iteration_entries; });
        return pools::kIterationEntries.has_room(use, core_.processes()) ? nullptr : &pools::kIterationEntries;
    }
    const pools::Use use = asker.use([&](ConnId one) { return one != conn && core_.holdings(one).long_message != 0 ? wire::cpg_client::kMessageMax : 0; });
    return pools::kLongMessages.has_room(use, wire::cpg_client::kMessageMax) ? nullptr : &pools::kLongMessages;
}

std::vector<worker::PoolUse> CpgEngine::pools_in_use() const {
    const AllHoldings all = core_.holdings();
    const auto use = [this](const pools::Pool& pool, std::size_t used, std::size_t (*of)(const Holdings&)) {
        return worker::PoolUse{pool.name, used, pool.all, [this, of](ConnId conn) { return of(core_.holdings(conn)); }};
    };
    return {use(pools::kMemberships, all.memberships, [](const Holdings& one) -> std::size_t { return one.group.empty() ? 0 : 1; }),
            use(pools::kLongMessages, all.long_messages, [](const Holdings& one) { return one.long_message; }),
            use(pools::kIterationEntries, all.iteration_entries, [](const Holdings& one) { return one.iteration_entries; })};
}

Status CpgEngine::restore(ByteView state) {
    if (!core_.restore(state)) return error("the groups' snapshot is damaged");
    return Done{};
}

void CpgEngine::submit(ConnId conn, std::span<const ByteView> pieces, Guarantee guarantee, bool unit_first,
                       bool unit_last) {
    host_.submit(conn, pieces, guarantee, unit_first, unit_last);
}

void CpgEngine::event(ConnId conn, wire::cpg_client::Event type, std::span<const ByteView> pieces) {
    host_.event(conn, static_cast<std::uint16_t>(type), pieces);
}

void CpgEngine::close(ConnId conn, Close why) {
    host_.close(conn, why == Close::orderly ? worker::Close::orderly : worker::Close::violation);
}

}  // namespace motet::cpg
