// The line between motet-admin and membership, over which inquiries go to other members and come from them. Each datagram
// is a node's id and the contents of one inquiry. Nobody waits at it: what does not fit is lost, and is asked for again.
#pragma once
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

#include "libs/base/ids.h"
#include "libs/base/unique_fd.h"
#include "libs/control/control.h"
#include "libs/loop/loop.h"

namespace motet::control {

class InquiryLine {
public:
    InquiryLine(loop::Poller& poller, std::uint64_t tag) : poller_(poller), tag_(tag) {}

    // Of Type::inquiry_line. It replaces the last one.
    void take(Message& message) {
        close();
        for (const int fd : std::exchange(message.fds, {})) socket_ = UniqueFd(fd);
        if (socket_ && !poller_.add(socket_.get(), tag_)) socket_.reset();
    }

    void send(NodeId node, ByteView contents) const {
        Bytes datagram;
        Writer out(datagram);
        out.u32(node);
        out.bytes(contents);
        if (socket_) (void)::send(socket_.get(), datagram.data(), datagram.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }

    // One batch, so that a flood does not keep the process from its other work.
    template <class Handler>
    void receive(Handler handler) {
        std::array<std::uint8_t, kDatagramMax> bytes{};
        for (int i = 0; i < kBatch && socket_; ++i) {
            const ssize_t size = recv(socket_.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
            if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
            if (size <= 0) return close();
            Reader in(ByteView(bytes).first(static_cast<std::size_t>(size)));
            if (const NodeId node = in.u32(); in.ok()) handler(node, in.rest());
        }
    }

private:
    static constexpr std::size_t kDatagramMax = 2048;
    static constexpr int kBatch = 8;

    void close() {
        if (socket_) poller_.remove(socket_.get());
        socket_.reset();
    }

    loop::Poller& poller_;
    std::uint64_t tag_;
    UniqueFd socket_;
};

}  // namespace motet::control
