// The voting rule of a file, as one node tells it to another.
#pragma once
#include <cstdint>
#include <optional>

#include "libs/base/bytes.h"
#include "libs/quorum/rule.h"

namespace motet::wire {

struct FileRule {
    std::uint64_t version = 0;  // totem.config_version
    NodeId holder = 0;          // a node that has this file
    quorum::Rule rule;
    friend bool operator==(const FileRule&, const FileRule&) = default;
    MOTET_FIELDS(version, holder, rule)
};

// A quorate ring, as one of its members describes it to a node outside.
struct QuorateRing {
    FileRule file;
    std::uint32_t members = 0;
    MOTET_FIELDS(file, members)

    // Of two rings that are quorate at once, the one that does not yield keeps its quorum. Both may yield.
    bool yields_to(const QuorateRing& other) const {
        return file.version != other.file.version ? file.version < other.file.version : members <= other.members;
    }
};

void write_file_rule(Writer& out, const FileRule& file);
bool read_file_rule(Reader& in, FileRule& file);
void write_quorate_ring(Writer& out, const std::optional<QuorateRing>& ring);
bool read_quorate_ring(Reader& in, std::optional<QuorateRing>& ring);

}  // namespace motet::wire
