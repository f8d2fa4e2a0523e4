// What a worker publishes beside its engine's own values: itself, its clients, its messages.
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <map>
#include <string>

#include "libs/status/services.h"
#include "libs/worker/worker.h"

namespace motet::worker {
namespace {

struct Known {
    const char* name;
    unsigned kinds;   // of messages between nodes
};
constexpr std::array<Known, 6> kKnown{{{"cmap", 1}, {"cfg", 5}, {"cpg", 7}, {"quorum", 0}, {"pload", 2}, {"votequorum", 5}}};

}  // namespace

void Traffic::values(metrics::ValueWriter& out) const {
    for (std::uint16_t service = 0; service < kKnown.size(); ++service) {
        if (!contains(services_, service)) continue;
        const std::string base = std::string("runtime.services.") + kKnown[service].name + ".";
        out.u16(base + "service_id", service);
        for (unsigned kind = 0; kind < kKnown[service].kinds; ++kind) {
            out.u64(base + std::to_string(kind) + ".tx", sent_[service][kind]);
            out.u64(base + std::to_string(kind) + ".rx", received_[service][kind]);
        }
    }
}

status::Clients::FullPool Worker::with_holder(const PoolUse& pool) const {
    status::Clients::FullPool full;
    full.name = pool.name, full.used = pool.used, full.all = pool.all;
    std::map<std::int32_t, std::size_t> held;
    clients_.describe([&](const ipc::ClientValues& client) {
        const std::size_t sum = held[client.pid] += client.closed ? 0 : pool.held_by(client.id);
        if (sum > full.held) full.held = sum, full.pid = client.pid, full.process = client.process;
    });
    return full;
}

// Further fields of the engine's object.
void Worker::add_clients(Instant now) {
    constexpr std::size_t kShown = 8;
    const std::vector<ipc::SlowReader> slow = clients_.slow_readers(now);
    std::vector<PoolUse> pools = engine_->pools_in_use();
    pools.push_back({pools::kConnections.name, clients_.clients(), connections_max_, [](ConnId) { return std::size_t{1}; }});
    pools = pool_watch_.nearly_full(std::move(pools), now);
    if ((slow.empty() && pools.empty()) || status_text_.size() <= 2 || !status_text_.ends_with('}')) return;
    status::Clients page;
    for (const PoolUse& pool : pools) page.full_pools.push_back(with_holder(pool));
    for (const ipc::SlowReader& one : std::span(slow).first(std::min(slow.size(), kShown)))
        page.slow_readers.push_back({one.pid, one.uid, one.process, one.waiting});
    status_text_.back() = ',';
    status_text_ += status::to_json(page).substr(1);
}

void Worker::publish_values(Instant now) {
    values_.begin();
    engine_->values(values_);
    traffic_.values(values_);
    const std::string base = "stats.worker." + name_ + ".";
    values_.u32(base + "pid", static_cast<std::uint32_t>(getpid()));
    values_.u64(base + "ring_used", started_.delivery.page()->head.load(std::memory_order_relaxed) - delivery_.tail());
    values_.u64(base + "backlog_bytes", clients_.backlog_bytes());
    values_.commit(now.ns);

    connections_.clear();
    const ServiceSet services = started_.settings.services;
    const auto first = services == 0 ? 0u : static_cast<std::uint32_t>(std::countr_zero(services));
    clients_.describe([&](const ipc::ClientValues& client) {
        metrics::ConnectionValues& values = connections_.emplace_back();
        values.id = client.id;
        values.pid = client.pid;
        const std::uint32_t service = client.closed ? Engine::kFirstService : engine_->service_of(client.id);
        values.service = service == Engine::kFirstService ? first : service;
        std::copy_n(client.process, sizeof values.process - 1, values.process);
        values.requests = client.requests;
        values.replies = client.replies;
        values.events = client.events;
        values.queued = static_cast<std::uint32_t>(client.queued);
        values.flow_control = client.lagging;
        values.closed = client.closed;
        values.flow_control_count = client.lags;
    });
    metrics::write_connections(metrics::connections_area(started_.status), connections_, closed_);
}

}  // namespace motet::worker
