// Node 1 tries links towards nodes 2 and 3, over a network that each test bends.
#include "membership/trial/trial.h"

#include <gtest/gtest.h>

#include <functional>

namespace motet::trial {
namespace {

using config::LinkTable;

constexpr std::array<NodeId, 3> kMembers{1, 2, 3};

// One prefix for each link.
LinkTable table(std::initializer_list<const char*> prefixes) {
    LinkTable out;
    std::size_t link = 0;
    for (const std::string prefix : prefixes) {
        for (const NodeId node : kMembers) out.nodes[node].at(link) = prefix.empty() ? "" : prefix + std::to_string(node);
        out.ports.at(link) = static_cast<std::uint16_t>(5405 + link);
        ++link;
    }
    return out;
}

class LinkTrial : public testing::Test, public Network {
protected:
    std::string verdict(const LinkTable& now, const LinkTable& next, const std::set<NodeId>& unreached = {}) {
        Trial trial(plan_trial(1, now, next, kMembers, unreached), 7, 99, Instant{});
        for (took_ = {}; !trial.verdict() && took_ < seconds(10); took_ = took_ + milliseconds(10)) {
            trial.on_time(Instant{} + took_, *this);
            for (Probe probe : std::exchange(sent_, {})) {
                std::swap(probe.from, probe.to);
                probe.answer = true;
                if (answered_(probe)) trial.on_probe(probe, *this);
            }
        }
        return trial.verdict().value_or("none");
    }

    std::string send(const Route& /*route*/, const Probe& probe) override {
        sent_.push_back(probe);
        return {};
    }
    std::uint32_t datagram_size(const Route& /*route*/) override { return 1472; }
    std::uint64_t ping(const Route& /*route*/) override { return pongs_ += pinged_ ? 1 : 0; }

    std::function<bool(Probe&)> answered_ = [](Probe&) { return true; };
    std::vector<Probe> sent_;
    bool pinged_ = true;
    std::uint64_t pongs_ = 5;
    Duration took_;
};

TEST_F(LinkTrial, ASoundNetworkPassesSoon) {
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.1."})), "");
    EXPECT_LT(took_, milliseconds(500));
}

TEST_F(LinkTrial, ARefusalNamesNodesAddressAndPort) {
    answered_ = [](Probe& probe) { return probe.from == 2; };
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.1."})),
              "node 1 would not reach node 3 on link 0 at 10.0.1.3 port 5405 (no answer; check the cabling, the routes and "
              "the firewalls)");
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.1."}), {3}), "") << "it is not reached now either";
}

TEST_F(LinkTrial, ALinkThatStaysAndIsNotMeasuredHasToPassLargePackets) {
    const LinkTable both = table({"10.0.0.", "10.0.1."});
    LinkTable second = table({"", "10.0.1."});
    second.fixed_packet = 1500;
    EXPECT_EQ(verdict(both, second), "");
    EXPECT_LT(took_, milliseconds(500));
    answered_ = [](Probe& probe) { return probe.size == 0; };
    EXPECT_NE(verdict(both, second).find("small packets pass"), std::string::npos);
    answered_ = [](Probe&) { return false; };
    EXPECT_EQ(verdict(both, second), "") << "only the port of the probes is closed";
    pinged_ = false;
    EXPECT_NE(verdict(both, second).find("that link is down"), std::string::npos);
}

TEST_F(LinkTrial, LargePacketsAndMostOfTheSmallOnesHaveToPass) {
    answered_ = [](Probe& probe) { return probe.size == 0; };
    EXPECT_NE(verdict(table({"10.0.0."}), table({"10.0.1."})).find("those of 1472 bytes do not"), std::string::npos);
    answered_ = [](Probe& probe) { return probe.number % 3 == 0; };
    EXPECT_NE(verdict(table({"10.0.0."}), table({"10.0.1."})).find("most packets get lost"), std::string::npos);
    answered_ = [](Probe& probe) { return probe.number % 3 != 0; };
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.1."})), "");
    answered_ = [](Probe& probe) { return probe.number > 150; };
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.1."})), "") << "the peers have begun later";
}

TEST_F(LinkTrial, ARecordedAnswerDoesNotCount) {
    answered_ = [](Probe& probe) { return ++probe.nonce != 0; };
    EXPECT_NE(verdict(table({"10.0.0."}), table({"10.0.1."})), "");
    answered_ = [](Probe& probe) { return ++probe.trial != 0; };
    EXPECT_NE(verdict(table({"10.0.0."}), table({"10.0.1."})), "");
}

TEST_F(LinkTrial, ALinkThatStaysNeedsAFreshAnswer) {
    answered_ = [](Probe&) { return false; };
    EXPECT_EQ(verdict(table({"10.0.0.", "10.0.1."}), table({"", "10.0.1."})), "");
    EXPECT_EQ(verdict(table({"10.0.0.", "10.0.1."}), table({"10.0.0.", "10.0.2."})), "");
    pinged_ = false;
    EXPECT_NE(
        verdict(table({"10.0.0.", "10.0.1."}), table({"", "10.0.1."})).find("port 5406 (that link is down), nor node 3"),
        std::string::npos);
    EXPECT_EQ(verdict(table({"10.0.0."}), table({"10.0.0.", "10.0.1."})), "") << "an added link takes nothing away";
}

TEST_F(LinkTrial, NoSocketIsOpenedForAnAddressThatAMemberHasNow) {
    LinkTable exchanged = table({"10.0.0."});
    std::swap(exchanged.nodes[2], exchanged.nodes[3]);
    for (const Route& route : plan_trial(1, table({"10.0.0."}), exchanged, kMembers, {}).routes)
        EXPECT_FALSE(route.is_probed());
}

TEST(TrialProbe, IsReadAsWrittenAndOnlyWhole) {
    const Probe probe{.answer = false, .link = 7, .from = 1, .to = 2, .trial = 3, .nonce = 4, .number = 5, .size = 100};
    const auto front = encode(probe);
    Bytes datagram(front.begin(), front.end());
    EXPECT_EQ(as_text(datagram).substr(0, 4), "MTLT");
    for (std::size_t size = 120; size > 0; --size) {
        datagram.resize(size);
        EXPECT_EQ(decode_probe(datagram), size == 100 ? std::optional(probe) : std::nullopt) << size;
    }
}

TEST(LinkTables, AreReadAsWrittenAndTellALoss) {
    const LinkTable two = table({"10.0.0.", "fd00::"});
    const std::string bytes = two.encoded();
    for (std::size_t size = 0; size <= bytes.size(); ++size) {
        Reader in(as_bytes(bytes).first(size));
        EXPECT_EQ(LinkTable::decode(in), size == bytes.size() ? std::optional(two) : std::nullopt) << size;
    }
    LinkTable fewer = two;
    fewer.nodes.erase(3);
    EXPECT_FALSE(two.loses_link_in(fewer));
    EXPECT_FALSE(table({"10.0.0."}).loses_link_in(two));
    EXPECT_FALSE(table({"unresolved"}).loses_link_in(two));
    EXPECT_TRUE(two.loses_link_in(table({"10.0.0."})));
}

}  // namespace
}  // namespace motet::trial
