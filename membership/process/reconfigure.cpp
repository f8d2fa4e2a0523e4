// The membership process while the node runs on: a new configuration, another key, and what the worker of cfg asks of the
// daemon on its way to the supervisor.
#include <errno.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "membership/process/process.h"
#include "membership/transport/common/guard.h"

namespace motet {

void Process::take_config(control::Message& message) {
    log::take_packed(message.as<control::Config>().logging);
    if (message.fds.size() != 1 || !node_) {
        for (const int fd : message.fds) ::close(fd);
        return;
    }
    const Result<config::Snapshot> snapshot = read_snapshot(message.fds[0]);
    ::close(message.fds[0]);
    const bool with_key = key_ >= 0;
    Status done = snapshot ? reconfigure(*snapshot) : Status(snapshot.error());
    if (done && key_lost_ && !with_key)
        done = error("the key of an earlier reload is not in use; restart motet on this node");
    if (with_key) key_lost_ = !done;
    reporting_->on_configuration(done ? "" : done.error().text);
    tick_due_ = now_;
    if (!done) MOTET_LOG(error, "the new configuration is not in force here: %s", done.error().text.c_str());
    ask_for_buffers();
    answer_config(message.as<control::Config>().number, done);
}

// A socket that is opened now has the small buffers of a process without privileges; the supervisor can enlarge them.
void Process::ask_for_buffers() {
    std::vector<int> sockets = transport::udp_sockets();
    sockets.resize(std::min(sockets.size(), control::kFdsMax));
    if (!sockets.empty()) control::send(control::kChildFd, control::header_of(control::Type::buffers), {}, sockets);
}

// All or nothing: what can fail comes first.
Status Process::reconfigure(const config::Snapshot& snapshot) {
    Result<config::TotemSettings> settings = config::totem_settings(snapshot, options_.node);
    if (!settings) return settings.error();
    if (settings->self().id != settings_.self().id) return error("the id of this node cannot change while the node runs");
    if (settings->transport != settings_.transport) return error("the transport cannot change while the node runs");
    // The transport may need the addresses that these hold.
    if (config::LinkTable::of(*settings) != config::LinkTable::of(settings_)) {
        end_trial("the links have changed during their trial");
        addresses_->close();
    }
    for (const int fd : transport_->descriptors()) poller_->remove(fd);
    const Status reached = reconfigure_transport(*settings);
    for (const int fd : transport_->descriptors()) (void)!poller_->add(fd, kTagTransport);
    listening_ = true;
    socket_ready_ = true;  // look at the new ones once
    if (!reached) return reached;
    settings_ = std::move(*settings);
    witness_.configure(settings_, *poller_, kTagWitness, now_);
    node_->reconfigure(node_config(settings_, snapshot));
    MOTET_LOG(notice, "%zu nodes, token %lld ms, consensus %lld ms from now on", settings_.nodes.size(),
              static_cast<long long>(settings_.token.ms()), static_cast<long long>(settings_.consensus.ms()));
    return Done{};
}

// Those that are not for the supervisor. A new configuration with a new key has made that accepted beside the old one. The
// others forget the old key when they hear that this node sends with the new one, so that must be true before the message
// behind the operation leaves.
bool Process::carry_out(const WorkerLink::Operation& o) {
    if (o.what == feed::kOperationSwitchKey)
        key_change_->use_new_key(now_);
    else if (o.what == feed::kOperationForgetKey)
        key_change_->forget_old_key(now_);
    else if (o.what == feed::kOperationTryLinks)
        begin_trial(o.number, as_bytes(o.text));
    else
        return false;
    return true;
}

void Process::answer_config(std::uint64_t number, const Status& done) {
    const control::Header header = control::header_of(control::ConfigTaken{number, static_cast<bool>(done)});
    if (done) return outbox_.send(header);
    constexpr std::size_t kWhyMax = 448;
    // The reason may be lost with a full socket, the result must not be.
    if (!control::send(control::kChildFd, header, as_bytes(std::string_view(done.error().text).substr(0, kWhyMax))))
        outbox_.send(header);
}

}  // namespace motet
