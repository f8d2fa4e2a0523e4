#include "libs/wire/leases.h"

namespace motet::wire {

void encode_lease_table(const LeaseTable& table, Bytes& out) {
    Writer w(out);
    w.u64(table.epoch);
    w.u8(table.ringless ? 1 : 0);
    w.u32(static_cast<std::uint32_t>(table.entries.size()));
    for (const LeaseTable::Entry& entry : table.entries) {
        w.u32(entry.node);
        w.u64(static_cast<std::uint64_t>(entry.until.ns));
    }
}

std::optional<LeaseTable> decode_lease_table(Reader& in) {
    LeaseTable table;
    table.epoch = in.u64();
    table.ringless = in.u8() != 0;
    const std::uint32_t count = in.u32();
    if (count > kNodesMax) return std::nullopt;
    table.entries.resize(count);
    for (LeaseTable::Entry& entry : table.entries) {
        entry.node = in.u32();
        entry.until.ns = static_cast<std::int64_t>(in.u64());
    }
    if (!in.ok()) return std::nullopt;
    return table;
}

}  // namespace motet::wire
