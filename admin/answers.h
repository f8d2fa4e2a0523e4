// What motetctl is told about the processes. It is read from their pages, so it comes even while all of them hang.
#pragma once
#include <map>
#include <string_view>

#include "libs/health/health.h"
#include "libs/metrics/mapped_pages.h"
#include "libs/metrics/status_page.h"

namespace motet::admin {

// section NAME LENGTH AGE_MS\n LENGTH bytes \n
std::string section(std::string_view name, std::string_view body, std::int64_t age_ms = 0);

class Answers {
public:
    void take_pages(std::string_view names, std::span<const int> fds) { pages_.take(names, fds); }

    // To "status", "members", "groups" or "quorum".
    std::string status(std::string_view request);
    // A line for each: type (a number of ValueType), name, value. Also of a process that hangs or is gone: its last ones.
    std::string values() const;
    std::string ignored_config();
    // A status::Summary.
    std::string summary();
    status::Membership membership() { return health::read<status::Membership>(health::section(read(), "membership")); }
    health::Diagnosis diagnosis() { return health::diagnose(read()); }
    // Changes with the pages, but not when only their numbers do, unless one becomes zero or ceases to be.
    std::uint64_t digest() const;

private:
    health::Answer read();

    metrics::MappedPages pages_;
    std::map<std::string, metrics::StatusText> last_;  // for a page that is met in the middle of a write
};

}  // namespace motet::admin
