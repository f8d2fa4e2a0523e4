#include "membership/transport/common/segments.h"

#include <netinet/in.h>
#include <netinet/udp.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace motet::transport {
namespace {

constexpr std::size_t kCall = 64;  // runs in one system call

bool several(const Run& run) { return run.segment < run.bytes.size(); }

void send_singly(int socket, Run& run, Counters& counters) {
    for (std::size_t at = 0; at < run.bytes.size(); at += run.segment) {
        const std::size_t size = std::min<std::size_t>(run.segment, run.bytes.size() - at);
        ++counters.send_calls;
        if (::sendto(socket, run.bytes.data() + at, size, MSG_NOSIGNAL, run.to->get(), run.to->length) < 0) {
            counters.failed(run.failed = errno);
        } else {
            ++counters.datagrams_sent;
            counters.bytes_sent += size;
        }
    }
}

}  // namespace

void RunSender::send(int socket, std::span<Run> runs, Counters& counters) {
    while (!runs.empty()) runs = runs.subspan(send_some(socket, runs, counters));
}

// How many are done.
std::size_t RunSender::send_some(int socket, std::span<Run> runs, Counters& counters) {
    mmsghdr messages[kCall];
    iovec pieces[kCall];
    alignas(cmsghdr) char control[kCall][CMSG_SPACE(sizeof(std::uint16_t))];
    std::size_t count = 0;
    for (; count < std::min(kCall, runs.size()); ++count) {
        const Run& run = runs[count];
        if (several(run) && run.segment > segment_max_) break;
        pieces[count] = {const_cast<std::uint8_t*>(run.bytes.data()), run.bytes.size()};
        messages[count] = {};
        msghdr& message = messages[count].msg_hdr;
        message.msg_name = const_cast<sockaddr_storage*>(&run.to->storage);
        message.msg_namelen = run.to->length;
        message.msg_iov = &pieces[count];
        message.msg_iovlen = 1;
        if (!several(run)) continue;
        message.msg_control = control[count];
        message.msg_controllen = sizeof control[count];
        cmsghdr* const option = CMSG_FIRSTHDR(&message);
        option->cmsg_level = SOL_UDP;
        option->cmsg_type = UDP_SEGMENT;
        option->cmsg_len = CMSG_LEN(sizeof(std::uint16_t));
        const auto size = static_cast<std::uint16_t>(run.segment);
        std::memcpy(CMSG_DATA(option), &size, sizeof size);
    }
    Run& first = runs[0];
    if (count == 0) return send_singly(socket, first, counters), 1;
    int sent = 0;
    do {
        ++counters.send_calls;
        sent = ::sendmmsg(socket, messages, static_cast<unsigned>(count), MSG_NOSIGNAL);
    } while (sent < 0 && errno == EINTR);
    for (const Run& run : runs.first(static_cast<std::size_t>(std::max(sent, 0)))) {
        counters.datagrams_sent += (run.bytes.size() + run.segment - 1) / run.segment;
        counters.bytes_sent += run.bytes.size();
    }
    if (sent > 0) return static_cast<std::size_t>(sent);
    if (several(first) && (errno == EINVAL || errno == EMSGSIZE || errno == EIO || errno == EOPNOTSUPP)) {
        // Too large for the interface, or segments that it cannot make: one by one it shows.
        segment_max_ = errno == EIO || errno == EOPNOTSUPP ? 0 : first.segment - 1;
        send_singly(socket, first, counters);
    } else {
        counters.failed(first.failed = errno);
    }
    return 1;
}

std::size_t segment_of(mmsghdr& received) {
    for (cmsghdr* option = CMSG_FIRSTHDR(&received.msg_hdr); option != nullptr;
         option = CMSG_NXTHDR(&received.msg_hdr, option)) {
        if (option->cmsg_level != SOL_UDP || option->cmsg_type != UDP_GRO) continue;
        int size = 0;
        std::memcpy(&size, CMSG_DATA(option), sizeof size);
        if (size > 0) return static_cast<std::size_t>(size);
    }
    return received.msg_len;
}

}  // namespace motet::transport
