// A service with two requests that no engine should have: one ends the process, one never comes back. The third counts, exactly once
// each; its state outlives the process. The fourth sets many deadlines, and answers how often it was told a time before one.
// The fifth gives each client a long message in parts.
#include <motet/service/service.h>

#include <cstdlib>
#include <cstring>
#include <map>

using namespace motet::service;

namespace {

enum Request : std::uint16_t { kCount = 1, kAbort = 2, kLoop = 3, kTick = 4, kShout = 5 };

class Fragile final : public Engine {
public:
    explicit Fragile(Host& host) : host_(host) {}
    void on_sync(Ring, std::span<const Node>, std::span<const Node>) override {}
    void on_sync_message(Node, View) override {}
    void on_ring() override {}
    void on_message(Node, View) override {}
    void on_connect(Connection connection, std::int32_t, std::uint32_t, std::uint32_t) override { counts_[connection] = 0; }
    void on_disconnect(Connection connection) override { counts_.erase(connection); }
    void on_request(Connection connection, std::uint16_t type, std::uint64_t request, View) override {
        if (type == kAbort) std::abort();
        if (type == kLoop)
            for (volatile unsigned spin = 0;;) spin = spin + 1;
        if (type == kTick) return void(ticks_ = {.connection = connection, .request = request, .left = 1'000'000});
        if (type == kShout) return shout();
        const std::uint64_t count = ++counts_[connection];
        std::uint8_t bytes[sizeof count];
        std::memcpy(bytes, &count, sizeof count);
        host_.reply(connection, request, bytes);
        host_.event(connection, kCount, bytes);
    }
    std::int64_t deadline() const override { return ticks_.left != 0 ? ticks_.due : INT64_MAX; }
    void on_time(std::int64_t now) override {
        if (ticks_.left == 0) return;
        if (now < ticks_.due) ++ticks_.early;
        ticks_.due = now + 1;
        if (--ticks_.left == 0) host_.reply(ticks_.connection, ticks_.request, {reinterpret_cast<const std::uint8_t*>(&ticks_.early), sizeof ticks_.early});
    }
    bool save(std::vector<std::uint8_t>& out) const override {
        for (const auto& [connection, count] : counts_) {
            const std::uint64_t both[] = {connection, count};
            const auto* at = reinterpret_cast<const std::uint8_t*>(both);
            out.insert(out.end(), at, at + sizeof both);
        }
        return true;
    }
    bool restore(View state) override {
        for (; state.size() >= 2 * sizeof(std::uint64_t); state = state.subspan(2 * sizeof(std::uint64_t))) {
            std::uint64_t both[2];
            std::memcpy(both, state.data(), sizeof both);
            counts_[both[0]] = both[1];
        }
        return state.empty();
    }

private:
    void shout() {
        for (const auto& [connection, count] : counts_)
            for (std::uint8_t part = 0; part < 16; ++part) host_.event(connection, kShout, std::vector(kEventMax, part));
    }

    Host& host_;
    std::map<Connection, std::uint64_t> counts_;
    struct {
        Connection connection = 0;
        std::uint64_t request = 0, left = 0, early = 0;
        std::int64_t due = 0;
    } ticks_;
};

}  // namespace

int main(int argc, char** argv) {
    return run(argc, argv, {.name = "fragile", .make = [](const Settings&, Host& host) -> std::unique_ptr<Engine> { return std::make_unique<Fragile>(host); }});
}
