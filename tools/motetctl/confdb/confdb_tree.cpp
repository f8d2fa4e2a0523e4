#include "tools/motetctl/confdb/confdb_tree.h"

#include <algorithm>
#include <map>
#include <utility>

#include "libs/client/confdb/connection.h"

namespace motet::ctl {
namespace {

// The library's own parts, since its interface has no integers of one byte, and no names with a zero in them.
namespace library = client::confdb;

constexpr int kDepthMax = 128;

tree_text::Value value_of(library::Fetched& got) {
    const bool known = got.cmap_type >= 1 && got.cmap_type <= std::to_underlying(tree_text::Type::binary);
    return {known ? static_cast<tree_text::Type>(got.cmap_type) : tree_text::Type::binary, std::move(got.value)};
}

}  // namespace

std::pair<std::string, std::string> split_last(std::string_view path) {
    const std::size_t dot = path.rfind('.');
    if (dot == std::string_view::npos) return {"", std::string(path)};
    return {std::string(path.substr(0, dot)), std::string(path.substr(dot + 1))};
}

std::string join(const std::string& path, std::string_view part) { return (path.empty() ? "" : path + ".") + std::string(part); }

std::string join_name(const std::string& path, std::string_view name) { return join(path, tree_text::text_of(tree_text::Step{std::string(name)})); }

std::string TreeKey::path() const { return value ? join_name(above, name) : above; }

bool ConfdbTree::step(hdb_handle_t parent, const tree_text::Step& part, hdb_handle_t& child) const {
    if (confdb_object_find_start(handle_, parent) != CS_OK) return false;
    for (unsigned long i = 0; confdb_object_find(handle_, parent, part.name.data(), part.name.size(), &child) == CS_OK; ++i) {
        if (i < part.index) continue;
        confdb_object_find_destroy(handle_, parent);
        return true;
    }
    return false;
}

bool ConfdbTree::find(std::string_view path, hdb_handle_t& object) const {
    object = OBJECT_PARENT_HANDLE;
    const auto parts = tree_text::steps_of(path);
    return parts && std::ranges::all_of(*parts, [&](const tree_text::Step& part) { return step(object, part, object); });
}

std::optional<TreeKey> ConfdbTree::find_key(std::string_view path, hdb_handle_t& object) const {
    const auto [above, last] = split_last(path);
    TreeKey key{above, tree_text::key_named(last), {}};
    if (!last.empty() && find(above, object)) key.value = read(object, key.name);
    return key.value ? std::optional(key) : std::nullopt;
}

cs_error_t ConfdbTree::create(std::string_view path, hdb_handle_t& object, std::optional<hdb_handle_t>& first_made) const {
    object = OBJECT_PARENT_HANDLE;
    const auto parts = tree_text::steps_of(path);
    if (!parts) return CS_ERR_INVALID_PARAM;
    for (const tree_text::Step& part : *parts) {
        const hdb_handle_t parent = object;
        if (step(parent, part, object)) continue;
        if (const cs_error_t error = confdb_object_create(handle_, parent, part.name.data(), part.name.size(), &object); error != CS_OK) return error;
        if (!first_made) first_made = object;
    }
    return CS_OK;
}

bool ConfdbTree::has(hdb_handle_t object) const {
    hdb_handle_t parent = 0;
    return confdb_object_parent_get(handle_, object, &parent) == CS_OK;
}

std::optional<tree_text::Value> ConfdbTree::read(hdb_handle_t object, const std::string& name) const {
    library::Fetched got;
    if (name.size() > library::wire::kNameMax || library::fetch(*library::connections.get(handle_), object, name, got) != CS_OK) return std::nullopt;
    return value_of(got);
}

void ConfdbTree::walk(hdb_handle_t object, const std::string& path, const std::function<void(const TreeKey&)>& each) const {
    struct Level {
        hdb_handle_t object;
        std::string path;
    };
    std::vector<Level> open{{object, path}};
    while (!open.empty()) {
        const Level level = open.back();
        open.pop_back();
        std::uint32_t keys = 0;
        for (library::Fetched got; library::fetch_at(*library::connections.get(handle_), level.object, keys, got) == CS_OK; ++keys)
            each({level.path, got.key, value_of(got)});
        const auto below = children(level.object);
        if (keys == 0 && below.empty() && !level.path.empty()) each({level.path, "", {}});
        for (auto at = below.rbegin(); at != below.rend(); ++at) open.push_back({at->first, join(level.path, at->second)});
    }
}

std::vector<std::pair<hdb_handle_t, std::string>> ConfdbTree::children(hdb_handle_t object) const {
    std::vector<std::pair<hdb_handle_t, std::string>> found;
    hdb_handle_t child = 0;
    char name[256];
    std::size_t length = 0;
    confdb_object_iter_start(handle_, object);
    for (std::map<std::string, std::size_t> namesakes; confdb_object_iter(handle_, object, &child, name, &length) == CS_OK;)
        found.emplace_back(child, tree_text::text_of(tree_text::Step{{name, length}, namesakes[{name, length}]++}));
    return found;
}

std::string ConfdbTree::text_of(hdb_handle_t object, const std::string& name, const std::string& bytes) const {
    const std::optional<tree_text::Value> now = read(object, name);
    return tree_text::text_of(tree_text::Value{now ? now->type : tree_text::Type::binary, bytes});
}

std::string ConfdbTree::path_of(hdb_handle_t object) const {
    std::string path;
    for (int depth = 0; object != OBJECT_PARENT_HANDLE && depth < kDepthMax; ++depth) {
        char name[256];
        std::size_t length = 0;
        if (confdb_object_name_get(handle_, object, name, &length) != CS_OK || confdb_object_parent_get(handle_, object, &object) != CS_OK)
            return path.empty() ? "?" : "?." + path;
        path = join_name("", {name, length}) + (path.empty() ? "" : "." + path);
    }
    return path;
}

cs_error_t ConfdbTree::write(hdb_handle_t object, const std::string& name, const tree_text::Value& value) const {
    if (const std::optional<tree_text::Value> old = read(object, name); old && old->type == value.type)
        return confdb_key_replace(handle_, object, name.data(), name.size(), "", 0, value.bytes.data(), value.bytes.size());
    return library::put(*library::connections.get(handle_), object, name, std::to_underlying(value.type), as_bytes(value.bytes));
}

}  // namespace motet::ctl
