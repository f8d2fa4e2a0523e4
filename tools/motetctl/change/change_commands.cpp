// apply, node, key and create --start: each works out the stages of its change (change.h).
#include <algorithm>
#include <charconv>

#include "libs/config/address.h"
#include "libs/config/changes.h"
#include "libs/config/key_file.h"
#include "libs/config/new_cluster.h"
#include "tools/motetctl/change/change.h"
#include "tools/motetctl/change/create.h"
#include "tools/motetctl/config/file_edit.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"

namespace motet::ctl {
namespace {

using Nodes = std::vector<config::NodeSettings>;

constexpr int kUsage = 2;
constexpr const char* kOptions =
    "  --dry-run   show the change and check it on every node, but change nothing\n"
    "  --force     also where it costs quorum, or overwrites a newer file or another cluster's\n"
    "Other nodes are reached over ssh, without a password, as this user. Run it again if it was interrupted.\n";
constexpr const char* kApplyHelp =
    "Usage: motetctl apply [OPTION]... [FILE]\n"
    "Gives every node this node's configuration as it is on disk, or FILE, and its key, and puts them into force.\n";
constexpr const char* kNodeHelp =
    "Usage: motetctl node add [OPTION]... NODE...\n"
    "       motetctl node remove [OPTION]... NAME-or-ID...\n"
    "       motetctl node replace [OPTION]... NAME-or-ID [NODE]\n"
    "  NODE        NAME, NAME=ADDRESS, or NAME=ADDRESS,ADDRESS... with an address for each link; Motet is installed "
    "there.\n"
    "              Without it, replace sets up a new machine that has the name and the addresses of the old one\n";
constexpr const char* kKeyHelp =
    "Usage: motetctl key rotate [OPTION]...\n"
    "Gives every node a new key and puts it into force; no node leaves the ring. The old one is kept beside it.\n";

// By this comment a removal that is run again knows its node, and the id is not given out again.
constexpr std::string_view kRemoved = "Removed by motetctl: node ";

Nodes nodes_of(const config::Snapshot& config) { return config::derive(config).nodes; }

bool is_called(const config::NodeSettings& node, const std::string& word) {
    return word == node.name || word == std::to_string(node.id) || std::ranges::count(node.addresses, word) != 0;
}

std::optional<config::NodeSettings> find_in(const Nodes& nodes, const std::string& word) {
    const auto found =
        std::ranges::find_if(nodes, [&](const auto& node) { return !word.empty() && is_called(node, word); });
    return found == nodes.end() ? std::nullopt : std::optional(*found);
}

Nodes removed_from(std::string_view text) {
    Nodes out;
    for (std::size_t at = 0; (at = text.find(kRemoved)) != std::string_view::npos;) {
        text.remove_prefix(at + kRemoved.size());
        std::string_view rest = text.substr(0, text.find_first_of("\r\n"));
        config::NodeSettings& node = out.emplace_back();
        std::from_chars(rest.begin(), rest.end(), node.id);
        while ((at = rest.find(' ')) != std::string_view::npos) {
            rest.remove_prefix(at + 1);
            node.addresses.emplace_back(rest.substr(0, rest.find(' ')));  // its name too
        }
    }
    return out;
}

// What all nodes share, but for the version.
std::string settings_of(config::Snapshot config) {
    config.erase("totem.config_version");
    config.erase("totem.outdated_node");
    return config::shared_settings(config);
}

Error not_editable(const std::string& file, const char* what) {
    return Error{file + " is written in a way that motetctl cannot edit; " + what + " by hand, then run motetctl apply"};
}

class Planner {
public:
    Planner(const Invocation& invocation, std::string command) : site_(invocation) { change_.command = std::move(command); }

    Status begin(const std::string& other_file = "");
    Status apply();
    Status add(const config::NewNode& node);
    Status remove(std::vector<std::string> words);
    Status replace(const std::string& word, const std::optional<config::NewNode>& successor);
    Status rotate();
    Status create(const std::string& text);
    int finish(const Status& planned, Manner manner);

private:
    const config::Snapshot& last() const { return change_.stages.empty() ? change_.before : change_.stages.back().config; }
    Status read(const std::string& text);
    Status take_key();
    Status nothing_pending() const;
    Status edit_list(const std::optional<config::NodeSettings>& out, const std::optional<config::NodeSettings>& in);
    Status fit_two_node(FileEdit& edit, std::size_t nodes_before);
    Status stage(std::vector<Machine*> leaving, std::vector<Machine*> coming);
    NodeId free_id() const;
    Result<config::NodeSettings> listed_as(const config::NewNode& node, NodeId id) const;

