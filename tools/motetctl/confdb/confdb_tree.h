// The object database by paths: "totem.interface.ttl", with "node[1]" for the second of several objects of one name. The last
// part of a path names a key or an object.
#pragma once
#include <corosync/confdb.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/motetctl/confdb/text.h"

namespace motet::ctl {

struct TreeKey {
    std::string above, name;                 // the path of the object, and the bytes of the key's name
    std::optional<tree_text::Value> value;   // nothing: `above` is an object with nothing in it

    std::string path() const;
};

class ConfdbTree {
public:
    explicit ConfdbTree(confdb_handle_t handle) : handle_(handle) {}

    // The object; false: there is none.
    bool find(std::string_view path, hdb_handle_t& object) const;
    // The key that the last part of the path names, and its object.
    std::optional<TreeKey> find_key(std::string_view path, hdb_handle_t& object) const;
    // Objects along the path that are missing are made. CS_OK or what failed.
    cs_error_t create(std::string_view path, hdb_handle_t& object, std::optional<hdb_handle_t>& first_made) const;
    // Also false when the service is gone, which ends a walk like its last key.
    bool has(hdb_handle_t object) const;
    std::optional<tree_text::Value> read(hdb_handle_t object, const std::string& name) const;
    // Everything below, objects in their order, each with its keys first.
    void walk(hdb_handle_t object, const std::string& path, const std::function<void(const TreeKey&)>& each) const;
    // With their parts of a path, in their order.
    std::vector<std::pair<hdb_handle_t, std::string>> children(hdb_handle_t object) const;
    // The value of a notice as text. A notice has no type: that of the key is taken if the key is still there and the value fits it.
    std::string text_of(hdb_handle_t object, const std::string& name, const std::string& bytes) const;
    std::string path_of(hdb_handle_t object) const;   // ? stands for objects that are gone
    cs_error_t write(hdb_handle_t object, const std::string& name, const tree_text::Value& value) const;

private:
    bool step(hdb_handle_t parent, const tree_text::Step& part, hdb_handle_t& child) const;
    confdb_handle_t handle_;
};

// "a.b.c" to the part before the last dot and the one behind it.
std::pair<std::string, std::string> split_last(std::string_view path);
std::string join(const std::string& path, std::string_view part);
// With the bytes of a name in the place of a part.
std::string join_name(const std::string& path, std::string_view name);

}  // namespace motet::ctl
