#include "libs/client/sam/line.h"

#include <algorithm>
#include <utility>

#include "libs/client/ask.h"
#include "libs/client/sam/clock.h"

namespace motet::client::sam {
namespace {

constexpr std::uint32_t kRequestMax = 256;

// How replies of confdb and of quorum begin.
struct Reply {
    std::uint32_t error = 0, info = 0, value = 0;
};

int ms_until(Instant until) { return static_cast<int>(std::max<std::int64_t>(0, (until - now()).ms())); }

}  // namespace

cs_error_t Line::connect(const char* service, Instant until) {
    close();
    std::unique_ptr<ipc::ClientLink> link;
    const int limit_ms = std::clamp(ms_until(until), 1, ipc::ClientLink::kHelloTimeoutMs);
    const ipc::Outcome made = ipc::ClientLink::connect(service, kRequestMax, link, limit_ms);
    link_ = link.release();
    return to_cs(made);
}

void Line::close() {
    delete std::exchange(link_, nullptr);
    busy_ = false;
}

bool Line::settle() {
    link_->release();
    const ipc::ClientLink::Settled settled = link_->settle();
    if (settled.health != ipc::Outcome::ok || link_->health() != ipc::Outcome::ok)
        close();
    else if (!settled.empty)
        link_->kick();
    return up();
}

void Line::ask(std::uint16_t type, std::initializer_list<ByteView> pieces) {
    std::size_t length = 0;
    for (const ByteView piece : pieces) length += piece.size();
    const ipc::Outcome posted = link_->post(type, static_cast<std::uint32_t>(length), [&](std::uint8_t* to) {
        for (const ByteView piece : pieces) to = std::copy(piece.begin(), piece.end(), to);
    });
    busy_ = true;
    if (posted != ipc::Outcome::ok) close();
}

cs_error_t Line::answer(Instant until, std::uint32_t* value) {
    if (!link_) return CS_ERR_LIBRARY;
    Reply reply;
    std::size_t got = 0;
    const ipc::Outcome heard = link_->collect(ms_until(until), room_of(reply), got);
    if (heard == ipc::Outcome::try_again) return CS_ERR_TRY_AGAIN;
    busy_ = false;
    if (heard != ipc::Outcome::ok || reply.error < CS_OK || reply.error > CS_ERR_SECURITY) {
        close();
        return heard != ipc::Outcome::ok ? to_cs(heard) : CS_ERR_LIBRARY;
    }
    if (value != nullptr) *value = reply.value;
    return static_cast<cs_error_t>(reply.error);
}

}  // namespace motet::client::sam
