#include "membership/trial/sockets.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "membership/transport/common/guard.h"

namespace motet::trial {
namespace {

using transport::Address;

constexpr std::uint32_t kSmallest = kProbeSize + 32, kLargest = 65507;  // bytes of a datagram
constexpr std::size_t kLeastPacket = 576;                               // for a transport that has measured nothing yet
constexpr int kBatch = 64;                                              // datagrams of one socket in one call

void set(int socket, int level, int option, int value) { (void)setsockopt(socket, level, option, &value, sizeof value); }

bool is_ipv6(const Address& address) { return address.family() == AF_INET6; }

constexpr std::uint16_t kAnyPort = 0;  // NAT may change it

Address at_port(Address address, std::uint16_t port) {
    address.set_port(port);
    return address;
}

UniqueFd udp_socket(const Address& own) {
    UniqueFd socket(::socket(own.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    set(socket.get(), IPPROTO_IP, IP_FREEBIND, 1);  // a link may be added before its address is there
    return socket;
}

// Binds the socket to an address that others of this process have, and gives it what comes from one peer. The kernel
// allows that only while all of them permit it, and then it allows any process: so they do for this moment only.
bool bind_beside(int socket, const std::vector<int>& holders, const Address& own, const Address& peer) {
    std::vector<int> permitted{socket};
    for (const int holder : holders) {
        int permits = 0;
        socklen_t size = sizeof permits;
        if (getsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &permits, &size) == 0 && permits == 0) permitted.push_back(holder);
    }
    for (const int each : permitted) set(each, SOL_SOCKET, SO_REUSEADDR, 1);
    const bool done = ::bind(socket, own.get(), own.length) == 0 && ::connect(socket, peer.get(), peer.length) == 0;
    const int why = errno;
    for (const int each : permitted) set(each, SOL_SOCKET, SO_REUSEADDR, 0);
    errno = why;
    return done;
}

// What the kernel knows of the path; 0: nothing.
std::uint32_t path_mtu(Address own, const Address& peer) {
    const UniqueFd socket = udp_socket(own);
    own.set_port(0);
    int mtu = 0;
    socklen_t size = sizeof mtu;
    if (::bind(socket.get(), own.get(), own.length) == 0 && ::connect(socket.get(), peer.get(), peer.length) == 0)
        (void)getsockopt(socket.get(), is_ipv6(own) ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6(own) ? IPV6_MTU : IP_MTU, &mtu,
                         &size);
    return static_cast<std::uint32_t>(mtu);
}

}  // namespace

Status Sockets::open(const Plan& plan) {
    std::vector<End> whole;  // those whose socket gets all that comes to their own address
    for (const Route& route : plan.routes) {
        if (!route.is_probed()) continue;
        const Result<Address> own = transport::parse_address(route.own, route.port);
        const Result<Address> address = transport::parse_address(route.address, route.port);
        if (!own || !address) return own ? address.error() : own.error();
        End end{route.peer, route.link, *own, *address};
        if (route.stays) {
            ends_.push_back(beside_own_link(end, route.port));
            continue;
        }
        const auto same = std::ranges::find(whole, route.link, &End::link);
        const std::vector<int> holders = same == whole.end() ? transport::sockets_at(*own) : std::vector<int>();
        if (same != whole.end()) {
            end.socket = end.sender = same->socket;
        } else if (UniqueFd socket = udp_socket(*own);
                   holders.empty() ? ::bind(socket.get(), own->get(), own->length) == 0
                                   : bind_beside(socket.get(), holders, *own, at_port(*address, kAnyPort))) {
            end.socket = end.sender = keep(std::move(socket), *own);
            if (holders.empty()) whole.push_back(end);
        } else if (holders.empty()) {
            // The transport could not open it either, and would then keep all of its old links.
            return error("node %u cannot open link %u at %s port %u: %s", plan.self, route.link, route.own.c_str(),
                         route.port, std::strerror(errno));
        } else {
            end.failure = errno;  // no route to that peer, as a rule
        }
        ends_.push_back(end);
    }
    return Done{};
}

// Both ends of the link are the transport's. So the probes leave from another port, by which the peer's kernel tells them
// from frames; they still go to the link's port.
Sockets::End Sockets::beside_own_link(End end, std::uint16_t port) {
    const auto other = static_cast<std::uint16_t>(port ^ 0x4000U);
    if (other == kAnyPort) return end;
    const auto shares = [&](const End& each) {
        return each.link == end.link && each.sender != each.socket && each.sender >= 0;
    };
    const Address from = at_port(end.own, other);
    if (const auto found = std::ranges::find_if(ends_, shares); found != ends_.end())
        end.sender = found->sender;
    else if (UniqueFd sender = udp_socket(from); ::bind(sender.get(), from.get(), from.length) == 0)
        end.sender = keep(std::move(sender), from);
    if (UniqueFd socket = udp_socket(end.own);
        bind_beside(socket.get(), transport::sockets_at(end.own), end.own, at_port(end.address, other)))
        end.socket = keep(std::move(socket), end.own);
    return end;
}

int Sockets::keep(UniqueFd socket, const Address& own) {
    if (!options_.fragments && is_ipv6(own)) set(socket.get(), IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_DO);
    if (!options_.fragments && !is_ipv6(own)) set(socket.get(), IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO);
    transport::mark(socket.get(), own.family(), options_.dscp);
    // The transport finds its sockets by their address, and its filter knows the old peers only.
    set(socket.get(), SOL_SOCKET, SO_LOCK_FILTER, 1);
    return sockets_.emplace_back(std::move(socket)).get();
}

std::vector<int> Sockets::descriptors() const {
    std::vector<int> out(sockets_.size());
    std::ranges::transform(sockets_, out.begin(), &UniqueFd::get);
    return out;
}

const Sockets::End* Sockets::find(NodeId peer, std::uint8_t link) const {
    const auto found = std::ranges::find_if(ends_, [&](const End& end) { return end.peer == peer && end.link == link; });
    return found == ends_.end() ? nullptr : &*found;
}

std::optional<Sockets::Tag> Sockets::tag_of(ByteView probe) const {
    Tag tag{};
    return options_.secret == nullptr || options_.secret->authenticate(probe, tag) ? std::optional(tag) : std::nullopt;
}

// A transport that measures its paths makes its packets smaller where the kernel tells it to.
std::uint32_t Sockets::datagram_size(const Route& route) {
    const End* const end = find(route.peer, route.link);
    if (end == nullptr) return kSmallest;
    std::uint32_t packet = options_.fixed_packet;
    if (packet == 0) {
        packet = static_cast<std::uint32_t>(std::max(transport_.ip_packet_size(), kLeastPacket));
        if (const std::uint32_t most = path_mtu(end->own, end->address); most != 0) packet = std::min(packet, most);
    }
    const std::uint32_t headers = is_ipv6(end->own) ? 48 : 28;
    return std::clamp(packet - std::min(packet, headers), kSmallest, kLargest);
}

std::string Sockets::send(const Route& route, const Probe& probe) {
    const End* const end = find(route.peer, route.link);
    if (end == nullptr || end->sender < 0) return std::strerror(end == nullptr ? EBADF : end->failure);
    const auto front = encode(probe);
    const std::optional<Tag> tag = tag_of(front);
    if (!tag) return "libcrypto offers no HMAC with SHA-256";
    Bytes datagram(std::max(probe.answer ? 0 : probe.size, kSmallest));
    std::ranges::copy(*tag, std::ranges::copy(front, datagram.begin()).out);
    if (::sendto(end->sender, datagram.data(), datagram.size(), 0, end->address.get(), end->address.length) >= 0) return {};
    return errno == EMSGSIZE ? std::to_string(datagram.size()) + " bytes are more than the path's MTU allows"
                             : std::strerror(errno);
}

void Sockets::receive(Trial& trial) {
    std::array<std::uint8_t, kLargest> room;  // NOLINT(*-member-init): the kernel fills it
    for (const UniqueFd& socket : sockets_) {
        for (int i = 0; i < kBatch; ++i) {
            Address from;
            from.length = sizeof from.storage;
            const ssize_t size = ::recvfrom(socket.get(), room.data(), room.size(), 0, from.get(), &from.length);
            if (size < 0) break;
            const ByteView datagram(room.data(), static_cast<std::size_t>(size));
            const std::optional<Probe> probe = datagram.size() >= kSmallest ? decode_probe(datagram) : std::nullopt;
            const End* const end = probe ? find(probe->from, probe->link) : nullptr;
            if (!probe || end == nullptr || end->socket != socket.get()) continue;
            if (options_.only_listed && !transport::same_host(from, end->address)) continue;
            const std::optional<Tag> tag = tag_of(datagram.first(kProbeSize));
            if (tag && transport::sealed::equal_in_constant_time(*tag, datagram.subspan(kProbeSize, tag->size())))
                trial.on_probe(*probe, *this);
        }
    }
}

}  // namespace motet::trial