    Site site_;
    Change change_;
    std::string file_, text_;  // the text as the stages so far leave it
    config::Snapshot config_;  // of it
    std::string inline_key_;
    bool rekeyed_ = false;
};

Status Planner::read(const std::string& text) {
    Result<config::Snapshot> config = compile(text, file_, site_.here().id);
    if (!config && site_.here().id != 0)
        if (Result<config::Snapshot> without = compile(text, file_, 0)) config = std::move(without);
    if (!config) return config.error();
    text_ = text;
    config_ = std::move(*config);
    inline_key_ = config_.get_or("totem.key", "");
    config_.erase("totem.key");
    return Done{};
}

Status Planner::take_key() {
    change_.key.clear();
    if (const auto path = config_.get(config::kKeyfile)) {
        const Result<std::string> key = read_file(std::string(*path));
        if (!key) return key.error();
        change_.key = *key;
    }
    const std::string& key = change_.key.empty() ? inline_key_ : change_.key;
    change_.key_fingerprint = config::derive(config_).needs_key() ? config::key_fingerprint(as_bytes(key)) : "";
    return Done{};
}

Status Planner::begin(const std::string& other_file) {
    const Seen& here = site_.here();
    if (const std::string why = obstacle(here); !why.empty()) return Error{why};
    if (here.text.empty())
        return Error{"this machine has no configuration; run it on a node of the cluster, or see motetctl create"};
    if (!here.ignored_config.empty()) std::fprintf(stderr, "motetctl: warning: %s\n", here.ignored_config.c_str());
    file_ = here.file;
    const Result<std::string> text = other_file.empty() ? here.text : read_file(other_file);
    if (!text) return text.error();
    // The reader refuses two_node beside another number of nodes.
    FileEdit edit(*text);
    const config::Snapshot& known = here.running ? here.in_force : here.on_disk.value_or(config::Snapshot());
    const bool no_pair =
        nodes_of(known).size() == 2 && edit.nodes() != 2 && edit.nodes() != 0 && edit.erase("quorum", "two_node");
    if (Status good = read(no_pair ? edit.text() : *text); !good) return good;
    if (Status good = take_key(); !good) return good;
    site_.machines(config_);
    for (Machine* one : site_.machines(known)) one->trusted = true;
    site_.look_at_new();
    change_.before = here.on_disk.value_or(config_);
    if (const Machine* reference = site_.reference()) {
        change_.before = config::as_written(reference->seen.in_force);
        rekeyed_ = reference->seen.key_in_force != change_.key_fingerprint;
        site_.machines(change_.before);
        site_.look_at_new();
        return Done{};
    }
    // Where nothing runs, this node's file may be the edited one.
    for (const Machine* one : site_.all())
        if (!one->local && one->seen.on_disk && !one->seen.unused() &&
            version_of(*one->seen.on_disk) >= version_of(change_.before))
            change_.before = *one->seen.on_disk;
    return Done{};
}

// A command carries what it was asked for, not what somebody has left in the file.
Status Planner::nothing_pending() const {
    if (!change_.stages.empty() || settings_of(config_) == settings_of(change_.before) ||
        version_of(config_) < version_of(change_.before))
        return Done{};
    const std::vector<std::string> pending = differences(change_.before, config_);
    return Error{file_ + " has changes that are not in force" + (pending.empty() ? "" : " (" + pending[0] + ")") +
                 "; run motetctl apply first, or take them back"};
}

// A pair goes on after one failure only with two_node, unless something else decides between the two.
Status Planner::fit_two_node(FileEdit& edit, std::size_t nodes_before) {
    if (edit.nodes() != 2) edit.erase("quorum", "two_node");
    if (Status good = read(edit.text()); !good) return good;
    const Nodes nodes = nodes_of(config_);
    if (nodes.size() != 2 || nodes_before == 2 || !config::derive(config_).votequorum || nodes[0].votes != nodes[1].votes ||
        config_.get("quorum.device.model") || config_.flag("quorum.auto_tie_breaker", false) ||
        config_.flag("quorum.two_node", false))
        return Done{};
    if (!edit.set("quorum", "two_node", "1")) return not_editable(file_, "change the nodelist and set quorum.two_node");
    return read(edit.text());
}

Status Planner::edit_list(const std::optional<config::NodeSettings>& out, const std::optional<config::NodeSettings>& in) {
    if (Status good = nothing_pending(); !good) return good;
    const Nodes before = nodes_of(config_);
    FileEdit edit(text_);
    bool good = edit.nodes() == before.size();
    if (in) {
        FileEdit::Settings settings{{"nodeid", std::to_string(in->id)}};
        if (!in->name.empty()) settings.emplace_back("name", in->name);
        for (std::size_t link = 0; link < in->addresses.size(); ++link)
            if (!in->addresses[link].empty())
                settings.emplace_back("ring" + std::to_string(link) + "_addr", in->addresses[link]);
        if (in->votes != 1) settings.emplace_back("quorum_votes", std::to_string(in->votes));
        good = good && edit.add_node(settings);
    }
    if (out) {
        good = good && edit.remove_node(static_cast<std::size_t>(
                           std::ranges::find(before, out->id, &config::NodeSettings::id) - before.begin()));
        if (!in || in->id != out->id)
            edit.add_comment(
                printable(std::string(kRemoved) + std::to_string(out->id) + " " + out->name + " " + first_address(*out)));
    }
    if (const std::uint64_t expected = config_.number_or("quorum.expected_votes", 0); expected != 0)
        good = good &&
               edit.set("quorum", "expected_votes",
                        std::to_string(std::max<std::uint64_t>(expected + (in ? in->votes : 0), out ? out->votes + 1 : 1) -
                                       (out ? out->votes : 0)));
    if (!good) return not_editable(file_, "change the nodelist");
    return fit_two_node(edit, before.size());
}

// The text as it is now, with a version that tells it from the one before.
Status Planner::stage(std::vector<Machine*> leaving, std::vector<Machine*> coming) {
    const bool differs = settings_of(config_) != settings_of(last()) || (change_.stages.empty() && rekeyed_);
    const std::uint64_t version = std::max(version_of(config_), version_of(last()) + (differs ? 1 : 0));
    if (version != version_of(config_)) {
        FileEdit edit(text_);
        // Who has never asked for versions has not asked that a node stops over one.
        const bool first = version_of(config_) == 0 && !config_.get("totem.outdated_node") &&
                           (version_of(last()) == 0 || last().get("totem.outdated_node") == "stay");
        if (!edit.set("totem", "config_version", std::to_string(version)) ||
            (first && !edit.set("totem", "outdated_node", "stay")))
            return not_editable(file_, "raise totem.config_version");
        if (Status good = read(edit.text()); !good) return good;
    }
    change_.stages.push_back({text_, config_, std::move(leaving), std::move(coming)});
    return Done{};
}

Status Planner::apply() {
    const Nodes before = nodes_of(change_.before), after = nodes_of(config_);
    if (after.size() == 2 && before.size() != 2 && !config_.get("quorum.two_node")) {
        FileEdit edit(text_);
        if (Status good = fit_two_node(edit, before.size()); !good) return good;
    }
    std::vector<Machine*> leaving, coming;
    for (const config::NodeSettings& node : before)
        if (!find_in(after, std::to_string(node.id))) leaving.push_back(&site_.machine(node));
    for (const config::NodeSettings& node : after)
        if (Machine& one = site_.machine(node);
            one.seen.reached() && !one.local && (one.seen.unused() || !find_in(before, std::to_string(node.id))))
            coming.push_back(&one);
    return stage(leaving, coming);
}

NodeId Planner::free_id() const {
    NodeId highest = 0;
    for (const Nodes& nodes : {nodes_of(config_), removed_from(text_)})
        for (const config::NodeSettings& node : nodes) highest = std::max(highest, node.id);
    return highest + 1;
}

// With its addresses on the links that the cluster has.
Result<config::NodeSettings> Planner::listed_as(const config::NewNode& node, NodeId id) const {
    config::NodeSettings out{.id = id, .name = node.name, .addresses = nodes_of(config_).at(0).addresses};
    const auto links =
        static_cast<std::size_t>(std::ranges::count_if(out.addresses, [](const std::string& one) { return !one.empty(); }));
    if (links != node.addresses.size())
        return Error{"the cluster has " + counted(static_cast<std::int64_t>(links), "link") +
                     "; give the node an address for each, as NAME=ADDRESS,ADDRESS"};
    if (const auto own = config::parse_address(first_address(out)), given = config::parse_address(node.addresses[0]);
        own && given && own->loopback() && !given->loopback())
        return Error{
            "this node is a cluster of its own on the loopback address; make a new one with motetctl create --start"};
    auto next = node.addresses.begin();
    for (std::string& address : out.addresses)
        if (!address.empty()) address = *next++;
    return out;
}

Status Planner::add(const config::NewNode& node) {
    const auto known = find_in(nodes_of(config_), node.name.empty() ? node.addresses[0] : node.name);
    const Result<config::NodeSettings> wanted = listed_as(node, known ? known->id : free_id());
    if (!wanted) return wanted.error();
    if (known && config::parse_address(first_address(*known)) != config::parse_address(first_address(*wanted)))
        return Error{node.name + " is in the list already, with the address " + first_address(*known) +
                     "; see motetctl node replace"};
    if (!known)
        if (Status good = edit_list(std::nullopt, *wanted); !good) return good;
    return stage({}, {&site_.machine(*find_in(nodes_of(config_), std::to_string(wanted->id)))});
}

// One at a time, so that the votes needed fall with the votes present: those that are gone already first, this one last.
Status Planner::remove(std::vector<std::string> words) {
    const Machine* reference = site_.reference();
    const auto order = [&](const std::string& word) {
        const auto node = find_in(nodes_of(config_), word);
        return !node                                                             ? 0
               : site_.machine(*node).local                                      ? 3
               : reference != nullptr && reference->seen.ring.contains(node->id) ? 2
                                                                                 : 1;
    };
    std::ranges::stable_sort(words, {}, order);
    for (const std::string& word : words) {
        const auto listed = find_in(nodes_of(config_), word), node = listed ? listed : find_in(nodes_of(last()), word);
        if (!node && !find_in(removed_from(text_), word))
            return Error{word + " is no node of this cluster; motetctl members lists them"};
        if (listed && nodes_of(config_).size() == 1)
            return Error{word + " is the last node; stop it with systemctl disable --now motet"};
        if (listed)
            if (Status good = edit_list(listed, std::nullopt); !good) return good;
        if (Status good = stage(node ? std::vector{&site_.machine(*node)} : std::vector<Machine*>{}, {}); !good)
            return good;
    }
    return Done{};
}

// In one stage, so that the votes needed never rise. A new name gets a new id: Pacemaker takes an id for a name.
Status Planner::replace(const std::string& word, const std::optional<config::NewNode>& successor) {
    const auto listed = find_in(nodes_of(config_), word), in_force = find_in(nodes_of(change_.before), word);
    const auto done = successor
                          ? find_in(nodes_of(config_), successor->name.empty() ? successor->addresses[0] : successor->name)
                          : listed;
    if (!listed && !(done && (in_force || find_in(removed_from(text_), word))))
        return Error{word + " is no node of this cluster; motetctl members lists them"};
    if (listed && done && done->id != listed->id)
        return Error{"the new node is in the list already; see motetctl node remove"};
    Result<config::NodeSettings> wanted = successor ? listed_as(*successor, done ? done->id : free_id()) : *listed;
    if (!wanted) return wanted.error();
    if (listed) wanted->votes = listed->votes;
    if (listed && (listed->id != wanted->id || listed->addresses != wanted->addresses))
        if (Status good = edit_list(listed, *wanted); !good) return good;
    Machine* coming = &site_.machine(*find_in(nodes_of(config_), std::to_string(wanted->id)));
    Machine* leaving = in_force ? &site_.machine(*in_force) : coming;
    return stage(leaving == coming ? std::vector<Machine*>{} : std::vector{leaving}, {coming});
}

// Every run makes a key of its own: whatever keys an interrupted one has left, all nodes end with this one.
Status Planner::rotate() {
    if (!config::derive(config_).needs_key())
        return Error{"this cluster uses no key; set totem.crypto_cipher and totem.crypto_hash, or the transport udps"};
    if (Status good = nothing_pending(); !good) return good;
    const Result<std::string> key = new_key();
    if (!key) return key.error();
    change_.new_key = rekeyed_ = true;
    if (inline_key_.empty()) {
        change_.key = *key;
        change_.key_fingerprint = config::key_fingerprint(as_bytes(*key));
        return stage({}, {});
    }
    FileEdit edit(text_);
    if (!edit.set("totem", "key", "k" + hex(std::string_view(*key).substr(0, config::kKeyBytesMin))))
        return not_editable(file_, "replace totem.key");
    Status good = read(edit.text());
    if (good) good = take_key();
    return good ? stage({}, {}) : good;
}

Status Planner::create(const std::string& text) {
    if (const std::string why = obstacle(site_.here()); !why.empty()) return Error{why};
    file_ = place_for_config(true);
    change_.new_cluster = true;
    if (Status good = read(text); !good) return good;
    // The key of an attempt that was interrupted may be on other nodes already.
    if (site_.here().text != text || !take_key()) {
        const Result<std::string> key = new_key();
        if (!key) return key.error();
        change_.key = *key;
        change_.key_fingerprint = config::key_fingerprint(as_bytes(*key));
    }
    change_.stages.push_back({text_, config_, {}, site_.machines(config_)});
    return Done{};
}

int Planner::finish(const Status& planned, Manner manner) {
    return planned ? carry_out(site_, change_, manner) : refuse(change_.command, planned.error().text, manner);
}

struct Words {
    std::vector<std::string> operands;
    Manner manner;
    std::optional<int> status;  // there is nothing more to do
};

template <class Fits>
Words words_of(const Invocation& invocation, const char* help, Fits fits) {
    const Arguments given = parse(invocation.words, {{"dry-run"}, {"force"}, {"help"}});
    Words words{given.operands, {given.has("dry-run"), given.has("force"), invocation.json}, {}};
    if (!given.has("help") && given.refused.empty() && fits(given.operands)) return words;
    std::fprintf(given.has("help") ? stdout : stderr, "%s%s", help, kOptions);
    words.status = given.has("help") ? 0 : kUsage;
    return words;
}

}  // namespace

int run_apply(const Invocation& invocation) {
    const Words words = words_of(invocation, kApplyHelp, [](const auto& operands) { return operands.size() <= 1; });
    if (words.status) return *words.status;
    Planner planner(invocation, "apply");
    const Status begun = planner.begin(words.operands.empty() ? "" : words.operands[0]);
    return planner.finish(begun ? planner.apply() : begun, words.manner);
}

int run_node(const Invocation& invocation) {
    const Words words = words_of(invocation, kNodeHelp, [](const auto& operands) {
        return operands.size() >= 2 &&
               (operands[0] == "add" || operands[0] == "remove" || (operands[0] == "replace" && operands.size() <= 3));
    });
    if (words.status) return *words.status;
    const std::string& what = words.operands[0];
    std::vector<config::NewNode> fresh;
    for (std::size_t i = what == "add" ? 1 : 2; what != "remove" && i < words.operands.size(); ++i) {
        const Result<config::NewNode> node = node_with_address(words.operands[i]);
        if (!node) return refuse("node " + what, node.error().text, words.manner), kUsage;
        fresh.push_back(*node);
    }
    Planner planner(invocation, "node " + what);
    Status planned = planner.begin();
    if (planned && what == "remove") planned = planner.remove({words.operands.begin() + 1, words.operands.end()});
    if (planned && what == "replace")
        planned = planner.replace(words.operands[1], fresh.empty() ? std::nullopt : std::optional(fresh[0]));
    for (const config::NewNode& node : fresh)
        if (planned && what == "add") planned = planner.add(node);
    return planner.finish(planned, words.manner);
}

int run_key(const Invocation& invocation) {
    const Words words = words_of(invocation, kKeyHelp,
                                 [](const auto& operands) { return operands.size() == 1 && operands[0] == "rotate"; });
    if (words.status) return *words.status;
    Planner planner(invocation, "key rotate");
    const Status begun = planner.begin();
    return planner.finish(begun ? planner.rotate() : begun, words.manner);
}

int start_cluster(const Invocation& invocation, const std::string& text, Manner manner) {
    Planner planner(invocation, "create");
    return planner.finish(planner.create(text), manner);
}

}  // namespace motet::ctl
