#include "tools/motetctl/confdb/changes.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/key_access.h"
#include "libs/config/schema.h"
#include "libs/wire/client_objects.h"

namespace motet::ctl {
namespace {

using tree_text::Step;
using tree_text::Type;
namespace objects = wire::objects_client;

constexpr std::string_view kTypeLine = "#type ", kByteOrderMark = "\xef\xbb\xbf";
constexpr const char *kReadOnly = "cannot be changed at run time", *kTooLong = "a name has at most 255 bytes";

Error refusal(const std::string& path, const std::string& why) { return {path + ": " + why}; }

bool is_read_only(const std::string& above, const std::string& key) {
    return config::is_read_only(tree_text::flat_name(join_name(above, key)));
}

// A dump has them, but they are no settings: old ones would tell of members that have gone.
bool describes_the_node(std::string_view path) {
    constexpr std::string_view kSections[] = {"config.", "internal_configuration.", "resources.process.", "runtime."};
    const bool measured = path.ends_with(".current") || path.ends_with(".state") || path.ends_with(".last_updated");
    if (measured && path.starts_with("resources.system.")) return true;
    return std::ranges::any_of(kSections, [path](std::string_view section) { return path.starts_with(section); });
}

// In the tree the items of these lists have only their places, which a reload can change.
bool names_an_item(const std::string& above, const std::string& key) {
    return (key == "subsys" && above.starts_with("logging.logger_subsys")) ||
           (key == "linknumber" && above.starts_with("totem.interface"));
}

}  // namespace

std::string type_line(std::string_view type, const std::string& path) {
    return formatted("{}{} {}\n", kTypeLine, type, path);
}

Status ConfdbChanges::check_objects(const std::string& path, bool creates) {
    patience_.step();
    const std::optional<std::vector<Step>> steps = tree_text::steps_of(path);
    if (!steps) return refusal(path, "an index is a number between brackets, as in node[1]");
    const auto will_exist = [this](const std::string& one) {
        hdb_handle_t object = 0;
        return created_.contains(one) || tree_.find(one, object);
    };
    std::string above;
    for (const Step& step : *steps) {
        const std::string here = join(above, tree_text::text_of(step));
        if (step.name.size() > objects::kNameMax) return refusal(here, kTooLong);
        if (!will_exist(here)) {
            if (!creates) return refusal(path, "there is no such object; motetctl confdb create makes it");
            if (step.index != 0 && !will_exist(join(above, tree_text::text_of(Step{step.name, step.index - 1}))))
                return refusal(here, "the object before it is missing; create them in their order");
            created_.insert(here);
        }
        above = here;
    }
    return Done{};
}

Status ConfdbChanges::check_key(const std::string& path, std::string_view text, bool creates, std::optional<Type> type,
                                bool keeps_equal) {
    const auto [above, last] = split_last(path);
    if (last.empty()) return refusal(path, "the path ends without a key");
    const std::string key = tree_text::key_named(last);
    if (key.size() > objects::kNameMax) return refusal(path, kTooLong);
    if (Status checked = check_objects(above, creates); !checked) return checked;
    hdb_handle_t object = 0;
    const std::optional<tree_text::Value> old = tree_.find(above, object) ? tree_.read(object, key) : std::nullopt;
    if (!type) type = old ? old->type : Type::text;
    const std::optional<tree_text::Value> value = tree_text::value_of(*type, text);
    if (!value)
        return refusal(path, formatted("the value does not fit the type of the key, {}", tree_text::name_of(*type)));
    if (value->bytes.size() > objects::kValueMax)
        return refusal(path, formatted("a value has at most {} bytes", objects::kValueMax));
    if (is_read_only(above, key) && !(keeps_equal && value == old)) return refusal(path, kReadOnly);
    if (keeps_equal && value != old && names_an_item(above, key))
        return refusal(path, "this item of the configuration is not at that place now; remove its lines");
    changes_.push_back({.path = path, .above = above, .key = key, .value = *value, .keeps_equal = keeps_equal});
    return Done{};
}

Status ConfdbChanges::assign(const std::string& word, bool creates) {
    const std::size_t equals = word.find('=');
    if (equals != std::string::npos) return check_key(word.substr(0, equals), word.substr(equals + 1), creates, {}, false);
    if (!creates) return refusal(word, "a value is needed: PATH=VALUE");
    changes_.push_back({.path = word, .above = word});
    return check_objects(word, true);
}

Status ConfdbChanges::erase(const std::string& path) {
    patience_.step();
    hdb_handle_t object = 0;
    if (const auto [above, last] = split_last(path); const auto found = tree_.find_key(path, object)) {
        if (is_read_only(above, found->name)) return refusal(path, kReadOnly);
        changes_.push_back({.path = path, .above = above, .key = found->name, .erased = object});
        return Done{};
    }
    if (!tree_.find(path, object) || object == OBJECT_PARENT_HANDLE) return refusal(path, "there is no such object or key");
    bool fixed = false;
    tree_.walk(object, path.ends_with('.') ? split_last(path).first : path, [&](const TreeKey& key) {
        patience_.step();
        fixed = fixed || (key.value && is_read_only(key.above, key.name));
    });
    if (fixed) return refusal(path, kReadOnly);
    changes_.push_back({.path = path, .above = path, .erased = object});
    return Done{};
}

Status ConfdbChanges::load(const std::string& file_name, std::string_view text) {
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    std::vector<std::string> lines = lines_of(text);
    std::map<std::string, std::string> types;  // by path
    for (std::string& line : lines) {
        line.erase(line.find_last_not_of('\r') + 1);
        line.erase(0, line.find_first_not_of(" \t"));
        if (const std::size_t blank = line.find(' ', kTypeLine.size()); line.starts_with(kTypeLine) && blank != line.npos) {
            const std::string type = line.substr(kTypeLine.size(), blank - kTypeLine.size());
            // An object and a key may have one path.
            types[line.substr(blank + 1) + (type == "object" ? "" : "=")] = type;
        }
    }
    const auto other_type = std::ranges::contains(lines, kOthersAreStrings) ? std::optional(Type::text) : std::nullopt;
    std::size_t number = 0;
    for (const std::string& line : lines) {
        ++number;
        if (line.empty() || line[0] == '#') continue;
        const std::size_t equals = line.find('=');
        const std::string path = line.substr(0, equals);
        if (describes_the_node(path)) {
            ++left_out_;
            continue;
        }
        Status checked = Error{"PATH=VALUE is needed"};
        if (equals != std::string::npos) {
            const auto said = types.find(path + "=");
            const bool is_known = config::find_key(tree_text::flat_name(path)) != nullptr;
            const std::optional<Type> type = said != types.end() ? tree_text::type_named(said->second)
                                             : is_known          ? std::nullopt
                                                                 : other_type;
            checked = check_key(path, tree_text::unescaped(line.substr(equals + 1)), true, type, true);
        } else if (types.contains(path)) {
            checked = assign(path, true);
        }
        if (!checked) return refusal(formatted("{}:{}", file_name, number), checked.error().text);
    }
    return Done{};
}

void ConfdbChanges::remember(hdb_handle_t object, const std::string& key, const std::optional<tree_text::Value>& old) {
    undo_.emplace_back([this, object, key, old] {
        return (old ? tree_.write(object, key, *old) : confdb_key_delete(handle_, object, key.data(), key.size(), "", 0)) ==
               CS_OK;
    });
}

// What has gone with an earlier path needs nothing more.
cs_error_t ConfdbChanges::make_deletion(const Change& change) {
    const hdb_handle_t object = *change.erased;
    const std::optional<tree_text::Value> old = change.key ? tree_.read(object, *change.key) : std::nullopt;
    if (change.key ? !old : !tree_.has(object)) return tree_.has(OBJECT_PARENT_HANDLE) ? CS_OK : CS_ERR_LIBRARY;
    const cs_error_t result = change.key ? confdb_key_delete(handle_, object, change.key->data(), change.key->size(), "", 0)
                                         : confdb_object_destroy(handle_, object);
    if (result == CS_OK && change.key) remember(object, *change.key, old);
    if (result == CS_OK && !change.key) undo_.emplace_back([] { return false; });
    return result;
}

cs_error_t ConfdbChanges::make(const Change& change) {
    if (change.erased) return make_deletion(change);
    hdb_handle_t object = 0;
    std::optional<hdb_handle_t> first_made;
    cs_error_t result = tree_.create(change.above, object, first_made);
    if (first_made)
        undo_.emplace_back([this, made = *first_made] { return confdb_object_destroy(handle_, made) == CS_OK; });
    if (result != CS_OK || !change.key) return result;
    const std::optional<tree_text::Value> old = tree_.read(object, *change.key);
    if (change.keeps_equal && old == change.value) return CS_OK;
    result = tree_.write(object, *change.key, change.value);
    if (result == CS_OK) remember(object, *change.key, old);
    return result;
}

// Only the node knows the user's rights, its room, and which settings fit together. So what is hardest to take back goes
// last: the node acts on its own keys at once, a change of quorum lasts, and a deleted object is gone.
Status ConfdbChanges::make() {
    const auto is_setting = [](const Change& change) { return config::role_to_write(change.path) != config::Role::member; };
    std::ranges::stable_sort(changes_, {}, [&](const Change& change) {
        return std::tuple(change.erased && !change.key, change.path.starts_with("quorum."),
                          change.key && is_setting(change));
    });
    bool has_acted = false;
    for (const Change& change : changes_) {
        patience_.step();
        const std::size_t steps = undo_.size();
        const cs_error_t result = make(change);
        has_acted = has_acted || (result == CS_OK && undo_.size() != steps && is_setting(change));
        if (result == CS_OK) continue;
        bool undone = true;
        for (const auto& undo : undo_ | std::views::reverse) patience_.step(), undone = undo() && undone;
        return refusal(
            change.path,
            formatted("{}; {}", result == CS_ERR_ACCESS ? "the node refuses this change" : cs_strerror(result),
                      undone && has_acted ? "the settings before it were taken back, but the node has acted on them"
                      : undone            ? "everything is as it was"
                                          : "some changes before it could not be taken back"));
    }
    return Done{};
}

}  // namespace motet::ctl
