// Nodes whose files differ, in every order of splits and merges: for each pair of files below, and each way to give them to
// the nodes. A ring takes its members from anywhere; what is left of their rings goes on as rings.
//
//   Once all nodes have been in one ring, no two parts are quorate.
//   A ring that is a quorum under every file is quorate.
//   A ring that is quorate by its members' one file stays so while nodes without quorum come and go.
//
// Without arguments: what fits `make check`. --deep: four nodes too, some minutes. Exit status 1: a promise is broken; the
// way there is printed.
#include <algorithm>
#include <cstdio>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "libs/base/archive.h"
#include "workers/quorum/core/core.h"

namespace {

using namespace motet;
using namespace motet::quorum;

using Mask = unsigned;
using NodeVotes = std::vector<std::uint32_t>;  // of nodes 1, 2, ...; those behind the running ones are off

std::vector<NodeId> nodes_of(Mask mask) {
    std::vector<NodeId> nodes;
    for (NodeId id = 1; mask >> (id - 1) != 0; ++id)
        if ((mask >> (id - 1) & 1) != 0) nodes.push_back(id);
    return nodes;
}

std::string text(const std::vector<std::uint32_t>& numbers) {
    std::string out;
    for (const std::uint32_t number : numbers) out += (out.empty() ? "" : " ") + std::to_string(number);
    return "{" + out + "}";
}

OwnFile file_of(const NodeVotes& votes, std::uint64_t version) {
    OwnFile file{{version, text(votes), {}}, {}, {}};
    for (NodeId id = 1; id <= votes.size(); ++id) file.rule.nodes.push_back({id, votes[id - 1]});
    file.rule.needed = static_cast<std::uint32_t>(file.rule.node_votes() / 2 + 1);
    file.rule.provider = Provider::votequorum;
    file.rule.expected_votes = static_cast<std::uint32_t>(file.rule.node_votes());
    return file;
}

class Sent final : public Output {
public:
    void submit(ByteView message) override { messages.emplace_back(message.begin(), message.end()); }
    void submit_sync(Round, ByteView message) override { submit(message); }
    void sync_done(std::uint32_t, Round) override {}
    void reply(ConnId, std::uint64_t, std::span<const ByteView>) override {}
    void event(ConnId, wire::quorum_client::Event, std::span<const ByteView>) override {}
    void close(ConnId, Close) override {}
    void store_expected_votes(std::uint32_t) override {}
    void note(const std::string&) override {}
    void note_quorum(Reason, const std::string&) override {}
    std::vector<Bytes> messages;
};

class World {
public:
    explicit World(const std::vector<const OwnFile*>& files) {
        for (NodeId id = 1; id <= files.size(); ++id) {
            const Rule& rule = files[id - 1]->rule;
            nodes_.push_back({Core(id, *files[id - 1]), &rule});
        }
        for (const NodeId id : nodes_of(all())) count(1U << (id - 1));
    }

    Mask all() const { return (1U << nodes_.size()) - 1; }

    // Empty: all promises are kept.
    std::string form(Mask ring) {
        way_ += " " + text(nodes_of(ring));
        std::set<Mask> left;
        for (const Node& node : nodes_)
            if ((node.ring & ring) != 0 && (node.ring & ~ring) != 0) left.insert(node.ring & ~ring);
        count(ring);
        for (const Mask rest : left) count(rest);
        met_ = met_ || ring == all();
        const std::string found = broken();
        return found.empty() ? found : found + " after" + way_;
    }

    // Serial numbers and the order of meetings make no difference to what follows.
    std::string key() const {
        std::string key(1, met_ ? '1' : '0');
        for (const Node& node : nodes_) {
            Bytes bytes;
            Writer out(bytes);
            for (const std::uint32_t number :
                 {node.ring, node.at_work, node.core.votes().last().expected(), node.core.votes().last().needed})
                out.u32(number);
            out.u8(node.core.quorate() ? 1 : 0);
            save(node.core.binding_files(), bytes);
            key.append(as_text(bytes));
        }
        return key;
    }

private:
    struct Node {
        Core core;
        const Rule* rule;
        Mask ring = 0;
        Mask at_work =
            0;  // a ring of nodes with this file that was quorate, and has stayed together and met no quorate one since
    };

    void deliver(const std::vector<NodeId>& members, std::vector<Sent>& sent) {
        for (bool moved = true; std::exchange(moved, false);)
            for (const NodeId from : members)
                for (const Bytes& message : std::exchange(sent[from - 1].messages, {})) {
                    moved = true;
                    for (const NodeId to : members) nodes_[to - 1].core.on_message(from, message, false, sent[to - 1]);
                }
    }

