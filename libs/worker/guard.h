// Whether a client may make a request, and what the record is to say of it. It stands in front of the journal: a service
// never hears of what is refused. Pure.
#pragma once
#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "libs/control/control.h"
#include "libs/worker/requests.h"

namespace motet::worker {

class Guard {
public:
    static constexpr std::int64_t kRefusalsAtOnce = 100, kRefusalsPerSecond = 2;  // of one user; the rest is counted
    static constexpr std::int64_t kActionsAtOnce = 200, kActionsPerSecond = 10;  // of one user but root; the rest must wait

    struct Entry {
        std::uint64_t conn = 0;
        control::Action action = control::Action::other;
        bool allowed = false;
        std::uint64_t count = 1;  // of refusals that it stands for
        std::string request = {}, subject = {};
    };
    // False: the record cannot take it now.
    using Record = std::function<bool(const Entry&)>;
    using FindTarget = std::function<Target(std::uint16_t type, ByteView payload)>;
    using FindExhausted =
        std::function<const pools::Pool*(const Asker&, std::uint64_t conn, std::uint16_t type, ByteView payload)>;
    enum class Verdict : std::uint8_t { allowed, refused, try_again, no_resources };

    Guard(std::string_view worker, const config::Snapshot& configuration, FindTarget target, Record record,
          FindExhausted exhausted = {});
    void configure(const config::Snapshot& configuration) { roles_ = config::Roles(configuration); }

    // False: the supervisor has taken his right away meanwhile.
    bool on_connect(const control::ConnEntry& client);
    void on_disconnect(std::uint64_t conn);

    static bool is_limited(const control::ConnEntry& client);
    // It needs no judging.
    bool is_free(std::uint16_t type, bool limited = false) const {
        return rules_.empty() || (type < free_.size() && free_[type] && !(limited && draws_[type]));
    }
    bool writes_key(std::uint16_t type) const { return rule_of(type).also == Also::key; }
    // `payload` must be out of the client's reach. What belongs into the record is allowed only when it is there.
    Verdict judge(std::uint64_t conn, std::uint16_t type, ByteView payload, Instant now);
    // The service has answered an allowed request with "access".
    void on_denied(std::uint64_t conn, std::uint16_t type, Instant now);

private:
    struct Client {
        std::uint32_t uid = 0, gid = 0;
        config::Rights admitted;  // his role at the connect, without lists
        std::uint64_t unrecorded = 0;
    };
    const Rule& rule_of(std::uint16_t type) const;
    const config::Rights& rights_of(const Client& client) const;
    void refuse(Client& client, Entry entry, Instant now);

    std::span<const Rule> rules_;
    std::bitset<1024> free_, draws_;
    config::Roles roles_;
    FindTarget target_;
    Record record_;
    FindExhausted exhausted_;
    std::map<std::uint64_t, std::uint32_t> limited_;  // as in Asker
    std::map<std::uint64_t, Client> clients_;
    control::Allowance refusals_{kRefusalsAtOnce, kRefusalsPerSecond}, actions_{kActionsAtOnce, kActionsPerSecond};
};

}  // namespace motet::worker
