// The membership process tries the links of a configuration for the worker of cfg.
#include <algorithm>

#include "libs/base/log.h"
#include "libs/wire/service.h"
#include "membership/process/process.h"
#include "membership/transport/key.h"

namespace motet {
namespace {

// From the beginning of a trial. Members that have begun later need this node's answers for longer.
constexpr Duration kAnswerFor = trial::Trial::kLimit * 2;

static_assert(sizeof(std::uint64_t) + config::LinkTable::kEncodedMax <= feed::text_max_of(feed::kOperationTryLinks));

}  // namespace

void Process::derive_trial_key() {
    const Result<transport::Key> key = transport::Key::read(key_);
    if (!key) return;
    if (auto secret = transport::sealed::Secret::make(trial::kProtocol, key->bytes(), {})) trial_key_ = std::move(*secret);
}

// The token passes between neighbours in the ring, so they reach each other whatever the pings say.
std::set<NodeId> Process::unreached_members() const {
    const std::span<const NodeId> ring = node_->totem().members();
    const std::vector<NodeId> bad = node_->heartbeats().bad_links(now_);
    std::set<NodeId> unreached(bad.begin(), bad.end());
    for (const transport::LinkState& link : transport_->links())
        if (link.connected) unreached.erase(link.peer);
    const auto place = static_cast<std::size_t>(std::ranges::find(ring, settings_.self().id) - ring.begin());
    if (place == ring.size()) return unreached;
    unreached.erase(ring[(place + 1) % ring.size()]);
    unreached.erase(ring[(place + ring.size() - 1) % ring.size()]);
    return unreached;
}

void Process::begin_trial(std::uint64_t ticket, ByteView request) {
    end_trial("another trial of links has begun");
    addresses_->close();
    Reader in(request);
    const std::uint64_t id = in.u64();
    const std::optional<config::LinkTable> next = config::LinkTable::decode(in);
    if (!next) return tell_verdict(ticket, "the links that are to be tried do not decode");
    const config::LinkTable present = config::LinkTable::of(settings_);
    trial::Plan plan =
        trial::plan_trial(settings_.self().id, present, *next, node_->totem().members(), unreached_members());
    for (trial::Route& route : plan.routes)
        if (settings_.transport == config::Transport::rdma && !route.stays)
            route.obstacle = "the address of a member cannot change over rdma";
    const bool plain = settings_.transport == config::Transport::udpu || settings_.transport == config::Transport::udp;
    auto sockets = std::make_unique<trial::Sockets>(
        *transport_, trial::Sockets::Options{.secret = settings_.needs_key() && trial_key_ ? &*trial_key_ : nullptr,
                                             .fixed_packet = next->fixed_packet,
                                             .fragments = plain,
                                             .only_listed = settings_.block_unlisted_ips,
                                             .dscp = settings_.ip_dscp});
    if (const Status opened = sockets->open(plan); !opened) return tell_verdict(ticket, opened.error().text);
    for (const int fd : sockets->descriptors()) (void)!poller_->add(fd, kTagTrial);
    ask_for_buffers();
    std::array<std::uint8_t, sizeof(std::uint64_t)> nonce{};
    transport::sealed::fill_randomly(nonce);
    now_ = loop::monotonic_now();
    trial_.emplace(OpenTrial{trial::Trial(std::move(plan), id, Reader(nonce).u64(), now_), std::move(sockets), ticket,
                             now_ + kAnswerFor});
}

Instant Process::trial_deadline() const { return trial_ ? std::min(trial_->core.deadline(), trial_->end) : kNever; }

// What has come is read first: this process may have been kept waiting.
void Process::run_trial() {
    if (!trial_) return;
    trial_->sockets->receive(trial_->core);
    trial_->core.on_time(now_, *trial_->sockets);
    if (const auto& verdict = trial_->core.verdict(); verdict && !std::exchange(trial_->told, true))
        tell_verdict(trial_->ticket, *verdict);
    if (trial_->told && now_ >= trial_->end) end_trial({});
}

void Process::end_trial(std::string_view why) {
    if (!trial_) return;
    if (!trial_->told) tell_verdict(trial_->ticket, why);
    for (const int fd : trial_->sockets->descriptors()) poller_->remove(fd);
    trial_.reset();
}

void Process::tell_verdict(std::uint64_t ticket, std::string_view failure) {
    if (!failure.empty()) MOTET_LOG(warning, "trial of links: %s", std::string(failure).c_str());
    if (WorkerLink* const link = links_->serving(static_cast<std::uint32_t>(wire::Service::cfg)))
        link->verdict(ticket, failure);
}

}  // namespace motet
