#include "tools/motetctl/lock/groups.h"

#include <poll.h>

#include <cstdlib>

#include "libs/base/format.h"
#include "tools/motetctl/lock/links.h"

namespace motet::ctl::lock {
namespace {

constexpr int kLookMs = 250;
constexpr Duration kJoinLimit = seconds(90);  // a ring may be forming

Error about(const std::string& group, cs_error_t result) {
    return Error{formatted("the group {}: {}; see motetctl status", group, cs_strerror(result))};
}

Result<std::shared_ptr<GroupLink>> join(const std::string& runtime_dir, const std::string& group) {
    setenv("MOTET_RUNTIME_DIR", runtime_dir.c_str(), 1);
    const Instant limit = loop::monotonic_now() + kJoinLimit;
    auto link = std::make_shared<GroupLink>();
    cs_error_t result = link->open(limit);
    if (result == CS_OK) result = link->join(group, limit);
    for (; result == CS_ERR_TRY_AGAIN && loop::monotonic_now() < limit; result = link->join(group, limit))
        poll(nullptr, 0, kLookMs);
    if (result != CS_OK) return about(group, result);
    return link;
}

cs_error_t look(GroupLink& link, Queue* queue) {
    pollfd ready{link.fd(), POLLIN, 0};
    poll(&ready, 1, kLookMs);
    return link.read(queue);
}

}  // namespace

Result<std::shared_ptr<void>> await_turn(const std::string& runtime_dir, const std::string& group, int seconds_max) {
    constexpr int kPublishMs = 1200;
    const Result<std::shared_ptr<GroupLink>> link = join(runtime_dir, group);
    if (!link) return link.error();
    Queue queue((*link)->self());
    bool waited = false;
    for (const Instant limit = loop::monotonic_now() + seconds(seconds_max); !queue.is_first();) {
        waited = (*link)->has_joined();
        if (const cs_error_t result = look(**link, &queue); result != CS_OK) return about(group, result);
        if (loop::monotonic_now() > limit)
            return Error{formatted("another node has been in the group {} for too long; see motetctl groups", group)};
    }
    // The status of the node has to show that the earlier one has gone.
    if (waited) poll(nullptr, 0, kPublishMs);
    return std::shared_ptr<void>(*link);
}

Status stay_in(const std::string& runtime_dir, const std::string& group, const std::function<bool()>& wanted) {
    const Result<std::shared_ptr<GroupLink>> link = join(runtime_dir, group);
    if (!link) return link.error();
    while (wanted())
        if (const cs_error_t result = look(**link, nullptr); result != CS_OK) return about(group, result);
    return Done{};
}

}  // namespace motet::ctl::lock
