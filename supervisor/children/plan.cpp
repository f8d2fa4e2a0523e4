#include "supervisor/children/plan.h"

#include <algorithm>
#include <string_view>

#include "libs/config/services.h"

namespace motet::supervisor {

Result<Plan> Plan::make(const config::Snapshot& configuration) {
    Plan plan;
    plan.rows_.pop_back();
    const Result<std::vector<config::ForeignService>> services = config::foreign_services(configuration);
    if (!services) return services.error();
    for (const config::ForeignService& s : *services)
        plan.rows_.push_back({.name = plan.keep(s.name),
                              .program = plan.keep(s.program.substr(s.program.rfind('/') + 1)),
                              .services = service_set(s.id),
                              .socket = plan.keep(s.name + ".sock"),
                              .user = plan.keep(s.user),
                              .path = plan.keep(s.program)});
    if (const auto where = configuration.get("metrics.listen"))
        plan.rows_.push_back({.name = "metrics", .program = "motet-metrics", .services = 0, .socket = nullptr, .user = "motet-metrics", .listen = plan.keep(std::string(*where))});
    plan.add_admin();
    return plan;
}

// Last, so that a supervisor that had none leaves the numbers of all others as they are. A foreign service may have its name.
void Plan::add_admin() {
    const bool taken = std::ranges::any_of(rows_, [](const ChildPlan& row) { return std::string_view(row.name) == "admin"; });
    rows_.push_back({.name = taken ? "motet-admin" : "admin", .program = "motet-admin", .services = 0, .socket = "control.sock", .user = "motet-admin", .is_admin = true});
}

std::size_t Plan::serving(std::uint32_t service) const {
    return static_cast<std::size_t>(std::ranges::find_if(rows_, [service](const ChildPlan& row) { return contains(row.services, service); }) - rows_.begin());
}

std::string Plan::own_names() {
    std::string out;
    for (const ChildPlan& row : kChildren) out += (out.empty() ? "" : ",") + std::string(row.name);
    return out;
}

}  // namespace motet::supervisor
