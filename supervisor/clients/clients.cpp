#include "supervisor/clients/clients.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "libs/base/files.h"
#include "libs/config/default_file.h"
#include "libs/ipc/hello.h"
#include "libs/ring/segment.h"
#include "supervisor/clients/metrics_socket.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

using config::Role;

constexpr Duration kGiveAgain = milliseconds(10);  // a worker's control socket was full
constexpr Duration kAdminLook = milliseconds(200);
constexpr std::size_t kProgramMax = 128;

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

// The path of a process's program, else its name; empty if it is gone.
std::string program_of(pid_t pid) {
    std::string path(kProgramMax, '\0');
    const ssize_t size = readlink(("/proc/" + std::to_string(pid) + "/exe").c_str(), path.data(), path.size());
    char name[16] = {};
    if (size <= 0) name_of(pid, name);
    return size > 0 ? path.substr(0, static_cast<std::size_t>(size)) : name;
}

// The uid with which its user has logged in, in digits. sudo and su do not change it.
std::string login_of(pid_t pid) { return beginning_of("/proc/" + std::to_string(pid) + "/loginuid", 15); }

bool shares_our_group(int socket, const ucred& peer) {
    constexpr std::size_t kGroupsMax = 1024;
    std::vector<gid_t> groups(kGroupsMax);
    socklen_t size = kGroupsMax * sizeof(gid_t);
    groups.resize(getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, groups.data(), &size) == 0 ? size / sizeof(gid_t) : 0);
    return peer.gid == getegid() || std::ranges::count(groups, getegid()) != 0;
}

}  // namespace

Clients::Clients(Node& node, Children& children, std::function<void()> before_motetctl)
    : node_(node),
      children_(children),
      before_motetctl_(std::move(before_motetctl)),
      stores_(children.plan().size()),
      listening_(children.plan().size()),
      access_(node.snapshot()),
      boot_(static_cast<std::uint64_t>(
          std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count())) {}

Status Clients::listen(RuntimeDir& runtime) {
    for (std::size_t i = 0; i < listening_.size(); ++i) {
        const char* const name = children_.plan()[i].socket;
        if (name == nullptr || (listening_[i] && !runtime.lacks(name))) continue;
        Result<UniqueFd> socket = runtime.listen(name, kSocketMode);
        if (!socket) return socket.error();
        listening_[i] = std::move(*socket);
        if (Status added = node_.poller->add(listening(i), Node::tag(Part::clients, i)); !added) return added;
    }
    return Done{};
}

Status Clients::listen_for_metrics(RuntimeDir& runtime, std::size_t index) {
    if (listening_[index]) return Done{};
    Result<UniqueFd> socket = supervisor::listen_for_metrics(runtime, children_.plan()[index].listen);
    if (!socket) return socket.error();
    listening_[index] = std::move(*socket);
    return Done{};
}

