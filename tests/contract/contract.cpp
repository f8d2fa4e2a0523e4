#include "tests/contract/contract.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "libs/base/assert.h"
#include "libs/base/unique_fd.h"
#include "tests/sim/prng.h"

namespace motet::contract {
namespace {

using transport::Transport;

constexpr Duration kStep = milliseconds(2), kLookEvery = milliseconds(50), kRepeatEvery = milliseconds(100);
constexpr Duration kWaitMax = seconds(60), kOldKeyOpens = milliseconds(250);
constexpr unsigned kKeys = 3, kSteps = 24, kStepsMax = 200;
constexpr std::size_t kSerialAt = wire::kHeaderSize, kShortest = kSerialAt + 4;

enum class KeyStep : std::uint8_t { install, use, forget };
enum class KeyState : std::uint8_t { one, installed, switched };

// What the contract says of one node.
struct Node {
    std::unique_ptr<Transport> transport;
    Nodes listed{1, 2, 3};
    unsigned sends = 1, other = 0;
    KeyState state = KeyState::one;
    unsigned forgotten = 0;
    Instant forgotten_at;
    bool accepts(unsigned key) const { return key == sends || key == other; }
};

struct Sent {
    NodeId from = 0, to = 0;  // to 0: all
    std::size_t size = 0;
    unsigned key = 0;
    Instant at{};
    Nodes allowed{}, reached{};
};

UniqueFd key_file(unsigned key) {
    UniqueFd file(memfd_create("key", MFD_CLOEXEC));
    const Bytes bytes = key_bytes(key);
    const bool written = write(file.get(), bytes.data(), bytes.size()) == std::ssize(bytes);
    MOTET_ASSERT(written);
    return file;
}

std::string text(NodeId id) { return "node " + std::to_string(id); }

class Run {
public:
    Run(Rig& rig, std::uint64_t seed) : rig_(rig), chance_(seed, 30) {}
    Run(const Run&) = delete;
    ~Run() {
        for (auto& [id, node] : nodes_) stop(id);
    }

    std::string play() {
        for (NodeId id = 1; id <= kNodes; ++id) start(id);
        // The run goes on until each step of a key has been asked for in each state.
        for (unsigned n = 0; broken_.empty() && (n < kSteps || (rig_.has_keys && key_steps_.size() < 9)); ++n) {
            MOTET_ASSERT(n < kStepsMax);
            talk();
            const auto id = static_cast<NodeId>(chance_.between(1, kNodes));
            switch (n < kSteps ? n % 6 : 0) {
                case 1: restart(id); break;
                case 3: reconfigure_in_vain(id); break;
                case 5: change_nodes(id); break;
                default: step_of_key(id);
            }
        }
        talk();
        return broken_;
    }

private:
    void fail(const std::string& what) {
        if (broken_.empty()) broken_ = what + ", after " + last_step_;
    }
    Transport& at(NodeId id) {
        rig_.enter(id);
        return *nodes_.at(id).transport;
    }

    void start(NodeId id) {
        last_step_ = "the start of " + text(id);
        Node& node = nodes_[id];
        node.other = 0;
        node.state = KeyState::one;
        rig_.enter(id);
        auto opened = rig_.open(id, node.listed, node.sends);
        if (!opened) return fail("Links: it cannot be opened: " + opened.error().text);
        node.transport = std::move(*opened);
        if (std::ranges::any_of(at(id).links(), &transport::LinkState::connected))
            fail("Links: one is up without an answer");
        allow();
    }
    void stop(NodeId id) {
        if (!nodes_.at(id).transport) return;
        rig_.enter(id);
        nodes_.at(id).transport.reset();
        rig_.closed(id);
    }
    void restart(NodeId id) {
        last_step_ = "the end of " + text(id);
        stop(id);
        if (chance_.percent(70)) talk();
        start(id);
    }

    void step_of_key(NodeId id) {
        Node& node = nodes_.at(id);
        auto step = static_cast<KeyStep>(chance_.below(3));
        for (int i = 0; i < 2 && key_steps_.contains({node.state, step}); ++i)
            step = static_cast<KeyStep>(chance_.below(3));
        key_steps_.insert({node.state, step});
        // Mostly it is a key that another node has, so that frames go on passing.
        const Node& next = nodes_.at(id % kNodes + 1);
        unsigned key = next.sends != node.sends ? next.sends : next.other;
        if (key == 0 || key == node.sends || chance_.percent(20)) key = node.sends % kKeys + 1;
        static constexpr const char* kNames[] = {"install_key", "use_installed_key", "forget_old_key"};
        last_step_ = kNames[static_cast<int>(step)] + (" at " + text(id));
        const Status done = step == KeyStep::install ? rig_.install_key(at(id), key)
                            : step == KeyStep::use   ? at(id).use_installed_key()
                                                     : at(id).forget_old_key();
        const bool in_turn =
            step == KeyStep::forget || node.state == (step == KeyStep::use ? KeyState::installed : KeyState::one);
        if (static_cast<bool>(done) != (rig_.has_keys && in_turn))
            return fail(done ? "Keys: a step out of turn succeeds" : "Keys: " + done.error().text);
        if (!done) return;
        if (step == KeyStep::install) node.other = key, node.state = KeyState::installed;
        if (step == KeyStep::use) std::swap(node.sends, node.other), node.state = KeyState::switched;
        if (step == KeyStep::forget && node.other != 0) node.forgotten = node.other, node.forgotten_at = rig_.now();
        if (step == KeyStep::forget) node.other = 0, node.state = KeyState::one;
        allow();
    }

