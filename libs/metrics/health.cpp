#include "libs/metrics/health.h"

#include <charconv>

namespace motet::metrics {

void HealthOfValues::process(bool responding) {
    known_ = true;
    critical_ = critical_ || !responding;
}

void HealthOfValues::add(std::string_view key, std::string_view value) {
    const bool of_worker = key.starts_with("stats.worker.");
    if (key == "stats.worker.quorum.members") std::from_chars(value.begin(), value.end(), members_);
    if (key == "stats.worker.quorum.nodes_listed") std::from_chars(value.begin(), value.end(), listed_);
    if (key == "stats.worker.quorum.quorate" && value == "0") critical_ = true;
    if (of_worker && key.ends_with(".state") && value != "ready") critical_ = true;
    if (key.starts_with("stats.") && key.ends_with(".troubles") && value != "0") warning_ = true;
    if (key.starts_with("stats.knet.node") && key.ends_with(".connected") && value == "0") warning_ = true;
}

Health HealthOfValues::health() const {
    return critical_ ? Health::critical : warning_ || members_ < listed_ ? Health::warning : Health::good;
}

}  // namespace motet::metrics
