// See convert.h. Values that mean nothing stay as they are: the checks say so of both files.
#include "reader/convert.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/schema.h"
#include "libs/config/totem_settings.h"
#include "reader/canonical.h"
#include "reader/defaults.h"
#include "reader/text.h"

namespace motet::reader {
namespace {

constexpr std::size_t kCorosyncLineMax = 510;  // bytes

std::string last_name(const std::string& path) { return path.substr(path.rfind('.') + 1); }

// The children of a part, in the order of the file.
std::vector<std::size_t> children(const Document& document, std::size_t parent) {
    std::vector<std::size_t> out;
    for (std::size_t i = 1; i < document.parts.size(); ++i)
        if (document.parts[i].parent == parent) out.push_back(i);
    return out;
}

// Each byte that is no UTF-8 as the letter that it is in ISO 8859-1, which YAML can hold.
std::string in_utf8(std::string value) {
    for (std::size_t at; (at = first_foreign_byte(value)) != value.npos;) {
        const auto letter = static_cast<unsigned char>(value[at]);
        value.replace(at, 1, std::string{static_cast<char>(0xc0 | letter >> 6), static_cast<char>(0x80 | (letter & 0x3f))});
    }
    return as_read_back(value);
}

// As the compiler understands it, whatever way it was typed in.
std::string understood(const std::string& section, const Setting& s, bool yaml) {
    const config::Key* key = config::find_key(section, s.name);
    if (key == nullptr) return s.value;
    const auto value = config::normalise(*key, s.value, yaml);
    if (value) return *value;
    return !yaml && key->has(config::kLenient) ? std::string(key->fallback) : s.value;
}

// Lines of the section totem that the other syntax needs to put the same encryption and the same key into force.
struct Encryption {
    std::vector<Setting> lines;
    bool allow_unencrypted = false;  // has to be said in YAML
};

Encryption encryption(const Document& document, const std::string& file, bool keyfile_exists) {
    config::Snapshot snapshot;
    for (const Part& part : document.parts)
        for (const Setting& s : part.settings)
            if (part.path == "totem" && config::find_key("totem", s.name) != nullptr)
                snapshot.set("totem." + s.name, understood("totem", s, document.yaml));
    const bool has_hash = snapshot.get("totem.crypto_hash").has_value(), written = snapshot.get("totem.crypto_cipher") || has_hash;
    set_encryption_defaults(snapshot, document.yaml, keyfile_exists || snapshot.get("totem.key"));
    const config::TotemSettings settings = config::derive(snapshot);
    const bool has_cipher = settings.transport == config::Transport::knet || settings.transport == config::Transport::rdma;
    Encryption out;
    const config::CryptoSettings& crypto = settings.knet.crypto;
    if (has_cipher && !written && !snapshot.value("totem.secauth"_key))
        out.lines = {{"crypto_cipher", crypto.cipher, {}}, {"crypto_hash", crypto.hash, {}}};
    else if (!has_hash && snapshot.get("totem.crypto_hash"))
        out.lines = {{"crypto_hash", crypto.hash, {}}};
    if (settings.needs_key() && !snapshot.get("totem.key") && snapshot.value("totem.keyfile"_key).empty())
        out.lines.push_back({"keyfile", default_keyfile(file, document.yaml), {}});
    out.allow_unencrypted = !settings.encrypted;
    return out;
}

class ToYaml {
public:
    ToYaml(const Document& document, const std::string& file, bool keyfile_exists)
        : in_(canonical(document, out_.remarks)), encryption_(encryption(document, file, keyfile_exists)) {}

