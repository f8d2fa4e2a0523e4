// See compile.h. One pass over the sections of each file, then the checks.
#include "reader/compile.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "libs/base/format.h"
#include "libs/config/address.h"
#include "libs/config/changes.h"
#include "libs/config/checks.h"
#include "libs/config/default_file.h"
#include "libs/config/defined.h"
#include "libs/config/key_access.h"
#include "libs/config/schema.h"
#include "reader/defaults.h"
#include "reader/families.h"
#include "reader/host_names.h"
#include "reader/text.h"
#include "reader/tolerance.h"

namespace motet::reader {
namespace {

using config::Key;
using config::Snapshot;

constexpr std::size_t kSubsysNameMax = 63;

// What cmap accepts in the name of a key.
bool cmap_name(std::string_view name) {
    return !name.empty() &&
           name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:") == name.npos;
}

// What the name would be without what stands around it.
std::string plain_letters(std::string text) {
    std::erase_if(text,
                  [](char c) { return static_cast<unsigned char>(c) <= ' ' || static_cast<unsigned char>(c) >= 0x7f; });
    return text;
}

std::string in_small_letters(std::string text) {
    std::transform(text.begin(), text.end(), text.begin(),
                   [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
    return text;
}

bool is_quoted(std::string_view value) {
    return value.size() > 1 && (value.front() == '"' || value.front() == '\'') && value.front() == value.back();
}

class Compiler {
public:
    Compiler(const Input& input, Names& names, Problems& problems) : input_(input), names_(names), problems_(problems) {}

    Snapshot run() {
        problems_.tolerant = problems_.tolerant &&
                             syntax_of(Plain(input_.main.text).text, syntax_by_name(input_.main.name)) == Syntax::corosync;
        const Document document = parse(input_.main.name, input_.main.text, syntax_by_name(input_.main.name), problems_);
        if (document.parts.empty()) return {};
        const bool whole = problems_.ok();  // what a fault of the syntax has swallowed is not missing
        yaml_ = document.yaml;
        take(document);
        for (const Source& source : input_.uidgid) take_access(source);
        for (const Source& source : input_.unreadable) unreadable(source);
        roles_.write(snapshot_);
        if (input_.running && !(roles_.items().empty() && config::Roles(*input_.running).items().empty())) {
            if (const auto id = names_.user("hacluster")) snapshot_.set(config::kPacemakerUser, std::to_string(*id));
            if (const auto id = names_.group("haclient")) snapshot_.set(config::kPacemakerGroup, std::to_string(*id));
        }
        yaml_ = document.yaml;
        ignored_keys();
        if (!document.yaml) corosync_defaults();
        if (!document.yaml && input_.running) keep_cipher();
        set_encryption_defaults(snapshot_, document.yaml, has_key());
        old_names();
        addresses();
        node_ids();
        for (const config::Finding& finding :
             problems_.tolerant&& whole ? tolerate(snapshot_) : std::vector<config::Finding>())
            object_to(finding);
        note_objections();
        keyfile();
        if (whole) relations();
        if (problems_.ok()) local_node();
        if (problems_.ok() && input_.running) while_running();
        note_objections();
        snapshot_.set("motet.file", input_.main.name);
        snapshot_.set("motet.syntax", document.yaml ? "yaml" : "corosync");
        if (snapshot_.encode().size() > config::kSnapshotMax)
            problems_.fail({input_.main.name}, "", "more than this build can hold; shorten it");
        return std::move(snapshot_);
    }

private:
    // A reload keeps what the start has decided, since the other nodes do not change with this one.
    bool has_key() const {
        if (const auto running = input_.running.transform([](const Snapshot& one) { return config::derive(one); });
            running && running->transport == config::Transport::knet)
            return running->knet.crypto.on();
        return input_.keyfile_exists || snapshot_.get("totem.key");
    }
    // Corosync 3.2 would go on encrypting with such a file, and 3.1 would not.
    void keep_cipher() {
        const config::TotemSettings running = config::derive(*input_.running);
        if (running.transport == config::Transport::knet && running.encrypted && snapshot_.value("totem.transport"_key) == "knet" &&
            snapshot_.get_or("totem.crypto_hash", "none") != "none" && !snapshot_.get("totem.crypto_cipher") && !snapshot_.get("totem.secauth"))
            problems_.fail(place("totem.crypto_hash"), "totem.crypto_hash",
                           "alone would turn encryption off; write crypto_cipher too, as aes256 or none");
    }
    void object_to(const config::Finding& finding) {
        problems_.object(place(finding.key), finding.key, finding.text, consequence_of(finding));
    }
    // It may hold the role that limits somebody whom a grant would make an admin.
    void unreadable(const Source& source) {
        const config::Roles before(input_.running.value_or(Snapshot()));
        const bool limits = std::ranges::any_of(before.items(), [this](const auto& item) {
            return item.second.role < config::Role::admin && !roles_.items().contains(item.first);
        });
        if (limits)
            problems_.fail({source.name}, "", source.text);
        else
            problems_.object({source.name}, "", source.text, "the file is ignored, and its roles limit nobody");
    }
    void note_objections() {
        if (std::string lines = problems_.objections(); !lines.empty())
            snapshot_.set(config::kObjections, std::move(lines));
    }
    void take(const Document& document) {
        prefixes_.assign(document.parts.size(), "");
        for (std::size_t i = 0; i < document.parts.size(); ++i) part(document, i);
    }
    // Files of uidgid.d: nothing but uidgid sections.
    void take_access(const Source& source) {
        const Document document = parse(source.name, source.text, syntax_of_access(source), problems_);
        yaml_ = document.yaml;
        for (const Part& part : document.parts) {
            if (part.path == "uidgid") {
                access(part);
            } else if (!part.path.empty() || !part.settings.empty()) {
                problems_.fail(part.path.empty() ? part.settings[0].at : part.at, part.path,
                               "only uidgid sections may stand in this file; remove it");
            }
        }
    }

    void part(const Document& document, std::size_t index);
    void settings(const Part& part, const std::string& section, const std::string& prefix);
    void setting(const Setting& setting, const std::string& section, const std::string& prefix);
    void unknown(const Setting& setting, const std::string& section, const std::string& prefix);
    void interface(const Part& part, std::string& prefix);
    void member(const Part& part, const std::string& interface_prefix);
    void subsystem(const Part& part);
    void access(const Part& part);
    config::Rights rights(const Part& part);
    void one_access(const Setting& setting, const config::Rights& rights);
    void ignored_keys();
    void corosync_defaults();
    void node_ids();
    std::string remedy(const Key& key, const std::string& value) const;
    void odd_text(const Setting& setting, const std::string& full);
    void ignore(const Setting& setting, const std::string& full);
    void keyfile();
    void old_names();
    void addresses();
    void unresolved_names();
    void relations();
    void local_node();
    void while_running();
    void own_address();
    void await_address(const config::TotemSettings& settings);

    void store(const std::string& key, std::string value, const Place& at) {
        if (key.size() > config::kKeyMax) {
            problems_.fail(at, "",
                           formatted("the name of the key is longer than {} bytes; shorten it", config::kKeyMax));
            return;
        }
        const auto before = places_.find(key);
        if (!yaml_ && before != places_.end() && snapshot_.get(key) && *snapshot_.get(key) != value)
            problems_.warn(
                at, key,
                formatted("stands in line {} too, with another value; the last one counts, as with Corosync{}",
                          before->second.line,
                          key.starts_with("nodelist.node.") ? ". Give each node a node section of its own" : ""));
        snapshot_.set(key, std::move(value));
        places_.insert_or_assign(key, at);
    }

    // Of the key, else of the innermost section around it, else of the file.
    Place place(std::string key) const {
        while (true) {
            const auto found = places_.find(key);
            if (found != places_.end()) return found->second;
            const std::size_t dot = key.rfind('.');
            if (dot == key.npos) return {input_.main.name, 1, 1};
            key.resize(dot);
        }
    }

    const Input& input_;
    Names& names_;
    Problems& problems_;
    bool yaml_ = true;
    Snapshot snapshot_;
    config::Roles roles_;
    std::map<std::string, Place, std::less<>> places_;  // of keys and of sections
    std::vector<std::string> prefixes_;                 // of the document's parts: "nodelist.node.0."
    std::size_t nodes_ = 0, services_ = 0;
    std::map<std::string, std::size_t> members_;  // per interface
    struct Ignored {
        std::vector<std::string> keys;
        std::size_t count = 0;
        Place at;
    };
    void tell(const Ignored& ignored, const char* before, const char* behind);
    Ignored unknown_, of_corosync_1_;
};

void Compiler::part(const Document& document, std::size_t index) {
    const Part& p = document.parts[index];
    std::string& prefix = prefixes_[index];
    if (p.path == "nodelist.node") {
        prefix = formatted("nodelist.node.{}.", nodes_++);
        places_.try_emplace("nodelist", p.at);
        places_.insert_or_assign(prefix.substr(0, prefix.size() - 1), p.at);
        settings(p, p.path, prefix);
    } else if (p.path == "services") {
        prefix = formatted("services.{}.", services_++);
        places_.insert_or_assign(prefix.substr(0, prefix.size() - 1), p.at);
        settings(p, p.path, prefix);
    } else if (p.path == "totem.interface") {
        interface(p, prefix);
    } else if (p.path == "totem.interface.member") {
        member(p, prefixes_[p.parent]);
    } else if (p.path == "logging.logger_subsys" || p.path == "logging.logging_daemon") {
        subsystem(p);
    } else if (p.path == "uidgid") {
        access(p);
    } else {
        prefix = p.path.empty() ? "" : p.path + ".";
        if (!p.path.empty()) places_.insert_or_assign(p.path, p.at);
        settings(p, p.path, prefix);
    }
}

void Compiler::settings(const Part& p, const std::string& section, const std::string& prefix) {
    for (const Setting& s : p.settings) setting(s, section, prefix);
}

void Compiler::setting(const Setting& s, const std::string& section, const std::string& prefix) {
    const std::string full = prefix + s.name;
    const bool own = s.name.starts_with("x-");
    const Key* key = own ? nullptr : config::find_key(section, s.name);
    if (own && !cmap_name(s.name)) {
        problems_.fail(s.at, full, "letters, digits and . _ - / : only in the name of a key; rename it");
        return;
    }
    if (own) {
        static constexpr Key kOwn{"", "x-", config::Type::text, "", 0, 0, "", config::Reload::live, 0, ""};
        key = &kOwn;
    }
    if (key == nullptr) {
        unknown(s, section, prefix);
        return;
    }
    if (yaml_ && s.value.empty()) {
        problems_.fail(s.at, full, "has no value; write one or remove the line");
        return;
    }
    const auto value = config::normalise(*key, s.value, yaml_);
    if (value) {
        store(full, *value, s.at);
        if (key->type == config::Type::text) odd_text(s, full);
    } else if (!yaml_ && key->has(config::kLenient)) {
        store(full, std::string(key->fallback), s.at);
        problems_.warn(s.at, full, formatted("{}; taken as {}, as Corosync does", value.error().text, key->fallback));
    } else {
        const std::string text = formatted("{}; {}", value.error().text, remedy(*key, s.value));
        const Substitute instead = problems_.tolerant ? substitute(*key, s.value) : Substitute();
        if (instead.kind == Substitute::Kind::refused) return problems_.fail(s.at, full, text);
        if (instead.kind == Substitute::Kind::ignored) return problems_.object(s.at, full, text, "the line is ignored");
        problems_.object(s.at, full, text,
                         instead.value == s.value ? "the value stays as it is" : "the value is " + instead.value);
        store(full, instead.value, s.at);
    }
}

// What makes the value a good one, where that can be seen.
std::string Compiler::remedy(const Key& key, const std::string& value) const {
    if (const auto odd = find_odd(value)) return formatted("it has {}, remove that", odd->what);
    if (!yaml_ && value.find('#') != value.npos) return "a comment needs a line of its own, put it there";
    if (is_quoted(value) && config::normalise(key, value.substr(1, value.size() - 2), yaml_))
        return "write it without quotes";
    if (const std::string small = in_small_letters(value); small != value && config::normalise(key, small, yaml_))
        return formatted("write {}, in small letters", small);
    return "correct it";
}

// Values that may be anything: they stay as they are, but not without a word. Addresses are looked at by the checks.
void Compiler::odd_text(const Setting& s, const std::string& full) {
    if (full.ends_with("_addr") || full == "totem.key") return;  // nothing of a key is shown
    if (const auto odd = find_odd(s.value)) {
        problems_.warn(s.at, full,
                       formatted("{} has {}; remove that character unless it belongs to the value",
                                 config::defines(full) ? '"' + visible(s.value.substr(0, 80)) + '"' : "it", odd->what));
    } else if (const std::size_t foreign = first_foreign_byte(s.value); !yaml_ && foreign != s.value.npos) {
        problems_.warn(s.at, full, foreign_byte_message(s.value, foreign));
    } else if (!yaml_ && (s.value.find(" #") != s.value.npos || s.value.find("\t#") != s.value.npos)) {
        problems_.warn(s.at, full, "what follows # is part of the value; if it is a comment, give it a line of its own");
    } else if (!yaml_ && is_quoted(s.value)) {
        problems_.warn(s.at, full,
                       "the quotes are part of the value, as with Corosync; remove them unless all nodes have them");
    }
}

void Compiler::ignore(const Setting& s, const std::string& full) {
    // Sections and keys of Corosync 1 that still stand in many files.
    constexpr std::string_view kOld[] = {"service.", "aisexec.", "amf.", "compatibility", "totem.vsftype"};
    const bool old = std::any_of(std::begin(kOld), std::end(kOld), [&full](std::string_view name) {
        return name.ends_with('.') ? full.starts_with(name) : full == name;
    });
    Ignored& to = old ? of_corosync_1_ : unknown_;
    if (to.count++ == 0) to.at = s.at;
    if (to.keys.size() < 20) to.keys.push_back(full);
}

void Compiler::unknown(const Setting& s, const std::string& section, const std::string& prefix) {
    const std::string full = prefix + s.name;
    if (section == "nodelist.node" && s.name.starts_with("ring") && s.name.ends_with("_addr")) {
        problems_.object(s.at, full, "links are numbered from 0 to 7; write ring0_addr to ring7_addr",
                         "the line is ignored");
        return;
    }
    // A name with an invisible character looks right, and what it was meant to set would be lost.
    if (const auto odd = find_odd(s.name)) {
        if (s.name.starts_with("x-"))
            return problems_.warn(s.at, prefix + visible(s.name),
                                  formatted("ignored: the name has {}; remove it", odd->what));
        problems_.fail(s.at, prefix + visible(s.name), formatted("the name has {}; remove it", odd->what));
        problems_.mark_broken(prefix + plain_letters(s.name));
        return;
    }
    if (!yaml_) {
        // Corosync cannot keep such a name either.
        if (full.size() <= config::kKeyMax && !cmap_name(full)) {
            std::string joined = s.name;
            std::replace(joined.begin(), joined.end(), ' ', '_');
            problems_.warn(
                s.at, full,
                "ignored: no key can have this name: letters, digits and . _ - / : only" +
                    (config::find_key(section, joined) != nullptr ? "; write " + joined
                                                                  : std::string("; correct it or remove the line")));
            return;
        }
        if (const Key* meant = config::find_key(in_small_letters(section), in_small_letters(s.name));
            meant != nullptr && !meant->name.starts_with("rrp_")) {
            problems_.warn(
                s.at, full,
                "ignored, as by Corosync: names are in small letters; write " + in_small_letters(section + "." + s.name));
        } else {
            ignore(s, full);
        }
        // Kept all the same, as Corosync does: Pacemaker and others have attributes here. Not kept: what would pass for
        // a known key without its checks, or for a key of the reader's own.
        const bool reserved = config::find_key(full) != nullptr || full.starts_with("motet.") ||
                              full.starts_with("uidgid.") || full == config::kLocalPosition;
        if (!reserved && cmap_name(full) && s.value.size() <= config::kValueMax) store(full, s.value, s.at);
        return;
    }
    std::string text = "unknown key";
    const std::string near = config::suggestion(section, s.name);
    if (s.name.find('.') != s.name.npos && config::find_key(full) != nullptr) {
        text += "; nest it: a dot in a name stands for a section, indent below it instead";
    } else if (!near.empty()) {
        text += formatted("; did you mean {}?", near);
    } else {
        text += "; remove it, or begin the name of a key of your own with x- (keys: motet.yaml(5))";
    }
    problems_.fail(s.at, full, text);
}

// The item's number is one of its settings; everything else is stored under it.
void Compiler::interface(const Part& p, std::string& prefix) {
    std::uint64_t link = 0;
    bool known = true;
    const bool numbered =
        std::any_of(p.settings.begin(), p.settings.end(), [](const Setting& s) { return s.name == "linknumber"; });
    for (const Setting& s : p.settings) {
        // Corosync 3 does not know the old name: such a section is for link 0.
        if (!yaml_ && s.name == "ringnumber" && !numbered && trimmed(s.value) != "0")
            problems_.warn(
                s.at, "totem.interface.ringnumber",
                "means nothing to Corosync 3, which takes this section for link 0, and so does Motet; write linknumber: " +
                    s.value.substr(0, 20));
        if (s.name != "linknumber") continue;
        const auto value = config::normalise(*config::find_key("totem.interface", "linknumber"),
                                             s.value.substr(s.value.starts_with('+') ? 1 : 0), yaml_);
        if (value) {
            std::from_chars(value->data(), value->data() + value->size(), link);
        } else {
            problems_.object(s.at, "totem.interface." + s.name, value.error().text + "; correct it",
                             "the section is ignored");
            known = false;
        }
    }
    prefix = formatted("totem.interface.{}.", link);
    const std::string item = prefix.substr(0, prefix.size() - 1);
    if (!known) return;
    const auto [first, fresh] = places_.try_emplace(item, p.at);
    if (!fresh && yaml_)
        problems_.fail(
            p.at, item,
            formatted("link {} appears twice, first in line {}; put its keys into one item", link, first->second.line));
    for (const Setting& s : p.settings) {
        if (s.name == "linknumber" || (!yaml_ && s.name == "ringnumber")) continue;
        setting(s, "totem.interface", prefix);
    }
}

void Compiler::member(const Part& p, const std::string& interface_prefix) {
    for (const Setting& s : p.settings) {
        if (s.name != "memberaddr") {
            problems_.fail(s.at, formatted("{}member.{}", interface_prefix, s.name),
                           "only memberaddr may stand here; remove it");
            continue;
        }
        store(formatted("{}member.{}", interface_prefix, members_[interface_prefix]++), s.value, s.at);
    }
}

void Compiler::subsystem(const Part& p) {
    std::string subsys, daemon;
    for (const Setting& s : p.settings) {
        if (s.name == "subsys") subsys = s.value;
        if (s.name == "name" && p.path == "logging.logging_daemon") daemon = s.value;
    }
    std::string section = "logging.logger_subsys", prefix = formatted("logging.logger_subsys.{}.", subsys);
    if (p.path == "logging.logging_daemon" && daemon == "corosync" && subsys.empty()) {
        section = "logging", prefix = "logging.";
    } else if (p.path == "logging.logging_daemon" && daemon != "corosync") {
        return;  // another program's logging
    } else if (subsys.empty()) {
        problems_.object(p.at, "logging.logger_subsys",
                         "No subsys key in logger_subsys directive; add subsys with the name of a subsystem",
                         "the section is ignored");
        return;
    } else if (subsys.size() > kSubsysNameMax || !cmap_name(subsys) || subsys.find('.') != subsys.npos) {
        problems_.object(p.at, "logging.logger_subsys",
                         "the name in subsys is not one of a subsystem; write one such as QUORUM",
                         "the section is ignored");
        return;
    }
    const std::string item = prefix.substr(0, prefix.size() - 1);
    const auto [first, fresh] = places_.try_emplace(item, p.at);
    if (!fresh && yaml_)
        problems_.fail(
            p.at, item,
            formatted("appears twice, first in line {}; put its keys into one item", first->second.line));
    for (const Setting& s : p.settings) {
        if (s.name == "name" && p.path == "logging.logging_daemon") continue;
        if (s.name == "subsys" && section == "logging") continue;
        setting(s, section, prefix);
    }
}

void Compiler::access(const Part& p) {
    places_.try_emplace("uidgid", p.at);
    const config::Rights given = rights(p);
    for (const Setting& s : p.settings) {
        if (s.name == "uid" || s.name == "gid") {
            one_access(s, given);
        } else if (config::find_key("uidgid", s.name) == nullptr && !(yaml_ && s.name.starts_with("x-"))) {
            problems_.fail(s.at, "uidgid." + s.name,
                           "Only uid and gid are allowed items, with role, cpg_groups and cmap_prefixes; remove it");
        }
    }
}

// They belong to every user and group of the item.
config::Rights Compiler::rights(const Part& p) {
    config::Rights out{.role = config::Role::admin};
    std::map<std::string, Place> seen;
    for (const Setting& s : p.settings) {
        const Key* key = config::find_key("uidgid", s.name);
        if (key == nullptr || s.name == "uid" || s.name == "gid") continue;
        const Result<std::string> value = config::normalise(*key, s.value, yaml_);
        if (!seen.emplace(s.name, s.at).second)
            problems_.fail(s.at, "uidgid." + s.name,
                           "stands twice in one item; give each role a uidgid section of its own");
        else if (!value)
            problems_.fail(s.at, "uidgid." + s.name, value.error().text + "; correct it");
        else if (s.name == "role")
            out.role = config::role_of_item(*value).value_or(config::Role::none);
        else
            (s.name == "cpg_groups" ? out.cpg_groups : out.cmap_prefixes) = config::words_in(*value);
    }
    // It was meant for the item before, whose user would stay an admin.
    if (!seen.empty() && std::none_of(p.settings.begin(), p.settings.end(),
                                      [](const Setting& s) { return s.name == "uid" || s.name == "gid"; }))
        problems_.fail(seen.begin()->second, "uidgid." + seen.begin()->first,
                       "belongs to nobody; put it into the item of its uid or gid");
    for (const auto& [list, at] : seen)
        if (list != "role" && out.role != config::Role::member)
            problems_.fail(at, "uidgid." + list, "limits a member only; write role: member, or remove it");
    for (const std::string& prefix : out.cmap_prefixes)
        if (config::role_to_write(prefix) != config::Role::member)
            problems_.fail(seen["cmap_prefixes"], "uidgid.cmap_prefixes",
                           prefix.substr(0, 60) + " is among the node's own keys, which no member writes; remove it");
    return out;
}

void Compiler::one_access(const Setting& s, const config::Rights& rights) {
    const bool user = s.name == "uid";
    std::uint32_t number = 0;
    const auto [end, failure] =
        std::from_chars(s.value.data() + (s.value.starts_with('+') ? 1 : 0), s.value.data() + s.value.size(), number);
    std::optional<std::uint32_t> id;
    if (failure == std::errc() && end == s.value.data() + s.value.size()) {
        id = number;
    } else if (!s.value.empty() && s.value.size() <= kNameMax) {
        id = user ? names_.user(s.value) : names_.group(s.value);
        if (id)
            snapshot_.set(formatted("{}uidgid.config.{}.{}", config::kWrittenName, s.name, *id),
                          s.value);
    }
    if (!id) {
        problems_.fail(s.at, "uidgid." + s.name,
                       formatted("The '{}' {} is not found in {}; create it or remove the line", s.value.substr(0, 60),
                                 user ? "user" : "group", user ? "/etc/passwd" : "/etc/group"));
        return;
    }
    const auto which = user ? config::Roles::Of::user : config::Roles::Of::group;
    if (const config::Rights* before = roles_.find(which, *id); before != nullptr && before->role != rights.role)
        problems_.warn(
            s.at, "uidgid." + s.name,
            formatted(
                "'{}' is listed as {} and as {}; the higher role counts. Remove one of the items, which may be in uidgid.d",
                s.value.substr(0, 60), name(before->role), name(rights.role)));
    roles_.add(which, *id, rights);
}

void Compiler::tell(const Ignored& ignored, const char* before, const char* behind) {
    if (ignored.count == 0) return;
    std::string list;
    for (const std::string& key : ignored.keys) list += (list.empty() ? "" : ", ") + key.substr(0, 80);
    if (ignored.count > ignored.keys.size())
        list += formatted(" and {} more", ignored.count - ignored.keys.size());
    problems_.warn(ignored.at, "", before + list + behind);
}

void Compiler::ignored_keys() {
    tell(of_corosync_1_, "of Corosync 1, without effect: ", "");
    tell(unknown_, "unknown keys, ignored: ", "; check their spelling");
}

// Corosync's syntax needs no permission for clear text, but that does not pass without a word.
void Compiler::corosync_defaults() {
    const std::string_view transport = snapshot_.value("totem.transport"_key);
    if (snapshot_.get("allow_unencrypted") || (transport != "udp" && transport != "udpu")) return;
    problems_.warn(place("totem.transport"), "totem.transport",
                   std::string(transport) + " neither encrypts nor authenticates; keep its port away from untrusted hosts");
}

// Where the key is, for the supervisor: only its path travels in the snapshot.
void Compiler::keyfile() {
    if (!config::derive(snapshot_).needs_key() || snapshot_.get("totem.key")) return;
    const std::string path(snapshot_.value("totem.keyfile"_key));
    snapshot_.set(std::string(config::kKeyfile), path.empty() ? default_keyfile(input_.main.name, yaml_) : path);
}

void Compiler::old_names() {
    const std::string prefix = "logging.";
    std::vector<std::pair<std::string, std::string>> more;
    for (auto i = snapshot_.entries().lower_bound(prefix); i != snapshot_.entries().end() && i->first.starts_with(prefix);
         ++i) {
        for (const auto& [old_name, new_name] : {std::pair<std::string_view, std::string_view>{".to_file", ".to_logfile"},
                                                 {".syslog_level", ".syslog_priority"}}) {
            if (!i->first.ends_with(old_name) || config::find_key(i->first) == nullptr) continue;
            more.emplace_back(i->first.substr(0, i->first.size() - old_name.size()) + std::string(new_name), i->second);
        }
    }
    for (auto& [key, value] : more) {
        if (!snapshot_.get(key)) snapshot_.set(key, std::move(value));
    }
}

void Compiler::addresses() {
    // A reload does not look the name of the witness up.
    if (const auto last = input_.running ? input_.running->get(config::kWitnessAddresses) : std::nullopt;
        last && input_.running->get("quorum.witness.host") == snapshot_.get("quorum.witness.host"))
        snapshot_.set(std::string(config::kWitnessAddresses), std::string(*last));
    std::vector<HostName> hosts = host_names(snapshot_);
    if (hosts.empty()) return;
    // The time may not be enough for all, and only this node's are needed.
    if (const auto known = config::totem_settings(snapshot_, input_.node_wanted, input_.host))
        std::stable_partition(hosts.begin(), hosts.end(),
                              [&known](const HostName& host) { return host.node == known->local; });
    resolve(snapshot_, hosts, names_, input_.running ? &*input_.running : nullptr);
    if (!input_.running) return;
    for (const HostName& host : keep_addresses(*input_.running, snapshot_))
        problems_.warn(place(host.key()), host.key(),
                       formatted("\"{}\" does not resolve now; its last address {} stays in use", host.name.substr(0, 80),
                                 host.address));
}

// A peer's is only a link that is down. Where no node is this machine, any of the names may be the reason.
void Compiler::unresolved_names() {
    const auto local = snapshot_.number(config::kLocalPosition);
    for (const HostName& host : host_names(snapshot_)) {
        if (!host.address.empty()) continue;
        const std::string name = formatted("\"{}\"", host.name.substr(0, 80)),
                          remedy = "; correct it or add the name to /etc/hosts";
        if (local ? *local == host.node : !input_.anywhere)
            problems_.fail_for_now(place(host.key()), host.key(),
                                   formatted("{} is neither an IP address nor the name of a host{}", name, remedy));
        else
            problems_.warn(
                place(host.key()), host.key(),
                formatted("{} does not resolve, and until the name resolves node {} counts as down on this link{}", name,
                          host.id, remedy));
    }
}

// Ids that follow from an address, as Corosync writes them back: Pacemaker reads the list up to the first node without one.
void Compiler::node_ids() {
    const config::TotemSettings settings = config::derive(snapshot_);
    if (settings.transport != config::Transport::udpu && settings.transport != config::Transport::udp) return;
    for (std::size_t i = 0; i < settings.nodes.size(); ++i) {
        const std::string key = formatted("nodelist.node.{}.nodeid", i);
        if (settings.nodes[i].id == 0 || snapshot_.number_or(key, 0) != 0) continue;
        snapshot_.set(key, std::to_string(settings.nodes[i].id));
        snapshot_.set(config::derived_id_key(i), "yes");
    }
}

void Compiler::relations() {
    // pcs writes it back into the file of a pair, and sbd and DLM read it from cmap. sbd does not notice a key that is
    // deleted.
    if (config::derive(snapshot_).witness.configured()) snapshot_.set("quorum.two_node", "0");
    for (const config::Finding& finding : config::check(snapshot_)) {
        if (finding.warning && finding.tolerable) continue;
        if (finding.warning) {
            const bool silent = snapshot_.get(config::kDecidingKey) && finding.key == "totem.transport";
            problems_.warn(place(finding.key), finding.key,
                           finding.text + (silent ? ". Write crypto_cipher and crypto_hash: without them, a node that has a "
                                                    "key at its start encrypts"
                                                  : ""));
            continue;
        }
        // Told already, or told about the section it would have stood in.
        bool told = false;
        for (std::string key = finding.key; !told; key.resize(key.rfind('.'))) {
            told = problems_.is_broken(key);
            if (key.rfind('.') == key.npos) break;
        }
        if (told) continue;
        if (finding.for_now)
            problems_.fail_for_now(place(finding.key), finding.key, finding.text);
        else
            problems_.fail(place(finding.key), finding.key, finding.text);
    }
}

void Compiler::local_node() {
    const auto settings = config::totem_settings(snapshot_, input_.node_wanted, input_.host);
    if (settings && settings->self().addresses.empty()) {
        const std::string key = formatted("nodelist.node.{}.ring0_addr", settings->local);
        problems_.fail(place(key), key, "missing; give this node its address");
    } else if (settings) {
        snapshot_.set(std::string(config::kLocalPosition), std::to_string(settings->local));
        if (input_.starts && !input_.host.addresses.empty()) await_address(*settings);
    } else if (input_.node_wanted.empty() && config::nodes_here(config::derive(snapshot_), input_.host) == 0) {
        // A check needs no node here; at a start the address of this one may still come.
        if (input_.anywhere)
            problems_.warn(place("nodelist"), "", settings.error().text);
        else if (std::ranges::none_of(host_names(snapshot_), [](const HostName& host) { return host.address.empty(); }))
            problems_.fail_for_now(place("nodelist"), "", settings.error().text);
    } else if (const auto first =
                   input_.node_wanted.empty() ? first_node_here(config::derive(snapshot_), input_.host) : std::nullopt) {
        problems_.object(place("nodelist"), "", settings.error().text,
                         formatted("this machine is node {}", config::derive(snapshot_).nodes[*first].id));
        snapshot_.set(std::string(config::kLocalPosition), std::to_string(*first));
    } else {
        problems_.fail(place("nodelist"), "", settings.error().text);
    }
    unresolved_names();
}

// knet and udps bind to an address before it is there; the other transports cannot.
void Compiler::await_address(const config::TotemSettings& settings) {
    if (settings.transport == config::Transport::knet || settings.transport == config::Transport::udps) return;
    const std::vector<std::string>& own = settings.self().addresses;
    if (std::ranges::any_of(
            own, [this](const std::string& text) { return !config::parse_address(text) || is_here(text, input_.host); }))
        return;
    const std::string key = formatted("nodelist.node.{}.ring0_addr", settings.local);
    problems_.fail_for_now(place(key), key,
                           own[0] + " is not an address of this machine yet; give it to an interface, or correct it");
}

// What can be taken over by a node that runs, and what has to wait.
void Compiler::while_running() {
    config::Merged merged = config::merge(*input_.running, snapshot_);
    for (const config::Finding& finding : merged.findings) {
        if (finding.warning)
            problems_.warn(place(finding.key), finding.key, finding.text);
        else if (finding.tolerable && finding.ignored.empty())
            object_to(finding);
        else
            problems_.fail(place(finding.key), finding.key, finding.text);
    }
    snapshot_ = std::move(merged.snapshot);
    note_objections();
    if (problems_.ok()) own_address();
}

// A node that moves to an address which this machine does not have would fall silent.
void Compiler::own_address() {
    const auto settings = config::totem_settings(snapshot_, "");
    const auto before = config::totem_settings(*input_.running, "");
    if (!settings || !before || input_.host.addresses.empty()) return;
    for (std::size_t link = 0; link < settings->self().addresses.size(); ++link) {
        const std::string& text = settings->self().addresses[link];
        if (text.empty() || (link < before->self().addresses.size() && before->self().addresses[link] == text)) continue;
        const auto address = config::parse_address(text);
        const bool loopback = address && !address->ipv6 && address->bytes[0] == 127;
        const bool here = std::any_of(input_.host.addresses.begin(), input_.host.addresses.end(),
                                      [&](const std::string& own) { return config::parse_address(own) == address; });
        if (here || loopback) continue;
        const std::string key =
            formatted("nodelist.node.{}.ring{}_addr", settings->local, link);
        // A link that is added is only down so long, which Health shows.
        const std::vector<std::string>& old = before->self().addresses;
        const bool added = std::ranges::all_of(old, [&](const std::string& own) {
            return own.empty() || std::ranges::count(settings->self().addresses, own) != 0;
        });
        if (added && problems_.tolerant)
            problems_.warn(
                place(key), key,
                text + " is not an address of this machine yet; the link is down until an interface has the address");
        else
            problems_.fail(place(key), key, text + " is not an address of this machine yet; give it to an interface first");
    }
}

}  // namespace

Syntax syntax_by_name(std::string_view file) { return file.ends_with(".conf") ? Syntax::corosync : Syntax::yaml; }

Syntax syntax_of_access(const Source& source) { return source.name.ends_with(".yaml") ? Syntax::yaml : Syntax::corosync; }

Snapshot compile(const Input& input, Names& names, Problems& problems) { return Compiler(input, names, problems).run(); }

}  // namespace motet::reader
