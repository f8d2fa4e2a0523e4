#include "workers/confdb/grants.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <utility>
#include <vector>

#include "libs/config/roles.h"
#include "workers/confdb/core/output.h"

namespace motet::confdb {
namespace {

constexpr std::string_view kUsers = "uidgid.uid.", kGroups = "uidgid.gid.";

bool is_grant(const Value* value) { return value != nullptr && value->type == Type::u8 && value->integer() == 1; }

}  // namespace

std::optional<Grants::Subject> Grants::subject_of(std::string_view key) {
    Subject subject{.group = key.starts_with(kGroups)};
    if (!subject.group && !key.starts_with(kUsers)) return std::nullopt;
    const char* end = key.data() + key.size();
    const auto [stop, problem] = std::from_chars(key.data() + kUsers.size(), end, subject.id);
    return problem == std::errc{} && stop == end ? std::optional(subject) : std::nullopt;
}

void Grants::on_key(const KeyChange& change) {
    const auto subject = copying_ ? std::nullopt : subject_of(change.flat);
    if (!subject) return;
    wishes_[*subject] = {.granted = is_grant(change.after)};
    changed_ = {*subject, is_grant(change.after)};
}

void Grants::on_set(std::string_view key, const Value& value) {
    const Key* known = subject_of(key) ? store_.find(key) : nullptr;
    if (known != nullptr && is_grant(&value) && known->value == value) on_key({.key = {}, .flat = key, .after = &value});
}

bool Grants::holds_back(worker::ConnId conn, std::uint64_t request, std::span<const ByteView> pieces) {
    if (!changed_) return false;
    Reply& reply = replies_[conn] = {request, {}, changed_->second ? std::optional(changed_->first) : std::nullopt};
    for (const ByteView piece : pieces) Writer(reply.bytes).bytes(piece);
    return true;
}

void Grants::on_list(const control::Grants& head, ByteView ids) {
    serial_ = std::max(serial_, head.serial);
    std::set<Subject> list;
    for (std::uint32_t id = 0; take(ids, id);) list.insert({list.size() >= head.users, id});
    for (auto at = wishes_.begin(); at != wishes_.end();) {
        auto& [subject, wish] = *at;
        const bool heard = wish.serial != 0 && wish.serial <= head.serial;
        const bool fulfilled = heard && list.contains(subject) == wish.granted;
        const bool full = (subject.group ? list.size() - head.users : head.users) >= config::kGrantsMax;
        const bool refused = heard && !fulfilled && wish.granted && full;
        if (refused) refuse(subject);
        if (heard) wish.serial = 0;
        at = fulfilled || refused ? wishes_.erase(at) : std::next(at);
    }
    copy(list);
}

// Every reply begins with its code.
void Grants::refuse(Subject subject) {
    const Code code = Code::no_resources;
    for (auto& [conn, reply] : replies_)
        if (reply.grants == subject && reply.bytes.size() >= sizeof code)
            std::memcpy(reply.bytes.data(), &code, sizeof code);
}

void Grants::copy(const std::set<Subject>& list) {
    copying_ = true;
    std::set<Subject> shown;
    std::vector<std::string> ended;
    for (const std::string_view prefix : {kUsers, kGroups})
        for (const Key* key = store_.next(prefix, ""); key != nullptr; key = store_.next(prefix, key->flat)) {
            const auto subject = subject_of(key->flat);
            if (!subject || !is_grant(&key->value)) continue;
            shown.insert(*subject);
            if (!list.contains(*subject) && !wishes_.contains(*subject)) ended.push_back(key->flat);
        }
    for (const std::string& key : ended) store_.erase(key);
    for (const Subject subject : list)
        if (!shown.contains(subject) && !wishes_.contains(subject))
            store_.set(std::string(subject.group ? kGroups : kUsers) + std::to_string(subject.id), Value::u8(1));
    copying_ = false;
}

void Grants::settle() {
    changed_.reset();
    auto under_way = static_cast<std::size_t>(
        std::ranges::count_if(wishes_, [](const auto& entry) { return entry.second.serial != 0; }));
    for (auto& [subject, wish] : wishes_) {
        if (wish.serial != 0 || under_way >= kWindow) continue;
        wish.serial = ++serial_;
        ++under_way;
        host_.tell(control::header_of(control::Access{subject.group, subject.id, wish.granted, wish.serial}), {});
    }
    if (!wishes_.empty()) return;
    repeat_at_ = {};
    for (const auto& [conn, reply] : std::exchange(replies_, {})) {
        const ByteView bytes = reply.bytes;
        host_.reply(conn, reply.request, {&bytes, 1});
    }
}

// The first call only learns the time.
void Grants::on_time(Instant now) {
    if (deadline() > now) return;
    if (std::exchange(repeat_at_, now + kRepeatAfter) == Instant{}) return;
    for (auto& [subject, wish] : wishes_) wish.serial = 0;
}

}  // namespace motet::confdb
