// The socket from which a witness is called. It has no port of its own, so the caller may be behind NAT.
#pragma once
#include "libs/base/unique_fd.h"
#include "libs/net/address.h"
#include "libs/witness/channel.h"

namespace motet::witness {

class Caller {
public:
    // `address` is numeric.
    static Result<Caller> open(const KeySource& keys, std::string_view id, const std::string& address, std::uint16_t port);

    int descriptor() const { return socket_.get(); }
    // Neither waits. What cannot be sent is lost like any packet.
    void send(ByteView request) const;
    // Nothing: no answer is among the next datagrams.
    std::optional<Bytes> receive() const;

private:
    Caller(Channel channel, UniqueFd socket, const transport::Address& to)
        : channel_(std::move(channel)), socket_(std::move(socket)), to_(to) {}
    Channel channel_;
    UniqueFd socket_;
    transport::Address to_;
};

}  // namespace motet::witness