    // With one other node fewer, or with all of them again.
    Nodes other_list(NodeId id) {
        Nodes listed{1, 2, 3};
        if (nodes_.at(id).listed == listed) listed.erase((id + chance_.below(kNodes - 1)) % kNodes + 1);
        return listed;
    }
    void change_nodes(NodeId id) {
        for (const auto& [each, node] : nodes_)
            if (node.listed.size() < kNodes) id = each;
        last_step_ = "another list at " + text(id);
        const Nodes listed = other_list(id);
        const Status done = at(id).reconfigure(rig_.configs(id, listed));
        if (!done && rig_.changes_nodes) fail("Settings: " + done.error().text);
        if (done) nodes_.at(id).listed = listed;
        allow();
    }
    void reconfigure_in_vain(NodeId id) {
        const std::uint64_t which = chance_.below(100);
        last_step_ = "bad settings " + std::to_string(which) + " at " + text(id);
        transport::Configs configs = rig_.configs(id, other_list(id));
        rig_.spoil(configs, which);
        if (at(id).reconfigure(configs)) fail("Settings: bad ones are taken");
    }

    bool passes(NodeId from, NodeId to) const {
        const Node &sender = nodes_.at(from), &receiver = nodes_.at(to);
        return from != to && sender.transport && receiver.transport && sender.listed.contains(to) &&
               receiver.listed.contains(from) && receiver.accepts(sender.sends);
    }
    // A link needs answers.
    bool joined(NodeId a, NodeId b) const { return passes(a, b) && passes(b, a); }
    // A frame that is on its way may be taken as soon as the receiver has its key.
    void allow() {
        for (Sent& sent : sent_) {
            for (const auto& [id, node] : nodes_) {
                const bool for_it = id != sent.from && (sent.to == 0 || sent.to == id) && sent.size <= rig_.frame_max;
                const bool lingers = sent.key == node.forgotten && sent.at - node.forgotten_at <= kOldKeyOpens;
                if (for_it && nodes_.at(sent.from).listed.contains(id) && node.listed.contains(sent.from) &&
                    (node.accepts(sent.key) || lingers))
                    sent.allowed.insert(id);
            }
        }
    }

    static Bytes frame_of(const Sent& sent, std::uint32_t serial) {
        Bytes frame;
        wire::encode_header(
            {.type = sent.to == 0 ? wire::FrameType::mcast : wire::FrameType::orf_token, .nodeid = sent.from}, frame);
        Writer(frame).u32(serial);
        sim::Prng filling(serial, 31);
        while (frame.size() < sent.size) frame.push_back(static_cast<std::uint8_t>(filling.next()));
        return frame;
    }
    void send(NodeId from, NodeId to, std::size_t size) {
        sent_.push_back({from, to, size, nodes_.at(from).sends, rig_.now()});
        allow();
        Bytes frame = frame_of(sent_.back(), static_cast<std::uint32_t>(sent_.size() - 1));
        to == 0 ? at(from).multicast(frame) : at(from).unicast(to, frame);
        std::ranges::fill(frame, 0);  // the transport has its own copy
    }
    void on_frame(NodeId id, ByteView frame) {
        const std::uint32_t serial = frame.size() < kShortest ? UINT32_MAX : Reader(frame.subspan(kSerialAt)).u32();
        if (serial >= sent_.size()) return fail("Frames: " + text(id) + " gets one that nobody has sent");
        Sent& sent = sent_[serial];
        const std::string which = text(id) + " gets one of " + std::to_string(sent.size) + " bytes from " + text(sent.from);
        Bytes got(frame.begin(), frame.end());
        wire::patch_target(got, 0);  // knet writes the receiver there
        if (got != frame_of(sent, serial)) return fail("Frames: " + which + " changed");
        if (!sent.allowed.contains(id))
            return fail((nodes_.at(id).accepts(sent.key) ? "Frames: " : "Keys: ") + which + " that it must not");
        sent.reached.insert(id);
    }

