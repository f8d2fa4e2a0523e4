#include "libs/wire/file_rule.h"

#include <functional>

namespace motet::wire {

void write_file_rule(Writer& out, const FileRule& file) {
    const quorum::Rule& rule = file.rule;
    out.u64(file.version);
    for (const std::uint32_t number : {file.holder, rule.device_votes, rule.needed, rule.tie_breaker}) out.u32(number);
    out.u8(rule.last_man_standing ? 1 : 0);
    out.u32(static_cast<std::uint32_t>(rule.nodes.size()));
    for (const quorum::Rule::Node& node : rule.nodes) {
        out.u32(node.id);
        out.u32(node.votes);
    }
}

bool read_file_rule(Reader& in, FileRule& file) {
    quorum::Rule& rule = file.rule;
    file.version = in.u64();
    for (std::uint32_t* number : {&file.holder, &rule.device_votes, &rule.needed, &rule.tie_breaker}) *number = in.u32();
    rule.last_man_standing = in.u8() != 0;
    const std::uint32_t count = in.u32();
    if (count > kNodesMax) return false;
    rule.nodes.resize(count);
    for (quorum::Rule::Node& node : rule.nodes) {
        node.id = in.u32();
        node.votes = in.u32();
    }
    return in.ok() &&
           std::ranges::adjacent_find(rule.nodes, std::greater_equal{}, &quorum::Rule::Node::id) == rule.nodes.end();
}

void write_quorate_ring(Writer& out, const std::optional<QuorateRing>& ring) {
    out.u8(ring ? 1 : 0);
    if (!ring) return;
    out.u32(ring->members);
    write_file_rule(out, ring->file);
}

bool read_quorate_ring(Reader& in, std::optional<QuorateRing>& ring) {
    ring.reset();
    if (in.u8() == 0) return in.ok();
    QuorateRing& read = ring.emplace();
    read.members = in.u32();
    return read_file_rule(in, read.file);
}

}  // namespace motet::wire
