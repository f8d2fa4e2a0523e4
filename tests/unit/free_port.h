// For tests that must name a port before they open it, while other tests run on the same machine.
#pragma once
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>

#include "libs/base/unique_fd.h"

namespace motet {

// A UDP port that the kernel has just found unused on every IPv4 address; 0 if it has none.
inline std::uint16_t free_port() {
    const UniqueFd fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_in own{.sin_family = AF_INET, .sin_port = 0, .sin_addr = {}, .sin_zero = {}};
    socklen_t size = sizeof own;
    auto* const name = reinterpret_cast<sockaddr*>(&own);
    return bind(fd.get(), name, size) == 0 && getsockname(fd.get(), name, &size) == 0 ? ntohs(own.sin_port) : 0;
}

}  // namespace motet
