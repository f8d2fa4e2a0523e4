// The engines of the example service through partitions and merges. The example's main() calls the run() of this file.
#include <gtest/gtest.h>
#include <motet/service/service.h>

#include <cstring>

namespace motet::service {
namespace {

using Message = std::vector<std::uint8_t>;
const Program* example = nullptr;

struct Replica : Host {
    void multicast(View message) override { sent.emplace_back(message.begin(), message.end()); }
    void sync_multicast(View message) override { multicast(message); }
    void reply(Connection /*connection*/, std::uint64_t /*request*/, View reply) override {
        std::memcpy(&answer, reply.data(), sizeof answer);
    }
    void event(Connection /*connection*/, std::uint16_t /*type*/, View /*event*/) override {}
    void close(Connection /*connection*/) override {}
    void log(Level /*level*/, std::string_view /*line*/) override {}

    std::unique_ptr<Engine> engine;
    std::vector<Message> sent;
    std::int64_t answer = 0;
};

class Counters : public testing::Test {
protected:
    Counters() {
        for (const Node node : {1U, 2U, 3U}) start(node);
        ring({1, 2, 3});
        add({1, 2, 3}, 5);
    }
    void start(Node node, const std::map<std::string, std::string>& own = {}) {
        replicas_[node].engine = example->make({.self = node, .id = 41, .life = 1, .own = own}, replicas_[node]);
    }
    void ring(const std::vector<Node>& members) {
        number_ += 4;
        for (const Node node : members) replicas_[node].engine->on_sync({members.front(), number_}, members, {});
        for (const Node from : members) {
            for (const Message& message : replicas_[from].sent)
                for (const Node node : members) replicas_[node].engine->on_sync_message(from, message);
            replicas_[from].sent.clear();
        }
        for (const Node node : members) replicas_[node].engine->on_ring();
    }
    // Adds 1 to the counter "a", so many times.
    void add(const std::vector<Node>& members, int times) {
        const std::int64_t one = 1;
        Message message(sizeof one + 1, 'a');
        std::memcpy(message.data(), &one, sizeof one);
        for (int i = 0; i < times; ++i)
            for (const Node node : members) replicas_[node].engine->on_message(members.front(), message);
    }
    void expect_after_merge(std::int64_t value) {
        ring({1, 2, 3});
        for (auto& [node, replica] : replicas_) {
            replica.engine->on_request(1, 2, 1, Message{'a'});
            EXPECT_EQ(replica.answer, value) << node;
        }
    }

private:
    std::map<Node, Replica> replicas_;
    std::uint64_t number_ = 0;
};

TEST_F(Counters, ABusyMinorityLosesToTheMajority) {
    ring({2, 3});
    ring({1});
    add({2, 3}, 2);
    add({1}, 100);
    expect_after_merge(7);
}

TEST_F(Counters, TheLatestMajorityWins) {
    ring({1, 2});
    add({1, 2}, 1);
    ring({2, 3});
    ring({1});
    add({2, 3}, 1);
    add({1}, 100);
    expect_after_merge(7);
}

TEST_F(Counters, ANodeThatStartsAloneIsNoMajority) {
    ring({2, 3});
    start(1);
    ring({1});
    add({1}, 100);
    expect_after_merge(5);
}

TEST_F(Counters, WithTheNumberOfNodesEvenAnEmptyMajorityWins) {
    ring({1});
    for (const Node node : {2U, 3U}) start(node, {{"x-nodes", "3"}});
    ring({2, 3});
    add({2, 3}, 2);
    add({1}, 100);
    expect_after_merge(2);
}

}  // namespace

int run(int argc, char** argv, const Program& program) {
    example = &program;
    testing::InitGoogleTest(&argc, argv);
    return RUN_ALL_TESTS();
}

}  // namespace motet::service
