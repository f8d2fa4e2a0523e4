#include "membership/transport/udp/udp.h"

#include <errno.h>
#include <net/if.h>
#include <ifaddrs.h>
#include <netinet/udp.h>
#include <sys/ioctl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "libs/base/unique_fd.h"
#include "membership/transport/common/segments.h"
#include "membership/transport/configs.h"


namespace motet::transport {
namespace {

constexpr std::size_t kFrameMax = 65507;            // largest UDP payload
constexpr std::size_t kArenaBytes = 1 << 20;        // frames waiting for flush(); a full arena flushes by itself
constexpr std::size_t kBatch = 16;                  // datagrams per receive call
constexpr std::size_t kReceiveBytes = 65536;
constexpr int kReceiveBuffer = 8 << 20;             // asked for; the kernel caps it without privilege
constexpr int kSendBuffer = 4 << 20;
constexpr int kPriority = 6;                        // SO_PRIORITY of everything, as Corosync gives its tokens

void set_buffer(int fd, int forced, int plain, int bytes) {
    if (setsockopt(fd, SOL_SOCKET, forced, &bytes, sizeof bytes) != 0)
        setsockopt(fd, SOL_SOCKET, plain, &bytes, sizeof bytes);
}

Result<UniqueFd> open_socket(const Address& bind_to, std::uint8_t dscp, const char* purpose) {
    UniqueFd s(::socket(bind_to.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!s) return error("cannot open a UDP socket for %s: %s", purpose, std::strerror(errno));
    const int on = 1;
    if (bind_to.is_multicast()) setsockopt(s.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    // A new IPv6 address is listed before it can be bound, while the kernel looks for a duplicate.
    if (bind_to.family() == AF_INET6) setsockopt(s.get(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    set_buffer(s.get(), SO_RCVBUFFORCE, SO_RCVBUF, kReceiveBuffer);
    set_buffer(s.get(), SO_SNDBUFFORCE, SO_SNDBUF, kSendBuffer);
    setsockopt(s.get(), SOL_SOCKET, SO_PRIORITY, &kPriority, sizeof kPriority);
    mark(s.get(), bind_to.family(), dscp);
    setsockopt(s.get(), SOL_UDP, UDP_GRO, &on, sizeof on);     // absent in old kernels: single datagrams then
    if (::bind(s.get(), bind_to.get(), bind_to.length) != 0) {
        const int why = errno;
        const unsigned port = ntohs(reinterpret_cast<const sockaddr_in&>(bind_to.storage).sin_port);
        const char* remedy = why == EADDRINUSE      ? "another program, perhaps another node on this machine, has the port"
                             : why == EADDRNOTAVAIL ? "no interface of this machine has that address: check the node's ring0_addr"
                                                    : "check the address, the port and the permissions";
        return error("cannot bind %s port %u for %s: %s; %s", bind_to.text().c_str(), port, purpose, std::strerror(why), remedy);
    }
    return s;
}

// Index of the interface that owns `address`, 0 if none does.
unsigned interface_of(const Address& address) {
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) return 0;
    unsigned index = 0;
    for (const ifaddrs* i = list; i != nullptr && index == 0; i = i->ifa_next) {
        if (i->ifa_addr == nullptr || i->ifa_addr->sa_family != address.family()) continue;
        Address own;
        own.length = address.family() == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
        std::memcpy(&own.storage, i->ifa_addr, own.length);
        if (same_host(own, address)) index = if_nametoindex(i->ifa_name);
    }
    freeifaddrs(list);
    return index;
}

Status join_group(int receive, int send, const Address& group, const Address& own, unsigned index, int ttl) {
    const int off = 0;
    int failed = 0;
    if (group.family() == AF_INET6) {
        ipv6_mreq request{};
        request.ipv6mr_multiaddr = reinterpret_cast<const sockaddr_in6&>(group.storage).sin6_addr;
        request.ipv6mr_interface = index;
        failed |= setsockopt(receive, IPPROTO_IPV6, IPV6_JOIN_GROUP, &request, sizeof request);
        failed |= setsockopt(send, IPPROTO_IPV6, IPV6_MULTICAST_IF, &index, sizeof index);
        failed |= setsockopt(send, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &off, sizeof off);
        failed |= setsockopt(send, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &ttl, sizeof ttl);
    } else {
        ip_mreqn request{};
        request.imr_multiaddr = reinterpret_cast<const sockaddr_in&>(group.storage).sin_addr;
        request.imr_address = reinterpret_cast<const sockaddr_in&>(own.storage).sin_addr;
        request.imr_ifindex = static_cast<int>(index);
        const auto short_ttl = static_cast<unsigned char>(ttl);
        failed |= setsockopt(receive, IPPROTO_IP, IP_ADD_MEMBERSHIP, &request, sizeof request);
        failed |= setsockopt(send, IPPROTO_IP, IP_MULTICAST_IF, &request, sizeof request);
        failed |= setsockopt(send, IPPROTO_IP, IP_MULTICAST_LOOP, &off, sizeof off);
        failed |= setsockopt(send, IPPROTO_IP, IP_MULTICAST_TTL, &short_ttl, sizeof short_ttl);
    }
    if (failed != 0)
        return error("cannot join multicast group %s on the interface of %s: %s", group.text().c_str(), own.text().c_str(),
                     std::strerror(errno));
    return Done{};
}

// A socket has room for 20 groups, and keeps those of interfaces that are gone.
void leave_group(int receive, const Address& group, unsigned index) {
    group_req request{.gr_interface = index, .gr_group = group.storage};
    (void)setsockopt(receive, group.family() == AF_INET6 ? IPPROTO_IPV6 : IPPROTO_IP, MCAST_LEAVE_GROUP, &request, sizeof request);
}

class Udp final : public Transport {
public:
    explicit Udp(const UdpConfig& config) : config_(config), arena_(kArenaBytes), receive_(kBatch * kReceiveBytes) {}

    Status open() {
        Address own;
        for (const Peer& node : config_.nodes) {
            if (node.address.empty()) continue;
            Result<Address> address = parse_address(node.address, config_.port);
            if (!address) return error("node %u: %s", node.id, address.error().text.c_str());
            if (node.id == config_.self) own = *address;
            else peers_.push_back({node.id, *address});
        }
        order_peers();
        if (own.length == 0) return error("this node (%u) is not in the nodelist", config_.self);
        Result<UniqueFd> token = open_socket(own, config_.dscp, "Totem");
        if (!token) return token.error();
        token_ = std::move(*token);
        descriptors_ = {token_.get()};
        return config_.use_multicast ? open_group(own) : Status(Done{});
    }

    // What may change while it runs: nodes and addresses; ports and groups stay.
    Status reconfigure(const Configs& all) override {
        const UdpConfig& config = all.udp;
        std::vector<Remote> peers;
        Address own, before;
        for (const Peer& node : config.nodes) {
            if (node.address.empty()) continue;
            Result<Address> address = parse_address(node.address, config_.port);
            if (!address) return error("node %u: %s", node.id, address.error().text.c_str());
            if (node.id == config_.self) own = *address;
            else peers.push_back({node.id, *address});
        }
        if (own.length == 0) return error("this node (%u) is not in the nodelist", config_.self);
        for (const Peer& node : config_.nodes)
            if (node.id == config_.self) before = *parse_address(node.address, config_.port);
        flush();   // what waits is addressed by position
        if (!same_host(own, before)) {
            if (config_.use_multicast) return error("the own address cannot change while the node runs with transport udp; restart motet");
            Result<UniqueFd> token = open_socket(own, config_.dscp, "Totem");
            if (!token) return token.error();
            token_ = std::move(*token);
            descriptors_ = {token_.get()};
        }
        peers_ = std::move(peers);
        order_peers();
        config_.nodes = config.nodes;
        config_.block_unlisted = config.block_unlisted;
        return Done{};
    }

    void multicast(ByteView frame) override {
        if (!peers_.empty() || config_.use_multicast) enqueue(frame, kToAll);   // to a group also nodes may listen that are not in the list
    }
    void multicast_to(std::span<const NodeId> members, ByteView frame) override {
        if (config_.use_multicast) return multicast(frame);
        if (!std::ranges::equal(members, members_)) {
            flush();
            members_.assign(members.begin(), members.end());
        }
        if (members.size() > 1) enqueue(frame, kToMembers);
    }
    void unicast(NodeId to, ByteView frame) override {
        for (std::size_t i = 0; i < peers_.size(); ++i)
            if (peers_[i].id == to) return enqueue(frame, static_cast<int>(i));
    }

    // The group is joined on one interface. A tunnel that is made anew is another one.
    void on_time(Instant) override {
        ifreq known{};
        known.ifr_ifindex = static_cast<int>(interface_);
        if (interface_ == 0 || ::ioctl(token_.get(), SIOCGIFNAME, &known) == 0) return;
        const unsigned index = interface_of(own_);
        if (index == 0) return;
        leave_group(group_socket_.get(), group_, interface_);
        if (join_group(group_socket_.get(), send_.get(), group_, own_, index, config_.ttl)) interface_ = index;
    }

    void flush() override;
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override;
    const Counters& counters() const override { return counters_; }
    std::string describe() const override { return config_.use_multicast ? "udp" : "udpu"; }

private:
    static constexpr int kToAll = -1, kToMembers = -2;
    struct Remote {
        NodeId id;
        Address address;
    };
    struct Waiting {
        std::uint32_t offset, length;
        int to;             // index into peers_, or kToAll or kToMembers
    };

    void order_peers() {
        std::sort(peers_.begin(), peers_.end(), [](const Remote& a, const Remote& b) { return a.id < b.id; });
        behind_next_ = 1;
        for (const Remote& peer : peers_) behind_next_ += peer.id < config_.self;
    }

    Status open_group(const Address& own) {
        Address sender = own, group = own;
        sender.set_port(static_cast<std::uint16_t>(config_.port - 1));
        if (config_.broadcast) {
            reinterpret_cast<sockaddr_in&>(group.storage).sin_addr.s_addr = INADDR_BROADCAST;
        } else {
            Result<Address> parsed = parse_address(config_.group, config_.port);
            if (!parsed || !parsed->is_multicast())
                return error("totem.interface.mcastaddr: '%s' is not a multicast address", config_.group.c_str());
            group = *parsed;
        }
        Result<UniqueFd> send = open_socket(sender, config_.dscp, "multicast sending");
        if (!send) return send.error();
        Result<UniqueFd> receive = open_socket(group, config_.dscp, "multicast receiving");
        if (!receive) return receive.error();
        if (config_.broadcast) {
            const int on = 1;
            setsockopt(send->get(), SOL_SOCKET, SO_BROADCAST, &on, sizeof on);
        } else if (Status joined = join_group(receive->get(), send->get(), group, own, interface_ = interface_of(own), config_.ttl); !joined) {
            return joined;
        }
        send_ = std::move(*send);
        group_socket_ = std::move(*receive);
        group_ = group;
        own_ = own;
        descriptors_.push_back(group_socket_.get());
        return Done{};
    }

    void enqueue(ByteView frame, int to) {
        if (frame.size() > kFrameMax) return;
        if (used_ + frame.size() > arena_.size()) flush();
        std::memcpy(arena_.data() + used_, frame.data(), frame.size());
        waiting_.push_back({static_cast<std::uint32_t>(used_), static_cast<std::uint32_t>(frame.size()), to});
        used_ += frame.size();
    }

    void add_bursts(std::size_t first, std::size_t last);
    bool listed(const Address& from) const {
        return std::any_of(peers_.begin(), peers_.end(), [&](const Remote& p) { return same_host(p.address, from); });
    }

    UdpConfig config_;
    std::vector<NodeId> members_;       // as in the last multicast_to()
    std::vector<Remote> peers_;         // ascending, as the ring goes round
    std::size_t behind_next_ = 0;       // index of the one after the next in the ring, modulo their number
    UniqueFd token_, send_, group_socket_;
    Address group_, own_;
    unsigned interface_ = 0;            // on which the group is joined; 0: no particular one
    std::vector<int> descriptors_;
    std::vector<std::uint8_t> arena_, receive_;
    std::size_t used_ = 0;
    std::vector<Waiting> waiting_;
    std::vector<Run> bursts_;
    RunSender sender_;
    Counters counters_;
};

void Udp::flush() {
    if (waiting_.empty()) return;
    // Runs of frames for the same destination, whose sizes are equal except for a smaller last one, become one burst.
    std::size_t first = 0;
    for (std::size_t i = 1; i <= waiting_.size(); ++i) {
        const Waiting& head = waiting_[first];
        const bool joins = i < waiting_.size() && waiting_[i].to == head.to &&
                           Run::takes(waiting_[i].offset - head.offset, head.length, waiting_[i].length);
        if (joins) continue;
        add_bursts(first, i);
        first = i;
    }
    sender_.send(send_ ? send_.get() : token_.get(), bursts_, counters_);
    waiting_.clear();
    bursts_.clear();
    used_ = 0;
}

void Udp::add_bursts(std::size_t first, std::size_t last) {
    const Waiting& head = waiting_[first];
    const std::uint32_t length = waiting_[last - 1].offset + waiting_[last - 1].length - head.offset;
    const ByteView bytes = ByteView(arena_).subspan(head.offset, length);
    if (head.to >= 0) {
        bursts_.push_back({bytes, head.length, &peers_[static_cast<std::size_t>(head.to)].address});
    } else if (config_.use_multicast) {
        bursts_.push_back({bytes, head.length, &group_});
    } else {
        // The next in the ring comes last: the frames and the token behind them wake it once.
        for (std::size_t i = 0; i < peers_.size(); ++i) {
            const Remote& peer = peers_[(behind_next_ + i) % peers_.size()];
            if (head.to == kToAll || std::ranges::binary_search(members_, peer.id)) bursts_.push_back({bytes, head.length, &peer.address});
        }
    }
}

Received Udp::receive(const std::function<void(ByteView)>& handler) {
    Received result = Received::nothing;
    // Multicast frames first: a token must not overtake the frames that its sender sent before it.
    for (auto fd = descriptors_.rbegin(); fd != descriptors_.rend(); ++fd) {
        mmsghdr messages[kBatch];
        iovec pieces[kBatch];
        sockaddr_storage names[kBatch];
        alignas(cmsghdr) char control[kBatch][CMSG_SPACE(sizeof(int)) + CMSG_SPACE(64)];
        for (std::size_t i = 0; i < kBatch; ++i) {
            pieces[i] = {receive_.data() + i * kReceiveBytes, kReceiveBytes};
            messages[i] = {};
            messages[i].msg_hdr = {&names[i], sizeof names[i], &pieces[i], 1, control[i], sizeof control[i], 0};
        }
        ++counters_.receive_calls;
        const int got = ::recvmmsg(*fd, messages, kBatch, MSG_DONTWAIT, nullptr);
        if (got > 0) result = std::max(result, got == static_cast<int>(kBatch) ? Received::more : Received::some);
        for (int i = 0; i < got; ++i) {
            msghdr& m = messages[i].msg_hdr;
            if ((m.msg_flags & MSG_TRUNC) != 0) {
                ++counters_.dropped_truncated;
                continue;
            }
            // A node without an address must not be heard: no token could be sent to it, and no ring would form.
            if ((config_.block_unlisted && !config_.use_multicast) || peers_.size() + 1 < config_.nodes.size()) {
                Address from;
                std::memcpy(&from.storage, &names[i], sizeof names[i]);
                from.length = m.msg_namelen;
                if (!listed(from)) {
                    ++counters_.dropped_unlisted;
                    continue;
                }
            }
            const std::size_t segment = segment_of(messages[i]);
            const ByteView all(receive_.data() + static_cast<std::size_t>(i) * kReceiveBytes, messages[i].msg_len);
            if (all.empty()) {   // it is a datagram too, and counted as what it is: malformed
                ++counters_.datagrams_received;
                handler(all);
                continue;
            }
            for (std::size_t at = 0; at < all.size(); at += segment) {
                ++counters_.datagrams_received;
                handler(all.subspan(at, std::min(segment, all.size() - at)));
            }
            counters_.bytes_received += all.size();
        }
    }
    return result;
}

}  // namespace

Result<std::unique_ptr<Transport>> open_udp(const UdpConfig& config) {
    auto transport = std::make_unique<Udp>(config);
    if (Status opened = transport->open(); !opened) return opened.error();
    return std::unique_ptr<Transport>(std::move(transport));
}

}  // namespace motet::transport
