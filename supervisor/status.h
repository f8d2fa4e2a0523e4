// What the supervisor publishes on its own page, like every child, and says at SIGUSR1 and to the service manager.
#pragma once
#include "libs/metrics/values.h"
#include "libs/status/supervisor.h"
#include "supervisor/clients/clients.h"
#include "supervisor/configuration/reloads.h"
#include "supervisor/log/disk.h"

namespace motet::supervisor {

class OwnStatus {
public:
    OwnStatus(const Node& node, const Children& children, const Clients& clients, const Reloads& reloads, Disk& disk)
        : node_(node), children_(children), clients_(clients), reloads_(reloads), disk_(disk) {}

    Instant started_at{};
    MOTET_FIELDS(started_at)

    // For who is about to ask; the metric follows by itself, but more slowly.
    void look_at_disk();
    void on_tick();
    void publish();
    void dump() const;
    // The line that `systemctl status` shows.
    std::string summary() const;

private:
    const char* state_of(std::size_t index) const;
    status::Supervisor on_disk(const std::string& key) const;
    std::string as_json() const;

    const Node& node_;
    const Children& children_;
    const Clients& clients_;
    const Reloads& reloads_;
    Disk& disk_;
    void* page_ = nullptr;  // for life
    std::optional<metrics::ValueWriter> values_;
    status::Supervisor found_;  // on the disk
    std::size_t faults_found_ = 0;
    Instant looked_at_{};
    bool mounts_released_ = false;
    std::uint64_t reloads_seen_ = 0;
};

}  // namespace motet::supervisor
