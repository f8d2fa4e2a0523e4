#include "libs/witness/caller.h"

#include "libs/net/address.h"

namespace motet::witness {

// They are not connected, as that would keep a source address that the machine may lose.
Caller::Caller(std::uint16_t port, std::string kept) : port_(port), routes_(std::move(kept)) {
    for (const int family : {AF_INET, AF_INET6})
        sockets_[family == AF_INET ? 0 : 1] = UniqueFd(::socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

Status Caller::aim(const std::vector<std::string>& addresses, const std::string& key) {
    // Spelled as the source of an answer is.
    std::vector<std::string> usable;
    for (const std::string& text : addresses)
        if (const Result<transport::Address> address = transport::parse_address(text, port_))
            usable.push_back(address->text());
    routes_.aim(std::move(usable), key);
    channels_.clear();
    for (const std::string& one : {routes_.kept(), key}) {
        Result<Channel> channel = Channel::make(one);
        if (!channel) return channel.error();
        channels_.emplace(one, std::move(*channel));
    }
    return Done{};
}

std::vector<int> Caller::descriptors() const {
    std::vector<int> open;
    for (const UniqueFd& socket : sockets_)
        if (socket) open.push_back(socket.get());
    return open;
}

void Caller::send(ByteView request) {
    routes_.send(request, [this](const Routes::Route& route, ByteView message) {
        const Result<transport::Address> to = transport::parse_address(route.address, port_);
        const auto channel = channels_.find(route.key);
        if (!to || channel == channels_.end()) return;
        const Bytes datagram = channel->second.seal(Channel::Way::request, message);
        (void)::sendto(sockets_[to->family() == AF_INET ? 0 : 1].get(), datagram.data(), datagram.size(), 0, to->get(),
                       to->length);
    });
}

std::vector<Caller::Received> Caller::receive() const {
    constexpr int kBatch = 16;
    std::vector<Received> answers;
    std::array<std::uint8_t, kDatagramMax> buffer{};
    for (const int socket : descriptors())
        for (int i = 0; i < kBatch; ++i) {
            transport::Address from;
            from.length = sizeof from.storage;
            const ssize_t size = ::recvfrom(socket, buffer.data(), buffer.size(), 0, from.get(), &from.length);
            if (size < 0) break;
            for (const auto& [key, channel] : channels_) {
                if (key != routes_.key() && key != routes_.kept()) continue;
                if (auto answer =
                        channel.open(Channel::Way::answer, ByteView(buffer).first(static_cast<std::size_t>(size))))
                    answers.push_back({from.text(), key, std::move(*answer)});
            }
        }
    return answers;
}

}  // namespace motet::witness
