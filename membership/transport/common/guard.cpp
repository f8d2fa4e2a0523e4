// The filter is classic BPF: it needs no privilege and stays with the socket.
#include "membership/transport/common/guard.h"

#include <linux/filter.h>
#include <linux/sock_diag.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

namespace motet::transport {
namespace {

constexpr int kDescriptorsMax = 4096;       // looked at; libknet's are among the first
constexpr int kDescriptorsAtOnce = 64;      // the kernel takes no more than may be open
constexpr std::uint32_t kDrop = 0, kPass = 0xffffffff;

// Offsets in a packet as the filter sees it: from the UDP header, which has 8 bytes.
constexpr std::uint32_t kType = 8 + 1, kCompression = 8 + 8, kFragments = 8 + 11, kFragment = 8 + 12, kDataBegins = 8 + 14;
constexpr std::uint32_t kZstd = 7;             // the highest of libknet's numbers of compressions
constexpr std::uint32_t kTypeData = 0;

class Program {
public:
    void only_from(std::span<const Address> peers) {
        for (const Address& peer : peers) {
            if (peer.family() == AF_INET6) {
                std::uint32_t words[4];
                std::memcpy(words, &reinterpret_cast<const sockaddr_in6&>(peer.storage).sin6_addr, sizeof words);
                for (std::uint32_t i = 0; i < 4; ++i) {
                    load_word(network(8 + 4 * i));
                    // The remaining steps of this peer: two for each further word, and the jump out.
                    const auto miss = static_cast<std::uint8_t>(2 * (3 - i) + 1);
                    code_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(words[i]), 0, miss));
                }
            } else {
                load_word(network(12));
                code_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(reinterpret_cast<const sockaddr_in&>(peer.storage).sin_addr.s_addr), 0, 1));
            }
            to_accepted_.push_back(code_.size());
            code_.push_back(BPF_STMT(BPF_JMP | BPF_JA, 0));
        }
        give(kDrop);
        for (const std::size_t at : to_accepted_) code_[at].k = static_cast<std::uint32_t>(code_.size() - at - 1);
    }

    // Of several fragments each has a number from 1 to their count.
    void sane_data(bool zstd) {
        code_.push_back(BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, kType, 1, 0));
        give(kPass);                                                            // too short for a type: libknet says so itself
        code_.push_back(BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kType));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, kTypeData, 1, 0));
        give(kPass);
        code_.push_back(BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, kDataBegins, 1, 0));
        give(kDrop);                                                            // libknet would copy a negative number of bytes
        code_.push_back(BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kCompression));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, zstd ? kZstd : kZstd - 1, 0, 1));
        give(kDrop);
        code_.push_back(BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kFragments));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, 1, 1, 0));
        give(kPass);                                                            // whole
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 255, 0, 1));        // one more than libknet has room for
        give(kDrop);
        code_.push_back(BPF_STMT(BPF_MISC | BPF_TAX, 0));
        code_.push_back(BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kFragment));
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1));
        give(kDrop);
        code_.push_back(BPF_JUMP(BPF_JMP | BPF_JGT | BPF_X, 0, 0, 1));
        give(kDrop);
    }

    bool attach(int socket) {
        give(kPass);
        if (code_.size() > BPF_MAXINSNS) return false;
        const sock_fprog program{static_cast<unsigned short>(code_.size()), code_.data()};
        const auto attached = [&] { return setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0; };
        if (attached()) return true;
        // While a filter is replaced, the old one counts against net.core.optmem_max too.
        const int none = 0;
        setsockopt(socket, SOL_SOCKET, SO_DETACH_FILTER, &none, sizeof none);
        return attached();
    }

private:
    static std::uint32_t network(std::uint32_t offset) { return static_cast<std::uint32_t>(SKF_NET_OFF) + offset; }
    void load_word(std::uint32_t at) { code_.push_back(BPF_STMT(BPF_LD | BPF_W | BPF_ABS, at)); }
    void give(std::uint32_t verdict) { code_.push_back(BPF_STMT(BPF_RET | BPF_K, verdict)); }

    std::vector<sock_filter> code_;
    std::vector<std::size_t> to_accepted_;
};

// The local address of a UDP socket, or nothing for anything else.
Address bound_to(int fd) {
    int type = 0;
    socklen_t size = sizeof type;
    Address own;
    if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_DGRAM) return {};
    own.length = sizeof own.storage;
    if (getsockname(fd, own.get(), &own.length) != 0 || (own.family() != AF_INET && own.family() != AF_INET6)) return {};
    return own;
}

