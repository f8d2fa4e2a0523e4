// The installed libknet is made to write the lines of its log on which decisions rest, so a release that rewords one fails
// here. And it is made to keep its lock, as it does on a machine that is short of processor time.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

extern "C" {
#include <libknet.h>
}

#include <atomic>
#include <chrono>
#include <thread>

#include "libs/base/unique_fd.h"
#include "libs/wire/hold_cancel.h"
#include "membership/transport/knet/core/links.h"
#include "membership/transport/knet/handle.h"

namespace motet::transport {
namespace {

constexpr const char *kFirst = "127.0.0.1", *kSecond = "127.0.0.2", *kSecondByRelay = "127.0.0.3",
                     *kFirstByRelay = "127.0.0.4";

sockaddr_in place(const char* address, std::uint16_t port) {
    return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {inet_addr(address)}, .sin_zero = {}};
}

Key key_of(char filling) {
    const UniqueFd file(memfd_create("key", MFD_CLOEXEC));
    const std::string bytes(Key::kBytesMin, filling);
    EXPECT_EQ(write(file.get(), bytes.data(), bytes.size()), std::ssize(bytes));
    return std::move(*Key::read(file.get()));
}

// Holds libknet's lock for reading, from a call of its filter, until it is destroyed or the time is over.
class SlowReader {
public:
    SlowReader(Handle& handle, std::chrono::milliseconds most) : until_(std::chrono::steady_clock::now() + most) {
        knet_handle_enable_filter(handle.get(), this, filter);
        thread_ = std::thread([&handle] { handle.send_directly(Bytes(wire::kHeaderSize)); });
        while (!entered_ && std::chrono::steady_clock::now() < until_) usleep(1000);
    }
    SlowReader(const SlowReader&) = delete;
    ~SlowReader() {
        done_ = true;
        thread_.join();
    }
    bool holds() const { return entered_ && !done_; }

private:
    static int filter(void* self, const unsigned char*, ssize_t, std::uint8_t, knet_node_id_t, knet_node_id_t, std::int8_t*,
                      knet_node_id_t*, std::size_t*) {
        auto& reader = *static_cast<SlowReader*>(self);
        reader.entered_ = true;
        while (!reader.done_ && std::chrono::steady_clock::now() < reader.until_) usleep(1000);
        reader.done_ = true;
        return -1;
    }

    const std::chrono::steady_clock::time_point until_;
    std::atomic<bool> entered_ = false, done_ = false;
    std::thread thread_;
};

// Two nodes, each of which takes a socket of a relay for the other. The relay passes every packet on twice.
class Libknet : public testing::Test {
protected:
    void SetUp() override {
        ASSERT_TRUE(open_socket(as_second_, kSecondByRelay));
        ASSERT_TRUE(open_socket(as_first_, kFirstByRelay));
    }

    KnetConfig config_of(NodeId self, const char* own, const char* peer) const {
        KnetConfig config;
        config.self = self;
        config.nodes = {{self, {own}}, {3 - self, {peer}}};
        config.links[0].port = port_;
        config.links[0].ping_interval = milliseconds(200);
        return config;
    }
    static Status set_nodes(Handle& handle, const KnetConfig& config) {
        return handle.set_nodes(
            config, [&](knet::LinkId id) { return knet::timers_of(config, id, {config.links[0].ping_interval}); });
    }
    Status open(Handle& handle, NodeId self, const char* own, const char* peer, char key) const {
        KnetConfig config = config_of(self, own, peer);
        if (key != 0) config.crypto = {.cipher = "aes256", .hash = "sha256"};
        const Status opened = handle.open(config, key != 0 ? key_of(key) : Key());
        handle.notes().watch({peer});
        return opened ? set_nodes(handle, config) : opened;
    }

    bool relay_until(const std::function<bool()>& done) {
        const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
        while (!done()) {
            if (std::chrono::steady_clock::now() > until) return false;
            std::array<pollfd, 2> both{{{as_second_.get(), POLLIN, 0}, {as_first_.get(), POLLIN, 0}}};
            poll(both.data(), both.size(), 20);
            pass_on(as_second_, as_first_, kSecond);
            pass_on(as_first_, as_second_, kFirst);
        }
        return true;
    }

    std::uint16_t port_ = 0;
    ssize_t smallest_ = 1, largest_ = 65536;  // that the relay passes on

private:
    // The kernel chooses the port of the first.
    bool open_socket(UniqueFd& fd, const char* address) {
        fd = UniqueFd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
        sockaddr_in own = place(address, port_);
        socklen_t size = sizeof own;
        auto* const name = reinterpret_cast<sockaddr*>(&own);
        const bool bound = bind(fd.get(), name, size) == 0 && getsockname(fd.get(), name, &size) == 0;
        port_ = ntohs(own.sin_port);
        return bound;
    }

