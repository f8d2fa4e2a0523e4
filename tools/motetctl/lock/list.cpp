#include "tools/motetctl/lock/list.h"

#include <cstdio>
#include <map>

#include "libs/base/json.h"
#include "libs/base/text.h"
#include "libs/wire/client_cpg.h"

namespace motet::ctl::lock {
namespace {

namespace cpg = wire::cpg_client;

struct Lock {
    std::vector<Process> holders, waiters;
};

std::map<std::string, Lock> locks_in(const std::vector<GroupLink::Membership>& all) {
    std::map<std::string, Lock> locks;
    for (const auto& [group, who] : all) {
        if (group.starts_with(cpg::kLockHolders)) locks[group.substr(cpg::kLockHolders.size())].holders.push_back(who);
        if (group.starts_with(cpg::kLockQueues)) locks[group.substr(cpg::kLockQueues.size())].waiters.push_back(who);
    }
    for (auto& [name, lock] : locks)
        for (const Process holder : lock.holders) std::erase(lock.waiters, holder);
    return locks;
}

void print_json(const std::map<std::string, Lock>& locks) {
    JsonWriter json;
    const auto processes = [&json](const char* key, const std::vector<Process>& list) {
        json.open(key, '[');
        for (const Process who : list) json.open('{').field("node", who.node).field("pid", who.pid).close();
        json.close();
    };
    json.open('{').open("locks", '[');
    for (const auto& [name, lock] : locks) {
        json.open('{').field("name", printable(name));
        processes("holders", lock.holders);
        processes("waiters", lock.waiters);
        json.close();
    }
    std::puts(json.close().close().str().c_str());
}

void print_table(const std::map<std::string, Lock>& locks) {
    std::printf("%-6s %10s %8s  %s\n", "STATE", "NODE", "PID", "LOCK");
    for (const auto& [name, lock] : locks) {
        for (const Process who : lock.holders)
            std::printf("holds  %10u %8u  %s\n", who.node, who.pid, printable(name).c_str());
        for (const Process who : lock.waiters)
            std::printf("waits  %10u %8u  %s\n", who.node, who.pid, printable(name).c_str());
    }
}

}  // namespace

cs_error_t print_locks(bool json, Duration patience) {
    const Instant limit = loop::monotonic_now() + patience;
    GroupLink link;
    std::vector<GroupLink::Membership> all;
    cs_error_t result = link.open(limit);
    if (result == CS_OK) result = link.all_groups(all, limit);
    if (result == CS_OK) (json ? print_json : print_table)(locks_in(all));
    return result;
}

}  // namespace motet::ctl::lock
