// One change at a time: each is made to the text and to what the text is expected to say, and the parser compares the two.
#include "reader/edit.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/schema.h"
#include "reader/canonical.h"
#include "reader/compile.h"
#include "reader/splices.h"

namespace motet::reader {
namespace {

using config::EditedKey;
using Keys = std::map<std::string, std::string>;

constexpr const char *kNodes = "nodelist.node", *kLinks = "totem.interface", *kSubsystems = "logging.logger_subsys";

// What a text says.
struct Contents {
    Keys keys;
    std::vector<Keys> nodes;
    std::vector<std::pair<std::string, std::string>> others;  // of lists that are not edited, where every value counts
    bool yaml = true;

    bool operator==(const Contents&) const = default;
};

Contents contents_of(const Document& document) {
    Contents out{{}, {}, {}, document.yaml};
    for (const Part& part : document.parts) {
        const bool node = part.path == kNodes;
        if (!node && part.path.starts_with("nodelist.node.")) continue;  // means nothing, and goes with its node
        Keys& keys = node ? out.nodes.emplace_back() : out.keys;
        const std::string prefix = node ? "" : prefix_of(part);
        for (const Setting& setting : part.settings) {
            if (part.path == kLinks && setting.name == "linknumber") continue;
            // With a dot in its name it only looks like a key of another section.
            if (node || (setting.name.find('.') == std::string::npos && config::is_editable(prefix + setting.name)))
                keys[prefix + setting.name] = setting.value;
            else
                out.others.emplace_back(prefix + setting.name, setting.value);
        }
    }
    return out;
}

std::string last_name(const std::string& path) { return path.substr(path.rfind('.') + 1); }
std::string outer_path(const std::string& path) {
    return path.substr(0, path.find('.') == path.npos ? 0 : path.rfind('.'));
}

// What comes is written before anything goes, so that no section is removed and made anew. The name of a subsystem goes
// last, as its other keys are found by it.
auto in_order(const config::Edits& edits) {
    std::vector<std::pair<std::string, std::optional<std::string>>> keys(edits.keys.begin(), edits.keys.end());
    std::ranges::stable_sort(keys, {}, [](const auto& key) {
        return key.second ? 0 : key.first.ends_with(".subsys") ? 2 : 1;
    });
    return keys;
}

class Editor {
public:
    Editor(const std::string& file, const std::string& text) : file_(file), plain_(text) {}

    Result<std::string> run(const config::Edits& edits) {
        Problems problems;
        document_ = parse(file_, plain_.as_saved(), syntax_by_name(file_), problems);
        if (!problems.ok()) return Error{problems.lines()[problems.warning_lines()]};
        wanted_ = contents_of(document_);
        const std::size_t nodes = wanted_.nodes.size();
        const std::set<std::size_t, std::greater<>> removed(edits.removed_nodes.begin(), edits.removed_nodes.end());
        if (!removed.empty() && *removed.begin() >= nodes) return failure("the list of nodes", "it has no such node");

        for (const auto& [key, value] : in_order(edits))
            if (const Status done = change_key(key, value); !done) return done.error();
        for (const config::Edits::Node& node : edits.added_nodes)
            if (!add_node(node)) return failure("the list of nodes");
        for (const std::size_t place : removed)
            if (!remove_node(place)) return failure("the list of nodes");
        for (const std::string& comment : edits.comments)
            if (!add_comment(comment)) return failure("a comment");
        return plain_.as_saved();
    }

private:
    Error failure(const std::string& what,
                  const char* why = "the edited file would not have the wanted settings; change the file by hand") const {
        return Error{printable(formatted("{}: {} cannot be changed: {}", file_, what, why))};
    }

    bool step(const std::function<void(Splices&)>& plan) {
        for (const bool careful : {false, true}) {
            Splices splices(plain_.text, document_, careful);
            plan(splices);
            Plain changed = plain_;
            changed.text = splices.result();
            Problems problems;
            Document document = parse(file_, changed.as_saved(), syntax_by_name(file_), problems);
            if (!problems.ok() || contents_of(document) != wanted_) continue;
            plain_ = std::move(changed);
            document_ = std::move(document);
            return true;
        }
        return false;
    }

    std::vector<const Part*> nodes() const {
        std::vector<const Part*> out;
        for (const Part& part : document_.parts)
            if (part.path == kNodes) out.push_back(&part);
        return out;
    }

    // Corosync's syntax lets a section come more than once, and a key in it too.
    std::vector<const Part*> parts_of(const EditedKey& key) const {
        if (key.section == kNodes) return {nodes()[std::stoul(key.item)]};
        const std::string prefix =
            (key.section.empty() ? "" : key.section + ".") + (key.item.empty() ? "" : key.item + ".");
        std::vector<const Part*> out;
        for (const Part& part : document_.parts) {
            const bool alike = part.path == key.section || part.path == "logging.logging_daemon";
            if (alike && prefix_of(part) == prefix) out.push_back(&part);
        }
        return out;
    }

