#include "tools/motetctl/lock/links.h"

#include <unistd.h>

#include <cstring>

#include "libs/wire/client_cpg.h"
#include "libs/wire/client_quorum.h"
#include "libs/wire/cpg.h"

namespace motet::ctl::lock {
namespace {

namespace cpg = wire::cpg_client;
namespace quorum = wire::quorum_client;

constexpr std::uint32_t kRequestMax = 256;
constexpr std::size_t kReplyMax = 4096;

int milliseconds_until(Instant limit) {
    return static_cast<int>(std::clamp<std::int64_t>((limit - loop::monotonic_now()).ms() + 1, 1, INT32_MAX));
}

cs_error_t error_of(ipc::Outcome outcome) {
    return outcome == ipc::Outcome::try_again ? CS_ERR_TIMEOUT : static_cast<cs_error_t>(outcome);
}

// Takes a value from the front.
template <class T>
bool take(ByteView& bytes, T& out) {
    if (bytes.size() < sizeof out) return false;
    std::memcpy(static_cast<void*>(&out), bytes.data(), sizeof out);
    bytes = bytes.subspan(sizeof out);
    return true;
}

template <class T>
cs_error_t front(cs_error_t result, ByteView reply, T& out) {
    return result != CS_OK || take(reply, out) ? result : CS_ERR_LIBRARY;
}

cpg::Name name_of(const std::string& group) {
    cpg::Name name;
    name.length = static_cast<std::uint32_t>(group.copy(name.value, sizeof name.value));
    return name;
}

bool read_view(ByteView event, View& view) {
    cpg::ConfchgEvent head;
    if (!take(event, head)) return false;
    const std::uint64_t members = head.members, left = members + head.left, all = left + head.joined;
    for (std::uint64_t i = 0; i < all; ++i) {
        cpg::MemberEntry entry;
        if (!take(event, entry)) return false;
        const Process who{entry.nodeid, entry.pid};
        const auto reason = static_cast<wire::cpg::Reason>(entry.reason);
        const bool asked = reason == wire::cpg::Reason::join || reason == wire::cpg::Reason::leave;
        if (i < members)
            view.members.push_back(who);
        else
            (i < left ? view.left : view.joined).push_back({who, asked});
    }
    return true;
}

}  // namespace

cs_error_t Link::connect(const char* service, Instant limit) {
    return static_cast<cs_error_t>(ipc::ClientLink::connect(service, kRequestMax, link_, milliseconds_until(limit)));
}

cs_error_t Link::ask(std::uint16_t type, ByteView payload, Bytes& reply, Instant limit) {
    const cs_error_t result = post(type, payload);
    return result == CS_OK ? collect(reply, limit) : result;
}

cs_error_t Link::post(std::uint16_t type, ByteView payload) {
    return error_of(link_->post(type, static_cast<std::uint32_t>(payload.size()),
                                [payload](std::uint8_t* to) { std::ranges::copy(payload, to); }));
}

cs_error_t Link::collect(Bytes& reply, Instant limit) {
    std::size_t got = 0;
    reply.resize(kReplyMax);
    if (const cs_error_t result = error_of(link_->collect(milliseconds_until(limit), reply, got)); result != CS_OK)
        return result;
    ByteView rest(reply.data(), got);
    cpg::Reply head;  // the same for both services
    if (!take(rest, head) || head.error < CS_OK || head.error > CS_ERR_SECURITY) return CS_ERR_LIBRARY;
    reply = Bytes(rest.begin(), rest.end());
    return static_cast<cs_error_t>(head.error);
}

cs_error_t Link::drain(const std::function<bool(std::uint16_t, ByteView)>& take_event) {
    for (ipc::ClientLink::Settled settled; !settled.empty;) {
        ring::Record record;
        for (; link_->peek(record) == ring::Pull::record; link_->pop())
            if (!take_event(record.type, record.payload)) return CS_ERR_LIBRARY;
        if (const ipc::Outcome health = link_->health(); health != ipc::Outcome::ok) return static_cast<cs_error_t>(health);
        link_->release();
        settled = link_->settle();
    }
    return CS_OK;
}

cs_error_t GroupLink::open(Instant limit) {
    constexpr std::uint32_t kRingAfterJoin = 1;
    self_.pid = static_cast<std::uint32_t>(getpid());
    Bytes reply;
    cs_error_t result = connect("cpg", limit);
    if (result == CS_OK) result = ask(cpg::Request::model, cpg::ModelRequest{self_.pid, kRingAfterJoin, 1}, reply, limit);
    if (result == CS_OK) result = ask(static_cast<std::uint16_t>(cpg::Request::local), ByteView{}, reply, limit);
    return front(result, reply, self_.node);
}

cs_error_t GroupLink::join(const std::string& group, Instant limit) {
    Bytes reply;
    group_ = group;
    return ask(cpg::Request::join, cpg::JoinRequest{self_.pid, name_of(group)}, reply, limit);
}

cs_error_t GroupLink::leave(Instant limit) {
    Bytes reply;
    return ask(cpg::Request::leave, cpg::LeaveRequest{self_.pid, name_of(group_)}, reply, limit);
}

cs_error_t GroupLink::read(Queue* queue) {
    return drain([&](std::uint16_t type, ByteView event) {
        if (static_cast<cpg::Event>(type) == cpg::Event::confchg) {
            View view;
            if (!read_view(event, view)) return false;
            joined_ = true;
            if (queue != nullptr) queue->on_view(view);
        } else if (static_cast<cpg::Event>(type) == cpg::Event::totem_confchg) {
            cpg::TotemEvent ring;
            if (!take(event, ring)) return false;
            if (queue != nullptr) queue->on_ring(ring.seq);
        }
        return true;
    });
}

cs_error_t GroupLink::position(Position& out, Instant limit) {
    Bytes reply;
    cpg::PositionReply said;
    cpg::AbandonedReply abandoned;
    const cs_error_t result = ask(static_cast<std::uint16_t>(cpg::Request::position), ByteView{}, reply, limit);
    ByteView rest = reply;
    if (result != CS_OK || !take(rest, said) || !take(rest, abandoned)) return result != CS_OK ? result : CS_ERR_LIBRARY;
    const auto age_ms = static_cast<std::int64_t>(std::min<std::uint64_t>(abandoned.age_ms, INT32_MAX));
    out = {said.ring_seq, said.holders, loop::monotonic_now() - milliseconds(age_ms)};
    return CS_OK;
}

cs_error_t GroupLink::count_members(const std::string& group, std::uint32_t& out, Instant limit) {
    Bytes reply;
    const cs_error_t result = ask(cpg::Request::membership, cpg::NameRequest{name_of(group)}, reply, limit);
    return front(result, reply, out);
}

cs_error_t GroupLink::all_groups(std::vector<Membership>& out, Instant limit) {
    constexpr std::uint32_t kAll = 3;
    struct Entry {
        std::uint32_t node = 0, pid = 0;
        cpg::Name group;
    };
    Bytes reply;
    std::uint64_t iteration = 0;
    cs_error_t result = ask(cpg::Request::iteration_start, cpg::IterationRequest{kAll, 0, {}}, reply, limit);
    for (result = front(result, reply, iteration); result == CS_OK;) {
        Entry entry;
        result = ask(cpg::Request::iteration_next, iteration, reply, limit);
        if ((result = front(result, reply, entry)) == CS_OK)
            out.push_back({{entry.group.value, std::min(entry.group.length, cpg::kNameMax)}, {entry.node, entry.pid}});
    }
    return result == CS_ERR_NO_SECTIONS ? CS_OK : result;
}

cs_error_t QuorumLink::open(Instant limit) {
    Bytes reply;
    cs_error_t result = connect("quorum", limit);
    if (result == CS_OK) result = ask(quorum::Request::open, quorum::OpenRequest{}, reply, limit);
    if (result != CS_OK) return result;
    return ask(quorum::Request::track_start, quorum::TrackRequest{0, CS_TRACK_CHANGES_ONLY, 0}, reply, limit);
}

cs_error_t QuorumLink::lease(Lease& out, Instant limit) {
    Bytes reply;
    quorum::LeaseReply said;
    const Instant asked = asked_.value_or(loop::monotonic_now());
    cs_error_t result = asked_ ? CS_OK : post(static_cast<std::uint16_t>(quorum::Request::lease), {});
    if (result != CS_OK) return result;
    result = collect(reply, limit);
    asked_ = result == CS_ERR_TIMEOUT ? std::optional(asked) : std::nullopt;
    if ((result = front(result, reply, said)) != CS_OK) return result;
    out = {.quorate = said.quorate != 0,
           .peer_in_doubt = said.peer_in_doubt != 0,
           .ring = said.ring_seq,
           .since = loop::monotonic_now() - milliseconds(said.age_ms),
           .until = asked + milliseconds(said.left_ms)};
    return CS_OK;
}

cs_error_t QuorumLink::read(bool& lost) {
    return drain([&](std::uint16_t, ByteView event) {
        quorum::RingEvent said;
        if (!take(event, said)) return false;
        lost = lost || said.quorate == 0;
        return true;
    });
}

}  // namespace motet::ctl::lock
