// See way_back.h. tests/integration/compatibility/way_back.py holds these rules against a real Corosync.
#include "reader/way_back.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <optional>

#include "libs/base/format.h"
#include "libs/config/address.h"
#include "libs/config/roles.h"
#include "libs/config/schema.h"
#include "reader/canonical.h"
#include "reader/convert.h"
#include "reader/host_names.h"

namespace motet::reader {
namespace {

struct OwnWord {
    std::string_view key, word, remedy;
};
constexpr std::string_view kToKnet = "move the cluster to knet", kToVotes = "write corosync_votequorum";
constexpr std::array kOwnWords{
    OwnWord{"totem.transport", "udps", kToKnet},      OwnWord{"totem.transport", "rdma", kToKnet},
    OwnWord{"totem.transport", "iba", kToKnet},       OwnWord{"totem.transport_next", "udps", "remove it"},
    OwnWord{"quorum.provider", "majority", kToVotes}, OwnWord{"quorum.provider", "all", kToVotes},
};

constexpr std::uint32_t kVotesMax = 509;
constexpr std::size_t kNameBytesMin = 3;

std::string short_name(const std::string& host) { return host.substr(0, host.find('.')); }

bool is_name_for_corosync(std::string_view name) {
    return name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:") == name.npos;
}

class Obstacles {
public:
    Obstacles(const Input& input, const config::Snapshot& snapshot, Names& names, Problems& problems)
        : input_(input),
          in_force_(snapshot),
          settings_(config::derive(snapshot)),
          roles_(snapshot),
          names_(names),
          problems_(problems) {}

    void in_main_file(const Document& document) {
        note_places(document);
        if (!document.yaml) spelling(input_.main, document);
        for (const Part& part : document.parts) section(part, document.yaml);
        node_lists(document);
        roles(document);
        own_keys(document.yaml);
        links();
        nodes();
        votes();
    }

    // Returns the sections for those whom a file of Motet's uidgid.d admits.
    std::string in_own_access(const Source& source) {
        Problems told_already;
        const Document document = parse(source.name, source.text, syntax_of_access(source), told_already);
        roles(document);
        std::string sections;
        for (const Part& part : document.parts)
            for (const Setting& setting : part.settings)
                if (names_somebody(setting))
                    sections += formatted("\nuidgid {{\n\t{}: {}\n}}\n", setting.name, setting.value);
        return sections;
    }

    void in_corosync_access(const Source& source) {
        Problems faults;
        const Document document = parse(source.name, source.text, syntax_of_access(source), faults);
        if (!faults.ok() || document.yaml)
            return problems_.fail({source.name}, "",
                                  "Corosync reads every file in this directory, and only in its own syntax; rewrite or "
                                  "remove the file");
        spelling(source, document);
        roles(document);
        for (const Part& part : document.parts) {
            if (!part.path.empty() && part.path != "uidgid" && part.settings.empty())
                problems_.fail(part.at, part.path, "Corosync takes only uidgid sections in this file; remove it");
            for (const Setting& setting : part.settings) {
                const bool named_with_roles = setting.name == "role" || limit_of(part) != nullptr;
                if (part.path != "uidgid" || (!names_somebody(setting) && !named_with_roles))
                    problems_.fail(setting.at, setting.name, "Corosync takes only uid and gid in this file; remove it");
                else if (names_somebody(setting) && limit_of(part) == nullptr && !is_admin(setting))
                    problems_.fail(setting.at, "uidgid." + setting.name,
                                   formatted("Corosync would give {} all rights, and Motet does not read this file; remove "
                                             "the line or the file",
                                             setting.value));
            }
        }
    }

private:
    static bool names_somebody(const Setting& setting) { return setting.name == "uid" || setting.name == "gid"; }
    static const Setting* limit_of(const Part& part) {
        const auto role = std::ranges::find(part.settings, "role", &Setting::name);
        return role != part.settings.end() && role->value != "admin" ? &*role : nullptr;
    }

