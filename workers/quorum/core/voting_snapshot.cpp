// The voting as bytes: what a worker that takes over has to know, and nothing that a reader has to trust.
#include <tuple>
#include <type_traits>

#include "workers/quorum/core/voting.h"

namespace motet::quorum {
namespace {

namespace wire_vq = wire::votequorum;

// The first format has of the rule only the node's own votes and the expected ones, the second lacks what members have
// claimed, the third the rings that were left uncounted. The fourth keeps no tally apart from the count.
constexpr std::uint32_t kFormat = 5, kWithoutTally = 4, kWithoutUncounted = 3, kWithoutRule = 1;
constexpr std::uint8_t kWithWitness = 0x80;               // in the byte of the preference
constexpr std::int64_t kWaitMax = std::int64_t{1} << 60;  // so that no sum of a restored wait overflows

// Writes to a Writer or reads from a Reader, so that one list of fields serves both.
template <class Stream>
struct Archive {
    static constexpr bool kReads = std::is_same_v<Stream, Reader>;
    Stream* stream;
    bool sound = true;

    void operator()(auto&... values) { (field(values), ...); }

    template <class Number>
    void number(Number& value) {
        if constexpr (kReads)
            value = static_cast<Number>(sizeof value == 1   ? stream->u8()
                                        : sizeof value == 4 ? stream->u32()
                                                            : stream->u64());
        else if constexpr (sizeof value == 1)
            stream->u8(static_cast<std::uint8_t>(value));
        else if constexpr (sizeof value == 4)
            stream->u32(static_cast<std::uint32_t>(value));
        else
            stream->u64(static_cast<std::uint64_t>(value));
    }
    void list(auto& items, std::size_t most) {
        auto size = static_cast<std::uint32_t>(items.size());
        number(size);
        sound = sound && size <= most;
        if constexpr (kReads) items.resize(sound ? size : 0);
        for (auto& item : items) field(item);
    }
    template <class Field>
    void field(Field& v) {
        using Type = std::remove_const_t<Field>;
        if constexpr (std::is_same_v<Type, Voter>) {
            (*this)(v.id, v.state, v.votes, v.expected_votes, v.flags);
            sound = sound && v.state <= NodeState::leaving;
        } else if constexpr (std::is_same_v<Type, Timer>) {
            (*this)(v.wait, v.due.ns, v.pending);
        } else if constexpr (std::is_same_v<Type, Duration>) {
            number(v.ns);
            sound = sound && v.ns >= 0 && v.ns <= kWaitMax;
        } else if constexpr (std::is_same_v<Type, std::string>) {
            list(v, wire_vq::kQdeviceNameSize - 1);
        } else if constexpr (std::is_same_v<Type, std::vector<Voter>>) {
            list(v, kVotersMax);
        } else if constexpr (std::is_same_v<Type, std::vector<NodeId>>) {
            list(v, kNodesMax);
        } else {
            number(v);
        }
    }
};

// `self` and `votes` are this node's. Without votes the expected ones stand where the size of the list stood.
void rule_fields(auto& io, NodeId& self, std::uint32_t& votes, Rule& rule) {
    std::uint32_t listed = rule.expected_votes, unused = 0, device_votes = rule.has_device() ? rule.device_votes : 0;
    bool device = rule.has_device();
    auto both =
        static_cast<std::uint8_t>(static_cast<std::uint8_t>(rule.preference) | (rule.has_witness() ? kWithWitness : 0));
    io(self, rule.provider, listed, votes, rule.expected_votes, unused, device_votes, rule.two_node, rule.wait_for_all,
       rule.last_man_standing, rule.auto_tie_breaker, rule.allow_downscale, rule.expected_votes_tracking, device,
       rule.master_wins, both, rule.preferred_nodes, rule.last_man_standing_window, rule.device_timeout,
       rule.device_sync_timeout);
    rule.preference = static_cast<Preference>(both & ~kWithWitness);
    rule.arbiter = (both & kWithWitness) != 0 ? Arbiter::witness : device ? Arbiter::device : Arbiter::none;
    rule.device_votes = rule.has_witness() ? 1 : device ? device_votes : 0;
    if (!rule.has_votes())
        rule = {.nodes = rule.nodes, .needed = rule.needed, .provider = rule.provider, .expected_votes = listed};
    io.sound = io.sound && rule.provider <= Provider::all && rule.preference <= Preference::list;
}

void set_own_votes(Rule& rule, NodeId self, std::uint32_t votes) {
    const auto listed = std::ranges::find(rule.nodes, self, &Rule::Node::id);
    if (rule.has_votes()) (listed != rule.nodes.end() ? listed->votes : rule.unlisted_votes) = votes;
}

}  // namespace

Bytes saved_rule(NodeId self, const Rule& rule) {
    Bytes bytes;
    Writer out(bytes);
    Archive<Writer> io{&out};
    Rule copy = rule;
    const Rule::Node* const listed = rule.find(self);
    std::uint32_t votes = listed != nullptr ? listed->votes : rule.unlisted_votes;
    rule_fields(io, self, votes, copy);
    return bytes;
}

bool restore_rule(Reader& in, NodeId self, Rule& rule) {
    Archive<Reader> io{&in};
    NodeId holder = 0;
    std::uint32_t votes = 0;
    rule_fields(io, holder, votes, rule);
    set_own_votes(rule, self, votes);
    return io.sound && in.ok() && holder == self;
}

static Standing stored_standing(bool quorate, bool waits) {
    return waits ? Standing::waiting : quorate ? Standing::quorate : Standing::excused;
}

template <class Io, class Self>
void Voting::fields(Io& io, Self& self) {
    auto& c = self.last_;
    io(c.voters.all, c.voters.device_votes, c.members, c.reason, c.needed, c.floor, c.tracked, c.lowest, c.highest,
       c.preferred, c.may_tie, c.excused, c.inquorate_not_waiting);
    io(self.ring_.rep, self.ring_.seq, self.continuing_, self.uncounted_, self.quorate_ring_, self.life_, self.repeated_,
       self.window_);
    io(self.local_.device_flags, self.local_.overruled, self.local_.beside_last_man);
    io(self.device_.name, self.device_.registering, self.device_.awaited, self.device_.timer);
    bool counting = self.counting();
    io(counting);
    if constexpr (Io::kReads)
        if (counting) self.tally_ = Tally{{c.voters.self}};
    if (!self.tally_) return;
    auto& t = *self.tally_;
    auto& e = t.expectations;
    bool quorate = t.standing == Standing::quorate, waits = t.standing == Standing::waiting;
    io(t.voters.all, t.voters.device_votes, t.members, quorate, waits, t.may_tie, t.not_waiting.quorate,
       t.not_waiting.inquorate, t.named_ring, e.may_need_fewer, e.shrink, e.by_hand, e.by_quorate, e.by_any);
    if constexpr (Io::kReads) t.standing = stored_standing(quorate, waits);
}

void Voting::save(Bytes& out) const {
    Writer w(out);
    w.u32(kFormat);
    w.bytes(saved_rule(last_.voters.self, rule_));
    Archive<Writer> io{&w};
    fields(io, *this);
}

// These kept the partial count of a synchronisation in the place of the last one, and of that only a few numbers.
bool Voting::restore_older(std::uint32_t format, Reader& in) {
    Archive<Reader> io{&in};
    Tally tally{{last_.voters.self}};
    Expectations& said = tally.expectations;
    bool entered_quorate = false, waits = false;
    Count before = last_;
    std::uint32_t expected_before = 0;
    bool quorate = false, counting = false, unused = false, was_quorate = false, waited = false;
    std::uint8_t more = 0;
    io(last_.voters.all, ring_.rep, ring_.seq, tally.members, last_.members, continuing_, last_.needed,
       last_.voters.device_votes, last_.floor, last_.tracked, last_.lowest, last_.highest, entered_quorate, quorate, waits,
       unused, counting, tally.not_waiting.quorate, unused, tally.may_tie, unused, device_.awaited, unused, before.needed,
       expected_before, before.lowest, before.highest, was_quorate, waited, device_.name, device_.registering,
       device_.timer, window_);
    if (format >= kWithoutUncounted) io(said.by_quorate, said.by_any, more);
    if (format == kWithoutTally) io(uncounted_);
    if (!io.sound || last_.voters.find(last_.voters.self) == nullptr) return false;

    constexpr std::uint32_t kLife = wire_vq::kFirst | wire_vq::kLeaving;
    life_ = last_.voters.own().flags & kLife;
    local_ = {last_.voters.own().flags & ~(kLife | wire_vq::kQuorate | wire_vq::kWaitForAll), false, (more & 4) != 0,
              (more & 16) != 0};
    repeated_ = (more & 8) != 0;
    last_.reason = quorate            ? Reason::none
                   : local_.overruled ? Reason::other_file
                   : waits            ? Reason::waits_for_all
                                      : Reason::too_few_votes;
    last_.may_tie = tally.may_tie;
    quorate_ring_ = quorate && !counting ? ring_.seq : 0;
    last_.excused = !quorate && rule_.wait_for_all && !(counting ? waited : waits);
    if (counting) {
        tally.voters = last_.voters;
        tally.standing = stored_standing(entered_quorate && was_quorate, waits || waited);
        said.by_hand = (more & 2) != 0 ? said.by_any : 0;
        tally_ = tally;
        std::tie(last_.needed, last_.lowest, last_.highest) = std::tie(before.needed, before.lowest, before.highest);
        last_.voters.own().expected_votes = expected_before;
    }
    last_.preferred = preferred_of(rule_, last_.lowest, last_.highest, last_.members);
    return true;
}

bool Voting::restore(Reader& in) {
    const NodeId self = last_.voters.self;
    Voting next(self, rule_);
    Archive<Reader> io{&in};
    const std::uint32_t format = in.u32();
    if (format == kWithoutRule) {
        io.sound = in.u32() == self;
        set_own_votes(next.rule_, self, in.u32());
        next.rule_.expected_votes = in.u32();
    } else if (format == 0 || format > kFormat || !restore_rule(in, self, next.rule_)) {
        return false;
    }
    if (format == kFormat)
        fields(io, next);
    else if (!next.restore_older(format, in))
        return false;
    const bool has_own = next.last_.voters.find(self) != nullptr && next.voters().find(self) != nullptr;
    if (!io.sound || !in.ok() || !has_own || next.last_.reason > Reason::no_ring) return false;
    *this = std::move(next);
    return true;
}

}  // namespace motet::quorum