    Status change_key(const std::string& full, const std::optional<std::string>& value) {
        const std::optional<EditedKey> key = config::edited_key(full);
        if (!key) return failure(full, "such a key is changed by hand only");
        const bool of_node = key->section == kNodes;
        if (of_node && std::stoul(key->item) >= wanted_.nodes.size())
            return value ? Status(failure(full, "the file has no such node")) : Done{};
        Keys& keys = of_node ? wanted_.nodes[std::stoul(key->item)] : wanted_.keys;
        const std::string& name = of_node ? key->name : full;
        bool done = true;
        if (value) {
            if (key->section == kSubsystems) keys[formatted("{}.{}.subsys", key->section, key->item)] = key->item;
            keys[name] = *value;
            done = step([&](Splices& splices) { set(splices, *key, *value); });
        } else if (keys.erase(name) != 0) {
            done = step([&](Splices& splices) { erase(splices, *key); });
        }
        return done ? Status(Done{}) : failure(full);
    }

    void set(Splices& splices, const EditedKey& key, const std::string& value) const {
        const std::vector<const Part*> parts = parts_of(key);
        bool found = false;
        for (const Part* part : parts) {
            for (const Setting& setting : part->settings) {
                found = found || setting.name == key.name;
                if (setting.name == key.name && setting.value != value) splices.set(setting.element, value);
            }
        }
        if (found) return;
        const Entry setting{key.name, value, {}};
        if (!parts.empty()) return splices.add(parts[0]->element, setting);
        if (key.item.empty()) return add_below(splices, key.section, setting);
        std::vector<Entry> settings{{key.section == kLinks ? "linknumber" : "subsys", key.item, {}}};
        if (settings[0].name != key.name) settings.push_back(setting);
        if (document_.yaml) return add_below(splices, key.section, {"", std::nullopt, settings});
        add_below(splices, outer_path(key.section), {last_name(key.section), std::nullopt, settings});
    }

    // With the sections that are missing around it.
    void add_below(Splices& splices, const std::string& path, const Entry& entry) const {
        const auto found = std::ranges::find(document_.outline, path, &Element::path);
        if (found == document_.outline.end())
            return add_below(splices, outer_path(path), {last_name(path), std::nullopt, {entry}});
        splices.add(static_cast<std::size_t>(found - document_.outline.begin()), entry);
    }

    void erase(Splices& splices, const EditedKey& key) const {
        std::set<std::size_t> gone;
        for (const Part* part : parts_of(key)) {
            std::size_t left = document_.outline[part->element].children.size();
            for (const Setting& setting : part->settings) {
                if (setting.name == key.name) gone.insert(setting.element);
                if (setting.name == key.name || (key.section == kLinks && setting.name == "linknumber")) --left;
            }
            if (left == 0 && key.section == kLinks) gone.insert(part->element);
        }
        remove(splices, gone);
    }

    // A section goes with the last thing in it. A node does not, since the others would change their places.
    void remove(Splices& splices, std::set<std::size_t> gone) const {
        std::set<std::size_t> staying;
        for (const Part* node : nodes()) staying.insert(node->element);
        const auto is_gone = [&gone](std::size_t index) { return gone.contains(index); };
        for (std::size_t i = document_.outline.size() - 1; i > 0; --i) {
            const std::vector<std::size_t>& children = document_.outline[i].children;
            if (!children.empty() && !staying.contains(i) && std::ranges::all_of(children, is_gone)) gone.insert(i);
        }
        for (const std::size_t index : gone)
            if (!is_gone(document_.outline[index].parent)) splices.remove(index);
    }

    bool add_node(const config::Edits::Node& node) {
        Entry entry{document_.yaml ? "" : "node", std::nullopt, {}};
        for (const auto& [name, value] : node)
            entry.entries.insert(name == "nodeid" ? entry.entries.begin() : entry.entries.end(), {name, value, {}});
        wanted_.nodes.push_back(node);
        return step([&](Splices& splices) {
            if (document_.yaml || nodes().empty()) return add_below(splices, "nodelist", entry);
            // Behind the last node, in whichever section that is.
            const std::size_t list = document_.outline[nodes().back()->element].parent;
            splices.add(list, list != 0 ? entry : Entry{"nodelist", std::nullopt, {entry}});
        });
    }

    bool remove_node(std::size_t place) {
        wanted_.nodes.erase(wanted_.nodes.begin() + static_cast<std::ptrdiff_t>(place));
        return step([&](Splices& splices) { remove(splices, {nodes()[place]->element}); });
    }

    bool add_comment(const std::string& comment) {
        return comment.find_first_of("\r\n") == comment.npos &&
               step([&](Splices& splices) { splices.add_comment(comment); });
    }

    const std::string& file_;
    Plain plain_;
    Document document_;
    Contents wanted_;
};

}  // namespace

Result<std::string> edit(const std::string& file, const std::string& text, const config::Edits& edits) {
    return edits.empty() ? text : Editor(file, text).run(edits);
}

}  // namespace motet::reader
