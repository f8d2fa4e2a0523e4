// The flat half of the store and what both halves share: finding, changing and removing keys and objects.
#include "workers/confdb/core/store.h"

#include <algorithm>
#include <utility>

#include "workers/confdb/core/names.h"

namespace motet::confdb {

const Key* Object::find(std::string_view name) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? nullptr : found->second;
}

Store::Store(Listener& listener, Limits limits) : listener_(listener), limits_(limits) {
    root_.id_ = kRoot;
    root_.prefix_ = "";
    by_id_[kRoot] = &root_;
    by_prefix_[""] = &root_;
}

Store::~Store() = default;

const Key* Store::find(std::string_view flat) const {
    const auto found = flat_.find(flat);
    return found == flat_.end() ? nullptr : found->second;
}

const Key* Store::next(std::string_view prefix, std::string_view after) const {
    const auto at = after.empty() || after < prefix ? flat_.lower_bound(prefix) : flat_.upper_bound(after);
    if (at == flat_.end() || !std::string_view(at->first).starts_with(prefix)) return nullptr;
    return at->second;
}

std::size_t Store::cost(std::string_view prefix) const {
    // What is in the tree only.
    const auto hidden = [](const Object& object, std::string_view begin) {
        std::size_t sum = 0;
        for (const auto& key : object.keys())
            if (key->flat.empty() && key->name.starts_with(begin)) sum += pools::kEntryCost + key->name.size() + key->value.bytes.size();
        for (const auto& child : object.children())
            if (!child->prefix() && (child->name() + ".").starts_with(begin)) sum += pools::kEntryCost + child->name().size();
        return sum;
    };
    std::size_t sum = 0;
    for (auto at = flat_.lower_bound(prefix); at != flat_.end() && at->first.starts_with(prefix); ++at)
        sum += pools::kEntryCost + at->second->name.size() + at->second->value.bytes.size();
    for (auto at = by_prefix_.lower_bound(prefix); at != by_prefix_.end() && at->first.starts_with(prefix); ++at)
        sum += pools::kEntryCost + at->second->name().size() + hidden(*at->second, "");
    for (std::size_t length = 0; length < prefix.size(); ++length) {   // a name with dots can stand in any object above
        const auto above = by_prefix_.find(prefix.substr(0, length));
        if (length == 0 || above != by_prefix_.end()) sum += hidden(length == 0 ? root_ : *above->second, prefix.substr(length));
    }
    return sum;
}

Object* Store::find_object(ObjectId id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : found->second;
}
const Object* Store::object(ObjectId id) const { return find_object(id); }

bool Store::has_room(std::size_t bytes, By by) const {
    return bytes_ + bytes <= limits_.bytes + (by == By::node ? limits_.own_bytes : 0);
}

bool Store::may_add_object(const Object& parent, std::size_t bytes, By by) const {
    return by_id_.size() < limits_.objects + (by == By::node ? limits_.own_objects : 0) && has_room(bytes, by) && parent.depth_ < limits_.depth;
}

// The object whose key `flat` is, made if necessary. Null: the store is full.
Object* Store::owner_of(std::string_view flat, std::string_view& key, By by) {
    Object* object = &root_;
    std::string_view rest = flat;
    for (;;) {
        const Segment segment = next_segment(flat, rest);
        if (segment.last) {
            key = rest;
            return object;
        }
        const std::string_view prefix = flat.substr(0, flat.size() - segment.rest.size());
        if (const auto known = by_prefix_.find(prefix); known != by_prefix_.end()) {
            object = known->second;
        } else {
            Object* made = add_object(object, segment.name, std::string(prefix), true, by);
            if (made == nullptr) {
                prune(object);
                return nullptr;
            }
            object = made;
        }
        rest = segment.rest;
    }
}

Stored Store::set(std::string_view flat, Value value, By by) {
    if (const auto found = flat_.find(flat); found != flat_.end()) return change(*found->second, std::move(value), ChangeKind::replaced, by);
    std::string_view key;
    Object* object = owner_of(flat, key, by);
    if (object == nullptr) return Stored::full;
    const Stored stored = assign(*object, key, std::move(value), false, by);
    if (stored != Stored::ok) prune(object);
    return stored;
}

Stored Store::erase(std::string_view flat) {
    const auto found = flat_.find(flat);
    if (found == flat_.end()) return Stored::absent;
    Object* owner = found->second->owner;
    remove(*found->second);
    prune(owner);
    return Stored::ok;
}

Stored Store::add(std::string_view flat, std::int64_t delta) {
    const auto found = flat_.find(flat);
    return found == flat_.end() ? Stored::absent : add(found->second, delta);
}

// 1.x also counts in untyped values of the size of an int.
Stored Store::add(Key* key, std::int64_t delta) {
    Value value = key->value;
    if (!is_integer(value.type) && !(value.type == Type::binary && value.bytes.size() == sizeof(int))) return Stored::bad_type;
    add_to(value.bytes, delta);
    return change(*key, std::move(value), ChangeKind::replaced, By::client);
}

