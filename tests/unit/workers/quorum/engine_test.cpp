// The engine between frame and core: what the supervisor says has its effect once, also where a successor hears it again.
#include "workers/quorum/engine.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "libs/wire/votequorum.h"

namespace motet::quorum::test {
namespace {

namespace vq = wire::votequorum;

struct Ring final : worker::Host {
    void submit(worker::ConnId, std::span<const ByteView> pieces, Guarantee, bool, bool) override {
        const auto change = vq::decode_reconfigure(pieces[0], false);
        if (change) said.push_back(std::to_string(change->parameter) + " " + std::to_string(change->value));
    }
    void submit_sync(std::uint64_t, std::span<const ByteView>) override {}
    void sync_done(std::uint32_t, std::uint64_t) override {}
    void reply(worker::ConnId, std::uint64_t, std::span<const ByteView>) override {}
    void event(worker::ConnId, std::uint16_t, std::span<const ByteView>) override {}
    void operate(std::uint32_t, std::uint64_t, std::string_view) override {}
    void close(worker::ConnId, worker::Close) override {}
    void tell(const control::Header&, ByteView) override {}
    std::vector<std::string> said;  // changes: parameter and value
};

config::Snapshot nodes(unsigned count) {
    config::Snapshot c;
    c.set("quorum.provider", "corosync_votequorum");
    c.set("quorum.wait_for_all", "1");
    for (unsigned i = 0; i < count; ++i) {
        const std::string node = "nodelist.node." + std::to_string(i) + ".";
        c.set(node + "nodeid", std::to_string(i + 1));
        c.set(node + "ring0_addr", "127.0.0." + std::to_string(i + 1));
    }
    return c;
}

// An engine with the inputs that its successor hears again.
class Worker {
public:
    explicit Worker(const config::Snapshot& config) {
        settings_.self = 1;
        settings_.services = service_set(kQuorumService) | service_set(kVotequorumService);
        settings_.config = config;
        engine_ = std::make_unique<QuorumEngine>(settings_, *host_);
        look();
        EXPECT_TRUE(engine_->snapshot(state_));
    }
    void told(control::Type type, const Bytes& body = {}) {
        hear([type, body](QuorumEngine& engine) {
            control::Message message;
            message.header.type = static_cast<std::uint32_t>(type);
            message.body = body;
            engine.on_told(message);
        });
        look();
    }
    // What the successor says beyond what its predecessor had said.
    std::vector<std::string> die(const config::Snapshot& config) {
        const std::vector<std::string> before = host_->said;
        settings_.config = config;
        host_ = std::make_unique<Ring>();
        engine_ = std::make_unique<QuorumEngine>(settings_, *host_);
        EXPECT_TRUE(engine_->restore(state_));
        for (const auto& input : journal_) input(*engine_);
        EXPECT_EQ(host_->said, before) << "the same inputs have the same effects";
        host_->said.clear();
        look();
        return host_->said;
    }
    const std::vector<std::string>& said() const { return host_->said; }

private:
    void hear(std::function<void(QuorumEngine&)> input) {
        input(*engine_);
        journal_.push_back(std::move(input));
    }
    void look() {
        while (engine_->outside_due() <= Instant{1}) {
            const Bytes news = engine_->look_outside(Instant{1});
            if (news.empty()) return;
            hear([news](QuorumEngine& engine) { engine.on_outside(news); });
        }
    }

    worker::Settings settings_;
    std::unique_ptr<Ring> host_ = std::make_unique<Ring>();
    std::unique_ptr<QuorumEngine> engine_;
    Bytes state_;
    std::vector<std::function<void(QuorumEngine&)>> journal_;
};

TEST(QuorumEngine, AnEndOfTheWaitForAllIsToldToTheRingOnce) {
    Worker worker(nodes(3));
    worker.told(control::Type::cancel_wait_for_all);
    EXPECT_EQ(worker.said(), (std::vector<std::string>{"3 0"}));
    EXPECT_TRUE(worker.die(nodes(3)).empty()) << "nobody has asked for it again";
}

TEST(QuorumEngine, AReloadIsHeardOnceAndOneThatWasMissedIsMadeUpFor) {
    Worker worker(nodes(3));
    worker.told(control::Type::config, nodes(4).encode());
    EXPECT_EQ(worker.said(), (std::vector<std::string>{"65 0", "1 4"}));
    EXPECT_TRUE(worker.die(nodes(4)).empty());

    Worker late(nodes(3));
    EXPECT_EQ(late.die(nodes(4)), (std::vector<std::string>{"65 0", "1 4"}));
}

}  // namespace
}  // namespace motet::quorum::test
