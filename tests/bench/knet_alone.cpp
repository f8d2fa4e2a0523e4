// What libknet carries with nothing above it, encrypted as corosync does it, between three processes on this machine: one
// sends frames to the others and waits for them when too much is under way. Or how long a rotation takes at least in which
// all send: each process passes a token on, behind a small frame to all.
//
// knet_alone [FRAME_BYTES [SECONDS [nss|openssl]]]
// knet_alone rotation [SECONDS]
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <vector>

extern "C" {
#include <libknet.h>
}

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::uint16_t kSender = 1, kLast = 3, kPort = 5990;
constexpr unsigned kMtu = 1500;  // of Ethernet; the loopback interface would take more
constexpr std::size_t kFrameMax = KNET_MAX_PACKET_SIZE, kMessage = 16384, kSmallFrame = 250, kToken = 110;
constexpr std::int64_t kUnderWay = 1'000'000;  // bytes; sockets hold more
constexpr std::chrono::milliseconds kLost{50}, kSettle{2000};
constexpr int kReachableTries = 100;

const char* crypto_model = "nss";

struct Shared {
    std::atomic<std::int64_t> received[kLast + 1];
    std::atomic<int> ready;
    std::atomic<bool> stop;
};

void must(bool done, const char* what) {
    if (done) return;
    std::perror(what);
    std::_Exit(1);
}

sockaddr_storage address_of(std::uint16_t node) {
    sockaddr_storage storage{};
    auto& address = reinterpret_cast<sockaddr_in&>(storage);
    address.sin_family = AF_INET;
    address.sin_port = htons(kPort);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + node);
    return storage;
}

// The first byte of a frame is the node that it is for, or 0.
int destination(void*, const unsigned char* frame, ssize_t, std::uint8_t, knet_node_id_t, knet_node_id_t, std::int8_t*,
                knet_node_id_t* nodes, std::size_t* count) {
    if (frame[0] == 0) return 1;
    nodes[0] = frame[0];
    *count = 1;
    return 0;
}

void ignore(void*, int, std::int8_t, std::uint8_t, int, int) {}

struct Node {
    knet_handle_t handle;
    int data = 0;

    explicit Node(std::uint16_t self) : handle(knet_handle_new(self, 0, 0)) {
        must(handle != nullptr, "knet_handle_new");
        std::int8_t channel = 0;
        must(knet_handle_enable_sock_notify(handle, nullptr, ignore) == 0, "sock_notify");
        must(knet_handle_add_datafd(handle, &data, &channel) == 0, "datafd");
        must(knet_handle_enable_filter(handle, nullptr, destination) == 0, "filter");
        knet_handle_crypto_cfg crypto{};
        std::snprintf(crypto.crypto_model, sizeof crypto.crypto_model, "%s", crypto_model);
        std::strcpy(crypto.crypto_cipher_type, "aes256");
        std::strcpy(crypto.crypto_hash_type, "sha256");
        crypto.private_key_len = KNET_MIN_KEY_LEN;
        must(knet_handle_crypto_set_config(handle, &crypto, 1) == 0, "crypto_set_config");
        must(knet_handle_crypto_use_config(handle, 1) == 0, "crypto_use_config");
        for (std::uint16_t peer = kSender; peer <= kLast; ++peer) {
            if (peer == self) continue;
            sockaddr_storage from = address_of(self), to = address_of(peer);
            must(knet_host_add(handle, peer) == 0, "host_add");
            must(knet_link_set_config(handle, peer, 0, KNET_TRANSPORT_UDP, &from, &to, 0) == 0, "link_set_config");
            must(knet_link_set_enable(handle, peer, 0, 1) == 0, "link_set_enable");
        }
        must(knet_handle_pmtud_set(handle, kMtu) == 0, "pmtud_set");
        must(knet_handle_setfwd(handle, 1) == 0, "setfwd");
    }

    bool reaches(std::uint16_t peer) const {
        knet_host_status status{};
        return knet_host_get_status(handle, peer, &status) == 0 && status.reachable != 0;
    }
};

