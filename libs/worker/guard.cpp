#include "libs/worker/guard.h"

#include <algorithm>
#include <utility>

namespace motet::worker {
namespace {

using config::Role;
using control::Action;

constexpr Rule kUnknown{0, "an unknown request", Role::admin};

// A supervisor that knows no roles has admitted admins only.
Role role_of(const control::ConnEntry& client) {
    if (client.role == 0) return client.uid == 0 ? Role::root : Role::admin;
    return client.role <= static_cast<std::uint32_t>(Role::root) ? static_cast<Role>(client.role) : Role::none;
}

Action action_on(const Target& target) {
    if (target.needs == Role::member || target.key.empty()) return Action::write;
    if (target.key.starts_with("uidgid.")) return Action::grant;
    return target.key.starts_with("quorum.") ? Action::votes : Action::setting;
}

}  // namespace

Guard::Guard(std::string_view worker, const config::Snapshot& configuration, FindTarget target, Record record,
             FindExhausted exhausted)
    : rules_(rules_of(worker)),
      roles_(configuration),
      target_(std::move(target)),
      record_(std::move(record)),
      exhausted_(std::move(exhausted)) {
    for (const Rule& rule : rules_)
        if (rule.needs == Role::read && rule.type < free_.size()) {
            free_.set(rule.type);
            draws_.set(rule.type, rule.also == Also::share);
        }
}

bool Guard::is_limited(const control::ConnEntry& client) { return role_of(client) < Role::admin; }

bool Guard::on_connect(const control::ConnEntry& client) {
    const Role role = role_of(client);
    clients_[client.id] = {.uid = client.uid, .gid = client.gid, .admitted = {.role = role}};
    if (is_limited(client)) limited_[client.id] = client.uid;
    return role != Role::none;
}

void Guard::on_disconnect(std::uint64_t conn) {
    limited_.erase(conn);
    const auto client = clients_.extract(conn);
    if (client && client.mapped().unrecorded > 0)
        record_({.conn = conn, .count = client.mapped().unrecorded, .request = "further requests"});
}

const Rule& Guard::rule_of(std::uint16_t type) const {
    const auto rule = std::ranges::find(rules_, type, &Rule::type);
    return rule == rules_.end() ? kUnknown : *rule;
}

// What a reload adds counts at once; for what it takes away the supervisor ends the connection.
const config::Rights& Guard::rights_of(const Client& client) const {
    const config::Rights* listed = roles_.find(client.uid, client.gid);
    return listed == nullptr || client.admitted.role == Role::root ? client.admitted : *listed;
}

Guard::Verdict Guard::judge(std::uint64_t conn, std::uint16_t type, ByteView payload, Instant now) {
    const auto found = clients_.find(conn);
    if (found == clients_.end()) return Verdict::refused;
    Client& client = found->second;
    const config::Rights& rights = rights_of(client);
    const Rule& rule = rule_of(type);

    Entry entry{
        .conn = conn, .action = rule.action, .allowed = rights.role >= rule.needs, .request = std::string(rule.name)};
    if (rule.subject != nullptr) entry.subject = rule.subject(payload);
    if (rule.also == Also::group) entry.allowed = rights.may_join(entry.subject);
    bool draws = rule.also == Also::share;
    if (rule.also == Also::key) {
        const Target target = target_(type, payload);
        entry.allowed = target.needs != Role::none && rights.role >= target.needs && rights.lists_key(target.key);
        draws = target.grows;
        entry.action = action_on(target);
        entry.subject = target.value.empty() ? target.key : target.key + " = " + target.value;
    }

    if (!entry.allowed) {
        refuse(client, std::move(entry), now);
        return Verdict::refused;
    }
    if (draws && rights.role < Role::admin && exhausted_)
        if (const pools::Pool* pool = exhausted_({client.uid, rights, limited_}, conn, type, payload)) {
            if (pool == &pools::kLongMessages) return Verdict::try_again;  // it empties by itself
            entry.allowed = false;
            entry.subject = "no share left of: " + std::string(pool->name);
            refuse(client, std::move(entry), now);
            return Verdict::no_resources;
        }
    if (entry.action < Action::setting) return Verdict::allowed;
    const bool his_turn = rights.role == Role::root || actions_.take(client.uid, now);
    return his_turn && record_(entry) ? Verdict::allowed : Verdict::try_again;
}

void Guard::on_denied(std::uint64_t conn, std::uint16_t type, Instant now) {
    const Rule& rule = rule_of(type);
    if (const auto found = clients_.find(conn); found != clients_.end() && rule.also == Also::owner)
        refuse(found->second, {.conn = conn, .request = std::string(rule.name)}, now);
}

void Guard::refuse(Client& client, Entry entry, Instant now) {
    entry.count = ++client.unrecorded;
    if (refusals_.take(client.uid, now) && record_(entry)) client.unrecorded = 0;
}

}  // namespace motet::worker