Object* Store::add_object(Object* parent, std::string_view name, std::optional<std::string> prefix, bool implied, By by) {
    const std::size_t cost = name.size() + (prefix ? prefix->size() : 0);
    if (!may_add_object(*parent, cost, by)) return nullptr;
    auto object = std::make_unique<Object>();
    Object* raw = object.get();
    raw->id_ = next_id_++;
    raw->parent_ = parent;
    raw->name_ = name;
    raw->prefix_ = std::move(prefix);
    raw->implied_ = implied;
    raw->depth_ = parent->depth_ + 1;
    bytes_ += cost;
    by_id_[raw->id_] = raw;
    if (raw->prefix_) by_prefix_[*raw->prefix_] = raw;
    parent->children_.add(std::move(object));
    ++parent->namesakes_[raw->name_];
    ++version_;
    if (!quiet_) listener_.on_object_created(*raw);
    return raw;
}

namespace {
// Empty: none. A dot in the name of a key made through the tree would make its flat name ambiguous.
std::string flat_name(const Object& object, std::string_view name) {
    if (!object.prefix() || name.find('.') != std::string_view::npos) return {};
    std::string flat = *object.prefix() + std::string(name);
    return is_flat_name(flat) ? flat : std::string();
}
}  // namespace

Key& Store::insert_key(Object& object, std::string_view name, std::string flat, Value value) {
    auto owned = std::make_unique<Key>();
    Key& key = *owned;
    key.name = name;
    key.value = std::move(value);
    key.owner = &object;
    key.version = ++version_;
    key.flat = std::move(flat);
    object.keys_.add(std::move(owned));
    object.by_name_[key.name] = &key;
    if (!key.flat.empty()) flat_[key.flat] = &key;
    bytes_ += key.name.size() + key.flat.size() + key.value.bytes.size();
    ++key_count_;
    return key;
}

Stored Store::assign(Object& object, std::string_view name, Value value, bool always_created, By by) {
    if (value.bytes.size() > limits_.value) return Stored::too_long;
    if (const auto known = object.by_name_.find(name); known != object.by_name_.end())
        return change(*known->second, std::move(value), always_created ? ChangeKind::created : ChangeKind::replaced, by);
    std::string flat = flat_name(object, name);
    if (key_count_ >= limits_.keys + (by == By::node ? limits_.own_keys : 0) || !has_room(name.size() + flat.size() + value.bytes.size(), by))
        return Stored::full;
    Key& key = insert_key(object, name, std::move(flat), std::move(value));
    if (!quiet_) listener_.on_key({ChangeKind::created, &object, key.name, key.flat, nullptr, &key.value});
    return Stored::ok;
}

Stored Store::change(Key& key, Value value, ChangeKind kind, By by) {
    if (value.bytes.size() > limits_.value) return Stored::too_long;
    if (kind == ChangeKind::replaced && key.value == value) return Stored::unchanged;
    if (value.bytes.size() > key.value.bytes.size() && !has_room(value.bytes.size() - key.value.bytes.size(), by)) return Stored::full;
    bytes_ += value.bytes.size();
    bytes_ -= key.value.bytes.size();
    std::swap(key.value, value);   // `value` is the old one from here
    key.version = ++version_;
    if (!quiet_) listener_.on_key({kind, key.owner, key.name, key.flat, &value, &key.value});
    return Stored::ok;
}

void Store::remove(Key& key, bool with_object) {
    Object& object = *key.owner;
    ++version_;
    if (!quiet_) listener_.on_key({ChangeKind::deleted, &object, key.name, key.flat, &key.value, nullptr, with_object});
    if (!key.flat.empty()) flat_.erase(key.flat);
    bytes_ -= key.name.size() + key.flat.size() + key.value.bytes.size();
    --key_count_;
    object.by_name_.erase(key.name);
    object.keys_.remove(key);
}

// Objects that exist only because of a key below them go with it.
void Store::prune(Object* object) {
    while (object->implied_ && object->keys_.empty() && object->children_.empty()) {
        Object* parent = object->parent_;
        ++version_;
        announce_end(*object, true);
        remove_tree(*object);
        object = parent;
    }
}

// Recursion here and below is bounded by the limit of depth.
void Store::announce_end(const Object& object, bool top) {
    if (quiet_) return;
    listener_.on_object_deleted(object, top);
    for (const auto& child : object.children()) announce_end(*child, false);
}

void Store::remove_keys(Object& object) {
    while (!object.keys_.empty()) remove(object.keys_.back(), true);
    for (const auto& child : object.children()) remove_keys(*child);
}

// Of objects without keys.
void Store::remove_tree(Object& object) {
    while (!object.children_.empty()) remove_tree(object.children_.back());
    bytes_ -= object.name_.size() + (object.prefix_ ? object.prefix_->size() : 0);
    if (object.prefix_) by_prefix_.erase(*object.prefix_);
    by_id_.erase(object.id_);
    Object& parent = *object.parent_;
    if (const auto alike = parent.namesakes_.find(object.name_); --alike->second == 0) parent.namesakes_.erase(alike);
    parent.children_.remove(object);
}

}  // namespace motet::confdb
