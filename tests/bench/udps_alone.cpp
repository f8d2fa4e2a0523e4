// What the kernel and the cipher of udps carry with nothing above them, between three processes on this machine. One seals
// datagrams of Ethernet's size with AES-256-GCM and sends them in segments to both others, which open them.
#include <arpa/inet.h>
#include <netinet/udp.h>
#include <openssl/evp.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace {

using Clock = std::chrono::steady_clock;

constexpr int kDatagram = 1472, kEnvelope = 32, kTag = 16, kPayload = kDatagram - kEnvelope - kTag, kSegments = 44;
constexpr int kUnderWay = 1000, kBufferBytes = 8 << 20;  // so many datagrams fit the buffer
constexpr double kMessage = 16384;
constexpr std::chrono::seconds kTime{2};
using Run = std::array<unsigned char, std::size_t{kDatagram} * kSegments>;
using Counts = std::array<std::atomic<std::int64_t>, 2>;

void must(bool done, const char* what) {
    if (done) return;
    std::perror(what);
    std::_Exit(1);
}

template <class T>
void set(int socket, int level, int option, T value) {
    must(setsockopt(socket, level, option, &value, sizeof value) == 0, "setsockopt, which needs root");
}

// In place. The key is no secret, so the envelope serves as the nonce.
void apply_cipher(unsigned char* datagram, bool seals) {
    static EVP_CIPHER_CTX* const context = [] {
        const std::array<unsigned char, 32> key{};
        EVP_CIPHER_CTX* const made = EVP_CIPHER_CTX_new();
        must(EVP_CipherInit_ex(made, EVP_aes_256_gcm(), nullptr, key.data(), nullptr, 1) == 1, "cipher");
        return made;
    }();
    unsigned char *const payload = datagram + kEnvelope, *const tag = payload + kPayload;
    int n = 0;
    must(EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, datagram, seals ? 1 : 0) == 1 &&
             EVP_CipherUpdate(context, nullptr, &n, datagram, kEnvelope) == 1 &&
             EVP_CipherUpdate(context, payload, &n, payload, kPayload) == 1 &&
             (seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTag, tag) == 1) &&
             EVP_CipherFinal_ex(context, tag, &n) == 1 &&
             (!seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTag, tag) == 1),
         "cipher");
}

// Returns a socket that leads to it. It ends when nothing has come for a second.
int start_receiver(std::atomic<std::int64_t>& opened) {
    const int in = socket(AF_INET, SOCK_DGRAM, 0), out = socket(AF_INET, SOCK_DGRAM, 0);
    must(in >= 0 && out >= 0, "socket");
    sockaddr_in loopback{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    auto* const address = reinterpret_cast<sockaddr*>(&loopback);
    socklen_t size = sizeof loopback;
    must(bind(in, address, size) == 0 && getsockname(in, address, &size) == 0 && connect(out, address, size) == 0, "bind");
    set(in, SOL_UDP, UDP_GRO, 1);
    set(in, SOL_SOCKET, SO_RCVBUFFORCE, kBufferBytes);
    set(in, SOL_SOCKET, SO_RCVTIMEO, timeval{1, 0});
    set(out, SOL_UDP, UDP_SEGMENT, kDatagram);
    const pid_t child = fork();
    must(child >= 0, "fork");
    if (child > 0) return out;
    Run run{};
    for (ssize_t got = 0; (got = recv(in, run.data(), run.size(), 0)) > 0; opened += got / kDatagram)
        for (ssize_t at = 0; at + kDatagram <= got; at += kDatagram) apply_cipher(run.data() + at, false);
    std::_Exit(0);
}

}  // namespace

int main() {
    void* const memory = mmap(nullptr, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    must(memory != MAP_FAILED, "mmap");
    Counts& opened = *new (memory) Counts{};
    const std::array sockets{start_receiver(opened[0]), start_receiver(opened[1])};
    const auto arrived = [&] { return std::min(opened[0].load(), opened[1].load()); };
    Run run{};
    std::int64_t sent = 0;
    for (const auto end = Clock::now() + kTime; Clock::now() < end;) {
        if (sent - arrived() > kUnderWay) {
            usleep(20);
            continue;
        }
        for (std::size_t at = 0; at < run.size(); at += kDatagram) apply_cipher(&run[at], true);
        for (const int socket : sockets) must(send(socket, run.data(), run.size(), 0) > 0, "send");
        sent += kSegments;
    }
    const double bytes = static_cast<double>(arrived() * kPayload) / kTime.count();
    std::printf("%.1f MB/s, that is %.0f messages of %.0f bytes a second\n", bytes / 1e6, bytes / kMessage, kMessage);
    while (wait(nullptr) > 0) {
    }
}
