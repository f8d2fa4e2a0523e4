// Three replicas of libmotet-rsm on a group that loses, damages and forges their messages. Whatever a member sends, a
// replica goes on or stops in order, applies no command twice, and answers each request once.
#include "tests/fuzz/rsm_rig.h"

namespace {

using namespace motet;
using namespace motet::rsm;
using fuzz::Draw;
using fuzz::kReplicas;

constexpr int kStepsMax = 200;

struct Node {
    fuzz::Application application;
    std::optional<Replica> replica;
};

std::vector<Entry> draw_entries(Draw& draw) {
    std::vector<Entry> entries(draw.below(4));
    for (Entry& entry : entries) entry = fuzz::draw_entry(draw);
    return entries;
}

Body draw_body(Draw& draw) {
    switch (draw.below(10)) {
        case 0:
            return Report{.role = static_cast<Role>(draw.below(3)),
                          .led = draw.one_in(2),
                          .caught_up = draw.one_in(2),
                          .durable = draw.one_in(2),
                          .damaged = draw.one_in(2),
                          .version = draw.below(2),
                          .vote = draw.number(),
                          .match = draw.number(),
                          .last_term = draw.number(),
                          .last = draw.number(),
                          .needs = draw.number(),
                          .checked = draw.number(),
                          .checksum = draw.u8(),
                          .applied = draw.number(),
                          .beat = draw.number(),
                          .nodes = draw.one_in(2) ? std::vector<NodeId>{1, 2, 3} : std::vector<NodeId>{},
                          .offer = Offer{draw.one_in(4), Bytes(draw.one_in(2) ? 8 : 0)}};
        case 1: return Propose{draw.number(), draw_entries(draw)};
        case 2: return Append{draw.number(), draw.number(), draw.number(), draw.one_in(2), draw_entries(draw)};
        case 3: return Fetch{draw.number(), draw.number(), draw.number()};
        case 4: return FetchSnapshot{draw.number(), draw.number(), draw.number(), draw.number()};
        case 5: return AppendHeard{{draw.number(), draw.number(), draw.number(), false, draw_entries(draw)}};
        case 6: return Probe{draw.number()};
        case 7: return Echo{draw.number(), draw.number()};
        case 8: return Found{};
        default:
            return Piece{draw.number(), draw.number(), draw.number(), draw.number(),
                         fuzz::operator+(Bytes(), draw.bytes(32))};
    }
}

class Group {
public:
    explicit Group(Draw& draw) : draw_(draw) {
        const bool durable = draw.one_in(2);
        const std::size_t log_bytes = draw.one_in(2) ? 300 : 1 << 20;  // the short log makes them send snapshots
        for (NodeId id = 1; id <= kReplicas; ++id) {
            Stored stored;
            node(id).application.store.open("", id, stored);
            const Settings settings{.nodes = {1, 2, 3}, .durable = durable, .log_bytes = log_bytes, .random = 100U + id};
            node(id).replica.emplace(settings, std::move(stored), node(id).application);
            view(id, kAll);
        }
    }

    void step() {
        const NodeId id = 1 + draw_.below(kReplicas);
        switch (draw_.below(8)) {
            case 0:
            case 1:
                for (std::uint32_t rounds = 1 + draw_.below(8); rounds > 0; --rounds) round(false);
                return;
            case 2: return round(true);
            case 3: return submit(id);
            case 4: return view(id, draw_.u8());
            case 5: hearing_ = draw_.one_in(2) ? draw_.u8() : kAll; return;
            case 6:
                return deliver(id, draw_.damaged(encode({draw_.one_in(8) ? draw_.number() : id, 0,
                                                         draw_.one_in(4) ? draw_.number() : term_, draw_body(draw_)})));
            default: return deliver(id, draw_.bytes(255));
        }
    }

private:
    static constexpr unsigned kAll = 0xff;  // sets of nodes have a bit for each

    Node& node(NodeId id) { return nodes_.at(id - 1); }

    void view(NodeId id, unsigned set) {
        std::vector<Member> members;
        for (NodeId other = 1; other <= kReplicas && (set >> id & 1U) != 0; ++other)
            if ((set >> other & 1U) != 0) members.push_back({other, 1});
        node(id).replica->on_view({id, 1}, members);
    }

    void submit(NodeId id) {
        const Entry entry = fuzz::draw_entry(draw_);
        if (entry.kind != Kind::config) (void)node(id).replica->submit(entry.kind, entry.data);
    }

    void deliver(NodeId from, ByteView bytes) {
        if (const std::optional<Message> message = decode_message(bytes)) {
            const Bytes again = encode(*message);
            MOTET_ASSERT(again.size() <= bytes.size() && std::ranges::equal(again, bytes.first(again.size())));
        }
        for (NodeId id = 1; id <= kReplicas; ++id)
            if ((hearing_ >> id & 1U) != 0) node(id).replica->on_message({from, 1}, bytes);
    }

    void round(bool damaging) {
        now_ = now_ + milliseconds(130);
        for (NodeId id = 1; id <= kReplicas; ++id) {
            node(id).replica->flush(now_);
            for (const Bytes& bytes : std::exchange(node(id).application.sent, {})) {
                if (const std::optional<Message> message = decode_message(bytes)) term_ = message->term;
                deliver(id, damaging ? draw_.damaged(bytes) : bytes);
            }
        }
    }

    Draw& draw_;
    std::array<Node, kReplicas> nodes_;
    unsigned hearing_ = kAll;
    Term term_ = 0;  // of the last real message, so that forged ones are taken seriously
    Instant now_{1'000'000'000'000};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    Group group(draw);
    for (int steps = 0; steps < kStepsMax && draw.more(); ++steps) group.step();
    return 0;
}