bool same_port(const Address& a, const Address& b) {
    return reinterpret_cast<const sockaddr_in&>(a.storage).sin_port == reinterpret_cast<const sockaddr_in&>(b.storage).sin_port;
}

// As the supervisor gives it to later sockets. The queue of a hung adapter has to fill first: libknet waits for ever at a full socket.
constexpr int kLinkSendBuffer = 512 << 20;

int enlarge(int fd, int forced, int plain, int least, int bytes) {
    int now = 0;
    socklen_t size = sizeof now;
    getsockopt(fd, SOL_SOCKET, plain, &now, &size);
    // Without the right to force it, a request would cut a buffer that the supervisor has enlarged down to the kernel's limit.
    if (now / 2 < bytes && setsockopt(fd, SOL_SOCKET, forced, &bytes, sizeof bytes) != 0 && now / 2 < least) setsockopt(fd, SOL_SOCKET, plain, &bytes, sizeof bytes);
    getsockopt(fd, SOL_SOCKET, plain, &now, &size);
    return now / 2;      // the kernel counts its own overhead too
}

}  // namespace

// One call tells of many whether they are open.
std::vector<int> open_descriptors() {
    std::vector<int> open;
    pollfd some[kDescriptorsAtOnce];
    for (int first = 0; first < kDescriptorsMax; first += kDescriptorsAtOnce) {
        for (int i = 0; i < kDescriptorsAtOnce; ++i) some[i] = {.fd = first + i, .events = 0, .revents = 0};
        const bool told = poll(some, kDescriptorsAtOnce, 0) >= 0;
        for (const pollfd& one : some)
            if (one.fd > STDERR_FILENO && !(told && (one.revents & POLLNVAL) != 0)) open.push_back(one.fd);
    }
    return open;
}

std::vector<int> udp_sockets() {
    std::vector<int> sockets = open_descriptors();
    std::erase_if(sockets, [](int fd) { return bound_to(fd).length == 0; });
    return sockets;
}

std::vector<int> sockets_at(const Address& own) {
    std::vector<int> sockets = open_descriptors();
    std::erase_if(sockets, [&own](int fd) {
        const Address bound = bound_to(fd);
        return !same_host(bound, own) || !same_port(bound, own);
    });
    return sockets;
}

Guard guard_sockets(std::span<const GuardedLink> links, const GuardRules& rules) {
    Guard guard{.sockets = {}, .smallest_buffer = rules.buffer_bytes, .complete = true};
    std::vector<bool> found(links.size());
    for (const int fd : open_descriptors()) {
        const Address own = bound_to(fd);
        if (own.length == 0) continue;
        std::vector<Address> peers;      // of all links that share the socket
        for (std::size_t i = 0; i < links.size(); ++i) {
            if (own.family() != links[i].own.family() || !same_host(own, links[i].own) || !same_port(own, links[i].own)) continue;
            found[i] = true;
            peers.insert(peers.end(), links[i].peers.begin(), links[i].peers.end());
        }
        if (peers.empty()) continue;
        guard.sockets.push_back(fd);
        guard.smallest_buffer = std::min({guard.smallest_buffer, enlarge(fd, SO_RCVBUFFORCE, SO_RCVBUF, rules.buffer_bytes, rules.buffer_bytes),
                                          enlarge(fd, SO_SNDBUFFORCE, SO_SNDBUF, rules.buffer_bytes, kLinkSendBuffer)});
        mark(fd, own.family(), rules.dscp);
        Program program;
        if (rules.only_listed) program.only_from(peers);
        if (rules.check_clear) program.sane_data(rules.zstd);
        if (program.attach(fd)) continue;
        // Too many addresses for the kernel. An earlier list must not stay: it would drop the nodes that are new.
        guard.complete = false;
        Program without_list;
        if (rules.check_clear) without_list.sane_data(rules.zstd);
        (void)without_list.attach(fd);
    }
    guard.complete = guard.complete && std::find(found.begin(), found.end(), false) == found.end();
    return guard;
}

std::uint64_t dropped_in_kernel(std::span<const int> sockets) {
    std::uint64_t all = 0;
    for (const int fd : sockets) {
        std::uint32_t values[SK_MEMINFO_VARS] = {};
        socklen_t size = sizeof values;
        if (getsockopt(fd, SOL_SOCKET, SO_MEMINFO, values, &size) == 0) all += values[SK_MEMINFO_DROPS];
    }
    return all;
}

}  // namespace motet::transport
