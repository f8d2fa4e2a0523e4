#include "witness/server.h"

#include <sys/resource.h>

#include <cerrno>

#include "libs/base/log.h"
#include "libs/net/address.h"
#include "libs/sandbox/sandbox.h"
#include "witness/clusters.h"

namespace motet::witness {
namespace {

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

}  // namespace

Error serve(const Directory& directory, const std::string& address, std::uint16_t port) {
    // The port first: while an earlier process has it, that one may still grant leases.
    Result<UniqueFd> socket = listen_at(address.empty() ? "::" : address, port);
    if (!socket && address.empty()) socket = listen_at("0.0.0.0", port);
    if (!socket) return socket.error();
    // A cluster may have two files open.
    if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)::setrlimit(RLIMIT_NOFILE, &files);
    }
    // Never destroyed, as its threads outlive this function.
    static Clusters* const clusters = new Clusters;
    if (const Status loaded = clusters->load(directory); !loaded) return loaded.error();
    // The first process of a container gets only the signals that it handles.
    for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(0); });
    Result<sandbox::Report> confined = sandbox::enter({.profile = sandbox::Profile::witness,
                                                       .user = ::geteuid() == 0 ? "motet-witness" : "",
                                                       .death_signal = 0,
                                                       .start_threads = [] { clusters->disk().start_threads(); }});
    if (!confined) return confined.error();
    if (!confined->missing.empty()) MOTET_LOG(warning, "%s", confined->line().c_str());
    if (!clusters->disk().has_threads())
        MOTET_LOG(warning, "no thread can be started, so answers wait for the disk; raise the limit of processes");
    if (clusters->size() == 0) MOTET_LOG(warning, "no cluster's key is in the directory; see --add and --directory");
    MOTET_LOG(notice, "clusters served on UDP port %u: %zu", port, clusters->size());

    for (std::array<std::uint8_t, kDatagramMax> buffer{};;) {
        transport::Address from;
        alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> called{};
        iovec piece{buffer.data(), buffer.size()};
        msghdr message{from.get(), sizeof from.storage, &piece, 1, called.data(), called.size(), 0};
        const ssize_t size = ::recvmsg(socket->get(), &message, 0);
        if (size < 0 && errno != EINTR && errno != ENOMEM)
            return error("the socket cannot be read: %s", std::strerror(errno));
        Bytes answer =
            size <= 0 ? Bytes() : clusters->answer_to(ByteView(buffer).first(static_cast<std::size_t>(size)), from.text());
        if (answer.empty()) continue;
        piece = {answer.data(), answer.size()};
        free_interface(message);
        (void)::sendmsg(socket->get(), &message, MSG_DONTWAIT);
    }
}

}  // namespace motet::witness
