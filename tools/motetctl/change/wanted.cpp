#include "tools/motetctl/change/wanted.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/address.h"
#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/change/witness.h"

namespace motet::change {
namespace {

Error no_node(const std::string& word) { return Error{word + " is no node of this cluster; motetctl members lists them"}; }

std::string label_of(const config::NewNode& node) { return node.name.empty() ? node.addresses.at(0) : node.name; }

// A pair goes on after one failure only with two_node, unless something else decides between the two.
void fit_two_node(Settings& settings, const Settings& before) {
    const std::vector<Node> nodes = settings.nodes();
    if (nodes.size() != 2) return settings.set("quorum.two_node", "");
    if ((before.nodes().size() != 2 || has_witness(before)) && !has_witness(settings) &&
        settings.get("quorum.provider") == "corosync_votequorum" && nodes[0].votes == nodes[1].votes &&
        settings.get("quorum.device.model").empty() && !settings.snapshot().value("quorum.auto_tie_breaker"_key))
        settings.set("quorum.two_node", "1");
}

class Editor {
public:
    // `before` is in force.
    Editor(const Survey& survey, const Request& request, const Settings& before)
        : survey_(survey), request_(request), before_(before) {}
    Course create();
    Course apply();
    Course add();
    Course remove();
    Course replace();
    Course rotate();
    Course change_witness();

private:
    enum class Rekey : std::uint8_t { never, first, last };  // with which reload a new key goes out

    const Settings& last() const { return all_.empty() ? before_ : all_.back().settings; }
    bool was_removed(const std::string& word) const;
    NodeId free_id() const;
    Result<Node> listed_as(const config::NewNode& node, NodeId id) const;
    void exchange(const std::optional<Node>& out, const std::optional<Node>& in, std::vector<Node> named);

    void move_to_udps(Settings target);
    Status add(const config::NewNode& node);
    Course finish(Rekey rekey);
    Course finish(std::string key, Rekey rekey);
    void take_keys(std::string key, Rekey rekey);
    void take_versions();