    void count(Mask ring) {
        const std::vector<NodeId> members = nodes_of(ring);
        const RingId id{members.front(), ++rings_};
        std::set<Mask> quorate_rings;
        for (const NodeId member : members)
            if (nodes_[member - 1].core.quorate()) quorate_rings.insert(nodes_[member - 1].ring);
        std::vector<Sent> sent(nodes_.size());
        for (const NodeId member : members)
            for (const std::uint32_t service : {kQuorumService, kVotequorumService})
                nodes_[member - 1].core.on_init(service, 1, id, members,
                                                nodes_of((nodes_[member - 1].ring & ring) | 1U << (member - 1)));
        for (const std::uint32_t service : {kQuorumService, kVotequorumService}) {
            for (const NodeId member : members) nodes_[member - 1].core.on_process(service, 1, sent[member - 1]);
            deliver(members, sent);
            for (const NodeId member : members) nodes_[member - 1].core.on_activate(service, 1, sent[member - 1]);
        }
        for (const NodeId member : members) nodes_[member - 1].core.on_complete(id, true, sent[member - 1]);
        deliver(members, sent);
        for (const NodeId member : members) {
            Node& node = nodes_[member - 1];
            node.ring = ring;
            if ((node.at_work & ~ring) != 0 || quorate_rings.size() > 1) node.at_work = 0;
            const bool one_file =
                std::ranges::all_of(members, [&](NodeId other) { return nodes_[other - 1].rule == node.rule; });
            if (node.at_work == 0 && one_file && node.core.quorate()) node.at_work = ring;
        }
    }

    std::string broken() const {
        for (const Node& node : nodes_) {
            const std::vector<NodeId> ring = nodes_of(node.ring);
            const auto is_quorum = [&](const Node& each) { return each.rule->votes_of(ring) >= each.rule->needed; };
            const auto is_rival = [&](const Node& each) { return each.core.quorate() && each.ring != node.ring; };
            if (node.core.quorate()) {
                if (met_ && std::ranges::any_of(nodes_, is_rival)) return "two quorate parts";
            } else if (node.at_work != 0) {
                return "the side at work, " + text(nodes_of(node.at_work)) + ", has lost quorum";
            } else if (std::ranges::all_of(nodes_, is_quorum)) {
                return text(ring) + " is a quorum under every file, and not quorate";
            }
        }
        return {};
    }

    std::vector<Node> nodes_;
    bool met_ = false;
    std::uint64_t rings_ = 0;
    std::string way_;
};

// All worlds that can be reached.
std::string search(const World& start, std::size_t& worlds) {
    std::set<std::string> known{start.key()};
    for (std::deque<World> open{start}; !open.empty(); open.pop_front()) {
        for (Mask ring = 1; ring <= start.all(); ++ring) {
            World next = open.front();
            if (std::string broken = next.form(ring); !broken.empty()) return broken;
            if (known.insert(next.key()).second) open.push_back(std::move(next));
        }
    }
    worlds += known.size();
    return {};
}

bool check(unsigned nodes, const OwnFile& first, const OwnFile& second) {
    std::string broken;
    std::size_t worlds = 0;
    for (Mask holders = 1; holders + 1 < 1U << nodes && broken.empty(); ++holders) {
        std::vector<const OwnFile*> files;
        files.reserve(nodes);
        for (unsigned i = 0; i < nodes; ++i) files.push_back((holders >> i & 1) != 0 ? &second : &first);
        broken = search(World(files), worlds);
        if (!broken.empty()) broken += ", with the second file on " + text(nodes_of(holders));
    }
    std::printf("%s - %u nodes, votes %s version %u and %s version %u: %s\n", broken.empty() ? "ok" : "not ok", nodes,
                first.terms.quorum.c_str(), static_cast<unsigned>(first.terms.version), second.terms.quorum.c_str(),
                static_cast<unsigned>(second.terms.version),
                broken.empty() ? (std::to_string(worlds) + " worlds, all there are").c_str() : broken.c_str());
    return broken.empty();
}

}  // namespace

int main(int argc, char** argv) {
    const bool deep = argc > 1 && std::string(argv[1]) == "--deep";
    bool good = true;
    for (unsigned nodes = 2; nodes <= (deep ? 4U : 3U); ++nodes) {
        const NodeVotes plain(nodes, 1);
        std::vector<NodeVotes> others{NodeVotes(nodes + 1, 1), NodeVotes(nodes + 2, 1), plain, plain};
        others[2].front() = 2;
        others[3].front() = nodes + 1;
        for (const NodeVotes& other : others)
            for (const std::uint64_t version : {1, 2, 3})
                good = check(nodes, file_of(plain, 2), file_of(other, version)) && good;
    }
    return good ? 0 : 1;
}
