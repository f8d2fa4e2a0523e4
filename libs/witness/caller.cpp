#include "libs/witness/caller.h"

#include <cerrno>

namespace motet::witness {

// It is not connected, as that would keep a source address that the machine may lose.
Result<Caller> Caller::open(const KeySource& keys, std::string_view id, const std::string& address, std::uint16_t port) {
    const Result<std::string> key = keys.key_for(id);
    if (!key) return key.error();
    Result<Channel> channel = Channel::make(*key);
    if (!channel) return channel.error();
    const Result<transport::Address> to = transport::parse_address(address, port);
    if (!to) return to.error();
    UniqueFd socket(::socket(to->family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket) return error("no socket for %s: %s", address.c_str(), std::strerror(errno));
    return Caller(std::move(*channel), std::move(socket), *to);
}

void Caller::send(ByteView request) const {
    const Bytes datagram = channel_.seal(Channel::Way::request, request);
    (void)::sendto(socket_.get(), datagram.data(), datagram.size(), 0, to_.get(), to_.length);
}

std::optional<Bytes> Caller::receive() const {
    constexpr int kBatch = 16;
    std::array<std::uint8_t, kDatagramMax> buffer{};
    for (int i = 0; i < kBatch; ++i) {
        const ssize_t size = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
        if (size < 0) break;
        if (auto answer = channel_.open(Channel::Way::answer, ByteView(buffer).first(static_cast<std::size_t>(size))))
            return answer;
    }
    return std::nullopt;
}

}  // namespace motet::witness
