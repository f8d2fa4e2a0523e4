#include "workers/confdb/targets.h"

#include <algorithm>

#include "libs/config/defined.h"
#include "libs/config/key_access.h"
#include "libs/wire/client_objects.h"
#include "workers/confdb/core/output.h"

namespace motet::confdb {
namespace {

using config::Role;
using worker::Target;
namespace cmap = wire::cmap_client;
namespace objects = wire::objects_client;

Target no_key() { return {.needs = Role::admin}; }

// What is read-only keeps its value to itself: totem.key is among it.
Target key_target(std::string key, std::string value = {}) {
    if (config::is_read_only(key)) return {.key = std::move(key), .needs = Role::none};
    const Role needs = config::role_to_write(key);
    if (!config::defines(key)) value.clear();
    return {.key = std::move(key), .value = std::move(value), .needs = needs};
}

std::string shown(std::uint32_t type, ByteView bytes) {
    constexpr std::size_t kShownMax = 128;
    const Value value{static_cast<Type>(type), std::string(as_text(bytes).substr(0, kShownMax))};
    if (type > kTypeMax || !is_integer(value.type) || bytes.size() != size_of(value.type))
        return value.bytes.substr(0, value.bytes.find('\0'));
    return value.type == Type::u64 ? std::to_string(value.integer())
                                   : std::to_string(static_cast<std::int64_t>(value.integer()));
}

std::string shown_step(std::int64_t delta) { return "itself + " + std::to_string(delta); }

Target growing(Target target, const Key* before, std::size_t length) {
    target.grows = before == nullptr || length > before->value.bytes.size();
    return target;
}

Target of_cmap(const Store& store, cmap::Request request, ByteView payload) {
    if (request == cmap::Request::set) {
        cmap::SetRequest head;
        std::string key;
        if (!take(payload, head) || !take_text(payload, head.key_length, key)) return no_key();
        return growing(key_target(key, shown(head.type, payload)), store.find(key),
                       head.type == static_cast<std::uint32_t>(Type::text)
                           ? std::min(payload.size(), as_text(payload).find('\0'))
                           : payload.size());
    }
    if (request == cmap::Request::erase) return key_target(std::string(as_text(payload)));
    std::int64_t delta = 0;
    return take(payload, delta) ? key_target(std::string(as_text(payload)), shown_step(delta)) : no_key();
}

// The highest that any key in it needs. Depth is bounded by the store.
Role role_to_destroy(const Object& object) {
    Role needs = Role::member;
    const auto raise = [&needs](Role role) {
        needs = needs == Role::none || role == Role::none ? Role::none : std::max(needs, role);
    };
    for (const auto& key : object.keys())
        if (!key->flat.empty()) raise(key_target(key->flat).needs);
    for (const auto& child : object.children()) raise(role_to_destroy(*child));
    return needs;
}

Target of_objects(const Store& store, objects::Request request, ByteView payload) {
    std::uint64_t id = 0;
    ByteView rest = payload;
    const Object* object = take(rest, id) ? store.object(id) : nullptr;
    if (object == nullptr) return no_key();
    const std::optional<std::string>& prefix = object->prefix();
    if (!prefix) return no_key();
    // An object without keys changes nothing for the node.
    const auto place = [](const std::string& name) { return std::min(config::role_to_write(name), Role::admin); };
    if (request == objects::Request::create) {
        const std::string name = *prefix + std::string(as_text(rest)) + ".";
        return {.key = name, .needs = place(name), .grows = true};
    }
    if (request == objects::Request::destroy) {
        const Role keys = role_to_destroy(*object);
        return {.key = *prefix, .needs = keys == Role::none ? keys : std::max(keys, place(*prefix))};
    }
    objects::KeyRequest head;
    std::string name;
    if (!take(payload, head) || !take_text(payload, head.key_length, name)) return no_key();
    if (std::int64_t delta = 0; request == objects::Request::add && take(payload, delta))
        return key_target(*prefix + name, shown_step(delta));
    if (request == objects::Request::erase) return key_target(*prefix + name);
    const Key* known = request == objects::Request::replace ? object->find(name) : nullptr;
    const std::uint32_t type = known != nullptr ? static_cast<std::uint32_t>(known->value.type) : head.type;
    return growing(key_target(*prefix + name, shown(type, payload)), object->find(name), payload.size());
}

}  // namespace

Target target_of(const Store& store, std::uint16_t type, ByteView payload) {
    const std::uint8_t number = wire::confdb_client::number_of(type);
    if (wire::confdb_client::part_of(type) == wire::confdb_client::Part::cmap)
        return of_cmap(store, static_cast<cmap::Request>(number), payload);
    return of_objects(store, static_cast<objects::Request>(number), payload);
}

}  // namespace motet::confdb