    void note_places(const Document& document) {
        std::size_t node = 0;
        for (const Part& part : document.parts) {
            const bool is_node = part.path == "nodelist.node";
            const std::string prefix = is_node ? formatted("{}.{}.", part.path, node++) : prefix_of(part);
            places_.try_emplace(prefix, part.at);
            for (const Setting& setting : part.settings) places_.insert_or_assign(prefix + setting.name, setting.at);
        }
    }
    // Of the key, else of its section, else of the file.
    Place place(const std::string& key) const {
        for (const std::string& name : {key, key + ".", key.substr(0, key.rfind('.') + 1)})
            if (const auto found = places_.find(name); found != places_.end()) return found->second;
        return {input_.main.name};
    }
    void fail(const std::string& key, std::string text) { problems_.fail(place(key), key, std::move(text)); }

    // A file in Corosync's syntax stays as it is, with all that only Motet's parser forgives.
    void spelling(const Source& source, const Document& document) {
        const Plain plain(source.text);
        if (!plain.mark.empty() || plain.lone_cr)
            problems_.fail({source.name, 1, 1}, "",
                           "Corosync reads no byte-order mark, and no lines that end with CR alone; save the file as plain "
                           "text");
        for (const Element& element : document.outline) {
            if (element.name.empty()) continue;
            if (is_name_for_corosync(element.name) &&
                plain.text.compare(element.begin, element.name.size(), element.name) == 0 &&
                ends_cleanly(std::string_view(plain.text).substr(element.begin + element.name.size())))
                continue;
            const auto line =
                std::count(plain.text.begin(), plain.text.begin() + static_cast<std::ptrdiff_t>(element.begin), '\n');
            problems_.fail({source.name, static_cast<int>(line) + 1, 1}, element.name,
                           "Corosync takes only letters, digits and . _ - / : in a name; correct it or remove the line");
        }
    }
    static bool ends_cleanly(std::string_view behind_name) {
        const std::size_t next = behind_name.find_first_not_of(" \t");
        return next != behind_name.npos && (behind_name[next] == ':' || behind_name[next] == '{');
    }

    // The conversion from YAML writes each word as Corosync has it.
    void section(const Part& part, bool yaml) {
        if (part.path.starts_with("uidgid.") || part.path.starts_with("totem.interface.member."))
            problems_.fail(part.at, part.path, "Corosync takes no section here; remove it");
        if (part.path == "logging.logging_daemon" && std::ranges::count(part.settings, "name", &Setting::name) == 0)
            problems_.fail(part.at, part.path, "Corosync needs the name of the program here; add it or remove the section");
        for (const Setting& setting : part.settings) {
            const std::string full = prefix_of(part) + setting.name;
            if (full.size() < kNameBytesMin || full.size() > config::kKeyMax)
                problems_.fail(setting.at, full, "Corosync takes names of 3 to 255 bytes; rename or remove it");
            const config::Key* key = config::find_key(part.path, setting.name);
            if (yaml || key == nullptr || (key->name != "crypto_cipher" && key->name != "syslog_facility")) continue;
            if (const auto word = config::normalise(*key, setting.value, false); word && *word != setting.value)
                problems_.fail(setting.at, full, "Corosync does not have this spelling; write " + *word);
        }
    }

    // Corosync counts from 0 in each list, so the nodes of a later one take the places of the first nodes.
    void node_lists(const Document& document) {
        std::optional<std::size_t> list;
        for (const Part& part : document.parts) {
            if (part.path != "nodelist.node") continue;
            if (list.value_or(part.parent) != part.parent)
                problems_.fail(document.parts[part.parent].at, "nodelist",
                               "Corosync would lose nodes of the list before this one; put all nodes into one list");
            list = part.parent;
        }
    }

