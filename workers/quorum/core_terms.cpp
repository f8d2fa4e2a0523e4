#include "workers/quorum/core_terms.h"

#include <algorithm>
#include <string_view>
#include <tuple>

namespace motet::quorum {
namespace {

// A part that is at work keeps its quorum; else the newer file counts. Of two quorate parts one has to give way even if
// nothing tells which is right, and both have to choose the same.
bool outranks(const Statement& a, const Statement& b) {
    const auto rank = [](const Statement& s) {
        return std::tuple(s.quorate, s.terms.version, s.quorate ? std::string_view(s.terms.quorum) : std::string_view());
    };
    return rank(a) > rank(b);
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
    const auto here = settings_in(own), there = settings_in(theirs);
    const auto value = [](const auto& settings, std::string_view key) {
        const auto found = settings.find(key);
        return std::string(found == settings.end() ? "not set" : found->second.substr(0, kShownMax));
    };
    const auto [a, b] = std::ranges::mismatch(here, there);
    if (a == here.end() && b == there.end()) return {};
    const std::string_view key = a == here.end() ? b->first : b == there.end() ? a->first : std::min(a->first, b->first);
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

std::optional<Statement> Comparison::state(const Terms& terms, bool quorate, bool due) {
    if (terms.quorum.empty()) return std::nullopt;
    const bool watched = std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.apart; });
    const bool news = terms != told_.terms || overruled() != told_.overruled || (watched && quorate != told_.quorate);
    if (!due && !news) return std::nullopt;
    told_ = own_ = {.serial = told_.serial + 1, .quorate = quorate, .overruled = overruled(), .terms = terms};
    return told_;
}

void Comparison::on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing) {
    const auto along = [&](NodeId node) { return std::ranges::count(continuing, node) != 0; };
    std::erase_if(peers_, [&](const auto& peer) { return !along(peer.first); });
    newcomers_.clear();
    for (const NodeId node : members)
        if (!along(node)) newcomers_.push_back(node);
}

void Comparison::on_statement(NodeId from, const Statement& statement) {
    if (from == self_ || own_.terms.quorum.empty() || (peers_.size() >= kNodesMax && !peers_.contains(from))) return;
    // One that had to wait for the end of a synchronisation comes after the newer one that was part of it.
    if (peers_.contains(from) && statement.serial < peers_[from].said.serial) return;
    Peer& peer = peers_[from];
    peer.said = statement;
    if (std::erase(newcomers_, from) != 0) peer.apart = statement.overruled || statement.terms.quorum != own_.terms.quorum;
}

std::vector<NodeId> Comparison::reconcile() {
    std::vector<NodeId> back;
    for (auto& [node, peer] : peers_) {
        if (!peer.apart || peer.said.overruled || peer.said.terms.quorum != own_.terms.quorum) continue;
        peer.apart = false;
        back.push_back(node);
    }
    return back;
}

// This node ranks by what it has told, not by what it knows since: both sides must compare the same.
void Comparison::judge() {
    const Statement* ours = &own_;
    const std::pair<const NodeId, Peer>* theirs = nullptr;
    bool backed = false;
    for (const auto& entry : peers_) {
        const Statement& said = entry.second.said;
        if (overruled_by_ && overruled_by_->node == entry.first) overruled_by_->terms = said.terms;
        if (said.overruled) continue;
        if (said.terms.quorum == own_.terms.quorum) {
            backed = backed || said.quorate;
            if (outranks(said, *ours)) ours = &said;
        } else if (entry.second.apart && (theirs == nullptr || outranks(said, theirs->second.said))) {
            theirs = &entry;
        }
    }
    if (theirs != nullptr && outranks(theirs->second.said, *ours))
        overruled_by_ = Winner{theirs->first, theirs->second.said.terms};
    else if (overruled_by_ && (backed || overruled_by_->terms.quorum == own_.terms.quorum))
        overruled_by_.reset();
}

bool Comparison::apart(NodeId node) const {
    const auto found = peers_.find(node);
    return found != peers_.end() && found->second.apart;
}

std::string Comparison::reason() const {
    if (!overruled_by_) return {};
    return "this node's file would decide quorum differently: " +
           difference(own_.terms, overruled_by_->node, overruled_by_->terms);
}

std::vector<std::string> Comparison::troubles() const {
    std::vector<std::string> out;
    if (overruled_by_) out.push_back(reason() + "; " + remedy(own_.terms, overruled_by_->node, overruled_by_->terms));
    for (const auto& [node, peer] : peers_) {
        if (out.size() == kTroublesMax) break;
        const std::string found = difference(own_.terms, node, peer.said.terms);
        if (found.empty() || (overruled_by_ && overruled_by_->node == node)) continue;
        out.push_back("the files differ" +
                      (peer.apart ? ", so the votes of node " + std::to_string(node) + " do not count" : "") + ": " +
                      found + "; " + remedy(own_.terms, node, peer.said.terms));
    }
    return out;
}

void Comparison::save(Bytes& out) const {
    Writer w(out);
    write_statement(w, own_);
    write_statement(w, told_);
    w.u32(overruled_by_ ? overruled_by_->node : 0);
    if (overruled_by_) write_terms(w, overruled_by_->terms);
    w.u32(static_cast<std::uint32_t>(newcomers_.size()));
    for (const NodeId node : newcomers_) w.u32(node);
    w.u32(static_cast<std::uint32_t>(peers_.size()));
    for (const auto& [node, peer] : peers_) {
        w.u32(node);
        w.u8(peer.apart ? 1 : 0);
        write_statement(w, peer.said);
    }
}

bool Comparison::restore(Reader& in) {
    if (!read_statement(in, own_) || !read_statement(in, told_)) return false;
    if (const NodeId winner = in.u32(); winner != 0) {
        overruled_by_ = Winner{winner, {}};
        if (!read_terms(in, overruled_by_->terms)) return false;
    }
    const std::uint32_t newcomers = in.u32();
    if (newcomers > kNodesMax) return false;
    for (std::uint32_t i = 0; i < newcomers; ++i) newcomers_.push_back(in.u32());
    const std::uint32_t peers = in.u32();
    if (peers > kNodesMax) return false;
    for (std::uint32_t i = 0; i < peers; ++i) {
        Peer& peer = peers_[in.u32()];
        peer.apart = in.u8() != 0;
        if (!read_statement(in, peer.said)) return false;
    }
    return in.ok();
}

}  // namespace motet::quorum
