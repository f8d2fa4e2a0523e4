// The lines between processes of one node: control messages of the supervisor and its children (with descriptors and
// without), what their bodies are decoded to, records between membership and workers, and questions of the parser to the
// process that looks names up. All over socket pairs of this process. First byte: which.
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "libs/config/live.h"
#include "libs/control/control.h"
#include "libs/feed/feed.h"
#include "reader/names.h"
#include "tests/fuzz/driver.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/confdb/pages.h"

namespace {

using namespace motet;
using namespace motet::fuzz;

struct Pair {
    Pair() { MOTET_ASSERT(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) == 0); }
    ~Pair() { ::close(fds[0]), ::close(fds[1]); }
    int fds[2];
};

// The lowest that is free: the same before and after, or one was left open.
int free_descriptor() {
    const int fd = ::dup(0);
    ::close(fd);
    return fd;
}

// A datagram as a child or supervisor that was broken into could send it.
void messages(Draw& draw) {
    constexpr int null = 0;
    Pair pair;
    control::Message message;
    unsigned sent = 0;
    while (draw.more() && sent++ < 16) {
        const std::uint32_t fds = draw.one_in(4) ? draw.below(8) : 0;
        Bytes bytes = record(control::Header{.type = draw.u8(), .n = draw.u8(), .words = {draw.number(), draw.number()}}) +
                      draw.bytes(255);
        if (draw.one_in(8)) bytes.resize(draw.below(80));
        if (draw.one_in(32)) bytes.resize(control::kBodyMax + 63 + draw.below(3));
        iovec part{bytes.data(), bytes.size()};
        alignas(cmsghdr) char ancillary[CMSG_SPACE(8 * sizeof(int))] = {};
        msghdr header{};
        header.msg_iov = &part;
        header.msg_iovlen = 1;
        if (fds != 0) {
            header.msg_control = ancillary;
            header.msg_controllen = CMSG_SPACE(fds * sizeof(int));
            cmsghdr* c = CMSG_FIRSTHDR(&header);
            c->cmsg_level = SOL_SOCKET, c->cmsg_type = SCM_RIGHTS, c->cmsg_len = CMSG_LEN(fds * sizeof(int));
            for (std::uint32_t i = 0; i < fds; ++i) std::memcpy(CMSG_DATA(c) + i * sizeof(int), &null, sizeof null);
        }
        if (sendmsg(pair.fds[0], &header, MSG_NOSIGNAL) < 0) continue;
        const bool accepts = draw.one_in(2);
        const control::Received received = control::receive(pair.fds[1], accepts, message);
        MOTET_ASSERT(received != control::Received::nothing);
        if (received == control::Received::message)
            MOTET_ASSERT(message.body.size() + sizeof(control::Header) == bytes.size() &&
                         (accepts ? message.fds.size() == fds : message.fds.empty()));
        else
            MOTET_ASSERT(message.fds.empty() && message.body.empty());
        for (const int fd : message.fds) ::close(fd);
    }
}

// What confdb tells the supervisor of keys that a client has changed.
void live_keys(ByteView bytes) {
    const auto changes = config::decode_live(bytes);
    if (!changes) return;
    MOTET_ASSERT(config::decode_live(config::encode(*changes)) == changes, "another change comes back");
    static const config::Snapshot running = fuzz::base_configuration();
    if (const auto fresh = config::with_changes(running, *changes)) MOTET_ASSERT(config::Snapshot::decode(fresh->encode()));
}

void records(ByteView bytes) {
    if (const auto init = feed::decode_init(bytes)) {
        Bytes again;
        feed::encode_init(*init, again);
        MOTET_ASSERT(again == Bytes(bytes.begin(), bytes.end()));
    }
    (void)feed::decode_step(bytes), (void)feed::decode_complete(bytes), (void)feed::decode_message(bytes),
        (void)feed::decode_submit(bytes);
    (void)confdb::decode_news(bytes);
}

class NoNames final : public reader::Names {
    std::optional<std::string> address(std::string_view host, config::IpVersion) override { return check(host); }
    std::optional<std::uint32_t> user(std::string_view name) override {
        return static_cast<std::uint32_t>(check(name).size());
    }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
    static std::string check(std::string_view name) {
        MOTET_ASSERT(!name.empty() && name.size() <= reader::kNameMax && name.find('\0') == name.npos);
        return "192.0.2.1";
    }
};

void names(Draw& draw) {
    Pair pair;
    std::size_t questions = 0;
    while (draw.more() && questions < 16) {
        Bytes question =
            Bytes{static_cast<std::uint8_t>("hugx"[draw.below(4)]), static_cast<std::uint8_t>('0' + draw.below(5))} +
            draw.bytes(255);
        if (draw.one_in(16)) question.resize(draw.u8() + 200u, 'a');
        if (!question.empty() && ::send(pair.fds[0], question.data(), question.size(), MSG_NOSIGNAL) >= 0) ++questions;
    }
    NoNames answers;
    reader::serve_names(pair.fds[1], answers, questions);
    for (std::size_t i = 0; i < questions; ++i) {
        char answer[64];
        MOTET_ASSERT(::recv(pair.fds[0], answer, sizeof answer, 0) > 0, "a question without an answer");
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    Draw draw({data + 1, size - 1});
    const int free_before = free_descriptor();
    switch (data[0] % 4) {
        case 0: messages(draw); break;
        case 1: live_keys(draw.rest()); break;
        case 2: records(draw.rest()); break;
        default: names(draw);
    }
    MOTET_ASSERT(free_descriptor() == free_before, "descriptors leak");
    return 0;
}