    void pass_on(const UniqueFd& in, const UniqueFd& out, const char* address) {
        const ssize_t size = recv(in.get(), packet_.data(), packet_.size(), MSG_DONTWAIT);
        const sockaddr_in to = place(address, port_);
        for (int copy = 0; copy < 2 && size >= smallest_ && size <= largest_; ++copy)
            sendto(out.get(), packet_.data(), static_cast<std::size_t>(size), 0, reinterpret_cast<const sockaddr*>(&to),
                   sizeof to);
    }

    UniqueFd as_second_, as_first_;
    Bytes packet_ = Bytes(65536);
};

TEST_F(Libknet, TellsOfADuplicate) {
    Handle first, second;
    ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 0));
    ASSERT_TRUE(open(second, 2, kSecond, kFirstByRelay, 0));
    ASSERT_TRUE(relay_until([&] { return first.reaches(2) && second.reaches(1); }));
    Bytes frame;
    wire::encode_hold_cancel({.ring = {}}, frame);
    EXPECT_TRUE(relay_until([&] {
        send(first.data(), frame.data(), frame.size(), MSG_DONTWAIT);
        return second.notes().look().rejected.duplicate != 0;
    }));
}

// The simulator's model drops these frames, and Availability has an exception for them. A later libknet loses none.
TEST_F(Libknet, TakesLongFramesOfARestartedNodeWhenItsNumbersHaveCaughtUp) {
    constexpr int kOldFrames = 100;
    constexpr std::size_t kShort = 200, kLong = 3000;
    const auto sends = [](Handle& from, std::size_t size) {
        Bytes frame;
        wire::encode_hold_cancel({.ring = {}}, frame);
        frame.resize(size);
        send(from.data(), frame.data(), frame.size(), MSG_DONTWAIT);
    };
    Handle second;
    const auto gets = [&](std::size_t size) {
        Bytes frame(kLong);
        return recv(second.data(), frame.data(), frame.size(), MSG_DONTWAIT) == static_cast<ssize_t>(size);
    };
    largest_ = 1500;
    ASSERT_TRUE(open(second, 2, kSecond, kFirstByRelay, 0));
    {
        Handle first;
        ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 0));
        ASSERT_TRUE(relay_until([&] { return first.reaches(2) && second.reaches(1); }));
        smallest_ = kShort;  // No ping tells of the numbers.
        int lost = 0;
        ASSERT_TRUE(relay_until([&] { return sends(first, kShort / 2), ++lost == kOldFrames; }));
        sends(first, kShort);
        ASSERT_TRUE(relay_until([&] { return gets(kShort); }));
    }
    int waiting = 20;  // at most, of its last pings
    ASSERT_TRUE(relay_until([&] { return --waiting == 0; }));
    smallest_ = 1;
    Handle first;
    ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 0));
    ASSERT_TRUE(relay_until([&] { return first.reaches(2); }));
    int sent = 0, turns = 0;
    ASSERT_TRUE(relay_until([&] {
        if (turns++ % 8 == 0) ++sent, sends(first, kLong);
        return gets(kLong);
    }));
    EXPECT_LE(sent, 4096);
    std::printf("# libknet has dropped about %d long frames\n", sent - 1);
}

TEST_F(Libknet, TellsWhoHasAnotherKey) {
    Handle first, second;
    ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 'a'));
    ASSERT_TRUE(open(second, 2, kSecond, kFirstByRelay, 'b'));
    EXPECT_TRUE(relay_until([&] { return second.notes().look().peers[kFirstByRelay].unauthenticated != 0; }));
}

TEST_F(Libknet, NobodyWaitsForItsLockToChangePingsOrRoutes) {
    Handle first;
    ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 0));
    const SlowReader reader(first, std::chrono::seconds(60));
    first.set_pings({{2, 0}, seconds(1), seconds(2), 2048});
    first.set_route({2, KnetConfig::Mode::active, {{0, 1}}});
    EXPECT_TRUE(reader.holds());
}

// A call ends only the measurement that it finds. One that begins while it waits for the lock would keep it waiting.
TEST_F(Libknet, NoMeasurementBeginsWhileLinksChange) {
    largest_ = 200;
    Handle first, second;
    ASSERT_TRUE(open(first, 1, kFirst, kSecondByRelay, 0));
    ASSERT_TRUE(open(second, 2, kSecond, kFirstByRelay, 0));
    const auto probes = [&] {
        return first.sample({2, 0}).value_or(knet::Sample{}).kinds[knet::Sample::kProbe].tx_packets;
    };
    ASSERT_TRUE(relay_until([&] { return first.reaches(2) && probes() != 0; }));
    const std::uint64_t before = probes();
    const SlowReader reader(first, std::chrono::seconds(1));
    ASSERT_TRUE(set_nodes(first, config_of(1, kFirst, kSecondByRelay)));
    EXPECT_EQ(probes(), before);
}

// The kernel refuses to send to port 0.
TEST_F(Libknet, TellsWhereToAndWhyASendFails) {
    port_ = 0;
    Handle first;
    ASSERT_TRUE(open(first, 1, kFirst, kSecond, 0));
    EXPECT_TRUE(relay_until([&] { return first.notes().look().peers[kSecond].send_errno == EINVAL; }));
}

}  // namespace
}  // namespace motet::transport
