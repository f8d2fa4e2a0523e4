#include "libs/rsm/group.h"

#include <sys/epoll.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cstring>

#include "libs/base/text.h"

namespace motet::rsm {
namespace {

constexpr Duration kJoinPause = milliseconds(100), kSendPause = milliseconds(1);
constexpr int kEventsMax = 1024;                            // in one receive()
constexpr std::size_t kWaitingMax = std::size_t{32} << 20;  // bytes; further messages are lost, which the protocol bears

Group& group_of(cpg_handle_t handle) {
    void* context = nullptr;
    cpg_context_get(handle, &context);
    return *static_cast<Group*>(context);
}

}  // namespace

Group::Group(const std::string& name, int epoll) : epoll_(epoll) {
    name_.length = static_cast<std::uint32_t>(name.copy(name_.value, sizeof name_.value));
}

void Group::on_message(cpg_handle_t handle, const cpg_name*, std::uint32_t node, std::uint32_t pid, void* data,
                       std::size_t size) {
    group_of(handle).replica_->on_message({node, pid}, {static_cast<const std::uint8_t*>(data), size});
}

void Group::on_view(cpg_handle_t handle, const cpg_name*, const cpg_address* members, std::size_t count, const cpg_address*,
                    std::size_t, const cpg_address*, std::size_t) {
    std::vector<Member> view;
    for (const cpg_address& member : std::span(members, count)) view.push_back({member.nodeid, member.pid});
    Group& group = group_of(handle);
    group.replica_->on_view(group.self_, view);
}

cs_error_t Group::join() {
    if (fd_ < 0) {
        cpg_callbacks_t callbacks{on_message, on_view};
        if (const cs_error_t result = cpg_initialize(&handle_, &callbacks); result != CS_OK) return result;
        cpg_context_set(handle_, this);
        cpg_fd_get(handle_, &fd_);
        epoll_event readable{.events = EPOLLIN, .data = {}};
        if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd_, &readable) != 0) return CS_ERR_NO_RESOURCES;
    }
    self_.pid = static_cast<std::uint32_t>(getpid());
    const cs_error_t result = cpg_local_get(handle_, &self_.node);
    return result == CS_OK ? cpg_join(handle_, &name_) : result;
}

// Of join(). An engine that has given a connection admits the user.
std::string Group::refusal(cs_error_t result) const {
    if (result != CS_ERR_ACCESS)
        return "the cluster engine does not serve (error " + std::to_string(result) + "); it is tried again";
    if (fd_ < 0) return "the cluster engine does not admit this user; list it under uidgid";
    return "this user may not join the group \"" + printable({name_.value, name_.length}) +
           "\"; under uidgid it needs the role member, and that group in cpg_groups";
}

bool Group::quorate() {
    if (!quorum_) {
        quorum_handle_t handle = 0;
        quorum_callbacks_t none{};
        std::uint32_t type = 0;
        if (quorum_initialize(&handle, &none, &type) != CS_OK) return false;
        quorum_ = handle;
    }
    int quorate = 0;
    if (quorum_getquorate(*quorum_, &quorate) == CS_OK) return quorate != 0;
    disconnect_quorum();
    return false;
}

void Group::disconnect_quorum() {
    if (quorum_) quorum_finalize(*quorum_);
    quorum_.reset();
}

void Group::disconnect() {
    disconnect_quorum();
    if (fd_ < 0) return;
    epoll_ctl(epoll_, EPOLL_CTL_DEL, fd_, nullptr);
    cpg_finalize(handle_);
    fd_ = -1;
    joined_ = more_ = false;
    waiting_.clear();
    waiting_bytes_ = 0;
}

void Group::receive(Replica& replica, Instant now) {
    replica_ = &replica;
    if (!replica.empty()) disconnect_quorum();
    cs_error_t result = CS_ERR_TRY_AGAIN;
    if (!joined_ && now >= try_again_) {
        try_again_ = now + kJoinPause;
        result = join();
        joined_ = result == CS_OK;
        replica.on_join(joined_ ? "" : refusal(result));
    }
    if (fd_ >= 0 && (result == CS_OK || result == CS_ERR_TRY_AGAIN)) {
        result = CS_OK;
        for (int events = 0; result == CS_OK && events < kEventsMax; ++events)
            result = cpg_dispatch(handle_, CS_DISPATCH_ONE_NONBLOCKING);
        more_ = result == CS_OK;
    }
    if (result == CS_OK || result == CS_ERR_TRY_AGAIN) return send_waiting();
    disconnect();
    replica.on_view(self_, {});
}

void Group::send(Bytes message) {
    if (!joined_ || waiting_bytes_ > kWaitingMax) return;
    waiting_bytes_ += message.size();
    waiting_.push_back(std::move(message));
    send_waiting();
}

// Another error means that the connection is lost, which the next dispatch finds too.
void Group::send_waiting() {
    for (; !waiting_.empty(); waiting_.pop_front()) {
        const iovec piece{waiting_.front().data(), waiting_.front().size()};
        if (cpg_mcast_joined(handle_, CPG_TYPE_AGREED, &piece, 1) == CS_ERR_TRY_AGAIN) return;
        waiting_bytes_ -= piece.iov_len;
    }
}

Instant Group::deadline(Instant now) const {
    return !joined_ ? try_again_ : more_ ? now : waiting_.empty() ? kNever : now + kSendPause;
}

}  // namespace motet::rsm