    const Survey& survey_;
    const Request& request_;
    const Settings& before_;
    std::vector<Wanted> all_;
};

bool Editor::was_removed(const std::string& word) const {
    return std::ranges::any_of(survey_.removed(), [&](const Node& node) { return node.is_called(word); });
}

NodeId Editor::free_id() const {
    NodeId highest = 0;
    for (const Node& node : last().nodes()) highest = std::max(highest, node.id);
    for (const Node& node : survey_.removed()) highest = std::max(highest, node.id);
    return highest + 1;
}

// With its addresses on the links that the cluster has.
Result<Node> Editor::listed_as(const config::NewNode& node, NodeId id) const {
    Node out{id, node.name, last().nodes().at(0).addresses, {}};
    const auto links = out.written.size() - static_cast<std::size_t>(std::ranges::count(out.written, ""));
    if (links != node.addresses.size())
        return Error{formatted("the cluster has {}{}; give the node an address for each, as NAME=ADDRESS,ADDRESS", links,
                               links == 1 ? " link" : " links")};
    if (const auto given = config::parse_address(node.addresses[0]); last().is_starter() && given && !given->loopback())
        return Error{
            "this node is a cluster of its own on the loopback address; make a new one with motetctl create --start"};
    auto next = node.addresses.begin();
    for (std::string& address : out.written)
        if (!address.empty()) address = *next++;
    out.addresses = out.written;
    return out;
}

void Editor::exchange(const std::optional<Node>& out, const std::optional<Node>& in, std::vector<Node> named) {
    Settings settings = last();
    if (out) settings.remove(out->id);
    if (out && settings.get("quorum.witness.prefer") == std::to_string(out->id))
        settings.set("quorum.witness.prefer", in ? std::to_string(in->id) : "");
    if (in) settings.add(*in);
    if (const std::uint64_t expected = settings.snapshot().value("quorum.expected_votes"_key); expected != 0) {
        const std::uint64_t gone = out ? out->votes : 0;
        settings.set("quorum.expected_votes", std::to_string(std::max(expected + (in ? in->votes : 0), gone + 1) - gone));
    }
    if (out || in) fit_two_node(settings, last());
    all_.push_back({settings, "", false, std::move(named)});
}

Course Editor::create() {
    const File &given = survey_.here().given, &disk = survey_.here().disk;
    if (!given.settings) return Error{given.fault};
    // A command that is repeated has drawn another id for the witness.
    Settings repeated = *given.settings;
    if (disk.settings && has_witness(repeated)) repeated.set(kWitnessId, disk.settings->get(kWitnessId));
    const bool is_repeated = disk.settings == repeated;
    all_.push_back({is_repeated ? repeated : *given.settings, "", false, given.settings->nodes()});
    take_keys(is_repeated ? disk.key : "", Rekey::never);
    return all_;
}

Course Editor::apply() {
    const File& file = source_of(survey_, request_);
    if (!file.settings && file.fault.empty())
        return Error{"this node has no configuration file; run motetctl apply on another node, or restore the file"};
    if (!file.settings) return Error{file.fault};
    Settings target = *file.settings;
    if (target.nodes().size() == 2 && target.get("quorum.two_node").empty()) fit_two_node(target, before_);
    const auto was_moving = [](const Machine& one) {
        return one.ours && one.seen.unfinished.find(kMovesToUdps) != std::string::npos;
    };
    const bool udps = target.get("totem.transport") == "udps" ||
                      (!target.get("totem.transport_next").empty() && std::ranges::any_of(survey_.machines, was_moving));
    if (request_.restart && udps) move_to_udps(target);
    if (all_.empty()) all_.push_back({target, "", false, {}});
    // A machine that is to take a node's place must be reached; a node that is down may get another address.
    for (const Node& node : target.nodes()) {
        const Index machine = survey_.machine_of(node);
        const std::optional<Node> old = before_.node(node.id);
        const Seen& seen = survey_[machine].seen;
        if (seen.reached() && machine != kHere && (!old || seen.unused() || survey_.machine_of(*old) != machine))
            all_.front().named.push_back(node);
    }
    const bool leaves =
        !leaving_between(survey_, before_, all_[0]).empty() || !left_over(survey_, request_, before_).empty();
    return finish(file.key, leaves ? Rekey::first : Rekey::never);
}

// Every node restarts twice: to speak udps beside knet, on other ports, and then to speak only that.
void Editor::move_to_udps(Settings target) {
    const Settings* knet = nullptr;
    bool alone = false;
    for (const Index index : survey_.all()) {
        if (!survey_.is_member(index)) continue;
        const config::TotemSettings totem = config::derive(survey_[index].seen.in_force.snapshot());
        if (totem.transport != config::Transport::knet) continue;
        knet = &survey_[index].seen.in_force;
        alone = alone || !totem.next_udps;
    }
    if (knet == nullptr) return;
    const config::TotemSettings totem = config::derive(knet->snapshot());
    for (const char* key : {"totem.crypto_cipher", "totem.crypto_hash", "totem.secauth"}) target.set(key, knet->get(key));
    Settings both = target;
    both.set("allow_unencrypted", knet->get("allow_unencrypted"));
    target.set("allow_unencrypted", "");
    both.set("totem.transport", "knet");
    both.set("totem.transport_next", "udps");
    target.set("totem.transport", "udps");
    target.set("totem.transport_next", "");
    const Words links = target.nodes().at(0).written;
    for (std::size_t link = 0; link < links.size(); ++link) {
        const std::string key = formatted("totem.interface.{}.mcastport", link);
        if (links[link].empty()) continue;
        both.set(key, knet->get(key));
        target.set(key, std::to_string(totem.knet.links[link].port + kNextPortOffset));
    }
    if (alone) all_.push_back({both, "", false, {}});
    all_.push_back({target, "", false, {}});
}

Status Editor::add(const config::NewNode& node) {
    const std::optional<Node> known = last().node_called(label_of(node));
    const Result<Node> wanted = listed_as(node, known ? known->id : free_id());
    if (!wanted) return wanted.error();
    if (known && !known->has_any({wanted->first_address()}))
        return Error{formatted("{} is in the list already, with the address {}; see motetctl node replace", node.name,
                               known->first_address())};
    if (const auto other = last().node_called(wanted->first_address()); other && !known)
        return Error{
            formatted("{} is the address of node {}; see motetctl node replace", wanted->first_address(), other->id)};
    exchange(std::nullopt, known ? std::nullopt : std::optional(*wanted), {known.value_or(*wanted)});
    return Done{};
}

Course Editor::add() {
    for (const config::NewNode& node : request_.coming)
        if (const Status good = add(node); !good) return good.error();
    return finish(Rekey::never);
}

// One at a time, so that the votes needed fall with the votes present: those that are gone already first, this one last.
Course Editor::remove() {
    Words words = request_.leaving;
    std::ranges::stable_sort(words, {}, [&](const std::string& word) {
        const std::optional<Node> node = before_.node_called(word);
        return std::pair(node && survey_.ring().contains(node->id), node && survey_.machine_of(*node) == kHere);
    });
    for (const std::string& word : words) {
        const std::optional<Node> node = last().node_called(word);
        if (!node && !before_.node_called(word) && !was_removed(word)) return no_node(word);
        if (node && last().nodes().size() == 1) return Error{word + " is the last node; see motetctl node reset"};
        if (node) exchange(node, std::nullopt, {});
    }
    if (all_.empty()) exchange(std::nullopt, std::nullopt, {});
    return finish(Rekey::last);
}

// In one reload, so that the votes needed never rise. A new name gets a new id: Pacemaker takes an id for a name.
Course Editor::replace() {
    const std::string& word = request_.leaving.at(0);
    const std::optional<Node> old = before_.node_called(word);
    const std::optional<Node> listed = request_.coming.empty() ? old : before_.node_called(label_of(request_.coming[0]));
    if (!old && !(listed && was_removed(word))) return no_node(word);
    if (old && listed && listed->id != old->id)
        return Error{"the new node is in the list already; see motetctl node remove"};
    Result<Node> fresh =
        request_.coming.empty() ? old.value_or(Node()) : listed_as(request_.coming[0], listed ? listed->id : free_id());
    if (!fresh) return fresh.error();
    if (listed && (!old || listed->addresses == fresh->addresses)) {
        exchange(std::nullopt, std::nullopt, {*listed});
    } else if (old) {
        fresh->votes = old->votes;
        exchange(old, *fresh, {*fresh});
    }
    return finish(Rekey::last);
}

Course Editor::rotate() {
    exchange(std::nullopt, std::nullopt, {});
    if (last().needs_key()) return finish(Rekey::last);
    return Error{"this cluster uses no key; set totem.crypto_cipher and totem.crypto_hash, or the transport udps"};
}

Course Editor::change_witness() {
    Result<std::vector<Settings>> course = witness_course(survey_, request_, before_);
    if (!course) return course.error();
    fit_two_node(course->back(), before_);
    for (const Settings& settings : *course) all_.push_back({settings, "", false, {}});
    return finish(Rekey::never);
}

// A new key goes out with the last reload, when all who leave have left. Every run makes its own, so whatever keys an
// interrupted one has left, all nodes end with this one.
void Editor::take_keys(std::string key, Rekey rekey) {
    const File& source = source_of(survey_, request_);
    const bool as_text = std::ranges::any_of(survey_.machines, [](const Machine& one) { return one.seen.disk.inline_key; });
    const std::string made =
        as_text || source.inline_key ? "k" + hex(request_.random.substr(0, config::kKeyBytesMin)) : request_.random;
    for (Wanted& one : all_) {
        if (!one.settings.needs_key()) continue;
        one.rotated =
            key.empty() || (rekey != Rekey::never && &one == (rekey == Rekey::first ? &all_.front() : &all_.back()));
        if (one.rotated) key = made;
        one.key = key;
    }
}

// Above every version that a node has, so that whoever has missed the change is known by a lower one.
void Editor::take_versions() {
    std::uint64_t highest = 0;
    for (const Machine& one : survey_.machines)
        if (one.ours)
            highest = std::max({highest, one.seen.loaded.version(), one.seen.disk.settings.value_or(Settings()).version()});
    const Settings* before = &before_;
    std::string key = survey_.key();
    for (Wanted& one : all_) {
        const bool differs = !agree(one.settings, *before) || fingerprint_of(one.key) != key;
        highest = std::max({highest, one.settings.version(), before->version() + (differs ? 1 : 0)});
        // Who has never asked for versions has not asked that a node stops over one.
        if (highest != 0 && one.settings.version() == 0 && one.settings.get("totem.outdated_node").empty() &&
            (before->version() == 0 || before->get("totem.outdated_node") == "stay"))
            one.settings.set("totem.outdated_node", "stay");
        if (highest != 0) one.settings.set("totem.config_version", std::to_string(highest));
        before = &one.settings;
        key = fingerprint_of(one.key);
    }
}

Course Editor::finish(Rekey rekey) {
    return finish(key_on_a_disk(survey_, survey_[survey_.reference].seen.key_in_force), rekey);
}

Course Editor::finish(std::string key, Rekey rekey) {
    const File& source = source_of(survey_, request_);
    if (key.empty()) key = source.key;
    if (key.empty() && rekey == Rekey::never && before_.needs_key() && last().needs_key())
        return Error{source.key_path.empty() && !source.fault.empty()
                         ? source.fault
                         : source.key_path + " cannot be read; motetctl key rotate makes a new key"};
    take_keys(key, rekey);
    take_versions();
    // sbd does not notice that the key is deleted, and would go on distrusting a node that is alone.
    if (std::ranges::any_of(survey_.machines, [](const Machine& one) { return one.ours && one.seen.sbd.active; }))
        for (Wanted& wanted : all_)
            if (before_.get("quorum.two_node") == "1" && wanted.settings.get("quorum.two_node").empty())
                wanted.settings.set("quorum.two_node", "0");
    return all_;
}

}  // namespace

const File& source_of(const Survey& survey, const Request& request) {
    if (request.text) return survey.here().given;
    return survey[request.verb == Verb::apply ? kHere : survey.reference].seen.disk;
}

Course course_of_create(const Survey& survey, const Request& request) {
    return Editor(survey, request, Settings()).create();
}
Course course_of_apply(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).apply();
}
Course course_of_add(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).add();
}
Course course_of_remove(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).remove();
}
Course course_of_replace(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).replace();
}
Course course_of_rotate(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).rotate();
}
Course course_of_witness(const Survey& survey, const Request& request) {
    return Editor(survey, request, survey.settings()).change_witness();
}

