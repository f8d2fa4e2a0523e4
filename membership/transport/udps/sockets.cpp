#include "membership/transport/udps/sockets.h"

#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "libs/base/unique_fd.h"
#include "membership/transport/common/guard.h"

namespace motet::transport::udps {
namespace {

constexpr std::size_t kBatch = 16;  // reads per call
constexpr std::size_t kReadBytes = 65536;
constexpr int kBuffer = 8 << 20;  // bytes asked for; the kernel caps it without privilege
constexpr int kPriority = 6;      // SO_PRIORITY of everything, as Corosync gives its tokens

template <class T>
void set(int fd, int level, int option, T value) {
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

bool same_port(const Address& a, const Address& b) {
    return reinterpret_cast<const sockaddr_in&>(a.storage).sin_port ==
           reinterpret_cast<const sockaddr_in&>(b.storage).sin_port;
}

// `absent` is set if no interface has the address now; the link begins to carry when one has.
Result<int> open_socket(const Address& own, unsigned link, std::uint8_t dscp, bool& absent) {
    UniqueFd s(::socket(own.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!s) return error("cannot open a UDP socket for link %u: %s", link, std::strerror(errno));
    if (own.family() == AF_INET6) {
        set(s.get(), IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE);
        set(s.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    } else {
        set(s.get(), IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE);
    }
    if (dscp != 0) {
        if (own.family() == AF_INET6)
            set(s.get(), IPPROTO_IPV6, IPV6_TCLASS, dscp << 2);
        else
            set(s.get(), IPPROTO_IP, IP_TOS, dscp << 2);
    } else {
        set(s.get(), IPPROTO_IP, IP_TOS, IPTOS_LOWDELAY);  // as libknet marks its packets, and so only with IPv4
    }
    set(s.get(), SOL_SOCKET, SO_PRIORITY, kPriority);  // behind the mark, which sets it too
    set(s.get(), SOL_UDP, UDP_GRO, 1);                 // absent in old kernels: single datagrams then
    int bound = ::bind(s.get(), own.get(), own.length);
    absent = bound != 0 && errno == EADDRNOTAVAIL;
    if (absent) {
        set(s.get(), IPPROTO_IP, IP_FREEBIND, 1);  // holds for IPv6 too
        bound = ::bind(s.get(), own.get(), own.length);
    }
    if (bound != 0) {
        const int why = errno;
        const char* remedy = why == EADDRINUSE ? "another program, perhaps another node on this machine, has the port"
                                               : "check the address, the port and the permissions";
        return error("cannot open link %u at %s port %u: %s; %s", link, own.text().c_str(),
                     ntohs(reinterpret_cast<const sockaddr_in&>(own.storage).sin_port), std::strerror(why), remedy);
    }
    return s.release();
}

}  // namespace

Sockets::Sockets() : receive_(kBatch * kReadBytes) {}

Sockets::~Sockets() {
    for (const Link& link : links_)
        if (link.fd >= 0) ::close(link.fd);
}

Status Sockets::open(const SocketsConfig& config, std::vector<std::string>* missing) {
    std::array<Link, kLinksMax> links;
    const auto give_up = [&](Error why) {
        for (std::size_t n = 0; n < kLinksMax; ++n)
            if (links[n].fd >= 0 && links[n].fd != links_[n].fd) ::close(links[n].fd);
        return Status(std::move(why));
    };
    std::vector<GuardedLink> guarded;
    std::string absent_links;
    for (std::size_t n = 0; n < kLinksMax; ++n) {
        Link& link = links[n];
        if (config.self.addresses[n].empty()) continue;
        Result<Address> own = parse_address(config.self.addresses[n], config.ports[n]);
        if (!own) return give_up(own.error());
        link.own = *own;
        for (const SocketsConfig::Node& node : config.peers) {
            link.peers.emplace_back();
            if (node.addresses[n].empty()) continue;
            Result<Address> address = parse_address(node.addresses[n], config.ports[n]);
            if (!address) return give_up(error("node %u: %s", node.id, address.error().text.c_str()));
            if (address->family() != link.own.family())
                return give_up(error("link %zu: %s and %s are of different families", n, link.own.text().c_str(),
                                     address->text().c_str()));
            link.peers.back() = *address;
        }
        const Link& before = links_[n];
        bool absent = false;
        if (before.fd >= 0 && same_host(before.own, link.own) && same_port(before.own, link.own)) {
            link.fd = before.fd;
        } else {
            Result<int> opened = open_socket(link.own, static_cast<unsigned>(n), config.dscp, absent);
            if (!opened) return give_up(opened.error());
            link.fd = *opened;
        }
        if (absent)
            absent_links += (absent_links.empty() ? "link " : ", link ") + std::to_string(n) + " at " + link.own.text();
        GuardedLink guard{.own = link.own, .peers = {}};
        for (const Address& peer : link.peers)
            if (peer.length != 0) guard.peers.push_back(peer);
        if (!guard.peers.empty()) guarded.push_back(std::move(guard));
    }
    if (!absent_links.empty())
        MOTET_LOG(warning, "%s: down until an interface of this machine has that address", absent_links.c_str());
    for (std::size_t n = 0; n < kLinksMax; ++n)
        if (links_[n].fd >= 0 && links_[n].fd != links[n].fd) ::close(links_[n].fd);
    links_ = std::move(links);
    const Guard guard = guard_sockets(guarded, {.only_listed = config.only_listed, .buffer_bytes = kBuffer});
    guarded_ = guard.sockets;
    if (missing == nullptr && !guard.complete) MOTET_LOG(warning, "%s", kNoFilter);
    if (missing == nullptr) return Done{};
    if (!guard.complete) missing->emplace_back("packet filter on the links' sockets");
    if (guard.smallest_buffer < kBuffer)
        missing->push_back("socket buffers of 8 MiB (the kernel grants " + std::to_string(guard.smallest_buffer / 1024) +
                           " KiB; start as root or raise net.core.rmem_max and net.core.wmem_max)");
    return Done{};
}

std::vector<int> Sockets::descriptors() const {
    std::vector<int> out;
    for (const Link& link : links_)
        if (link.fd >= 0) out.push_back(link.fd);
    return out;
}

std::uint64_t Sockets::dropped_in_kernel() const { return transport::dropped_in_kernel(guarded_); }

// --- sending

void Sockets::send(ByteView arena, std::span<Burst> bursts) {
    while (!bursts.empty()) {
        Link& link = links_[bursts[0].link];
        runs_.clear();
        for (const Burst& burst : bursts) {
            if (burst.link != bursts[0].link) break;
            runs_.push_back({arena.subspan(burst.offset, burst.length), burst.segment, &link.peers[burst.peer]});
        }
        link.sender.send(link.fd, runs_, counters_);
        for (std::size_t i = 0; i < runs_.size(); ++i) bursts[i].failed = runs_[i].failed;
        bursts = bursts.subspan(runs_.size());
    }
}

// --- receiving

// The link that had something last first. The others are looked at when it has nothing more, or not much.
Received Sockets::receive(const std::function<void(const Arrived&)>& handler) {
    const std::uint8_t first = busiest_;
    Received result = receive_from(first, handler);
    if (result == Received::more) return result;
    for (std::uint8_t i = 1; i < kLinksMax; ++i) {
        const auto link = static_cast<std::uint8_t>((first + i) % kLinksMax);
        const Received got = receive_from(link, handler);
        if (got != Received::nothing && result == Received::nothing) busiest_ = link;
        result = std::max(result, got);
    }
    return result;
}

std::uint32_t Sockets::place_of(Link& link, const sockaddr_storage& from, socklen_t length) const {
    Address address;
    std::memcpy(&address.storage, &from, sizeof from);
    address.length = length;
    if (link.last < link.peers.size() && link.peers[link.last].length != 0 && same_host(link.peers[link.last], address))
        return link.last;
    for (std::uint32_t i = 0; i < link.peers.size(); ++i)
        if (link.peers[i].length != 0 && same_host(link.peers[i], address)) return link.last = i;
    return Arrived::kStranger;
}

Received Sockets::receive_from(std::uint8_t number, const std::function<void(const Arrived&)>& handler) {
    Link& link = links_[number];
    if (link.fd < 0) return Received::nothing;
    mmsghdr messages[kBatch];
    iovec pieces[kBatch];
    sockaddr_storage names[kBatch];
    alignas(cmsghdr) char control[kBatch][CMSG_SPACE(sizeof(int)) + CMSG_SPACE(64)];
    for (std::size_t i = 0; i < kBatch; ++i) {
        pieces[i] = {receive_.data() + i * kReadBytes, kReadBytes};
        messages[i] = {};
        messages[i].msg_hdr = {&names[i], sizeof names[i], &pieces[i], 1, control[i], sizeof control[i], 0};
    }
    ++counters_.receive_calls;
    const int got = ::recvmmsg(link.fd, messages, kBatch, MSG_DONTWAIT, nullptr);
    for (int i = 0; i < got; ++i) {
        msghdr& m = messages[i].msg_hdr;
        if ((m.msg_flags & MSG_TRUNC) != 0) {
            ++counters_.dropped_truncated;
            continue;
        }
        const std::size_t segment = segment_of(messages[i]);
        Arrived arrived{.peer = place_of(link, names[i], m.msg_namelen), .link = number, .bytes = {}};
        const std::span<std::uint8_t> all(receive_.data() + static_cast<std::size_t>(i) * kReadBytes, messages[i].msg_len);
        counters_.bytes_received += all.size();
        std::size_t at = 0;
        do {  // an empty datagram is one too
            ++counters_.datagrams_received;
            arrived.bytes = all.subspan(at, std::min(segment, all.size() - at));
            handler(arrived);
            at += segment;
        } while (at < all.size());
    }
    return got <= 0 ? Received::nothing : got == static_cast<int>(kBatch) ? Received::more : Received::some;
}

}  // namespace motet::transport::udps
