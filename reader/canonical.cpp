// See canonical.h. Sections are taken as the compiler takes them: by their paths, and in the order of the file.
#include "reader/canonical.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "libs/base/format.h"
#include "libs/config/schema.h"

namespace motet::reader {
namespace {

std::optional<std::string> last_value(const Part& part, std::string_view name) {
    const auto found =
        std::find_if(part.settings.rbegin(), part.settings.rend(), [name](const Setting& s) { return s.name == name; });
    return found == part.settings.rend() ? std::nullopt : std::optional(found->value);
}

void erase(Part& part, std::string_view name) {
    std::erase_if(part.settings, [name](const Setting& s) { return s.name == name; });
}

// 1 and 01 are the same link.
std::string link_of(const Part& part) {
    const std::string written = last_value(part, "linknumber").value_or("0");
    const auto number = config::normalise(*config::find_key("totem.interface", "linknumber"), written, false);
    return number ? *number : written;
}

Part without_old_names(Part part) {
    if (part.path == "totem.interface") erase(part, "ringnumber");
    if (part.path == "logging.logging_daemon" && last_value(part, "name") == "corosync") {
        const bool whole = last_value(part, "subsys").value_or("").empty();
        part.path = whole ? "logging" : "logging.logger_subsys";
        erase(part, "name");
        if (whole) erase(part, "subsys");
    }
    return part;
}

class Arranger {
public:
    Arranger(const Document& document, std::vector<std::string>& remarks) : in_(document), remarks_(remarks) {
        out_.yaml = document.yaml;
        out_.parts.emplace_back();
    }

    Document run() {
        for (const Part& part : in_.parts) take(in_.yaml ? part : without_old_names(part));
        return std::move(out_);
    }

private:
    void take(const Part& part) {
        const Part& outer = in_.parts[part.parent];
        if (part.path == "nodelist") {
            for (const Setting& s : part.settings)
                remarks_.push_back(formatted("nodelist.{} stands outside every node and is left out", s.name));
        } else if (part.path == "nodelist.node" || part.path == "services") {
            merge(part, add(part.path, 0));
        } else if (part.path == "uidgid") {
            split_access(part);
        } else if (part.path == "totem.interface") {
            merge(part, section(part.path, link_of(part)));
        } else if (part.path == "totem.interface.member" && outer.path == "totem.interface") {
            split(part, section(outer.path, link_of(outer)));
        } else if (part.path == "logging.logger_subsys") {
            merge(part, section(part.path, last_value(part, "subsys").value_or("")));
        } else if (config::is_section(part.path) && part.path != "totem.interface.member") {
            merge(part, section(part.path));
        } else if (left_out_.insert(part.path).second && !left_out_.contains(outer.path)) {
            remarks_.push_back(formatted("section {} means nothing to Motet and is left out", part.path));
        }
    }

    std::size_t add(const std::string& path, std::size_t parent) {
        out_.parts.push_back({path, parent, {}, {}});
        return out_.parts.size() - 1;
    }

    // Made when it is first asked for, with those around it. `item` tells the items of a list apart.
    std::size_t section(const std::string& path, const std::string& item = "") {
        std::size_t index = 0;
        for (std::size_t end = 0; end < path.size();) {
            end = std::min(path.find('.', end + 1), path.size());
            const std::string head = path.substr(0, end);
            const auto [known, fresh] = sections_.try_emplace({head, end == path.size() ? item : ""}, 0);
            if (fresh) known->second = add(head, index);
            index = known->second;
        }
        return index;
    }

    // The last value of a name counts.
    void merge(const Part& part, std::size_t into) {
        for (const Setting& s : part.settings) {
            erase(out_.parts[into], s.name);
            out_.parts[into].settings.push_back(s);
        }
    }

    // Every value counts, so a name that comes again begins a new item.
    void split(const Part& part, std::size_t parent) {
        std::size_t item = add(part.path, parent);
        for (const Setting& s : part.settings) {
            if (last_value(out_.parts[item], s.name)) item = add(part.path, parent);
            out_.parts[item].settings.push_back(s);
        }
    }

    // The role belongs to all users and groups of a section, so each of its items gets it.
    void split_access(Part part) {
        const auto is_right = [](const Setting& s) {
            return s.name == "role" || s.name == "cpg_groups" || s.name == "cmap_prefixes";
        };
        Part rights = part;
        std::erase_if(rights.settings, [&](const Setting& s) { return !is_right(s); });
        std::erase_if(part.settings, is_right);
        std::size_t item = out_.parts.size();
        split(part, 0);
        for (; item < out_.parts.size(); ++item) merge(rights, item);
    }

    const Document& in_;
    std::vector<std::string>& remarks_;
    Document out_;
    std::map<std::pair<std::string, std::string>, std::size_t> sections_;  // by path and item
    std::set<std::string> left_out_;
};

}  // namespace

std::string prefix_of(const Part& written) {
    const Part part = without_old_names(written);
    if (part.path == "totem.interface") return formatted("{}.{}.", part.path, link_of(part));
    if (part.path == "logging.logger_subsys")
        return formatted("{}.{}.", part.path, last_value(part, "subsys").value_or(""));
    return part.path.empty() ? "" : part.path + ".";
}

Document canonical(const Document& document, std::vector<std::string>& remarks) {
    return Arranger(document, remarks).run();
}

}  // namespace motet::reader
