// Lists of nodes travel as runs of successive ids, so that a report of a large cluster is short too.
#include "libs/wire/link_report.h"

#include <algorithm>
#include <ranges>

namespace motet::wire {
namespace {

enum : std::uint8_t { kQuorate = 1, kAllNeedArbiter = 2, kTie = 4, kWasCutOff = 8, kStoodStill = 16 };
enum : std::uint8_t { kByTotem = 1, kClosed = 2, kSuffers = 4, kHoldsCount = 8, kMissesWitness = 16, kDown = 32 };
constexpr std::size_t kFixedBytes = 33, kTieBytes = 8, kRunBytes = 6;

auto runs_of(const std::vector<NodeId>& nodes) {
    return nodes | std::views::chunk_by([](NodeId one, NodeId next) { return next == one + 1; });
}

std::size_t count_runs(const std::vector<NodeId>& nodes) {
    return static_cast<std::size_t>(std::ranges::distance(runs_of(nodes)));
}

void write_runs(Writer& out, const std::vector<NodeId>& nodes) {
    out.u16(static_cast<std::uint16_t>(count_runs(nodes)));
    for (const auto run : runs_of(nodes)) {
        out.u32(run.front());
        out.u16(static_cast<std::uint16_t>(run.size()));
    }
}

Malformed read_runs(Reader& in, std::vector<NodeId>& nodes) {
    for (std::uint16_t runs = in.u16(); runs > 0; --runs) {
        const NodeId first = in.u32();
        const std::uint16_t length = in.u16();
        if (!in.ok()) return Malformed::truncated;
        if (length == 0 || nodes.size() + length > kNodesMax) return Malformed::count;
        if (first <= (nodes.empty() ? 0 : nodes.back()) || first - 1 > UINT32_MAX - length) return Malformed::value;
        for (std::uint16_t i = 0; i < length; ++i) nodes.push_back(first + i);
    }
    return in.ok() ? Malformed::none : Malformed::truncated;
}

void write_report(Writer& out, const LinkReport& report) {
    const LinkReport::Content& content = report.content;
    const bool tie = content.needed.tie_breaker != 0;
    out.u32(report.node);
    out.u64(report.stamp);
    out.u32(report.age_ms);
    out.u8((content.quorate ? kQuorate : 0) | (content.all_need_arbiter ? kAllNeedArbiter : 0) | (tie ? kTie : 0) |
           (content.was_cut_off ? kWasCutOff : 0) | (content.stood_still ? kStoodStill : 0));
    out.u32(content.votes);
    out.u32(content.needed.votes);
    out.u32(content.arbiter_votes);
    if (tie) {
        out.u32(content.needed.tie_breaker);
        out.u32(content.tie_ring);
    }
    write_runs(out, content.good);
    write_runs(out, content.poor);
}

Malformed read_report(Reader& in, LinkReport& report) {
    LinkReport::Content& content = report.content;
    report.node = in.u32();
    report.stamp = in.u64();
    report.age_ms = in.u32();
    const std::uint8_t flags = in.u8();
    content.quorate = (flags & kQuorate) != 0;
    content.was_cut_off = (flags & kWasCutOff) != 0;
    content.stood_still = (flags & kStoodStill) != 0;
    content.all_need_arbiter = (flags & kAllNeedArbiter) != 0;
    content.votes = in.u32();
    content.needed.votes = in.u32();
    content.arbiter_votes = in.u32();
    if ((flags & kTie) != 0) {
        content.needed.tie_breaker = in.u32();
        content.tie_ring = in.u32();
    }
    for (std::vector<NodeId>* const nodes : {&content.good, &content.poor})
        if (const Malformed why = read_runs(in, *nodes); why != Malformed::none) return why;
    return report.node != 0 && report.stamp != 0 ? Malformed::none : Malformed::value;
}

}  // namespace

std::size_t encoded_size(const LinkReport& report) {
    const LinkReport::Content& content = report.content;
    return kFixedBytes + (content.needed.tie_breaker != 0 ? kTieBytes : 0) +
           (count_runs(content.good) + count_runs(content.poor)) * kRunBytes;
}

void write_link_reports(Writer& out, const LinkReports& links) {
    out.u8((links.by_totem ? kByTotem : 0) | (links.closed ? kClosed : 0) | (links.suffers ? kSuffers : 0) |
           (links.holds_count ? kHoldsCount : 0) | (links.misses_witness ? kMissesWitness : 0) |
           (links.down.empty() ? 0 : kDown));
    out.u32(links.part);
    out.u64(links.has_stamp);
    out.u8(static_cast<std::uint8_t>(links.reports.size()));
    for (const LinkReport& report : links.reports) write_report(out, report);
    if (links.down.empty()) return;
    out.u8(static_cast<std::uint8_t>(links.down.size()));
    for (const LinkReports::Down& down : links.down) out.u32(down.node), out.u8(down.link);
}

Malformed read_link_reports(Reader& in, LinkReports& links) {
    const std::uint8_t flags = in.u8();
    links.by_totem = (flags & kByTotem) != 0;
    links.closed = (flags & kClosed) != 0;
    links.suffers = (flags & kSuffers) != 0;
    links.holds_count = (flags & kHoldsCount) != 0;
    links.misses_witness = (flags & kMissesWitness) != 0;
    links.part = in.u32();
    links.has_stamp = in.u64();
    const std::uint8_t count = in.u8();
    if (!in.ok()) return Malformed::truncated;
    if (count > LinkReports::kReportsMax) return Malformed::count;
    links.reports.resize(count);
    for (LinkReport& report : links.reports)
        if (const Malformed why = read_report(in, report); why != Malformed::none) return why;
    const std::uint8_t down = (flags & kDown) != 0 ? in.u8() : 0;
    if (down > LinkReports::kDownMax) return Malformed::count;
    for (std::uint8_t i = 0; i < down; ++i) links.down.push_back({in.u32(), in.u8()});
    return in.ok() ? Malformed::none : Malformed::truncated;
}

}  // namespace motet::wire
