// The tree as a flat list for the successor of a worker, and back. It is built again by the functions that clients' requests
// use, so that the same limits hold.
#include <algorithm>
#include <string>

#include "workers/confdb/core/store.h"

namespace motet::confdb {
namespace {

std::vector<Store::SavedKey> saved_keys(const Object& object) {
    std::vector<Store::SavedKey> keys;
    keys.reserve(object.keys().size());
    for (const auto& key : object.keys()) keys.push_back({key->name, key->value.type, key->version, key->value.bytes});
    return keys;
}

}  // namespace

void Store::list_children(const Object& parent, std::vector<SavedObject>& out) {
    for (const auto& child : parent.children()) {
        out.push_back({child->id_, parent.id_, child->implied_, child->name_, child->prefix_, saved_keys(*child)});
        list_children(*child, out);
    }
}

Store::Saved Store::saved_form() const {
    Saved form{next_id_, version_, saved_keys(root_), {}};
    form.objects.reserve(objects());
    list_children(root_, form.objects);
    return form;
}

bool Store::add_saved(Object& object, const std::vector<SavedKey>& keys) {
    for (const SavedKey& key : keys) {
        if (object.by_name_.contains(key.name) || assign(object, key.name, {key.type, std::string(key.value)}, false, By::node) != Stored::ok)
            return false;
        object.keys_.back().version = key.version;
    }
    return true;
}

bool Store::add_saved(const SavedObject& object) {
    Object* parent = find_object(object.parent);
    if (parent == nullptr || by_id_.contains(object.id) || (object.prefix && by_prefix_.contains(*object.prefix))) return false;
    next_id_ = object.id;
    Object* made = add_object(parent, object.name, std::optional<std::string>(object.prefix), object.implied, By::node);
    return made != nullptr && add_saved(*made, object.keys);
}

bool Store::load_form(const Saved& form) {
    clear();
    quiet_ = true;
    const bool good = add_saved(root_, form.root_keys) &&
                      std::ranges::all_of(form.objects, [&](const SavedObject& object) { return object.id < form.next_id && add_saved(object); });
    quiet_ = false;
    if (!good) clear();
    next_id_ = good ? form.next_id : 1;
    version_ = good ? form.version : 0;
    return good;
}

void Store::clear() {
    root_.children_.clear();
    root_.keys_.clear();
    root_.by_name_.clear();
    root_.namesakes_.clear();
    flat_.clear();
    by_id_ = {{kRoot, &root_}};
    by_prefix_.clear();
    by_prefix_[""] = &root_;
    bytes_ = key_count_ = 0;
}

}  // namespace motet::confdb