// Until all reach each other, and libknet has measured the paths.
void settle(const Node& node, std::uint16_t self, Shared& shared) {
    for (std::uint16_t peer = kSender; peer <= kLast; ++peer)
        for (int i = 0; peer != self && i < kReachableTries && !node.reaches(peer); ++i) ::usleep(100'000);
    ++shared.ready;
    for (int i = 0; i < kReachableTries && shared.ready < kLast; ++i) ::usleep(100'000);
    ::usleep(std::chrono::microseconds(kSettle).count());
}

[[noreturn]] void receive(std::uint16_t self, Shared& shared) {
    (void)::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const Node node(self);
    std::vector<char> frame(kFrameMax);
    settle(node, self, shared);
    while (!shared.stop) {
        pollfd readable{node.data, POLLIN, 0};
        (void)::poll(&readable, 1, 100);
        for (ssize_t got = 0; (got = ::recv(node.data, frame.data(), frame.size(), MSG_DONTWAIT)) > 0;)
            shared.received[self] += got;
    }
    std::_Exit(0);
}

void send(std::size_t size, std::chrono::duration<double> time, Shared& shared) {
    const Node node(kSender);
    settle(node, kSender, shared);
    const std::vector<char> frame(size);
    const auto begin = Clock::now();
    auto last = begin;
    std::int64_t sent = 0, lost = 0;
    while (Clock::now() - begin < time) {
        const std::int64_t arrived = std::min(shared.received[2].load(), shared.received[3].load()) + lost;
        if (sent - arrived < kUnderWay) {
            pollfd writable{node.data, POLLOUT, 0};
            (void)::poll(&writable, 1, 100);
            if (::send(node.data, frame.data(), frame.size(), 0) < 0) {
                must(errno == EAGAIN, "send");
                continue;
            }
            sent += static_cast<std::int64_t>(size);
            last = Clock::now();
        } else if (Clock::now() - last > kLost) {
            lost += sent - arrived;
        } else {
            ::usleep(20);
        }
    }
    const double bytes =
        static_cast<double>(shared.received[2]) / std::chrono::duration<double>(Clock::now() - begin).count();
    std::printf("frames of %zu bytes: %.1f MB/s, that is %.0f messages of %zu bytes a second; %.1f %% lost\n", size,
                bytes / 1e6, bytes / static_cast<double>(kMessage), kMessage,
                100.0 * static_cast<double>(lost) / static_cast<double>(std::max<std::int64_t>(sent, 1)));
    shared.stop = true;
}

void pass_on(const Node& node, std::uint16_t self) {
    const std::array<char, kSmallFrame> frame{};
    std::array<char, kToken> token{};
    token[0] = static_cast<char>(self % kLast + 1);
    must(::send(node.data, frame.data(), frame.size(), 0) > 0, "send");
    must(::send(node.data, token.data(), token.size(), 0) > 0, "send");
}

// Returns how long each rotation took, in microseconds, at the process that began.
std::vector<double> rotate(std::uint16_t self, std::chrono::duration<double> time, Shared& shared) {
    if (self != kSender) (void)::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const Node node(self);
    settle(node, self, shared);
    std::vector<char> frame(kFrameMax);
    std::vector<double> took;
    const auto begin = Clock::now();
    auto last = begin;
    if (self == kSender) pass_on(node, self);
    while (Clock::now() - begin < time) {
        pollfd readable{node.data, POLLIN, 0};
        (void)::poll(&readable, 1, 100);
        while (::recv(node.data, frame.data(), frame.size(), MSG_DONTWAIT) > 0) {
            if (frame[0] != static_cast<char>(self)) continue;
            const auto now = Clock::now();
            took.push_back(std::chrono::duration<double, std::micro>(now - last).count());
            last = now;
            pass_on(node, self);
        }
    }
    return took;
}

}  // namespace

int main(int argc, char** argv) {
    const bool rotation = argc > 1 && std::strcmp(argv[1], "rotation") == 0;
    const std::size_t size = std::clamp<std::size_t>(argc > 1 ? std::strtoul(argv[1], nullptr, 10) : 60000, 1, kFrameMax);
    const std::chrono::duration<double> time(std::clamp(argc > 2 ? std::strtod(argv[2], nullptr) : 2.0, 0.1, 60.0));
    if (argc > 3) crypto_model = argv[3];
    void* const memory = ::mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    must(memory != MAP_FAILED, "mmap");
    auto& shared = *new (memory) Shared{};
    for (std::uint16_t node = kSender + 1; node <= kLast; ++node)
        if (const pid_t child = ::fork(); child == 0) {
            if (!rotation) receive(node, shared);
            (void)rotate(node, time, shared);
            std::_Exit(0);
        } else {
            must(child > 0, "fork");
        }
    if (rotation) {
        std::vector<double> took = rotate(kSender, time, shared);
        std::sort(took.begin(), took.end());
        if (!took.empty())
            std::printf("%zu rotations of a frame and a token from each of three: median %.0f us, 99 %% %.0f us\n",
                        took.size(), took[took.size() / 2], took[took.size() * 99 / 100]);
    } else {
        send(size, time, shared);
    }
    std::fflush(stdout);
    while (::wait(nullptr) > 0) {
    }
    std::_Exit(0);  // libknet's threads need no order at the end
}
