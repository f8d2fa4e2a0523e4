// What one command changes in the object database. All of it is checked before any of it is done, and if the node
// refuses a part nevertheless, the parts before it are taken back.
#pragma once
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "tools/motetctl/confdb/confdb_tree.h"
#include "tools/patience.h"

namespace motet::ctl {

class ConfdbChanges {
public:
    ConfdbChanges(confdb_handle_t handle, Patience& patience) : handle_(handle), tree_(handle), patience_(patience) {}

    // These only check. `word` is PATH=VALUE, or with `creates` also a PATH.
    Status assign(const std::string& word, bool creates);
    Status erase(const std::string& path);
    // `text` is what dump has printed, or a file of that form.
    Status load(const std::string& file_name, std::string_view text);

    Status make();
    std::size_t left_out() const { return left_out_; }  // lines of the file that describe the running node

private:
    struct Change {
        std::string path;
        std::string above;  // the object, or that of the key
        std::optional<std::string> key = {};
        tree_text::Value value = {};
        std::optional<hdb_handle_t> erased = {};  // that object, found before any namesake of it has gone
        bool keeps_equal = false;                 // a key that has the value already is not written
    };

    Status check_objects(const std::string& path, bool creates);
    Status check_key(const std::string& path, std::string_view text, bool creates, std::optional<tree_text::Type> type,
                     bool keeps_equal);
    cs_error_t make(const Change& change);
    cs_error_t make_deletion(const Change& change);
    void remember(hdb_handle_t object, const std::string& key, const std::optional<tree_text::Value>& old);

    confdb_handle_t handle_;
    ConfdbTree tree_;
    Patience& patience_;
    std::vector<Change> changes_;
    std::set<std::string> created_;  // the objects that changes_ will make
    std::vector<std::function<bool()>> undo_;
    std::size_t left_out_ = 0;
};

// The line of a dump that tells `load` what a path is, if that is no string: the name of a type, or "object".
std::string type_line(std::string_view type, const std::string& path);
// Without this line, a key that has none of those keeps the type that it has.
inline constexpr const char* kOthersAreStrings = "#type str";

}  // namespace motet::ctl
