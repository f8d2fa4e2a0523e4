// Accepting clients: who they are, whether they may, their segments, the hello. They send nothing and nothing is read.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "libs/base/log.h"
#include "libs/ipc/hello.h"
#include "libs/ring/segment.h"
#include "supervisor/audit.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

// One non-blocking message on a fresh stream socket: there is room, or the client is not worth waiting for.
bool say_hello(int socket, const ipc::Hello& hello, const int (&fds)[ipc::kHelloFds]) {
    iovec part{const_cast<ipc::Hello*>(&hello), sizeof hello};
    alignas(cmsghdr) char ancillary[CMSG_SPACE(sizeof fds)] = {};
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    if (hello.status == 0) {
        message.msg_control = ancillary;
        message.msg_controllen = sizeof ancillary;
        cmsghdr* c = CMSG_FIRSTHDR(&message);
        c->cmsg_level = SOL_SOCKET;
        c->cmsg_type = SCM_RIGHTS;
        c->cmsg_len = CMSG_LEN(sizeof fds);
        std::memcpy(CMSG_DATA(c), fds, sizeof fds);
    }
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == static_cast<ssize_t>(sizeof hello);
}

// As the kernel shows it; empty if the process is gone or hidden.
void name_of(pid_t pid, char (&out)[16]) {
    const UniqueFd file(open(("/proc/" + std::to_string(pid) + "/comm").c_str(), O_RDONLY | O_CLOEXEC));
    const ssize_t size = file ? read(file.get(), out, sizeof out - 1) : 0;
    for (ssize_t i = 0; i < size; ++i)
        if (out[i] == '\n') out[i] = '\0';
}

}  // namespace

