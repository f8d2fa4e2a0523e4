#include "libs/wire/leases.h"

#include "libs/base/archive.h"

namespace motet::wire {

void encode_lease_table(const LeaseTable& table, Bytes& out) { save(table, out); }

std::optional<LeaseTable> decode_lease_table(ByteView bytes) {
    LeaseTable table;
    if (!load(bytes, table)) return std::nullopt;
    return table;
}

}  // namespace motet::wire
