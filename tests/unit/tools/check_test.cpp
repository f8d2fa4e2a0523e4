// The rows of motetctl cluster check for sites that no test can set up cheaply. cluster_check.py causes the real failures.
#include <gtest/gtest.h>

#include "libs/base/text.h"
#include "tools/motetctl/check/table.h"

namespace motet::check {
namespace {

using Quorum = Row::Quorum;

Site site_of(NodeId nodes, quorum::Arbiter arbiter = quorum::Arbiter::none) {
    Site site;
    for (NodeId id = 1; id <= nodes; ++id) site.members[id] = {"n" + std::to_string(id), 1, Known::yes, true};
    site.arbiter = arbiter;
    site.arbiter_votes = arbiter == quorum::Arbiter::none ? 0 : 1;
    site.threshold = {(nodes + site.arbiter_votes) / 2 + 1};
    site.timeout_ms = 6600;
    site.networks = {0, 1};
    return site;
}

Row row_of(const Site& site, const std::string& name) {
    const std::vector<Row> rows = failures_of(site);
    const auto found = std::ranges::find(rows, name, &Row::name);
    EXPECT_NE(found, rows.end()) << name;
    return found == rows.end() ? Row() : *found;
}

TEST(ClusterCheck, ANodeWithMostVotesCannotBeSpared) {
    Site site = site_of(3);
    site.members[1].votes = 3;
    site.threshold = {3};
    EXPECT_EQ(row_of(site, "n1").quorum, Quorum::lost);
    EXPECT_EQ(row_of(site, "n2").verdict, Verdict::survived);
}

TEST(ClusterCheck, WhatAMemberDoesNotTellIsUnknown) {
    Site site = site_of(4, quorum::Arbiter::witness);
    site.rooms = {{1, 2}, {3, 4}};
    site.members[3] = {"n3", 1, Known::unknown, false};
    EXPECT_EQ(row_of(site, "network 0").verdict, Verdict::survived) << "the other end of each of its links tells";
    EXPECT_EQ(row_of(site, "room n1, n2").quorum, Quorum::unknown);
    site.members[4].tells_links = false;
    EXPECT_EQ(row_of(site, "network 0").verdict, Verdict::unknown);
    site.down = {{3, 4, 1}};
    EXPECT_EQ(row_of(site, "network 0").verdict, Verdict::attention);
}

TEST(ClusterCheck, ADeadLinkAmongTheRestIsNotSurvived) {
    Site site = site_of(4);
    site.down = {{1, 3, 0}};
    EXPECT_EQ(row_of(site, "n2").verdict, Verdict::survived);
    site.down.insert({1, 3, 1});
    EXPECT_EQ(row_of(site, "n2").verdict, Verdict::attention);
    EXPECT_EQ(row_of(site, "n3").verdict, Verdict::survived);
}

TEST(ClusterCheck, ANetworkMayBeTheWayToTheWitness) {
    Site site = site_of(4, quorum::Arbiter::witness);
    site.members.erase(3);
    EXPECT_EQ(row_of(site, "network 0").verdict, Verdict::survived);
    site.members.erase(4);
    EXPECT_EQ(row_of(site, "network 0").verdict, Verdict::unknown);
}

TEST(ClusterCheck, TheWitnessPrefersTheServingHalfAndThenThatOfTheFile) {
    Site site = site_of(4, quorum::Arbiter::witness);
    site.rooms = {{1, 2}, {3, 4}};
    const auto loser = [&] { return row_of(site, "line between rooms").lost; };
    EXPECT_EQ(loser(), (NodeIds{3, 4}));
    site.preferred = 3;
    EXPECT_EQ(loser(), (NodeIds{1, 2}));
    site.serving = {2};
    EXPECT_EQ(loser(), (NodeIds{3, 4}));
    site.members[1].has_arbiter = Known::no;
    EXPECT_EQ(loser(), (NodeIds{1, 2}));
}

TEST(ClusterCheck, NobodyKnowsWhatTheServerOfADeviceChooses) {
    Site site = site_of(4, quorum::Arbiter::device);
    site.rooms = {{1, 2}, {3, 4}};
    EXPECT_EQ(row_of(site, "line between rooms").verdict, Verdict::unknown);
    EXPECT_EQ(row_of(site, "quorum device").verdict, Verdict::survived);
    site.rooms = {{1}, {2, 3, 4}};
    EXPECT_EQ(row_of(site, "line between rooms").lost, NodeIds{1});
}

TEST(ClusterCheck, SbdWithoutADiskResetsTheLastNodeOfAPair) {
    Site site = site_of(2);
    site.threshold = {1};
    EXPECT_EQ(row_of(site, "n1").verdict, Verdict::survived);
    EXPECT_EQ(row_of(site, "line of the pair").quorum, Quorum::both);
    site.resets_last_of_pair = true;
    EXPECT_EQ(row_of(site, "n1").verdict, Verdict::attention);
}

TEST(ClusterCheck, TheOnlyNetworkLeavesTheStatusGood) {
    Site site = site_of(3);
    site.networks = {0};
    const Report report{site, false, {}, failures_of(site)};
    EXPECT_EQ(report.status(), 0);
    EXPECT_EQ(lines_of(report.text()).at(0), "OK: of 4 failures, 3 survived, 1 accepted");
}

TEST(ClusterCheck, APacemakerThatCannotBeAskedMakesNoRowSurvived) {
    const Site site = site_of(3);
    Row row = row_of(site, "n1");
    Pacemaker pacemaker;
    pacemaker.unseen = "it does not run on this node";
    add_services(row, site, pacemaker, Error{pacemaker.unseen});
    EXPECT_EQ(row.verdict, Verdict::unknown);
    EXPECT_FALSE(row.services);
}

TEST(ClusterCheck, ManyServicesAndLongNamesFitTheTerminal) {
    Site site = site_of(16);
    for (auto& [id, member] : site.members) member.name += "-in-the-second-rack.example.org";
    Pacemaker pacemaker;
    change::Managed then;
    for (NodeId i = 0; i < 100; ++i) {
        pacemaker.now.instances["service-" + std::to_string(i)] = {1};
        then.instances["service-" + std::to_string(i)] = {2 + i % 15};
    }
    Report report{site, true, {}, failures_of(site)};
    for (Row& row : report.rows) add_services(row, site, pacemaker, then);
    for (const std::string& line : lines_of(report.text())) EXPECT_LE(line.size(), 80U) << line;
}

}  // namespace
}  // namespace motet::check
