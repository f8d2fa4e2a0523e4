// Which transport the configuration names: opened with the privileges that are still there, and changed while the node
// runs.
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "libs/base/unique_fd.h"
#include "libs/sandbox/sandbox.h"
#include "membership/process/process.h"
#include "membership/transport/udps/dual_transport.h"

namespace motet {
namespace {

// The process of a supervisor that was killed leaves the ring first, within a second.
constexpr Duration kPortWait = milliseconds(1500), kPortLook = milliseconds(10);

// Whether another process has the port of one of this node's links.
bool port_taken(const config::TotemSettings& settings) {
    const bool links = settings.transport == config::Transport::knet || settings.transport == config::Transport::udps;
    const std::vector<std::string>& own = settings.self().addresses;
    for (std::size_t i = 0; i < std::min(own.size(), config::kLinksMax); ++i) {
        const std::uint16_t port = links ? settings.knet.links[i].port : settings.link0.port;
        const Result<transport::Address> address = transport::parse_address(own[i], port);
        const int fd = address ? ::socket(address->family(), SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
        if (fd < 0) continue;
        const bool taken = ::bind(fd, address->get(), address->length) != 0 && errno == EADDRINUSE;
        ::close(fd);
        if (taken) return true;
    }
    return false;
}

}  // namespace

// What needs files that are out of reach behind the sandbox.
Status Process::prepare_devices() {
#ifdef HAVE_RDMA
    Result<transport::RdmaStart> start = transport::prepare_rdma(rdma_config(settings_, options_.state_dir));
    if (!start) return start.error();
    rdma_start_ = *start;
    return Done{};
#else
    return error("totem.transport: rdma is not in this build; build with librdmacm and libibverbs, or use knet");
#endif
}

// Opens sockets, with the privileges this process still has. Threads, if there are any, are made without them.
Status Process::open_transport() {
    for (Duration waited; waited < kPortWait && port_taken(settings_); waited = waited + kPortLook)
        ::poll(nullptr, 0, static_cast<int>(kPortLook.ms()));
    std::optional<Result<std::unique_ptr<transport::Transport>>> opened;
    transport::Key key;
    if (key_ >= 0) {
        Result<transport::Key> read = transport::Key::read(key_);
        if (!read) return read.error();
        key = std::move(*read);
    }
    if (settings_.transport == config::Transport::rdma) {
#ifdef HAVE_RDMA
        opened = transport::open_rdma(rdma_config(settings_, options_.state_dir), key.bytes(), rdma_start_);
#endif
    } else if (settings_.transport == config::Transport::knet) {
#ifdef HAVE_KNET
        std::unique_ptr<transport::Transport> next;
        if (settings_.next_udps) {
            Result<std::unique_ptr<transport::Transport>> udps =
                transport::open_udps(udps_config(settings_, options_.state_dir), key, unenforced_);
            if (!udps) return udps.error();
            next = std::move(*udps);
        }
        transport::KnetConfig knet = knet_config(settings_);
        knet.start_threads = [this](const std::function<void()>& start) {
            return sandbox::start_threads(options_.become, [&start] {
                // libknet's threads inherit the class. In SCHED_BATCH they do not preempt the ring when it wakes them, and
                // so find all frames of a token's visit at once (docs/internals/decisions/006).
                const sched_param no_priority{};
                if (sched_getscheduler(0) == SCHED_OTHER) (void)!sched_setscheduler(0, SCHED_BATCH, &no_priority);
                start();
            });
        };
        opened = transport::open_knet(knet, std::move(key), unenforced_);
        if (next && *opened)
            opened = std::unique_ptr<transport::Transport>(std::make_unique<transport::DualTransport>(
                std::move(**opened), std::move(next), transport_configs(settings_, options_.state_dir)));
#else
        return error(
            "totem.transport: knet is not in this build; build with libknet, or use udpu or udp with allow_unencrypted: "
            "yes");
#endif
    } else if (settings_.transport == config::Transport::udps) {
        opened = transport::open_udps(udps_config(settings_, options_.state_dir), key, unenforced_);
    } else {
        opened = transport::open_udp(udp_config(settings_));
    }
    if (key_ >= 0) ::close(std::exchange(key_, -1));
    if (!*opened) return opened->error();
    transport_ = std::move(**opened);
    key_change_.emplace(*transport_);
    return Done{};
}

Status Process::reconfigure_transport(const config::TotemSettings& settings) {
    if (settings.next_udps != settings_.next_udps)
        return error("totem.transport_next cannot change while the node runs; restart motet to use it");
    const UniqueFd key(std::exchange(key_, -1));
    // The end of the encryption is a change of the key too, though none comes with it.
    const bool rekeys = key || settings.needs_key() != settings_.needs_key();
    if (rekeys) {
        const config::CryptoSettings& crypto = settings.knet.crypto;
        Status installed = key_change_->install({.model = crypto.model, .cipher = crypto.cipher, .hash = crypto.hash},
                                                key.get(), loop::monotonic_now(), settings.token + settings.consensus);
        if (!installed) return installed;
    }
    Status done = transport_->reconfigure(transport_configs(settings, options_.state_dir));
    if (rekeys && !done) key_change_->take_back();
    return done;
}

}  // namespace motet
