#include "workers/confdb/live_keys.h"

#include <algorithm>
#include <vector>

#include "libs/base/log.h"
#include "libs/base/plausible_time.h"
#include "libs/config/schema.h"
#include "workers/confdb/fill.h"

namespace motet::confdb {
namespace {

// Of keys that a client may invent: settings of a subsystem's log.
constexpr std::string_view kSubsystems = "logging.logger_subsys.";
constexpr std::size_t kSubsystemKeysMax = 128;
// Changes that wait for the supervisor. With all keys of an object that is destroyed they stay below config::kLiveMax.
constexpr std::size_t kPendingMax = 48;
constexpr std::size_t kToldMax = 24 * 1024;   // bytes of keys and values in one message to the supervisor
// Each message starts a motet-config, so a flood gets one in kPause. After a quiet time so many go out without that wait.
constexpr std::int64_t kBurst = 8;

bool has_many_subsystem_keys(const Store& store) {
    std::size_t count = 0;
    for (const Key* key = store.next(kSubsystems, ""); key != nullptr && count < kSubsystemKeysMax; key = store.next(kSubsystems, key->flat)) ++count;
    return count == kSubsystemKeysMax;
}

// Of keys with one fixed name each.
std::vector<std::string> live_names() {
    std::vector<std::string> out;
    for (const config::Key& key : config::keys()) {
        std::string name = key.section.empty() ? std::string(key.name) : std::string(key.section) + "." + std::string(key.name);
        if (config::is_live(name)) out.push_back(std::move(name));
    }
    return out;
}

// As the file would have it.
std::string text_of(const Value& value) {
    if (!is_integer(value.type)) return value.bytes.substr(0, value.bytes.find('\0'));
    const bool is_signed = value.type == Type::i8 || value.type == Type::i16 || value.type == Type::i32 || value.type == Type::i64;
    return is_signed ? std::to_string(static_cast<std::int64_t>(value.integer())) : std::to_string(value.integer());
}

}  // namespace

// Clients write other keys of these sections too. They are no part of the configuration, and nobody has checked them.
config::Snapshot LiveKeys::configuration() const {
    static const std::vector<std::string> kNames = live_names();
    config::Snapshot out = shared_.settings.config;
    for (const std::string& name : kNames) {
        const Key* key = shared_.store.find(name);
        if (key == nullptr) out.erase(name);
        else if (key->value.bytes.size() <= config::kValueMax) out.set(name, text_of(key->value));
    }
    return with_pending(std::move(out));
}

config::Snapshot LiveKeys::with_pending(config::Snapshot running) const {
    for (const auto& [key, value] : pending_) {
        if (value) running.set(key, *value);
        else running.erase(key);
    }
    return running;
}

bool LiveKeys::permits(std::string_view flat, const Value* value) const {
    if (!config::is_live(flat)) return true;
    const std::string key(flat);
    const auto refused = [&](const std::string& why) {
        MOTET_LOG(warning, "a client's change of %s is refused: %s", key.c_str(), why.c_str());
        return false;
    };
    if (pending_.size() >= kPendingMax && !pending_.contains(flat)) return refused("many other keys have just changed; try again");
    config::LiveChanges change;
    if (value == nullptr) {
        change.emplace(key, std::nullopt);
    } else {
        const std::string text = value->bytes.size() <= config::kValueMax ? text_of(*value) : std::string();
        if (value->bytes.size() > config::kValueMax) return refused("the value is longer than a value of the configuration can be");
        if (typed(flat, text).type != value->type) return refused("the value has another type than the key; see motet.yaml(5) and cmap_keys(7)");
        change.emplace(key, text);
    }
    if (value != nullptr && flat.starts_with(kSubsystems) && shared_.store.find(flat) == nullptr && has_many_subsystem_keys(shared_.store))
        return refused("there are " + std::to_string(kSubsystemKeysMax) + " keys below " + std::string(kSubsystems) + " already");
    const auto fresh = config::with_changes(configuration(), change);
    return fresh || refused(fresh.error().text);
}

void LiveKeys::on_key(const KeyChange& change) {
    if (paused_ || change.flat.empty() || !config::is_live(change.flat)) return;
    pending_[std::string(change.flat)] = change.after != nullptr ? std::optional(text_of(*change.after)) : std::nullopt;
    derive_ = true;
}

void LiveKeys::settle() {
    if (!std::exchange(derive_, false)) return;
    for (auto& [key, value] : derived_keys(configuration()))
        if (key.starts_with("runtime.config.")) shared_.store.set(key, std::move(value));
}

void LiveKeys::on_time(Instant now) {
    if (pending_.empty() || now < next_) return;
    config::LiveChanges some;
    std::size_t bytes = 0;
    while (!pending_.empty() && some.size() < config::kLiveMax) {
        const auto first = pending_.begin();
        bytes += first->first.size() + (first->second ? first->second->size() : 0);
        if (bytes > kToldMax && !some.empty()) break;
        some.insert(pending_.extract(first));
    }
    shared_.host.tell(control::header_of(control::Type::change), config::encode(some));
    next_ = std::max(next_, now - kPause * (kBurst - 1)) + kPause;
}

bool LiveKeys::is_valid() const {
    for (const auto& [key, value] : pending_)
        if (key.empty() || key.size() > config::kKeyMax || (value && value->size() > config::kValueMax)) return false;
    return pending_.size() <= config::kLiveMax && is_plausible(next_);
}

}  // namespace motet::confdb