    Converted run() {
        const auto& top = in_.parts[0].settings;
        const bool written =
            std::any_of(top.begin(), top.end(), [](const Setting& s) { return s.name == "allow_unencrypted"; });
        if (encryption_.allow_unencrypted && !written)
            out_.text += "# The file this was made from has no encryption.\nallow_unencrypted: yes\n";
        body(0, "", 0);
        return std::move(out_);
    }

private:
    // `names`: those of this section.
    void setting(const std::string& section, const Setting& s, const std::string& indent, std::set<std::string>& names) {
        std::string name = in_utf8(s.name);
        if (config::find_key(section, name) == nullptr && !name.starts_with("x-")) {
            std::string own = "x-" + name;
            while (!names.insert(own).second) own = "x-" + own;
            out_.remarks.push_back(formatted("{} means nothing to Motet and is now called {}",
                                             section.empty() ? name : section + "." + name, own));
            name = own;
        }
        if (s.value.empty()) {
            out_.remarks.push_back((section.empty() ? name : section + "." + name) + " has no value and is left out");
            return;
        }
        const std::string value = understood(section, s, false), written = in_utf8(value);
        if (name != s.name && !name.starts_with("x-"))
            out_.remarks.push_back(
                formatted("{}.{} (line {}): the name has letters of an old code page, which are now UTF-8", section, name,
                          s.at.line));
        if (written != value)
            out_.remarks.push_back(
                formatted("{} (line {}) has letters of an old code page, which are now UTF-8: another value than before, "
                          "so all nodes must change together",
                          section.empty() ? name : section + "." + name, s.at.line));
        out_.text += formatted("{}{}: {}\n", indent, yaml_scalar(name), yaml_scalar(written));
    }

    void body(std::size_t part, const std::string& section, unsigned depth) {
        const std::string indent(2 * depth, ' ');
        std::vector<Setting> settings;
        std::set<std::string> names;
        for (const Setting& s : in_.parts[part].settings) {
            if (names.insert(in_utf8(s.name)).second)
                settings.push_back(s);
            else
                out_.remarks.push_back(formatted(
                    "{} (line {}) is left out: an earlier line has the same name in another encoding; rename one of them",
                    in_utf8(s.name), s.at.line));
        }
        for (const Setting& s : settings) setting(section, s, indent, names);
        if (section == "totem")
            for (const Setting& s : encryption_.lines) setting(section, s, indent, names);
        std::vector<std::string> order;
        std::vector<std::vector<std::size_t>> groups;
        for (const std::size_t child : children(in_, part)) {
            const std::string& path = in_.parts[child].path;
            const auto known = std::find(order.begin(), order.end(), path);
            if (known == order.end())
                order.push_back(path), groups.push_back({child});
            else
                groups[static_cast<std::size_t>(known - order.begin())].push_back(child);
        }
        for (std::size_t i = 0; i < order.size(); ++i) sections(order[i], groups[i], depth);
    }

    void sections(const std::string& path, const std::vector<std::size_t>& parts, unsigned depth) {
        const std::string indent(2 * depth, ' ');
        const config::Section* section = config::find_section(path);
        const std::string name = path == "nodelist.node" ? "nodelist" : last_name(path);
        out_.text += (depth == 0 && !out_.text.empty() ? "\n" : "") + indent + name + ":\n";
        if (section == nullptr || !section->list) return body(parts[0], path, depth + 1);
        for (const std::size_t part : parts) {
            const std::size_t before = out_.text.size();
            body(part, path, depth + 2);
            if (out_.text.size() == before) {
                out_.text += indent + "  - {}\n";
                continue;
            }
            out_.text[before + 2 * depth + 2] = '-';
        }
    }

    Converted out_;  // first: making in_ adds remarks
    const Document in_;
    const Encryption encryption_;
};

class ToCorosync {
public:
    ToCorosync(const Document& document, const std::string& file)
        : in_(canonical(document, out_.remarks)), encryption_(encryption(document, file, false)) {}

    Converted run() {
        std::vector<std::size_t> nodes;
        bool nodes_done = false;
        for (const std::size_t child : children(in_, 0))
            if (in_.parts[child].path == "nodelist.node") nodes.push_back(child);
        for (const std::size_t child : children(in_, 0)) {
            if (in_.parts[child].path != "nodelist.node")
                section(child, 0);
            else if (!std::exchange(nodes_done, true))
                node_list(nodes);
        }
        // Behind the sections: a first line such as "x-rack: #7" would make the file look like YAML.
        for (const Setting& s : in_.parts[0].settings)
            if (s.name != "allow_unencrypted") line("", s.name, s.value, "");
        return std::move(out_);
    }

private:
    void node_list(const std::vector<std::size_t>& nodes) {
        out_.text += "nodelist {\n";
        for (const std::size_t node : nodes) section(node, 1);
        out_.text += "}\n\n";
    }