    void run_for(Duration time) {
        for (const Instant end = rig_.now() + time; rig_.now() < end; rig_.pass(kStep)) {
            const bool looks = rig_.now() >= look_due_;
            if (looks) look_due_ = rig_.now() + kLookEvery;
            for (const auto& [id, node] : nodes_) {
                if (!node.transport) continue;
                const auto take = [this, receiver = id](ByteView frame) { on_frame(receiver, frame); };
                for (int i = 0; i < 1000 && at(id).receive(take) == transport::Received::more; ++i) {
                }
                if (looks || at(id).news()) at(id).on_time(rig_.now());
                at(id).flush();
            }
        }
    }

    std::size_t some_size(NodeId from) {
        const std::size_t most = std::min(rig_.frame_max, at(from).frame_max() != 0 ? at(from).frame_max() : SIZE_MAX);
        const std::size_t packet = at(from).packet_max() != 0 ? at(from).packet_max() : 1472;
        const std::size_t sizes[] = {kShortest,
                                     packet - 1,
                                     packet,
                                     packet + 1,
                                     most,
                                     kShortest + chance_.below(3000),
                                     kShortest + chance_.below(most)};
        return std::min(sizes[chance_.below(std::size(sizes))], most);
    }

    // Empty: links() is right everywhere.
    std::string wrong_link() {
        for (const auto& [id, node] : nodes_) {
            if (!node.transport) continue;
            if (at(id).links().size() != rig_.links * (node.listed.size() - 1))
                return text(id) + " has other links than its list";
            for (const transport::LinkState& link : at(id).links()) {
                const std::string name = "link " + std::to_string(link.link) + " of " + text(id) + " to " + text(link.peer);
                if (!node.listed.contains(link.peer)) return name + " is not in its list";
                if (joined(id, link.peer) && !link.connected) return name + " is down: " + link.cause;
                if (!nodes_.at(link.peer).transport && link.connected) return name + " is up";
            }
        }
        return {};
    }

    // Each node sends one frame to all and one to each, and repeats them until they have arrived where they have to.
    void talk() {
        if (!broken_.empty()) return;
        std::vector<Sent> owed;
        for (const auto& [from, node] : nodes_) {
            for (NodeId to = 0; to <= kNodes && node.transport; ++to)
                if (to != from) owed.push_back({from, to, some_size(from)});
            if (node.transport && chance_.percent(20))
                send(from, chance_.percent(50) ? 0 : from % kNodes + 1, wire::kFrameMax + 1);
        }
        for (const Instant limit = rig_.now() + kWaitMax; broken_.empty();) {
            const std::size_t first = sent_.size();
            for (const Sent& each : owed) send(each.from, each.to, each.size);
            run_for(kRepeatEvery);
            for (std::size_t i = 0; i < owed.size(); ++i) owed[i].reached.merge(sent_[first + i].reached);
            std::erase_if(owed, [this](const Sent& each) {
                return std::ranges::none_of(nodes_, [&](const auto& to) {
                    return (each.to == 0 || each.to == to.first) && joined(each.from, to.first) &&
                           !each.reached.contains(to.first);
                });
            });
            const std::string wrong = wrong_link();
            if (owed.empty() && wrong.empty()) return;
            if (rig_.now() < limit) continue;
            fail(owed.empty() ? "Links: " + wrong
                              : "Frames: " + std::to_string(owed[0].size) + " bytes from " + text(owed[0].from) + " to " +
                                    (owed[0].to == 0 ? "all" : text(owed[0].to)) + " never arrive");
        }
    }

    Rig& rig_;
    sim::Prng chance_;
    std::map<NodeId, Node> nodes_;
    std::vector<Sent> sent_;
    std::set<std::pair<KeyState, KeyStep>> key_steps_;
    Instant look_due_;
    std::string broken_, last_step_;
};

}  // namespace

Bytes key_bytes(unsigned key) {
    Bytes bytes(128);
    for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::uint8_t>(i * 7 + key);
    return bytes;
}

transport::Key key_of(unsigned key) { return std::move(*transport::Key::read(key_file(key).get())); }

Status Rig::install_key(Transport& transport, unsigned key) { return transport.install_key(kCrypto, key_file(key).get()); }

std::string broken_promise(Rig& rig, std::uint64_t seed) { return Run(rig, seed).play(); }

bool check(const char* name, const MakeRig& make, std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        const std::string broken = broken_promise(*make(seed), seed);
        if (broken.empty()) continue;
        std::printf("not ok - %s, seed %s: %s\n", name, std::to_string(seed).c_str(), broken.c_str());
        return false;
    }
    std::printf("ok - %s keeps the contract, seeds: %s\n", name, std::to_string(count).c_str());
    return true;
}

}  // namespace motet::contract
