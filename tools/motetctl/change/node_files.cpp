#include "tools/motetctl/change/node_files.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/changes.h"

namespace motet::change {
namespace {

constexpr std::size_t kShownMax = 6;  // settings in one line
constexpr const char* kUsersChanged = "Users changed by motetctl while a node was away: ";

std::string some_of(Words words) {
    if (words.size() <= kShownMax) return joined(words, "; ");
    const std::size_t more = words.size() - kShownMax;
    words.resize(kShownMax);
    return formatted("{}; and {} more", joined(words, "; "), more);
}

Words differences_but_version(Settings from, const Settings& to) {
    for (const char* key : {"totem.config_version", "totem.outdated_node"}) from.set(key, to.get(key));
    return differences(from, to);
}

// Empty if the file has none.
std::string last_comment_on_users(const std::string& text) {
    const std::size_t at = text.rfind(kUsersChanged);
    return at == std::string::npos ? "" : text.substr(at, text.find_first_of("\r\n", at) - at);
}

bool users_differ(const Settings& one, const Settings& other) {
    const Settings alike = one.with_ids_of(other);
    return revokes(alike, other) || revokes(other, alike);
}

}  // namespace

// Behind NAT a node's file has other addresses than the cluster's, and they stay unless the change is about them.
Settings NodeFiles::as_seen_by(Index machine, Settings settings) const {
    const Seen& seen = survey_[machine].seen;
    if (!survey_[machine].usable() || seen.state() == nullptr) return settings;
    for (const Node& own : seen.state()->nodes()) {
        const std::optional<Node> common = before_.node(own.id);
        const bool hears_it = survey_.is_member(machine) && survey_.ring().contains(own.id);
        for (std::size_t link = 0; common && link < std::min(own.written.size(), common->written.size()); ++link) {
            const std::string key = node_key(own.id, formatted("ring{}_addr", link));
            const auto has = [&](const Node& node) {
                return std::ranges::count(seen.addresses, node.addresses[link]) != 0;
            };
            if (!own.written[link].empty() && !common->written[link].empty() &&
                settings.get(key) == common->written[link] && (hears_it || (has(own) && !has(*common))))
                settings.set(key, own.written[link]);
        }
    }
    return settings;
}

// For the first reload of apply, what the edit was made to.
const Settings& NodeFiles::earlier_than(const Wanted& wanted) const {
    if (&wanted != course_.data()) return (&wanted - 1)->settings;
    return request_.verb == Verb::apply && survey_.here().running ? survey_.here().loaded : before_;
}

// A node outside the quorate ring, or one that has missed a change, does not overrule the cluster.
void NodeFiles::guard_origin(Plan& plan) const {
    const Seen& here = survey_.here();
    const bool outside = survey_.quorate() && !survey_.is_member(kHere);
    const bool behind = here.state() != nullptr && here.state()->version() < before_.version();
    if (request_.verb != Verb::apply || !(outside || behind) ||
        (agree(course_[0].settings, as_seen_by(kHere, before_)) &&
         source_of(survey_, request_).key_fingerprint == survey_.key()))
        return;
    const std::string other = survey_[survey_.reference].called();
    plan.dangers.push_back(
        {Risk::overwrite,
         behind ? formatted("{} has a newer file (config_version {})", other, before_.version())
                : "this node is outside the quorate ring, and the change would replace that ring's settings or key",
         Advice{survey_.reference, {"apply"}}});
}

// A node that has missed a change of users would take its outcome for the other nodes' own, and keep a revoked role.
void NodeFiles::guard_missed_users(Plan& plan) const {
    const std::string& here = survey_.here().disk.text;
    const Indexes ahead = survey_.those(survey_.machines_of(before_), [&](const Machine& one) {
        const File& disk = one.seen.disk;
        return one.usable() && disk.settings && here.find(last_comment_on_users(disk.text)) == std::string::npos &&
               disk.text.find(last_comment_on_users(here)) != std::string::npos &&
               users_differ(earlier_than(course_[0]), *disk.settings) && users_differ(course_[0].settings, *disk.settings);
    });
    if (ahead.empty()) return;
    plan.dangers.push_back({Risk::overwrite, "this node has missed a change of users on " + survey_.names(ahead),
                            Advice{ahead[0], {"apply"}}});
}

void NodeFiles::guard(Plan& plan) const {
    guard_origin(plan);
    if (request_.verb == Verb::apply) guard_missed_users(plan);
    const bool brings_edits = request_.verb == Verb::apply && !agree(course_[0].settings, before_);
    for (const Index index : survey_.machines_of(course_[0].settings)) {
        const Machine& one = survey_[index];
        const File& disk = one.seen.disk;
        const bool is_applied = request_.verb == Verb::apply && &disk == &source_of(survey_, request_);
        if (!one.usable() || disk.path.empty() || is_applied) continue;
        if (!disk.settings) {
            plan.dangers.push_back({Risk::overwrite, formatted("the file on {} has a fault, and would be replaced: {}",
                                                               one.called(), disk.fault)});
            continue;
        }
        const auto is_it = [&](const Settings& settings) { return agree(*disk.settings, as_seen_by(index, settings)); };
        if (is_it(before_) || std::ranges::any_of(course_, is_it, &Wanted::settings)) continue;
        // What it has only missed is no loss. Without versions, only the quorate ring tells who has missed something.
        const bool edited = one.seen.running && !agree(*disk.settings, one.seen.loaded);
        const bool overruled = one.seen.running && survey_.quorate() && !survey_.is_member(index);
        const std::uint64_t version = disk.settings->version();
        if (!edited && (version < before_.version() || (version == before_.version() && overruled))) continue;
        Danger danger{
            Risk::overwrite,
            formatted("{} ({})",
                      edited ? formatted("the file on {} has changes that are not in force", one.called())
                             : one.called() + (version > before_.version() ? " has a newer file" : " has other settings"),
                      some_of(differences_but_version(edited ? one.seen.loaded : before_, *disk.settings)))};
        const bool may_lead = survey_.quorate() ? survey_.is_member(index) : index == survey_.reference;
        if (edited && may_lead && !brings_edits && agree(one.seen.loaded, as_seen_by(index, before_)))
            danger.instead = Advice{index, {"apply"}};
        plan.dangers.push_back(danger);
    }
}

// The node where the edit was made has only the edit; another may have the text from before.
std::string NodeFiles::text_in_force_here() const {
    for (const Machine& one : survey_.machines)
        if (one.usable() && one.seen.disk.settings == survey_.here().loaded.with_ids_of(one.seen.loaded) &&
            one.seen.disk.yaml == survey_.here().disk.yaml)
            return one.seen.disk.text;
    return "";
}

// Only by lacking this comment does a node that has missed a change of users differ from one with users of its own.
std::string NodeFiles::comment_on_users() const {
    const std::string& text = source_of(survey_, request_).text;
    const Settings& to = course_[0].settings;
    const auto is_away = [&](Index machine) { return !survey_[machine].usable(); };
    if (users_differ(earlier_than(course_[0]), to) && std::ranges::any_of(survey_.machines_of(to), is_away))
        return kUsersChanged + fingerprint_of(survey_.here().disk.text + text);
    return last_comment_on_users(text);
}

Contents NodeFiles::whole(Index machine, const Wanted& wanted, const Words& comments) {
    const File& source = source_of(survey_, request_);
    Contents contents{source.text, wanted.settings, wanted.key, comments};
    written_[machine] = {wanted.settings, fingerprint_of(wanted.key)};
    return contents;
}

std::optional<Contents> NodeFiles::next(Index machine, const Wanted& wanted, Words comments, Words& lines, Plan& plan) {
    const Machine& one = survey_[machine];
    const File &disk = one.seen.disk, &source = source_of(survey_, request_);
    const bool first = !written_.contains(machine), applies = request_.verb == Verb::apply;
    const std::string on_users = applies && first ? comment_on_users() : "";
    if (!on_users.empty()) comments.push_back(on_users);
    if (first && !disk.settings) return whole(machine, wanted, comments);
    const Held own = first ? Held{disk.settings.value_or(Settings()), disk.key_fingerprint} : written_.at(machine);
    const Settings earlier = earlier_than(wanted).with_ids_of(own.settings),
                   target = wanted.settings.with_ids_of(own.settings);
    Contents contents{{}, carried_over(own.settings, earlier, as_seen_by(machine, target)), wanted.key, comments};
    const bool missed_users =
        source.text.find(on_users) != std::string::npos && disk.text.find(on_users) == std::string::npos;
    for (const std::string& key : missed_users ? differing_keys(contents.settings, target) : Words())
        if (key.starts_with("uidgid.")) contents.settings.set(key, target.get(key));

    // A role that the edit takes away must not live on as a setting of the node's own.
    const bool keeps_role = applies && revokes(earlier, target) && revokes(contents.settings, target);
    const bool has_own = contents.settings != target,
               editable = is_editable(own.settings, contents.settings) && !keeps_role;
    const bool replaced = machine == kHere || !has_own || request_.allows(Risk::overwrite) || !editable;
    if (applies && first && replaced && (disk.yaml == source.yaml || !editable)) {
        if (has_own && machine != kHere)
            plan.dangers.push_back({Risk::overwrite, formatted("{} would lose settings of its own ({})", one.called(),
                                                               some_of(differences(contents.settings, target)))});
        contents.text = source.text;
        contents.settings = target;
    } else if (applies && first && has_own) {
        Words kept = differing_keys(contents.settings, target);
        for (std::string& key : kept) key = target.as_written(own.settings.as_written(key));
        lines.push_back(formatted("{} keeps its own {}", one.called(), some_of(kept)));
    }
    if (applies && first && &disk == &source && !one.seen.settled()) contents.old_text = text_in_force_here();

    const Settings common = as_seen_by(machine, &wanted == course_.data() ? before_ : earlier);
    const bool catches_up = !agree(own.settings, common) && !agree(own.settings, contents.settings);
    if ((catches_up || (missed_users && own.settings != contents.settings)) && &disk != &source)
        lines.push_back(
            formatted("on {}: {}", one.called(), some_of(differences_but_version(own.settings, contents.settings))));
    written_[machine] = {contents.settings, fingerprint_of(wanted.key)};
    const bool has_comments = std::ranges::all_of(comments, [&](const std::string& comment) {
        return contents.text.value_or(disk.text).find(comment) != std::string::npos;
    });
    if (own.key_fingerprint == fingerprint_of(wanted.key)) contents.key = contents.text ? contents.key : "";
    const bool same = own.settings == contents.settings && own.key_fingerprint == fingerprint_of(wanted.key) &&
                      has_comments && contents.text.value_or(disk.text) == disk.text && disk.fault.empty();
    return same ? std::nullopt : std::optional(contents);
}

const Settings& NodeFiles::settings_on(Index machine) const { return written_.at(machine).settings; }

std::optional<Contents> NodeFiles::in_force_on(Index machine) const {
    const Seen& seen = survey_[machine].seen;
    if (!seen.running || !seen.disk.settings ||
        (agree(*seen.disk.settings, seen.loaded) && seen.disk.settings->version() == seen.loaded.version() &&
         seen.disk.key_fingerprint == seen.key_in_force))
        return std::nullopt;
    Settings settings = seen.loaded;
    if (!is_editable(*seen.disk.settings, settings)) settings = carried_over(*seen.disk.settings, seen.loaded, seen.loaded);
    return Contents{{}, settings, key_on_a_disk(survey_, seen.key_in_force)};
}

}  // namespace motet::change