    static bool only_here(std::string_view section, std::string_view name, std::string_view value) {
        if (section == "totem" && name == "transport_next") return true;
        if (section == "totem" && name == "knet_compression_model") return value == "none";
        if (section == "uidgid") return name == "role" || name == "cpg_groups" || name == "cmap_prefixes";
        if (section == "totem" && name == "transport") return value == "rdma" || value == "iba" || value == "udps";
        if (section == "quorum" && name == "provider") return value != "corosync_votequorum";
        return section == "system" && name == "sched_rr" && value == "auto";
    }

    static bool fits_corosync(std::string_view section, std::string_view name) {
        const auto ends_name = [](unsigned char c) { return c == ':' || c == '{' || c < ' ' || c == 0x7f; };
        return name == trimmed(name) && std::none_of(name.begin(), name.end(), ends_name) &&
               !(section == "uidgid" && name.starts_with("x-"));
    }

    void line(const std::string& section, const std::string& name, const std::string& value, const std::string& indent) {
        const std::string text = formatted("{}{}: {}", indent, name, value),
                          full = section.empty() ? name : section + "." + name;
        if (text.find_first_of("\r\n") != text.npos) {
            out_.remarks.push_back(full.substr(0, full.find_first_of("\r\n")) + " has more than one line and is left out");
            return;
        }
        if (const std::string shown = joined(split(name + value, '\t'), ""); printable(shown) != shown) {
            out_.remarks.push_back(full + " has a control character, for which Corosync's syntax has no escape, and is left out");
            return;
        }
        if (!fits_corosync(section, name)) {
            out_.remarks.push_back(full + " is left out: Corosync's syntax does not allow this name here");
            return;
        }
        if (text.size() > kCorosyncLineMax) out_.remarks.push_back(full + " makes a line longer than Corosync reads");
        if (value.find('{') != value.npos)
            out_.remarks.push_back(full + ": Corosync takes { for the beginning of a section");
        if (value != trimmed(value)) out_.remarks.push_back(full + ": the blanks around its value are lost");
        out_.text += text + "\n";
    }

    void section(std::size_t part, unsigned depth) {
        const std::string indent(depth, '\t');
        out_.text += formatted("{}{} {{\n", indent, last_name(in_.parts[part].path));
        const std::string& path = in_.parts[part].path;
        for (const Setting& s : in_.parts[part].settings) {
            const config::Key* key = config::find_key(path, s.name);
            const std::string value = understood(path, s, true);
            // The default of both, in a word that only Motet has.
            if (key != nullptr && value == (s.name == "role" ? "admin" : key->fallback) && only_here(path, s.name, value))
                continue;
            if (only_here(path, s.name, value))
                out_.remarks.push_back(formatted(
                    "{}.{}: Corosync does not know {}, only Motet takes this file; --for-corosync says what to do", path,
                    s.name, value));
            line(path, s.name, value, indent + "\t");
        }
        if (path == "totem")
            for (const Setting& s : encryption_.lines) line(path, s.name, s.value, indent + "\t");
        for (const std::size_t child : children(in_, part)) section(child, depth + 1);
        out_.text += indent + "}\n" + (depth == 0 ? "\n" : "");
    }

    Converted out_;  // first: making in_ adds remarks
    const Document in_;
    const Encryption encryption_;
};

}  // namespace

Converted to_yaml(const Document& document, const std::string& file, bool keyfile_exists) {
    return ToYaml(document, file, keyfile_exists).run();
}
Converted to_corosync(const Document& document, const std::string& file) { return ToCorosync(document, file).run(); }

}  // namespace motet::reader
