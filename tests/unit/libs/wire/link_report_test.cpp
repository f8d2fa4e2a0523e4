// Reports about links at the end of a heartbeat.
#include "libs/wire/link_report.h"

#include <gtest/gtest.h>

#include <numeric>

#include "libs/wire/heartbeat.h"

namespace motet::wire {
namespace {

Heartbeat probe() {
    Heartbeat beat;
    beat.header.nodeid = 1;
    beat.header.target = 2;
    beat.session = beat.probe.session = 7;
    beat.probe.number = 1;
    return beat;
}

Bytes frame_with(const LinkReport& report) {
    Heartbeat beat = probe();
    beat.links = {.by_totem = false, .closed = true, .part = 5, .has_stamp = 6, .reports = {report}};
    Bytes frame;
    encode_heartbeat(beat, frame);
    return frame;
}

LinkReport report_of(std::vector<NodeId> good) {
    return {.node = 9,
            .stamp = 3,
            .age_ms = 40,
            .content = {.votes = 2,
                        .quorate = true,
                        .was_cut_off = true,
                        .needed = {4, 1},
                        .tie_ring = 12,
                        .good = std::move(good),
                        .poor = {5}}};
}

TEST(LinkReport, ArrivesAsItWasSent) {
    const LinkReport sent = report_of({1, 2, 3, 7, UINT32_MAX - 1, UINT32_MAX});
    const auto beat = decode_heartbeat(frame_with(sent));
    ASSERT_TRUE(beat);
    EXPECT_FALSE(beat->witness);
    const LinkReports links = beat->links.value_or(LinkReports{});
    ASSERT_EQ(links.reports.size(), 1U);
    EXPECT_EQ(std::tuple(links.by_totem, links.closed, links.part, links.has_stamp), std::tuple(false, true, 5U, 6U));
    EXPECT_EQ(std::tuple(links.reports[0].node, links.reports[0].stamp, links.reports[0].age_ms), std::tuple(9U, 3U, 40U));
    EXPECT_EQ(links.reports[0].content, sent.content);
}

TEST(LinkReport, LinksThatAreDownTakeRoomOnlyThenAndAreBounded) {
    const auto frame = [](std::size_t down) {
        Heartbeat beat = probe();
        beat.links = {.reports = {}, .misses_witness = true, .down = std::vector(down, LinkReports::Down{7, 1})};
        Bytes bytes;
        encode_heartbeat(beat, bytes);
        return bytes;
    };
    const auto beat = decode_heartbeat(frame(LinkReports::kDownMax));
    ASSERT_TRUE(beat);
    const LinkReports links = beat->links.value_or(LinkReports{});
    ASSERT_EQ(links.down.size(), LinkReports::kDownMax);
    EXPECT_EQ(std::tuple(links.misses_witness, links.down[0].node, links.down[0].link), std::tuple(true, 7U, 1));
    EXPECT_EQ(frame(1).size() - frame(0).size(), 6U);
    EXPECT_FALSE(decode_heartbeat(frame(LinkReports::kDownMax + 1)));
}

TEST(LinkReport, OfALargeClusterIsAsShortAsOfASmallOne) {
    std::vector<NodeId> all(kNodesMax);
    std::ranges::iota(all, 10);
    EXPECT_EQ(frame_with(report_of(all)).size(), frame_with(report_of({1})).size());
    EXPECT_EQ(frame_with(report_of({1, 3, 7})).size() - frame_with(report_of({})).size(),
              encoded_size(report_of({1, 3, 7})) - encoded_size(report_of({})));
    all.push_back(all.back() + 1);
    EXPECT_FALSE(decode_heartbeat(frame_with(report_of(all))));
}

TEST(LinkReport, IsRefusedIfItsNodesAreOutOfOrderOrItIsCutShort) {
    for (const std::vector<NodeId>& nodes : {std::vector<NodeId>{0}, {3, 1}, {2, 2}})
        EXPECT_FALSE(decode_heartbeat(frame_with(report_of(nodes))));
    const Bytes frame = frame_with(report_of({1, 2, 4}));
    for (std::size_t cut = 1; cut <= encoded_size(report_of({1, 2, 4})); ++cut)
        EXPECT_FALSE(decode_heartbeat(ByteView(frame).first(frame.size() - cut))) << cut;
}

TEST(LinkReport, IsMissingFromAHeartbeatThatHasNone) {
    Bytes frame;
    encode_heartbeat(probe(), frame);
    const auto beat = decode_heartbeat(frame);
    ASSERT_TRUE(beat);
    EXPECT_FALSE(beat->links);
}

}  // namespace
}  // namespace motet::wire