void Clients::on_ready(std::size_t index) {
    for (int i = 0; i < kAcceptsPerRound; ++i) {
        UniqueFd socket(accept4(listening(index), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
        if (!socket) {
            // Out of descriptors: the queue would wake us for ever. Closing one spare place would only serve one client, so
            // wait.
            if (errno != EMFILE && errno != ENFILE && errno != ENOBUFS && errno != ENOMEM) return;
            if (!std::exchange(paused_, true))
                MOTET_LOG(warning,
                          "out of file descriptors or memory: new clients wait. Raise the limit (LimitNOFILE=, ulimit -n) "
                          "or free memory.");
            (void)!node_.poller->modify(listening(index), Node::tag(Part::clients, index), {.read = false});
            return;
        }
        ucred peer{};
        socklen_t size = sizeof peer;
        if (getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) continue;
        index == children_.plan().admin() ? accept_motetctl(std::move(socket), peer)
                                          : accept_one(index, std::move(socket), peer);
    }
}

void Clients::accept_one(std::size_t index, UniqueFd socket, const ucred& peer) {
    ipc::Hello hello;
    hello.service = static_cast<std::uint32_t>(index);
    hello.node_id = node_.id;
    hello.boot_incarnation = boot_;
    const auto refuse = [&](ipc::Outcome why) {
        hello.status = static_cast<std::uint32_t>(why);
        say_hello(socket.get(), hello, {-1, -1});
    };
    const ChildPlan& plan = children_.plan()[index];
    const Role role = access_.rights(peer.uid, peer.gid).role;
    // What the requests of somebody else's service do is not known here.
    if (role < (plan.path != nullptr ? Role::admin : Role::read)) {
        ++refused_;
        note_request(peer, control::Action::connect, false, "a connection to", plan.socket);
        return refuse(ipc::Outcome::access);
    }
    if (!children_.state().serving(index)) return refuse(ipc::Outcome::try_again);
    if (!has_place(index, peer, role)) return refuse(ipc::Outcome::no_resources);

    const std::uint64_t id = node_.next_link++;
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
    std::string program = program_of(peer.pid), login = login_of(peer.pid);  // while it waits for the hello
    if (!say_hello(socket.get(), hello, {events_read_only.get(), requests_writable.get()})) return;
    control::ConnEntry entry{
        .id = id, .pid = peer.pid, .uid = peer.uid, .gid = peer.gid, .role = static_cast<std::uint32_t>(role)};
    name_of(peer.pid, entry.process);
    stores_[index].add({.entry = entry,
                        .socket = std::move(socket),
                        .worker_segment = std::move(worker_segment),
                        .client_segment = std::move(client_segment),
                        .program = std::move(program),
                        .login = std::move(login)});
    // What does not fit is tried again in the next round; while a worker is being replaced its successor gets it with the
    // rest.
    if (children_.state().has_links(index)) (void)give(index);
}

// Who is in the group that motet runs as may look, although uidgid does not list him. One without a role is told so by
// motet-admin, which knows what he has asked for.
void Clients::accept_motetctl(UniqueFd socket, const ucred& peer) {
    const std::size_t admin = children_.plan().admin();
    Role role = access_.rights(peer.uid, peer.gid).role;
    if (role == Role::none && shares_our_group(socket.get(), peer)) role = Role::read;
    if (!children_.state().has_links(admin)) {
        children_.look_at_admin();
        const std::string& last = children_[admin].last_exit;
        const std::string line = "again motet-admin does not run" + (last.empty() ? "" : " (" + last + ")") +
                                 ". The ring and the clients do without it; see the log.\n";
        (void)!send(socket.get(), line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        return;
    }
    const pools::Use use = stores_[admin].use(peer.uid, role == Role::none ? Role::read : Role::root);
    if (role != Role::root && !(role == Role::none ? pools::kStrangers : pools::kMotetctl).has_room(use)) return;
    if (stores_[admin].size() >= pools::kMotetctl.all) return;
    if (role != Role::none) before_motetctl_();
    stores_[admin].add({.entry = {.id = node_.next_link++,
                                  .pid = peer.pid,
                                  .uid = peer.uid,
                                  .gid = peer.gid,
                                  .role = static_cast<std::uint32_t>(role)},
                        .socket = std::move(socket),
                        .worker_segment = {},
                        .client_segment = {},
                        .program = program_of(peer.pid),
                        .login = login_of(peer.pid)});
    admin_look_due_ = std::max(admin_look_due_, node_.now);
    (void)give(admin);
}

// Two pools: the connections of this service, and the descriptors of this process.
bool Clients::has_place(std::size_t index, const ucred& peer, Role role) {
    const ConnectionLimits limits = ConnectionLimits::of(node_.snapshot());
    const FdStore& store = stores_[index];
    rlimit files{RLIM_INFINITY, RLIM_INFINITY};
    getrlimit(RLIMIT_NOFILE, &files);
    std::size_t connected = 0;
    for (std::size_t i = 0; i < children_.plan().admin(); ++i) connected += stores_[i].size();
    const std::size_t of_user = store.of_user(peer.uid), within = connections_within(files.rlim_cur, stores_.size());
    const bool room = store.size() < open_to(role, limits.all) && (role == Role::root || of_user < limits.of_user);
    if (room && connected < open_to(role, within)) {
        if (2 * store.size() < limits.all && 4 * of_user < 3 * limits.of_user && 2 * connected < within)
            crowded_said_ = false;
        return true;
    }
    if (std::exchange(crowded_said_, true)) return false;  // once until there is room again
    if (room)
        MOTET_LOG(warning,
                  "process %d (user %u) is refused: %zu clients are connected, and the rest of the %llu file descriptors "
                  "is kept for the node. "
                  "Raise the limit (LimitNOFILE=, ulimit -n). Further refusals are not logged.",
                  static_cast<int>(peer.pid), peer.uid, connected, static_cast<unsigned long long>(files.rlim_cur));
    else
        MOTET_LOG(warning,
                  "%s: process %d (user %u) is refused: %zu clients are connected, %zu of them this user's. The limits are "
                  "ipc.connections_max (%zu), of which %zu are open to its role, and, for users other than root, "
                  "ipc.connections_per_user_max (%zu). "
                  "Further refusals are not logged.",
                  children_.plan()[index].socket, static_cast<int>(peer.pid), peer.uid, store.size(), of_user, limits.all,
                  open_to(role, limits.all), limits.of_user);
    return false;
}

bool Clients::hand_over(std::size_t index) {
    stores_[index].hand_over_again();
    return give(index);
}

// As many as its socket takes; when it has all of its predecessor's it may begin.
bool Clients::give(std::size_t index) {
    return !stores_[index].hand_over(children_[index].control.get()) || children_.send_go(index);
}

bool Clients::owed(std::size_t index) const {
    return (stores_[index].waiting() || children_[index].go_owed) && children_.state().has_links(index);
}

void Clients::cut(std::size_t index) {
    if (stores_[index].size() > 0 && index != children_.plan().admin())
        MOTET_LOG(notice, "%s: its %zu clients are disconnected", children_.plan()[index].name, stores_[index].size());
    stores_[index].clear();
}

// Daemons of Pacemaker that lose their connection end for good, on all nodes at once, and leave the resources running.
// So their user gets an item with the rights that it has.
void Clients::spare_pacemaker(const Access& before) {
    const auto user = static_cast<uid_t>(node_.snapshot().number_or(config::kPacemakerUser, 0));
    std::set<gid_t> groups;
    // pacemakerd grants access before it starts its daemons, and may wait for sbd in between.
    if (const auto group = node_.snapshot().number(config::kPacemakerGroup); group && !program_of(granter_).empty())
        groups.insert(static_cast<gid_t>(*group));
    for (std::size_t i = 0; i < children_.plan().admin(); ++i)
        for (const auto& [id, client] : stores_[i].all())
            if (client.entry.uid == user) groups.insert(client.entry.gid);
    config::Roles kept;
    for (const gid_t group : groups)
        if (const config::Rights has = before.rights(user, group), gets = access_.rights(user, group); !gets.includes(has))
            for (const config::Rights& rights : {has, gets}) kept.add(Access::Of::user, user, rights);
    if (kept.items().empty()) return;
    const char* why =
        "uidgid: hacluster keeps the rights that the configuration takes away, as Pacemaker would end. "
        "To force the change, stop Pacemaker on this node and reload, or restart the node";
    MOTET_LOG(warning, "%s", why);
    access_.spare(kept);
    config::Snapshot& snapshot = node_.configuration.snapshot;
    kept.write(snapshot);
    snapshot.set(config::kSparedUser, std::to_string(user));
    snapshot.set(config::kObjections, std::string(snapshot.get_or(config::kObjections, "")) + why + "\n");
    if (Result<Configuration> made = Configuration::of(snapshot)) node_.configuration.file = std::move(made->file);
}

void Clients::configure() {
    const Access before = access_;
    access_.configure(node_.snapshot());
    spare_pacemaker(before);
    for (const Access::Of which : {Access::Of::user, Access::Of::group})
        if (const std::size_t gone = before.granted(which).size() - access_.granted(which).size(); gone != 0)
            MOTET_LOG(notice, "uidgid: the grants of %zu %s end with their items", gone,
                      which == Access::Of::user ? "users" : "groups");
    review(std::exchange(unreviewed_, std::nullopt).value_or(before));
}

void Clients::on_access(const control::Access& change) {
    if (!unreviewed_) unreviewed_ = access_;
    access_serial_ = std::max(access_serial_, change.serial);
    if (change.id <= UINT32_MAX)
        access_.set(change.is_group != 0 ? Access::Of::group : Access::Of::user, static_cast<std::uint32_t>(change.id),
                    change.granted != 0);
}

// The list is also the confirmation that a client of cmap waits for, so it comes behind the end of the connections.
void Clients::review(const Access& before) {
    for (std::size_t i = 0; i < children_.plan().admin(); ++i) {
        const std::vector<std::uint64_t> lost = stores_[i].review([&](const control::ConnEntry& client) {
            const config::Rights now = access_.rights(client.uid, client.gid);
            return now.includes(before.rights(client.uid, client.gid)) ? now.role : Role::none;
        });
        if (lost.empty()) continue;
        MOTET_LOG(notice, "%s: %zu connections are ended, because their users have lost a right; the first is of user %u",
                  children_.plan()[i].name, lost.size(), stores_[i].find(lost.front())->entry.uid);
        static_assert(kConnectionsMax * sizeof(std::uint64_t) <= control::kBodyMax);
        children_.tell(i, control::header_of(control::Type::revoke),
                       {reinterpret_cast<const std::uint8_t*>(lost.data()), lost.size() * sizeof(std::uint64_t)});
        for (const std::uint64_t id : lost) stores_[i].hang_up(id);
    }
    tell_grants();
}

bool Clients::send_grants() {
    access_serial_ = 0;
    return tell_grants();
}

bool Clients::tell_grants() {
    static_assert(2 * config::kGrantsMax * sizeof(std::uint32_t) <= control::kBodyMax);
    std::vector<std::uint32_t> ids = access_.granted(Access::Of::user);
    const control::Grants grants{access_serial_, ids.size()};
    std::ranges::copy(access_.granted(Access::Of::group), std::back_inserter(ids));
    return children_.tell(children_.plan().serving(kCfgService), control::header_of(grants),
                          {reinterpret_cast<const std::uint8_t*>(ids.data()), ids.size() * sizeof(std::uint32_t)});
}

// The worker names a connection of its own; whose that is, the kernel has told us.
void Clients::on_audit(std::size_t index, const control::Message& message) {
    const auto said = message.as<control::Audit>();
    const ChildPlan& plan = children_.plan()[index];
    const Connection* client = stores_[index].find(said.connection);
    if (client == nullptr || plan.path != nullptr) return;
    if (said.allowed != 0 && said.action == std::uint64_t(control::Action::grant)) granter_ = client->entry.pid;
    const bool known = said.action <= static_cast<std::uint64_t>(control::Action::kill);
    audit({.is = {.pid = client->entry.pid,
                  .action = known ? static_cast<control::Action>(said.action) : control::Action::other,
                  .allowed = said.allowed != 0,
                  .uid = client->entry.uid,
                  .role = static_cast<Role>(client->entry.role),
                  .count = std::clamp<std::uint64_t>(said.count, 1, UINT32_MAX)},
           .process = plan.is_admin ? "motet" : plan.name,
           .text = std::string(as_text(message.body).substr(0, plan.is_admin ? spool::kTextMax : control::kLineMax)),
           .label = client->program.empty() ? client->entry.process : client->program,
           .fields = client->login});
}

void Clients::note_request(const ucred& peer, control::Action action, bool allowed, const std::string& request,
                           const std::string& subject) {
    audit({.is = {.pid = peer.pid,
                  .action = action,
                  .allowed = allowed,
                  .uid = peer.uid,
                  .role = access_.rights(peer.uid, peer.gid).role},
           .process = "motet",
           .text = request + "\n" + subject,
           .label = program_of(peer.pid),
           .fields = login_of(peer.pid)});
}

void Clients::audit(spool::Record entry) {
    entry.is.kind = spool::Kind::audit;
    entry.is.level = entry.is.allowed ? log::Level::notice : log::Level::warning;
    if (entry.is.allowed || refusals_.admit(entry, node_.now)) logging::note(std::move(entry));
}

void Clients::on_time() {
    if (unreviewed_) review(*std::exchange(unreviewed_, std::nullopt));
    for (std::size_t i = 0; i < stores_.size(); ++i)
        if (owed(i)) (void)give(i);
    if (stores_.back().size() == 0 || node_.now < admin_look_due_) return;
    admin_look_due_ = node_.now + kAdminLook;
    children_.look_at_admin();
}

Instant Clients::deadline() const {
    for (std::size_t i = 0; i < stores_.size(); ++i)
        if (owed(i)) return node_.now + kGiveAgain;
    return stores_.back().size() != 0 ? admin_look_due_ : kNever;
}

void Clients::on_tick() {
    for (spool::Record& entry : refusals_.due(node_.now)) logging::note(std::move(entry));
    if (!std::exchange(paused_, false)) return;
    for (std::size_t i = 0; i < listening_.size(); ++i)
        if (children_.plan()[i].socket != nullptr)
            (void)!node_.poller->modify(listening(i), Node::tag(Part::clients, i), {});
}

Status Clients::resume() {
    if (stores_.size() != children_.plan().size() || listening_.size() != stores_.size())
        return error("the state of the previous supervisor is damaged");
    access_.configure(node_.snapshot());
    for (std::size_t i = 0; i < listening_.size(); ++i)
        if (children_.plan()[i].socket != nullptr)
            if (Status added = node_.poller->add(listening(i), Node::tag(Part::clients, i)); !added) return added;
    return Done{};
}

}  // namespace motet::supervisor