void Supervisor::accept_clients(std::size_t index) {
    for (int i = 0; i < kAcceptsPerRound; ++i) {
        UniqueFd socket(accept4(listening_[index].get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
        if (!socket) {
            // Out of descriptors: the queue would wake us for ever. Closing one spare place would only serve one client, so wait.
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) accept_pause(listening_[index].get(), listening_tag(index));
            return;
        }
        accept_one(index, std::move(socket));
    }
}

void Supervisor::accept_one(std::size_t index, UniqueFd socket) {
    ucred peer{};
    socklen_t size = sizeof peer;
    if (getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return;

    ipc::Hello hello;
    hello.service = static_cast<std::uint32_t>(index);
    hello.node_id = start_.node_id;
    hello.boot_incarnation = boot_;
    const auto refuse = [&](ipc::Outcome why) {
        hello.status = static_cast<std::uint32_t>(why);
        say_hello(socket.get(), hello, {-1, -1});
    };
    FdStore& store = clients_[index];
    const config::Role role = access_.rights(peer.uid, peer.gid).role;
    // What the requests of somebody else's service do is not known here.
    if (role < (plan_[index].path != nullptr ? config::Role::admin : config::Role::read)) {
        ++refused_;
        note_request(peer, control::Action::connect, false, "a connection to", plan_[index].socket);
        return refuse(ipc::Outcome::access);
    }
    if (!state_.serving(index)) return refuse(ipc::Outcome::try_again);
    const bool share_used = !Access::is_ours(peer.uid) && store.of_user(peer.uid) >= limits_.of_user;
    if (store.size() >= limits_.all || share_used) {
        // Once until there is room again.
        if (!std::exchange(crowded_said_, true))
            MOTET_LOG(warning, "%s: process %d (user %u) is refused: %zu clients are connected, %zu of them this user's. The limits are "
                      "ipc.connections_max (%zu) and, for users other than root, ipc.connections_per_user_max (%zu). Further refusals are not logged.",
                      plan_[index].socket, static_cast<int>(peer.pid), peer.uid, store.size(), store.of_user(peer.uid), limits_.all, limits_.of_user);
        return refuse(ipc::Outcome::no_resources);
    }
    if (4 * store.size() < 3 * limits_.all && 4 * store.of_user(peer.uid) < 3 * limits_.of_user) crowded_said_ = false;

    if (!has_descriptors_for(peer)) return refuse(ipc::Outcome::no_resources);

    const std::uint64_t id = next_link_++;
    const auto events = ring::create_segment(ring::Role::worker, id, kEventRing, kMailbox);
    if (!events) return refuse(ipc::Outcome::no_resources);
    UniqueFd worker_segment(events->writable);
    const UniqueFd events_read_only(events->read_only);
    const auto requests = ring::create_segment(ring::Role::client, id, kRequestRing, 0);
    if (!requests) return refuse(ipc::Outcome::no_resources);
    const UniqueFd requests_writable(requests->writable);
    UniqueFd client_segment(requests->read_only);

    hello.link_id = id;
    hello.request_capacity = kRequestRing;
    hello.event_capacity = kEventRing;
    hello.mailbox_capacity = kMailbox;
    std::string program = audit::program_of(peer.pid);   // while it waits for the hello
    if (!say_hello(socket.get(), hello, {events_read_only.get(), requests_writable.get()})) return;
    control::ConnEntry entry{.id = id, .pid = peer.pid, .uid = peer.uid, .gid = peer.gid, .role = static_cast<std::uint32_t>(role)};
    name_of(peer.pid, entry.process);
    store.add({.entry = entry,
               .socket = std::move(socket),
               .worker_segment = std::move(worker_segment),
               .client_segment = std::move(client_segment),
               .program = std::move(program)});
    // What does not fit is tried again in the next round; while a worker is being replaced its successor gets it with the rest.
    if (state_.has_links(index)) (void)!give_clients(index);
}

// A quarter of what there is for clients is root's alone.
bool Supervisor::has_descriptors_for(const ucred& peer) {
    rlimit files{};
    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return true;
    const std::size_t all = connections_within(files.rlim_cur, plan_.size());
    std::size_t connected = 0;
    for (const FdStore& store : clients_) connected += store.size();
    if (connected < all / 2) short_said_ = false;
    if (connected < (Access::is_ours(peer.uid) ? all : all - all / 4)) return true;
    if (!std::exchange(short_said_, true))
        MOTET_LOG(warning, "process %d (user %u) is refused: %zu clients are connected, and the rest of the %llu file descriptors is kept for the node. "
                  "Raise the limit (LimitNOFILE=, ulimit -n). Further refusals are not logged.",
                  static_cast<int>(peer.pid), peer.uid, connected, static_cast<unsigned long long>(files.rlim_cur));
    return false;
}

void Supervisor::review_clients(const Access& before) {
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        const std::vector<std::uint64_t> lost = clients_[i].review([&](const control::ConnEntry& client) {
            const config::Rights now = access_.rights(client.uid, client.gid);
            return now.includes(before.rights(client.uid, client.gid)) ? now.role : config::Role::none;
        });
        if (lost.empty()) continue;
        MOTET_LOG(notice, "%s: %zu connections are ended, because their users have lost a right; the first is of user %u", plan_[i].name, lost.size(),
                  clients_[i].find(lost.front())->entry.uid);
        static_assert(kConnectionsMax * sizeof(std::uint64_t) <= control::kBodyMax);
        tell(i, control::header_of(control::Type::revoke), {reinterpret_cast<const std::uint8_t*>(lost.data()), lost.size() * sizeof(std::uint64_t)});
        for (const std::uint64_t id : lost) clients_[i].hang_up(id);
    }
}

// The worker names a connection of its own; whose that is, the kernel has told us.
void Supervisor::on_audit(std::size_t index, const control::Message& message) {
    const Connection* client = clients_[index].find(message.header.a);
    if (client == nullptr || plan_[index].path != nullptr) return;
    const std::string_view body = as_text(message.body), request = body.substr(0, body.find('\n'));
    const bool known = message.header.b <= static_cast<std::uint64_t>(control::Action::kill);
    audit::note({.service = plan_[index].name,
                 .action = known ? static_cast<control::Action>(message.header.b) : control::Action::other,
                 .allowed = message.header.c != 0,
                 .uid = client->entry.uid,
                 .pid = client->entry.pid,
                 .role = static_cast<config::Role>(client->entry.role),
                 .program = client->program.empty() ? client->entry.process : client->program,
                 .request = request,
                 .subject = body.substr(std::min(request.size() + 1, body.size())),
                 .count = std::clamp<std::uint64_t>(message.header.d, 1, UINT32_MAX)},
                now_);
}

void Supervisor::note_request(const ucred& peer, control::Action action, bool allowed, std::string_view request, std::string_view subject) const {
    audit::note({.service = "motet",
                 .action = action,
                 .allowed = allowed,
                 .uid = peer.uid,
                 .pid = peer.pid,
                 .role = access_.rights(peer.uid, peer.gid).role,
                 .program = audit::program_of(peer.pid),
                 .request = request,
                 .subject = subject},
                now_);
}

void Supervisor::accept_pause(int listening, std::uint64_t tag) {
    if (!accept_paused_) MOTET_LOG(warning, "out of file descriptors or memory: new clients wait. Raise the limit (LimitNOFILE=, ulimit -n) or free memory.");
    accept_paused_ = true;
    (void)!poller_->modify(listening, tag, {.read = false});
}

void Supervisor::accept_resume() {
    if (!accept_paused_) return;
    accept_paused_ = false;
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (listening_[i]) (void)!poller_->modify(listening_[i].get(), listening_tag(i), {});
}

}  // namespace motet::supervisor
