// The health of a node as one number, from the values that its processes publish. motetctl comes to the same from their
// status pages, which also have the words for it. Pure.
#pragma once
#include <cstdint>
#include <string_view>

namespace motet::metrics {

// The exit statuses of a monitoring plug-in.
enum class Health : std::uint8_t { good = 0, warning = 1, critical = 2, unknown = 3 };

class HealthOfValues {
public:
    void process(bool responding);
    void add(std::string_view key, std::string_view value);
    bool known() const { return known_; }
    Health health() const;

private:
    bool known_ = false, warning_ = false, critical_ = false;
    std::uint64_t members_ = 0, listed_ = 0;
};

}  // namespace motet::metrics
