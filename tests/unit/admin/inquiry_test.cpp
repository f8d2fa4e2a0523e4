// An asker and its tellers on a network that loses, repeats and reorders.
#include "admin/inquiry.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace motet::admin::inquiry {
namespace {

class Inquiry : public testing::Test {
protected:
    void add(NodeId node, std::size_t lines) {
        for (std::size_t line = 0; line < lines; ++line)
            texts_[node] += "line " + std::to_string(line) + " of node " + std::to_string(node) + "\n";
        tellers_.emplace(node, [this, node] { return texts_[node]; });
        nodes_.push_back(node);
    }

    // Each step takes 100 microseconds.
    Asker::Texts round(const std::function<void()>& meanwhile = [] {}) {
        asker_.begin(nodes_, now_);
        std::vector<std::pair<NodeId, Bytes>> under_way;
        for (const Instant end = now_ + seconds(10); now_ < end; now_ = now_ + microseconds(100)) {
            const bool due = asker_.deadline() <= now_ || !under_way.empty();
            std::ranges::shuffle(under_way, chance_);
            for (const auto& [node, bytes] : std::exchange(under_way, {})) {
                const std::optional<Message> message = decode(bytes);
                if (!message) return ADD_FAILURE(), Asker::Texts();
                if (const auto* const part = std::get_if<Part>(&*message)) asker_.on_part(node, *part);
                if (const auto* const ask = std::get_if<Ask>(&*message); ask != nullptr && tellers_.contains(node))
                    for (const Part& part : tellers_.at(node).on_ask(*ask, now_)) send(under_way, node, part);
            }
            if (due)
                for (const auto& [node, ask] : asker_.on_time(now_)) send(under_way, node, ask);
            most_under_way_ = std::max(most_under_way_, under_way.size());
            if (std::optional<Asker::Texts> texts = asker_.take_texts()) return *texts;
            meanwhile();
        }
        return ADD_FAILURE() << "the round has not ended", Asker::Texts();
    }
    void send(std::vector<std::pair<NodeId, Bytes>>& to, NodeId node, const Message& message) {
        ++sent_;
        if (chance_() % 100 >= lost_percent_) to.emplace_back(node, encode(message));
        if (chance_() % 100 < lost_percent_) to.emplace_back(node, encode(message));
    }

    Asker asker_{Subject::events, 7};
    std::map<NodeId, std::string> texts_;
    std::map<NodeId, Teller> tellers_;
    std::vector<NodeId> nodes_;
    unsigned seed_ = 1;
    std::mt19937 chance_{seed_};
    unsigned lost_percent_ = 0;
    std::size_t most_under_way_ = 0, sent_ = 0;
    Instant now_ = Instant{} + seconds(100);
};

TEST_F(Inquiry, TextsOfEverySizeComeWholeAndLittleIsEverUnderWay) {
    for (NodeId node = 1; node <= 31; ++node) add(node, std::size_t{node - 1} * (node - 1) * 5);
    for (NodeId node = 32; node <= 35; ++node) add(node, 0), texts_[node].assign(kPartBytes * 2 * (node - 31), 'x');
    const Asker::Texts got = round();
    for (const NodeId node : nodes_) EXPECT_EQ(got.at(node), texts_[node]) << node;
    EXPECT_LE(most_under_way_, Asker::kAtOnceMax * kPartsAsked);
}

TEST_F(Inquiry, WhatIsLostIsAskedForAgain) {
    lost_percent_ = 10;
    for (NodeId node = 1; node <= 4; ++node) add(node, 2000);
    const Asker::Texts got = round();
    for (const NodeId node : nodes_) EXPECT_EQ(got.at(node), texts_[node]) << node;
}

TEST_F(Inquiry, SilentNodesKeepNoOtherFromAnswering) {
    for (NodeId node = 1; node <= 9; ++node) add(node, 100);
    for (NodeId node = 1; node <= 6; ++node) tellers_.erase(node);
    const Asker::Texts got = round();
    for (const NodeId node : nodes_) EXPECT_EQ(got.at(node).has_value(), node > 6) << node;
}

TEST_F(Inquiry, ATextThatChangesHalfWayIsNotMixedWithTheOldOne) {
    add(1, 100'000);
    const Instant change = now_ + milliseconds(300);
    const Asker::Texts got = round([&] {
        if (now_ != change) return;
        std::ranges::replace(texts_[1], 'l', 'L');
        (void)tellers_.at(1).on_ask({Subject::events, 1, 0, 100}, now_);
    });
    EXPECT_TRUE(got.at(1) == texts_[1]);
}

TEST_F(Inquiry, OfManyLongTextsTheBeginningsCome) {
    for (NodeId node = 1; node <= 32; ++node) add(node, 20'000);
    std::size_t bytes = 0;
    for (const auto& [node, text] : round()) {
        EXPECT_TRUE(text && texts_[node].starts_with(text.value_or(""))) << node;
        bytes += text.value_or("").size();
    }
    EXPECT_EQ(bytes, kRoundBytesMax);
}

TEST_F(Inquiry, WhatHasComeIsKeptWhenTheTimeIsUp) {
    lost_percent_ = 10;
    add(1, 100'000);
    const std::string text = round().at(1).value_or("");
    EXPECT_TRUE(text.size() > 10 * kPartBytes && text.size() < texts_[1].size() && texts_[1].starts_with(text));
}

TEST_F(Inquiry, ALoopOfRoundsAndAFloodOfAsksAreSlowedDown) {
    add(1, 1);
    const Instant began = now_;
    for (int i = 0; i < 11; ++i) round();
    EXPECT_GE(now_ - began, Asker::kBetweenRounds * 10);
    std::size_t parts = 0;
    for (int i = 0; i < 10'000; ++i) parts += tellers_.at(1).on_ask({Subject::events, 1, 0, 100}, now_).size();
    EXPECT_LT(parts, 300U);
}

TEST_F(Inquiry, PartsThatWereNotAskedForChangeNothing) {
    add(1, 10);
    tellers_.clear();
    const std::string full(kPartBytes, 'x');
    const Asker::Texts got = round([&] {
        asker_.on_part(2, {Subject::events, 8, 0, 1, 1, "x"});
        asker_.on_part(1, {Subject::events, 7, 0, 1, 1, "x"});
        asker_.on_part(1, {Subject::events, 8, 0, UINT32_MAX, 1, full});
        asker_.on_part(1, {Subject::events, 8, 0, 2, 1, "too long"});
        asker_.on_part(1, {Subject::events, 8, 1, 2, 1, "x"});
        asker_.on_part(1, {Subject::events, 8, UINT32_MAX - 1023, 2, 1, full});
    });
    EXPECT_EQ(got, (Asker::Texts{{1, std::nullopt}}));
}

}  // namespace
}  // namespace motet::admin::inquiry
