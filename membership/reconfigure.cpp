// The membership process while the node runs on: a new configuration, another key, and what the worker of cfg asks of the
// daemon on its way to the supervisor.
#include <errno.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <cstring>

#include "libs/base/log.h"
#include "membership/process.h"
#include "membership/transport/common/guard.h"

namespace motet {
// In order, as far as the supervisor's socket takes them; the rest stays with its link.
bool Process::forward_operations() {
    bool any = false;
    for (auto& [number, link] : links_) {
        const std::deque<Link::Operation>& waiting = link->operations();
        while (!waiting.empty()) {
            const Link::Operation& o = waiting.front();
            const control::Header header = control::header_of(control::Operation{o.what, o.number, number});
            if (!control::send(control::kChildFd, header, as_bytes(o.text))) break;
            link->operation_done();
            any = true;
        }
    }
    return any;
}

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
    if (done && key_lost_ && !with_key) done = error("the key of an earlier reload is not in use; restart motet on this node");
    if (with_key) key_lost_ = !done;
    not_in_force_ = done ? "" : done.error().text;
    status_due_ = pages_due_ = now_;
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

// A peer that does not answer may have moved, and its name with it. A new address comes as a new configuration.
void Process::ask_for_addresses() {
    Lookups::Links named, up, down;
    for (const config::NodeSettings& node : settings_.nodes)
        for (std::size_t link = 0; link < node.addresses.size() && node.id != settings_.self().id; ++link)
            if (node.by_name(link)) named.emplace_back(node.id, link);
    const std::span<const transport::LinkState> links = transport_->links();
    for (const transport::LinkState& link : links)
        if (!named.empty() && link.connected && !link.one_way) up.emplace_back(link.peer, link.link);
    for (const auto& link : named)   // of a transport that does not watch links
        if (links.empty() && members_.joined(link.first)) up.push_back(link);
    // Where no peer answers it may be this node that has moved. Over udp and rdma only a start can follow that.
    const bool can_move = settings_.nodes.size() > 1 && settings_.transport != config::Transport::udp && settings_.transport != config::Transport::rdma;
    for (std::size_t link = 0; can_move && link < settings_.self().addresses.size(); ++link) {
        const auto carries = [link](const transport::LinkState& state) { return state.link == link && state.connected && !state.one_way; };
        if (settings_.self().by_name(link) && (links.empty() ? node_->totem().members().size() <= 1 : std::ranges::none_of(links, carries)))
            named.emplace_back(settings_.self().id, link);
    }
    const WitnessContact::Lookup witness = witness_.lookup(*node_, now_);
    if (witness != WitnessContact::Lookup::no) named.emplace_back(0, 0);
    if (witness == WitnessContact::Lookup::now) lookups_.hurry(now_);
    std::ranges::sort(named);
    std::ranges::sort(up);
    std::ranges::set_difference(named, up, std::back_inserter(down));
    if (!lookups_.due(down, now_)) return;
    Bytes body;
    Writer out(body);
    for (const auto& [peer, link] : down) {
        out.u32(peer);
        out.u8(static_cast<std::uint8_t>(link));
    }
    control::send(control::kChildFd, control::header_of(control::Type::look_up), body);
}

void Process::follow_family() {
    const NodeId self = settings_.self().id;
    const std::span<const transport::LinkState> links = transport_->links();
    for (std::size_t link = 0; link < config::kLinksMax && !trial_; ++link) {
        std::set<NodeId> here{self};
        for (const transport::LinkState& state : link < settings_.self().others.size() ? links : links.first(0))
            if (state.link == link && state.connected) here.insert(state.peer);
        if (links.empty()) here.insert(node_->totem().members().begin(), node_->totem().members().end());
        if (!other_family_.look(settings_, link, here, node_->leases().quorate(), now_)) continue;
        const bool to_ipv6 = settings_.self().in_other_family(link).find(':') != std::string::npos;
        MOTET_LOG(notice, "link %zu: the other nodes call this one over %s, so it follows them", link, to_ipv6 ? "IPv6" : "IPv4");
        Bytes body;
        Writer out(body);
        out.u32(self);
        out.u8(static_cast<std::uint8_t>(link | (to_ipv6 ? config::kToIpv6 : config::kToIpv4)));
        control::send(control::kChildFd, control::header_of(control::Type::look_up), body);
    }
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
        other_family_.close();
    }
    for (const int fd : transport_->descriptors()) poller_->remove(fd);
    const Status reached = reconfigure_transport(*settings);
    for (const int fd : transport_->descriptors()) (void)!poller_->add(fd, kTagTransport);
    listening_ = true;
    socket_ready_ = true;   // look at the new ones once
    if (!reached) return reached;
    settings_ = std::move(*settings);
    witness_.configure(settings_, *poller_, kTagWitness, now_);
    node_->reconfigure(node_config(settings_));
    status_due_ = pages_due_ = now_;
    MOTET_LOG(notice, "%zu nodes, token %lld ms, consensus %lld ms from now on", settings_.nodes.size(),
              static_cast<long long>(settings_.token.ms()), static_cast<long long>(settings_.consensus.ms()));
    return Done{};
}

// Those that are not for the supervisor. A new configuration with a new key has made that accepted beside the old one. The others forget
// the old key when they hear that this node sends with the new one, so that must be true before the message behind the operation leaves.
void Process::carry_out_operations() {
    for (auto& [number, link] : links_) {
        const std::deque<Link::Operation>& waiting = link->operations();
        for (std::size_t i = 0; i < waiting.size();) {      // the others may wait for the supervisor
            const Link::Operation& o = waiting[i];
            if (o.what == feed::kOperationSwitchKey || o.what == feed::kOperationForgetKey) {
                change_key(o.what == feed::kOperationSwitchKey);
            } else if (o.what == feed::kOperationTryLinks) {
                begin_trial(o.number, as_bytes(o.text));
            } else if (o.what == feed::kOperationDiscard && o.number == 0) {
                link->verdict(0, {});
            } else {
                ++i;
                continue;
            }
            link->operation_done(i);
        }
    }
}

void Process::change_key(bool use) {
    const Status done = use ? transport_->use_installed_key() : transport_->forget_old_key();
    if (!done) MOTET_LOG(error, "change of the key: %s", done.error().text.c_str());
    else MOTET_LOG(notice, "%s", use ? "the new key is used for sending, the old one is accepted too" : "the old key is forgotten");
}

void Process::answer_config(std::uint64_t number, const Status& done) {
    const control::Header header = control::header_of(control::ConfigTaken{number, static_cast<bool>(done)});
    if (done) return tell(header);
    constexpr std::size_t kWhyMax = 448;
    // The reason may be lost with a full socket, the result must not be.
    if (!control::send(control::kChildFd, header, as_bytes(std::string_view(done.error().text).substr(0, kWhyMax)))) tell(header);
}

}  // namespace motet
