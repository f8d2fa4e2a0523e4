#include "workers/quorum/core/files.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

namespace motet::quorum {
namespace {

// Marks the ring that a node without quorum names as its last quorate one. Without the mark, such a node names none.
constexpr std::uint64_t kRemembered = std::uint64_t{1} << 63;

std::uint64_t quorate_ring_of(const Statement& said) {
    return said.quorate || (said.counted_ring & kRemembered) != 0 ? said.counted_ring & ~kRemembered : 0;
}

std::uint64_t newest_of(const std::vector<FileRule>& files) {
    std::uint64_t newest = 0;
    for (const FileRule& file : files) newest = std::max(newest, file.version);
    return newest;
}

// A ring that is at work keeps its files. Of two, the same one does as if they had only heard each other.
bool prevails(const Statement& a, const Statement& b) {
    const auto ring = [](const Statement& s) { return wire::QuorateRing{{newest_of(s.binding), 0, {}}, s.members}; };
    return a.quorate && (!b.quorate || !ring(a).yields_to(ring(b)));
}

std::map<std::string_view, std::string_view> settings_in(std::string_view lines) {
    std::map<std::string_view, std::string_view> out;
    for (std::size_t end = 0; (end = lines.find('\n')) != std::string_view::npos; lines.remove_prefix(end + 1)) {
        const std::string_view line = lines.substr(0, end), key = line.substr(0, line.find('='));
        out[key] = line.substr(std::min(key.size() + 1, line.size()));
    }
    return out;
}

// "totem.token is 3000 here and 5000 on node 2"; "" if no key differs.
std::string first_difference(std::string_view own, NodeId node, std::string_view theirs) {
    constexpr std::size_t kShownMax = 128;
    if (own == theirs) return {};
    const auto here = settings_in(own), there = settings_in(theirs);
    const auto value = [](const auto& settings, std::string_view key) {
        const auto found = settings.find(key);
        return std::string(found == settings.end() ? "unset or the default" : found->second.substr(0, kShownMax));
    };
    const auto [a, b] = std::ranges::mismatch(here, there);
    if (a == here.end() && b == there.end()) return {};
    std::string_view key = a == here.end() ? b->first : b == there.end() ? a->first : std::min(a->first, b->first);
    // Most other keys follow from it.
    if (value(here, "quorum.provider") != value(there, "quorum.provider")) key = "quorum.provider";
    return std::string(key.substr(0, kShownMax)) + " is " + value(here, key) + " here and " + value(there, key) +
           " on node " + std::to_string(node);
}

std::string difference(const Terms& own, NodeId node, const Terms& theirs) {
    std::string found = first_difference(own.quorum, node, theirs.quorum);
    if (found.empty()) found = first_difference(own.other, node, theirs.other);
    if (found.empty() && own.version != theirs.version)
        found = "totem.config_version is " + std::to_string(own.version) + " here and " + std::to_string(theirs.version) +
                " on node " + std::to_string(node);
    return found;
}

std::string remedy(const Terms& own, NodeId node, const Terms& theirs) {
    if (own.version == theirs.version) return "run motetctl apply on the node with the right file";
    return own.version > theirs.version ? "this node has the newer file: run motetctl apply here"
                                        : "node " + std::to_string(node) + " has the newer file: run motetctl apply there";
}

}  // namespace

Comparison::Comparison(NodeId self, const OwnFile& file) : own_{0, self, {}} { set_file(file); }

void Comparison::set_file(const OwnFile& file) {
    terms_ = file.terms;
    const FileRule next{file.terms.version, own_.holder, file.rule.told()};
    if (std::exchange(own_, next) != next) forget_others();
}

void Comparison::forget_others() {
    binding_.clear();
    heard_.reset();
    merging_ = false;
    bind(own_);
}

// Beyond the maximum the oldest files go, and the same ones on all members.
void Comparison::bind(const FileRule& file) {
    if (file.rule.nodes.empty() || own_.rule.nodes.empty()) return;
    const auto same = std::ranges::find(binding_, file.rule, &FileRule::rule);
    if (same == binding_.end())
        binding_.push_back(file);
    else if (same->version < file.version)
        *same = file;
    std::ranges::sort(binding_, [](const FileRule& a, const FileRule& b) {
        return std::tie(a.version, a.rule) > std::tie(b.version, b.rule);
    });
    binding_.resize(std::min(binding_.size(), wire::kBindingFilesMax));
}

Statement Comparison::statement() {
    ++told_.serial;
    told_.terms = terms_;
    told_.file = own_;
    Statement out = told_;
    out.heard = std::exchange(heard_, std::nullopt);
    return out;
}

std::optional<Statement> Comparison::state_for_ring(std::uint32_t members, std::uint64_t quorate_ring, NodeId preferred) {
    if (terms_.quorum.empty()) return std::nullopt;
    told_.quorate = members != 0;
    told_.members = members;
    told_.counted_ring = quorate_ring | (members == 0 ? kRemembered : 0);
    told_.preferred = preferred;
    told_.binding = binding_;
    merging_ = true;
    return statement();
}

std::optional<Statement> Comparison::state_news(bool due) {
    const bool news = terms_ != told_.terms || own_ != told_.file || heard_;
    if (terms_.quorum.empty() || !(due || news)) return std::nullopt;
    return statement();
}

void Comparison::on_ring(std::span<const NodeId> continuing) {
    std::erase_if(peers_, [&](const auto& peer) { return std::ranges::count(continuing, peer.first) == 0; });
    for (auto& [node, peer] : peers_) peer.awaited = true;
    merging_ = false;
}

void Comparison::on_statement(NodeId from, const Statement& statement) {
    if (from == own_.holder || terms_.quorum.empty() || (peers_.size() >= kNodesMax && !peers_.contains(from))) return;
    // One that had to wait for the end of a synchronisation comes after the newer one that was part of it.
    if (peers_.contains(from) && statement.serial < peers_[from].said.serial) return;
    Peer& peer = peers_[from];
    peer.said = statement;
    // Within a ring the files differ for a moment in every reload, and that changes no count.
    const bool comparable = !statement.file.rule.nodes.empty() && !own_.rule.nodes.empty();
    if (std::exchange(peer.awaited, false)) peer.differs = comparable && statement.file.rule != own_.rule;
    if (statement.heard) bind(*statement.heard);
}

// This node goes by what it has told, not by what it knows since: all members must come to the same result.
void Comparison::merge() {
    if (!std::exchange(merging_, false)) return;
    std::vector<const Statement*> all{&told_};
    for (const auto& [node, peer] : peers_)
        if (!peer.awaited && !peer.said.binding.empty()) all.push_back(&peer.said);
    const Statement* first = all.front();
    std::uint64_t newest = 0;
    for (const Statement* said : all) {
        if (prevails(*said, *first)) first = said;
        newest = std::max(newest, said->file.version);
    }
    binding_.clear();
    for (const Statement* said : all) {
        if (prevails(*first, *said)) continue;
        // A node that has missed a change, and is not at work with its old file, does not pass that on.
        const bool outdated = !said->quorate && said->file.version < newest;
        for (const FileRule& file : said->binding)
            if (!outdated || file.rule != said->file.rule) bind(file);
    }
    // Two halves can both satisfy a file. If each had a further file of its own to be a quorum under, both would be
    // quorate.
    std::erase_if(
        all, [&](const Statement* said) { return std::ranges::count(binding_, said->file.rule, &FileRule::rule) != 0; });
    if (std::ranges::any_of(all, [&](const Statement* said) { return said->file.rule != all.front()->file.rule; }))
        for (const Statement* said : all) bind(said->file);
}

bool Comparison::name_one_ring(std::size_t members) const {
    const auto alike = std::ranges::count_if(peers_, [this](const auto& peer) {
        return !peer.second.awaited && quorate_ring_of(peer.second.said) == quorate_ring_of(told_);
    });
    return quorate_ring_of(told_) != 0 && static_cast<std::size_t>(alike) + 1 == members;
}

NodeId Comparison::preferred_by_others() const {
    const auto knows = std::ranges::find_if(peers_, [this](const auto& peer) {
        return peer.second.said.preferred != 0 && peer.second.said.file.rule == own_.rule;
    });
    return knows == peers_.end() ? 0 : knows->second.said.preferred;
}

void Comparison::on_outside(const wire::QuorateRing& other, std::uint32_t members, Present present) {
    const Rule& rule = other.file.rule;
    if (own_.rule.nodes.empty() || rule.nodes.empty() || rule == own_.rule) return;
    if (members != 0 && !wire::QuorateRing{own_, members}.yields_to(other)) return;
    if (unsatisfied(present) != nullptr || rule.satisfied_by(present.nodes, present.device)) return;
    bind(other.file);
    heard_ = other.file;
}

// Those who still have such a file are no quorum without a member of this ring, and learn the members' files when they meet
// one. That does not hold for a newer file, whose holders would take the members' for outdated: it goes only if it was
// withdrawn from the node that brought it.
void Comparison::retire(Present present) {
    std::vector<const FileRule*> held{&own_};
    for (const auto& [node, peer] : peers_) held.push_back(&peer.said.file);
    const auto replaced = [&](const FileRule& file) {
        return file.rule.satisfied_by(present.nodes, present.device) &&
               (!file.rule.last_man_standing || file.rule.votes_of(present.nodes) == file.rule.node_votes()) &&
               std::ranges::none_of(held, [&](const FileRule* each) { return each->rule == file.rule; }) &&
               std::ranges::any_of(held, [&](const FileRule* each) {
                   return each->version >= file.version || each->holder == file.holder;
               });
    };
    if (std::erase_if(binding_, replaced) == 0) return;
    for (const FileRule* file : held) bind(*file);
}

bool Comparison::reconcile() {
    bool any = false;
    for (auto& [node, peer] : peers_)
        if (peer.said.file.rule == own_.rule) any = std::exchange(peer.differs, false) || any;
    return any;
}

const FileRule* Comparison::unsatisfied(Present present) const {
    const auto found = std::ranges::find_if(binding_, [&](const FileRule& file) {
        return file.rule != own_.rule && !file.rule.satisfied_by(present.nodes, present.device);
    });
    return found == binding_.end() ? nullptr : &*found;
}

std::vector<const Rule*> Comparison::other_rules() const {
    std::vector<const Rule*> out;
    for (const FileRule& file : binding_)
        if (file.rule != own_.rule) out.push_back(&file.rule);
    return out;
}

const FileRule* Comparison::held_by_nobody() const {
    const auto found = std::ranges::find_if(binding_, [&](const FileRule& file) {
        return file.rule != own_.rule &&
               std::ranges::none_of(peers_, [&](const auto& peer) { return peer.second.said.file.rule == file.rule; });
    });
    return found == binding_.end() ? nullptr : &*found;
}

Sender Comparison::sender(NodeId node) const {
    const auto found = peers_.find(node);
    if (found == peers_.end()) return Sender::unknown;
    return found->second.differs ? Sender::other_rule : found->second.awaited ? Sender::unknown : Sender::same_rule;
}

std::vector<NodeId> Comparison::differing() const {
    std::vector<NodeId> nodes;
    for (const auto& [node, peer] : peers_)
        if (peer.differs) nodes.push_back(node);
    return nodes;
}

std::vector<std::string> Comparison::troubles() const {
    std::vector<std::string> out;
    for (const auto& [node, peer] : peers_) {
        if (out.size() == kTroublesMax) break;
        const std::string found = difference(terms_, node, peer.said.terms);
        if (!found.empty()) out.push_back("the settings differ: " + found + "; " + remedy(terms_, node, peer.said.terms));
    }
    return out;
}

}  // namespace motet::quorum
