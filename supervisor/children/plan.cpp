#include "supervisor/children/plan.h"

#include <algorithm>
#include <string_view>

namespace motet::supervisor {

Result<Plan> Plan::make(const config::Snapshot& configuration) {
    Result<std::vector<config::ForeignService>> services = config::foreign_services(configuration);
    if (!services) return services.error();
    Plan plan;
    plan.foreign_ = std::move(*services);
    plan.metrics_ = configuration.get("metrics.listen");
    plan.on_loaded();
    return plan;
}

bool Plan::on_loaded() {
    rows_.assign(std::begin(kChildren), std::end(kChildren));
    for (const config::ForeignService& s : foreign_)
        rows_.push_back({.name = keep(s.name),
                         .program = keep(s.program.substr(s.program.rfind('/') + 1)),
                         .services = service_set(s.id),
                         .socket = keep(s.name + ".sock"),
                         .user = keep(s.user),
                         .path = keep(s.program)});
    if (metrics_) rows_.push_back({.name = "metrics", .program = "motet-metrics", .services = 0, .socket = nullptr, .user = "motet-metrics", .listen = keep(*metrics_)});
    // A foreign service may have the name of motet-admin.
    const bool taken = std::ranges::any_of(rows_, [](const ChildPlan& row) { return std::string_view(row.name) == "admin"; });
    rows_.push_back({.name = taken ? "motet-admin" : "admin", .program = "motet-admin", .services = 0, .socket = "control.sock", .user = "motet-admin", .is_admin = true});
    return foreign_.size() <= config::kForeignServicesMax;
}

std::size_t Plan::serving(std::uint32_t service) const {
    return static_cast<std::size_t>(std::ranges::find_if(rows_, [service](const ChildPlan& row) { return contains(row.services, service); }) - rows_.begin());
}

}  // namespace motet::supervisor
