#include "libs/wire/leases.h"

namespace motet::wire {
namespace {

void write_entries(Writer& out, const std::vector<LeaseTable::Entry>& entries) {
    out.u32(static_cast<std::uint32_t>(entries.size()));
    for (const LeaseTable::Entry& entry : entries) {
        out.u32(entry.node);
        out.u64(static_cast<std::uint64_t>(entry.until.ns));
    }
}

bool read_entries(Reader& in, std::vector<LeaseTable::Entry>& entries) {
    const std::uint32_t count = in.u32();
    if (count > kNodesMax) return false;
    entries.resize(count);
    for (LeaseTable::Entry& entry : entries) {
        entry.node = in.u32();
        entry.until.ns = static_cast<std::int64_t>(in.u64());
    }
    return in.ok();
}

}  // namespace

void encode_lease_table(const LeaseTable& table, Bytes& out) {
    Writer w(out);
    w.u64(table.epoch);
    w.u8(table.ringless ? 1 : 0);
    write_entries(w, table.entries);
    write_entries(w, table.pending);
    write_quorate_ring(w, table.outside);
    w.u8(static_cast<std::uint8_t>(table.device));
    w.u32(static_cast<std::uint32_t>(table.bad_links.size()));
    for (const NodeId node : table.bad_links) w.u32(node);
    w.u64(table.disk_doubted_since);
}

std::optional<LeaseTable> decode_lease_table_head(Reader& in) {
    LeaseTable table;
    table.epoch = in.u64();
    table.ringless = in.u8() != 0;
    if (!read_entries(in, table.entries)) return std::nullopt;
    return table;
}

std::optional<LeaseTable> decode_lease_table_without_device(Reader& in) {
    std::optional<LeaseTable> table = decode_lease_table_head(in);
    if (!table || in.remaining() == 0) return table;
    if (!read_entries(in, table->pending) || !read_quorate_ring(in, table->outside)) return std::nullopt;
    return table;
}

std::optional<LeaseTable> decode_lease_table_without_disk(Reader& in) {
    std::optional<LeaseTable> table = decode_lease_table_without_device(in);
    if (!table || in.remaining() == 0) return table;
    table->device = static_cast<LeaseTable::Device>(in.u8());
    const std::uint32_t count = in.u32();
    if (table->device > LeaseTable::Device::withheld || count > kNodesMax) return std::nullopt;
    table->bad_links.resize(count);
    for (NodeId& node : table->bad_links) node = in.u32();
    return in.ok() ? table : std::nullopt;
}

std::optional<LeaseTable> decode_lease_table(Reader& in) {
    std::optional<LeaseTable> table = decode_lease_table_without_disk(in);
    if (!table || in.remaining() == 0) return table;
    table->disk_doubted_since = in.u64();
    return in.ok() ? table : std::nullopt;
}

}  // namespace motet::wire