    bool is_admin(const Setting& who) {
        const bool user = who.name == "uid";
        std::uint32_t number = 0;
        const char* const end = who.value.data() + who.value.size();
        const auto [stop, failure] = std::from_chars(who.value.data() + (who.value.starts_with('+') ? 1 : 0), end, number);
        std::optional<std::uint32_t> id = number;
        if (failure != std::errc() || stop != end) id = user ? names_.user(who.value) : names_.group(who.value);
        const config::Rights* rights =
            id ? roles_.find(user ? config::Roles::Of::user : config::Roles::Of::group, *id) : nullptr;
        return id == 0U || (rights != nullptr && rights->role == config::Role::admin);
    }

    // The item of a user comes before that of a group, so a user can gain rights by losing it.
    std::string groups_with_all_rights() const {
        std::string groups;
        for (const auto& [who, rights] : roles_.items()) {
            if (who.first != config::Roles::Of::group || rights.role != config::Role::admin) continue;
            const std::string number = std::to_string(who.second);
            const std::string name(
                in_force_.get_or(formatted("{}uidgid.config.gid.{}", config::kWrittenName, number), number));
            groups += (groups.empty() ? "" : " or ") + name;
        }
        return groups;
    }

    void roles(const Document& document) {
        for (const Part& part : document.parts) {
            if (part.path != "uidgid") continue;
            const auto role = std::ranges::find(part.settings, "role", &Setting::name);
            if (const Setting* limit = limit_of(part)) {
                std::string text =
                    "Corosync has no roles, and gives all rights to whom it admits; remove the whole item, not only this "
                    "line";
                const std::string groups = groups_with_all_rights();
                if (!groups.empty() && std::ranges::count(part.settings, "uid", &Setting::name) != 0)
                    text += formatted(
                        ". Its user then has all rights while running as the group {}, so keep the user out of that group",
                        groups);
                problems_.fail(limit->at, "uidgid.role", text);
            } else if (role != part.settings.end() && !document.yaml) {
                problems_.fail(role->at, "uidgid.role", "Corosync has no roles; remove this line, as admin is the default");
            }
        }
    }

    void own_keys(bool yaml) {
        for (const OwnWord& own : kOwnWords)
            if (in_force_.get(own.key) == own.word)
                fail(std::string(own.key), formatted("Corosync does not have {}; {}", own.word, own.remedy));
        if (settings_.witness.configured())
            fail("quorum.witness", "Corosync would not count its vote; run motetctl witness remove");
        for (const char* key : {"totem.crypto_cipher", "totem.crypto_hash"})
            if (const auto value = in_force_.get(key);
                !yaml && value && !places_.contains(key) && settings_.transport == config::Transport::knet)
                fail(key, formatted("Corosync 3.1 does not imply {}; write that value here on every node", *value));
        // The conversion from YAML leaves these out.
        for (const auto& [key, word] : {std::pair{"system.sched_rr", "auto"}, {"totem.knet_compression_model", "none"}})
            if (!yaml && in_force_.get(key) == word)
                fail(key, formatted("Corosync does not have {}; remove the line, as that is Motet's default", word));
        if (in_force_.get("services.0.name"))
            problems_.warn(place("services"), "services", "Corosync does not run these programs");
        if (in_force_.get("metrics.listen"))
            problems_.warn(place("metrics.listen"), "metrics.listen", "Corosync serves no metrics");
    }

    void links() {
        for (const auto& [link, family] : settings_.families)
            fail("totem.ip_version",
                 formatted("Corosync could choose another family for link {} than the nodes use; write ip_version: {}",
                           link, family));
        if (settings_.needs_key() && in_force_.get("totem.key") && in_force_.get("totem.keyfile"))
            fail("totem.keyfile", "Corosync would take this file instead of totem.key; remove one of the two");
        for (std::size_t link = 0; link < config::kLinksMax; ++link) interface(link);
    }

