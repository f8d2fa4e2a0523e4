#include "witness/server.h"

#include <cerrno>
#include <sstream>

#include "libs/base/log.h"
#include "libs/loop/loop.h"
#include "libs/net/address.h"
#include "libs/sandbox/sandbox.h"
#include "libs/witness/channel.h"
#include "witness/core/voter.h"

namespace motet::witness {
namespace {

struct Cluster {
    std::string name;
    Channel channel;
    UniqueFd file;
    Record stored;
    Voter voter;
    bool disk_fails = false;
};
using Clusters = std::map<std::uint64_t, Cluster>;  // by the tag of the key

Result<UniqueFd> listen_at(const std::string& text, std::uint16_t port) {
    const Result<transport::Address> address = transport::parse_address(text, port);
    if (!address) return address.error();
    UniqueFd socket(::socket(address->family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
    const auto set = [&](int level, int option, int value) {
        (void)::setsockopt(socket.get(), level, option, &value, sizeof value);
    };
    if (socket && address->family() == AF_INET) set(IPPROTO_IP, IP_PKTINFO, 1);
    if (socket && address->family() == AF_INET6) {
        set(IPPROTO_IPV6, IPV6_V6ONLY, 0);
        set(IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
    }
    if (socket && ::bind(socket.get(), address->get(), address->length) == 0) return socket;
    return error("UDP port %u of %s: %s; see --port and --address", port, text.c_str(), std::strerror(errno));
}

// An answer leaves from the address that was called, or NAT would drop it; but by any interface.
void free_interface(msghdr& message) {
    cmsghdr* const info = CMSG_FIRSTHDR(&message);
    if (info == nullptr) return;
    const std::size_t at =
        info->cmsg_level == IPPROTO_IP ? offsetof(in_pktinfo, ipi_ifindex) : offsetof(in6_pktinfo, ipi6_ifindex);
    std::memset(CMSG_DATA(info) + at, 0, sizeof(int));
}

Result<Clusters> load(const Directory& directory) {
    const Result<std::vector<KeyFile>> files = directory.clusters();
    if (!files) return files.error();
    std::array<std::uint8_t, sizeof(std::uint64_t)> session{};
    transport::sealed::fill_randomly(session);
    Clusters clusters;
    for (const KeyFile& one : *files) {
        Result<Channel> channel = Channel::make(one.key);
        Result<UniqueFd> file = directory.open_record(one.name);
        if (!channel) return channel.error();
        Record record = directory.record(one.name);
        if (!file) {
            // A record that cannot be written may be old.
            MOTET_LOG(error, "%s; mend that, and restart the witness", file.error().text.c_str());
            record.ring.clear();
            file = UniqueFd();
        }
        MOTET_LOG(notice, "%s: %s", one.name.c_str(), describe(record).c_str());
        const std::uint64_t tag = channel->tag();
        clusters.emplace(tag, Cluster{one.name,
                                      std::move(*channel),
                                      std::move(*file),
                                      record,
                                      {record, Reader(session).u64() | 1, loop::monotonic_now()}});
    }
    return clusters;
}

// A disk that fails is no reason to stop a cluster: it is like one that is restored at the next start.
void store(Cluster& cluster) {
    const Record& record = cluster.voter.record();
    const Status stored = Directory::store(cluster.file.get(), record);
    if (!std::exchange(cluster.disk_fails, !stored) && !stored)
        MOTET_LOG(error, "%s.ring cannot be written: %s; mend that, or delete the file before the next start",
                  cluster.name.c_str(), stored.error().text.c_str());
    if (stored && std::exchange(cluster.stored, record).ring != record.ring)
        MOTET_LOG(notice, "%s: %s", cluster.name.c_str(), describe(record).c_str());
}

Bytes answer_to(Clusters& clusters, ByteView datagram) {
    const auto found = clusters.find(Channel::tag_of(datagram));
    if (found == clusters.end()) return {};
    Cluster& cluster = found->second;
    const std::optional<Bytes> message = cluster.channel.open(Channel::Way::request, datagram);
    const std::optional<Request> request = message ? decode_request(*message) : std::nullopt;
    if (!request) return {};
    const Answer answer = cluster.voter.on_request(*request, loop::monotonic_now());
    if (cluster.voter.record() != cluster.stored) store(cluster);
    return cluster.channel.seal(Channel::Way::answer, encode(answer));
}

}  // namespace

std::string describe(const Record& record) {
    if (record.ring.empty()) return "no quorate ring is known, so no node may start alone";
    std::ostringstream text;
    text << "last quorate ring " << std::hex << record.ring_seq << std::dec
         << (record.ring.size() == 1 ? ": node" : ": nodes");
    for (const NodeId node : record.ring) text << ' ' << node;
    return text.str();
}

Error serve(const Directory& directory, const std::string& address, std::uint16_t port) {
    // The port first: while an earlier process has it, that one may still grant leases.
    Result<UniqueFd> socket = listen_at(address.empty() ? "::" : address, port);
    if (!socket && address.empty()) socket = listen_at("0.0.0.0", port);
    if (!socket) return socket.error();
    Result<Clusters> clusters = load(directory);
    if (!clusters) return clusters.error();
    // The first process of a container gets only the signals that it handles.
    for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(0); });
    const auto confined = sandbox::enter(
        {.profile = sandbox::Profile::witness, .user = ::geteuid() == 0 ? "motet-witness" : "", .death_signal = 0});
    if (!confined) return confined.error();
    for (const std::string& one : confined->missing) MOTET_LOG(info, "not enforced: %s", one.c_str());
    if (clusters->empty()) MOTET_LOG(warning, "no cluster's key is in the directory; see --add and --directory");
    MOTET_LOG(notice, "clusters served on UDP port %u: %zu", port, clusters->size());

    for (std::array<std::uint8_t, kDatagramMax> buffer{};;) {
        sockaddr_storage from{};
        alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> called{};
        iovec piece{buffer.data(), buffer.size()};
        msghdr message{&from, sizeof from, &piece, 1, called.data(), called.size(), 0};
        const ssize_t size = ::recvmsg(socket->get(), &message, 0);
        if (size < 0 && errno != EINTR && errno != ENOMEM)
            return error("the socket cannot be read: %s", std::strerror(errno));
        Bytes answer = size <= 0 ? Bytes() : answer_to(*clusters, ByteView(buffer).first(static_cast<std::size_t>(size)));
        if (answer.empty()) continue;
        piece = {answer.data(), answer.size()};
        free_interface(message);
        (void)::sendmsg(socket->get(), &message, MSG_DONTWAIT);
    }
}

}  // namespace motet::witness
