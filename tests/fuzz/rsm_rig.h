// What both targets of libmotet-rsm share: an application on the real Store, and values drawn from the input.
#pragma once
#include <deque>
#include <optional>

#include "libs/rsm/store.h"
#include "tests/fuzz/driver.h"

namespace motet::fuzz {

inline constexpr NodeId kReplicas = 3;

// The application's state is the index of its last command.
class Application final : public rsm::Host {
public:
    rsm::Store store;
    std::deque<Bytes> sent;

private:
    void send(Bytes message) override { sent.push_back(std::move(message)); }
    bool quorate() override { return true; }
    void write(const rsm::Promise& promise) override { store.write(promise); }
    void write(rsm::Index index, const rsm::Entry& entry) override { store.write(index, entry); }
    bool sync() override { return store.sync(); }
    bool rewrite(const rsm::Promise& promise, const rsm::Log& log, rsm::Index snapshot) override {
        return store.rewrite(promise, log, snapshot);
    }
    bool save(const rsm::Checkpoint& checkpoint) override {
        return store.save(checkpoint, [this](rsm_out& out) { return out.write(record(last_)); });
    }
    std::uint64_t snapshot_size() const override { return store.snapshot_size(); }
    bool read_snapshot(std::uint64_t offset, Bytes& piece) override { return store.read_snapshot(offset, piece); }
    void drop_snapshot() override { store.drop_snapshot(); }
    bool receive(std::uint64_t offset, ByteView piece) override { return store.receive(offset, piece); }
    std::optional<rsm::Checkpoint> check_received() override { return store.check_received(); }
    bool restore_received() override { return store.keep_received() && restore(); }
    bool restore() override {
        std::array<std::uint8_t, sizeof last_> state{};
        if (!store.state().read(state)) return false;
        last_ = Reader(state).u64();
        return true;
    }
    bool remove_word(const char* file) override { return store.remove_word(file); }
    Bytes apply(rsm::Index index, ByteView) override {
        MOTET_ASSERT(index > last_, "a command is applied twice, or out of order");
        last_ = index;
        return {};
    }
    std::uint32_t checksum() override { return static_cast<std::uint32_t>(last_); }
    Bytes digest() override { return record(last_); }
    void done(std::uint64_t request, rsm::Outcome, ByteView) override {
        MOTET_ASSERT(request == ++answered_, "each request is answered once, in order");
    }
    void tell(const rsm::Status&) override {}

    rsm::Index last_ = 0;
    std::uint64_t answered_ = 0;
};

inline std::vector<NodeId> draw_nodes(Draw& draw) {
    std::vector<NodeId> nodes(1 + draw.below(kReplicas + 1));
    NodeId last = 0;
    for (NodeId& node : nodes) node = last += 1 + draw.below(2);
    return nodes;
}

// The replica on node n has the identity n.
inline rsm::Config draw_config(Draw& draw) {
    rsm::Config config{draw.number(), draw.number(), draw.one_in(8) ? 1U : 0U, draw.one_in(2), {}};
    for (const NodeId node : draw_nodes(draw))
        config.voters.push_back({draw.one_in(8) ? draw.below(kReplicas + 1) : node, draw.one_in(4) ? draw.number() : node});
    return config;
}

inline rsm::Entry draw_entry(Draw& draw) {
    rsm::Entry entry{draw.number(), static_cast<rsm::Kind>(draw.below(5)), draw.number(), draw.number(), {}};
    entry.data = entry.kind == rsm::Kind::config  ? rsm::encoded(draw_config(draw))
                 : entry.kind == rsm::Kind::nodes ? rsm::encoded(draw_nodes(draw))
                                                  : Bytes() + draw.bytes(8);
    return entry;
}

}  // namespace motet::fuzz