    // Motet ignores what a link does not use.
    void interface(std::size_t link) {
        const std::string name = formatted("totem.interface.{}", link);
        const auto has_link = [link](const config::NodeSettings& node) {
            return link < node.addresses.size() && !node.addresses[link].empty();
        };
        if (!places_.contains(name + ".")) return;
        if (std::ranges::none_of(settings_.nodes, has_link))
            return fail(name, "Corosync takes no settings for a link that no node has; remove them");
        if (settings_.transport == config::Transport::udp) return;
        if (const auto written = in_force_.get(name + ".mcastaddr")) {
            const auto group = config::parse_address(*written);
            if (!group || settings_.ip_version == (group->ipv6 ? config::IpVersion::ipv4 : config::IpVersion::ipv6))
                fail(name + ".mcastaddr", "Corosync does not take this address, and would not use it; remove it");
        }
        if (in_force_.get_or(name + ".ttl", "1") != "1")
            fail(name + ".ttl", "Corosync takes it only with transport udp; remove it");
    }

    void nodes() {
        for (const HostName& host : host_names(in_force_))
            if (host.address.empty())
                fail(
                    host.key(),
                    formatted("Corosync does not start while {} does not resolve; correct it or add the name to /etc/hosts",
                              host.name));
        const auto local = in_force_.number(config::kLocalPosition);
        if (!local) fail("nodelist", "no node is this machine; run this command on each node of the cluster");
        for (std::size_t i = 0; i < settings_.nodes.size(); ++i) {
            const config::NodeSettings& node = settings_.nodes[i];
            const std::string key = formatted("nodelist.node.{}.name", i);
            const bool has_first_address = !node.addresses.empty() && is_here(node.addresses[0], input_.host);
            if (node.name.empty() && node.addresses.size() > 1)
                fail(key, "Corosync needs it where there is another link than link 0; write the node's host name");
            else if (local == i && !has_first_address && short_name(node.name) != short_name(input_.host.name))
                fail(key, "Corosync finds this node only by its host name or by its ring0_addr; write the host name");
        }
    }

    void votes() {
        if (!settings_.votequorum) return;
        if (settings_.expected_votes > kVotesMax)
            fail("quorum.expected_votes",
                 formatted("Corosync counts at most {} votes, and there are {}; give the nodes fewer", kVotesMax,
                           settings_.expected_votes));
        const auto is_on = [this](const char* key) { return in_force_.flag(key); };
        if (is_on("quorum.auto_tie_breaker") && is_on("quorum.last_man_standing") && settings_.expected_votes % 2 == 1 &&
            !is_on("quorum.wait_for_all"))
            fail("quorum.last_man_standing",
                 "Corosync does not imply wait_for_all, and needs it here; write wait_for_all: 1");
    }

    const Input& input_;
    const config::Snapshot& in_force_;
    const config::TotemSettings settings_;
    const config::Roles roles_;
    Names& names_;
    Problems& problems_;
    std::map<std::string, Place, std::less<>> places_;  // by key, and by the prefix of a section's keys
};

}  // namespace

ForCorosync for_corosync(const Input& input, const std::string& path, const std::vector<Source>& corosync_access,
                         Names& names, Problems& problems) {
    // A fault that a start of Motet forgives is an obstacle too: Corosync either refuses it or obeys it.
    ForCorosync out{.text = input.main.text, .snapshot = compile(input, names, problems)};
    if (!problems.ok()) return out;
    const Document document = parse(input.main.name, input.main.text, syntax_by_name(input.main.name), problems);
    problems = Problems();  // The warnings so far are about running Motet.

    Obstacles obstacles(input, out.snapshot, names, problems);
    obstacles.in_main_file(document);
    std::string admitted;
    for (const Source& own : input.uidgid) {
        const auto is_same = [&own](const Source& other) {
            return own.text == other.text && other.name.ends_with(own.name.substr(own.name.rfind('/')));
        };
        if (std::ranges::none_of(corosync_access, is_same)) admitted += obstacles.in_own_access(own);
    }
    for (const Source& source : corosync_access) obstacles.in_corosync_access(source);

    if (problems.ok() && document.yaml) {
        Converted converted = to_corosync(document, path);
        for (const std::string& remark : converted.remarks)
            problems.fail({input.main.name}, "", remark + "; change or remove it");
        out.text = std::move(converted.text);
    }
    out.text += admitted;
    return out;
}

}  // namespace motet::reader