std::vector<Node> leaving_between(const Survey& survey, const Settings& before, const Wanted& after) {
    std::vector<Node> out = before.nodes();
    std::erase_if(out, [&](const Node& node) {
        const auto successor = std::ranges::find(after.named, node.id, &Node::id);
        if (successor != after.named.end()) return survey.machine_of(*successor) == survey.machine_of(node);
        return after.settings.node(node.id).has_value();
    });
    return out;
}

Indexes left_over(const Survey& survey, const Request& request, const Settings& before) {
    if (request.verb != Verb::apply && request.leaving.empty()) return {};
    const Indexes listed = survey.machines_of(before);
    Indexes out;
    for (const Index index : survey.all()) {
        const Machine& one = survey[index];
        const auto is_it = [&](const Node& node) {
            return node.id == one.seen.disk.self && one.node.has_any(node.addresses);
        };
        if (one.usable() && std::ranges::count(listed, index) == 0 && std::ranges::any_of(survey.removed(), is_it))
            out.push_back(index);
    }
    return out;
}

std::string key_on_a_disk(const Survey& survey, const std::string& fingerprint) {
    for (const Machine& one : survey.machines)
        if (one.usable() && !fingerprint.empty() && one.seen.disk.key_fingerprint == fingerprint) return one.seen.disk.key;
    return "";
}

std::string fingerprint_of(const std::string& key) {
    return key.empty() ? "" : config::key_fingerprint(as_bytes(key.substr(0, config::kKeyBytesMax)));
}

}  // namespace motet::change
