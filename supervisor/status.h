// What the supervisor publishes on its own page, like every child, and says at SIGUSR1 and to the service manager.
#pragma once
#include "libs/metrics/values.h"
#include "supervisor/clients/clients.h"
#include "supervisor/configuration/reloads.h"

namespace motet::supervisor {

class OwnStatus {
public:
    OwnStatus(const Node& node, const Children& children, const Clients& clients, const Reloads& reloads)
        : node_(node), children_(children), clients_(clients), reloads_(reloads) {}

    Instant started_at{};

    // For who is about to ask. It is not done for each metric.
    void look_at_disk();
    void publish();
    void dump() const;
    // The line that `systemctl status` shows.
    std::string summary() const;

private:
    const char* state_of(std::size_t index) const;
    std::string as_json() const;

    const Node& node_;
    const Children& children_;
    const Clients& clients_;
    const Reloads& reloads_;
    void* page_ = nullptr;  // for life
    std::optional<metrics::ValueWriter> values_;
    std::string ignored_file_, key_exposure_;
    bool audit_incomplete_ = true;  // until it is known not to be; only a stop makes it so
};

}  // namespace motet::supervisor
