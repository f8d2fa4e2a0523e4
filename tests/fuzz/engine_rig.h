// A worker's engine between a made-up frame and a made-up membership: one byte of the input chooses what happens next.
// Checked:
//  * the contract of libs/worker/engine.h, whose breach ends the worker (pure inputs, services of messages);
//  * that the engine's own snapshot is taken up again, and that the successor says word for word what the original says.
// Sequences of membership are the real ones; what clients and other nodes say is anything.
#pragma once
#include <cstdio>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "libs/config/snapshot.h"
#include "libs/wire/service.h"
#include "libs/worker/engine.h"
#include "tests/fuzz/driver.h"

namespace motet::fuzz {

using worker::ConnId;
inline constexpr NodeId kSelf = 1;
inline constexpr std::size_t kSaidMax = 4u << 20;  // bytes that one input may cause before the rig stops listening

// Two nodes, udpu, votequorum; what a compiled file would give.
inline config::Snapshot base_configuration() {
    config::Snapshot out;
    for (const auto& [key, value] :
         std::initializer_list<std::pair<const char*, const char*>>{{"allow_unencrypted", "yes"},
                                                                    {"totem.version", "2"},
                                                                    {"totem.cluster_name", "demo"},
                                                                    {"totem.transport", "udpu"},
                                                                    {"nodelist.node.0.nodeid", "1"},
                                                                    {"nodelist.node.0.name", "alpha"},
                                                                    {"nodelist.node.0.ring0_addr", "192.0.2.1"},
                                                                    {"nodelist.node.1.nodeid", "2"},
                                                                    {"nodelist.node.1.name", "beta"},
                                                                    {"nodelist.node.1.ring0_addr", "192.0.2.2"},
                                                                    {"nodelist.node.2.nodeid", "3"},
                                                                    {"nodelist.node.2.name", "gamma"},
                                                                    {"nodelist.node.2.ring0_addr", "192.0.2.3"},
                                                                    {"nodelist.local_node_pos", "0"},
                                                                    {"quorum.provider", "corosync_votequorum"}})
        out.set(key, value);
    return out;
}

// The frame: writes down what the engine wants.
class Ear final : public worker::Host {
public:
    enum class Promise { none, message, request };

    void submit(ConnId, std::span<const ByteView> pieces, Guarantee guarantee, bool first, bool last) override {
        MOTET_ASSERT(promise == Promise::none || (promise == Promise::request && promised++ == 0),
                     "a pure input causes more submissions than it may");
        submitted.push_back(joined(pieces));
        check(submitted.back());
        write(1, static_cast<std::uint64_t>(guarantee) << 2 | first << 1 | last, submitted.back());
    }
    void submit_sync(std::uint64_t round, std::span<const ByteView> pieces) override {
        sync.push_back(joined(pieces));
        check(sync.back());
        write(2, round, sync.back());
    }
    void sync_done(std::uint32_t service, std::uint64_t round) override {
        done.insert(service);
        write(3, round, {});
    }
    void operate(std::uint32_t what, std::uint64_t number, std::string_view text) override {
        operations.emplace_back(what, number);
        write(4, number + what, as_bytes(text));
    }
    void tell(const control::Header& header, ByteView body) override {
        MOTET_ASSERT(body.size() <= control::kBodyMax,
                     "a message to the supervisor that cannot be sent and is lost: %zu bytes", body.size());
        write(5, header.type, body);
    }
    void reply(ConnId conn, std::uint64_t request, std::span<const ByteView> pieces) override {
        MOTET_ASSERT(promise != Promise::request || promised == 0, "a pure request causes a submission and a reply");
        MOTET_ASSERT(size_of(pieces) <= worker::kReplyMax,
                     "a reply of %zu bytes is more than a mailbox holds: the client is cut off", size_of(pieces));
        say(conn, request, pieces);
    }
    void event(ConnId conn, std::uint16_t type, std::span<const ByteView> pieces) override {
        MOTET_ASSERT(size_of(pieces) <= worker::kEventMax,
                     "an event of %zu bytes is more than a ring takes: the client is cut off", size_of(pieces));
        MOTET_ASSERT(promise != Promise::request, "a pure request causes an event");
        say(conn, std::uint64_t{type} << 32, pieces);
    }
    void close(ConnId conn, worker::Close why) override {
        MOTET_ASSERT(promise == Promise::none || why == worker::Close::violation, "a pure input closes a connection");
        closed.insert(conn);
    }

    // What differs between an engine and its successor is a fault: of events to different connections the order is free.
    std::string difference(const Ear& other) const {
        if (ordered != other.ordered) return "submissions " + shown(ordered) + " against " + shown(other.ordered);
        if (closed != other.closed) return "closed connections";
        if (clients == other.clients) return {};
        for (const auto& [conn, said] : clients)
            if (const auto at = other.clients.find(conn); at == other.clients.end() || at->second != said)
                return "to connection " + std::to_string(conn) + " " + shown(said) + " against " +
                       (at == other.clients.end() ? "nothing" : shown(at->second));
        return "more is said to clients";
    }
    void forget() {
        ordered.clear(), clients.clear(), closed.clear(), submitted.clear(), sync.clear(), operations.clear();
        heard = promised = 0;
        promise = Promise::none;
    }

    Promise promise = Promise::none;
    unsigned promised = 0;
    ServiceSet services = 0;
    std::vector<Bytes> submitted, sync;
    std::set<std::uint32_t> done;
    std::vector<std::pair<std::uint32_t, std::uint64_t>> operations;
    Bytes ordered;
    std::map<ConnId, Bytes> clients;
    std::set<ConnId> closed;
    std::size_t heard = 0;

private:
    static std::string shown(const Bytes& bytes) {
        std::string out;
        for (std::size_t i = 0; i < std::min<std::size_t>(bytes.size(), 400); ++i) {
            char hex[4];
            std::snprintf(hex, sizeof hex, i % 8 == 7 ? "%02x " : "%02x", bytes[i]);
            out += hex;
        }
        return out + "(" + std::to_string(bytes.size()) + ")";
    }
    static std::size_t size_of(std::span<const ByteView> pieces) {
        std::size_t size = 0;
        for (const ByteView piece : pieces) size += piece.size();
        return size;
    }
    static Bytes joined(std::span<const ByteView> pieces) {
        Bytes all;
        for (const ByteView piece : pieces) all.insert(all.end(), piece.begin(), piece.end());
        return all;
    }
    void check(const Bytes& message) const {
        const auto header = wire::decode_service_header(message, false);
        MOTET_ASSERT(header && header->size == message.size() && contains(services, header->service()),
                     "membership cuts off who sends this");
        MOTET_ASSERT(message.size() <= wire::kMessageBodyMax, "%zu bytes in one message", message.size());
    }
    void write(std::uint8_t what, std::uint64_t detail, ByteView bytes) {
        Writer out(ordered);
        out.u8(what);
        out.u64(detail);
        out.bytes(bytes);
    }
    void say(ConnId conn, std::uint64_t what, std::span<const ByteView> pieces) {
        if (closed.contains(conn) || heard > kSaidMax) return;
        Bytes& to = clients[conn];
        Writer out(to);
        out.u64(what);
        for (const ByteView piece : pieces) out.bytes(piece), heard += piece.size();
    }
};

class Rig {
public:
    using Make = std::function<std::unique_ptr<worker::Engine>(worker::Host&)>;

    Rig(Make make, std::vector<std::uint32_t> services, Draw& choices)
        : draw(choices), make_(std::move(make)), services_(std::move(services)) {
        for (const std::uint32_t id : services_) ear_.services |= service_set(id);
        successor_ear_.services = ear_.services;
        engine_ = make_(ear_);
    }

    // Every input goes through here.
    template <class Call>
    void tell(Call call) {
        call(*engine_, ear_);
        if (successor_) {
            call(*successor_, successor_ear_);
            const std::string difference = ear_.difference(successor_ear_);
            MOTET_ASSERT(difference.empty(), "a successor does something else than the engine whose state it has: %s",
                         difference.c_str());
        }
        for (Bytes& message : ear_.submitted) own_.push_back(std::move(message));
        for (Bytes& message : ear_.sync) own_sync_.push_back(std::move(message));
        for (const auto& operation : ear_.operations) operations.push_back(operation);
        const std::set<ConnId> closed = std::move(ear_.closed);
        ear_.forget();
        successor_ear_.forget();
        for (const ConnId conn : closed) disconnect(conn);
    }

    ConnId connect(std::uint32_t uid) {
        const ConnId conn = ++last_conn_;
        live_.push_back(conn);
        tell([&](worker::Engine& e, Ear&) { e.on_connect(conn, 1000 + static_cast<std::int32_t>(conn), uid, uid); });
        return conn;
    }
    void disconnect(ConnId conn) {
        if (std::erase(live_, conn) == 0) return;
        tell([&](worker::Engine& e, Ear&) { e.on_disconnect(conn); });
    }
    ConnId any_client() {
        return live_.empty() ? connect(0)
                             : live_[draw.below(static_cast<std::uint32_t>(std::min<std::size_t>(live_.size(), 256)))];
    }
    void request(ConnId conn, std::uint16_t type, const Bytes& payload) {
        const std::uint64_t number = ++requests_;
        tell([&](worker::Engine& e, Ear& ear) {
            if (e.is_pure_request(conn, type)) ear.promise = Ear::Promise::request;
            e.on_request(conn, type, number, payload);
        });
    }
    void message(NodeId from, const Bytes& body, bool foreign_order = false) {
        // Membership routes by the header and hands on nothing else.
        const auto header = wire::decode_service_header(body, foreign_order);
        if (!header || !contains(ear_.services, header->service())) return;
        tell([&](worker::Engine& e, Ear& ear) {
            const feed::Message m{from, foreign_order, false, body};
            if (e.is_pure(m)) ear.promise = Ear::Promise::message;
            e.on_message(m);
        });
    }
    void deliver_own(std::size_t most) {
        for (; most > 0 && !own_.empty(); --most) {
            const Bytes body = std::move(own_.front());
            own_.pop_front();
            message(kSelf, body);
        }
    }

    // A ring change, step by step, as membership/sync does it.
    void begin_ring() {
        if (services_.empty()) return;
        if (step_ >= 0) {
            for (const std::uint32_t s : services_) tell([&](worker::Engine& e, Ear&) { e.on_abort({s, round_}); });
        } else {
            tell([](worker::Engine& e, Ear&) { e.on_sync_started(); });
        }
        feed::Init init;
        init.round = ++round_;
        init.ring = {1, seq_ += 4};
        const std::uint8_t members = draw.u8() | 1, stay = draw.u8() | 1;
        for (NodeId node = 1; node <= 4; ++node) {
            if ((members >> (node - 1) & 1) == 0) continue;
            init.members.push_back(node);
            if ((stay >> (node - 1) & 1) != 0 && (members_ >> (node - 1) & 1) != 0) init.continuing.push_back(node);
        }
        members_ = members;
        ring_ = init.ring;
        own_sync_.clear();
        for (const std::uint32_t s : services_) {
            init.service = s;
            tell([&](worker::Engine& e, Ear&) { e.on_init(init); });
        }
        step_ = 0;
    }
    void next_step() {
        if (step_ < 0) return;
        const auto at = static_cast<std::size_t>(step_ / 2);
        if (at == services_.size()) {
            step_ = -1;
            const bool all_motet = !draw.one_in(4);
            return tell([&](worker::Engine& e, Ear&) { e.on_complete({ring_, all_motet}); });
        }
        const feed::Step step{services_[at], round_};
        if (step_++ % 2 == 0) return tell([&](worker::Engine& e, Ear&) { e.on_process(step); });
        while (!own_sync_.empty()) {
            const Bytes body = std::move(own_sync_.front());
            own_sync_.pop_front();
            message(kSelf, body);
        }
        tell([&](worker::Engine& e, Ear&) { e.on_activate(step); });
    }
    void form_ring() {
        begin_ring();
        while (step_ >= 0) next_step();
    }

    void pass(Duration time) {
        now = now + time;
        tell([&](worker::Engine& e, Ear&) { e.on_time(now); });
    }
    // The state goes to a successor, which from here on has to say the same.
    void take_over() {
        Bytes state;
        MOTET_ASSERT(engine_->snapshot(state), "no snapshot");
        successor_ = make_(successor_ear_);
        successor_ear_.forget();
        const Status taken = successor_->restore(state);
        MOTET_ASSERT(taken, "the engine's own snapshot is refused: %s", taken.error().text.c_str());
    }
    void look() { (void)engine_->status_json(); }
    // A message of the supervisor, as the frame hands it on: what descriptors hold takes the place of the body, and what
    // the engine then finds outside of itself is an input of its own. The descriptors stay the caller's.
    void told(const control::Message& message) {
        tell([&](worker::Engine& e, Ear&) {
            control::Message own = message;
            if (!own.fds.empty()) {
                if (std::optional<Bytes> contents = e.contents(own)) own.body = std::move(*contents), own.fds.clear();
            }
            e.on_told(own);
            while (e.outside_due() <= now) {
                const Bytes news = e.look_outside(now);
                if (news.empty()) break;
                e.on_outside(news);
            }
        });
    }

    // What every service has in common; false: the choice is the service's own.
    bool common(std::uint8_t choice) {
        switch (choice) {
            case 0: connect(draw.below(3) * 1000); return true;
            case 1: disconnect(any_client()); return true;
            case 2: deliver_own(1 + draw.below(8)); return true;
            case 3: begin_ring(); return true;
            case 4: next_step(); return true;
            case 5: form_ring(); return true;
            case 6: pass(milliseconds(static_cast<std::int64_t>(draw.u16()))); return true;
            case 7: take_over(); return true;
            case 8: look(); return true;
            default: return false;
        }
    }

    Draw& draw;
    Instant now{1'000'000'000};
    std::vector<std::pair<std::uint32_t, std::uint64_t>> operations;  // that the daemon has not answered
    RingId ring() const { return ring_; }
    worker::Engine& engine() { return *engine_; }

private:
    Make make_;
    std::vector<std::uint32_t> services_;
    Ear ear_, successor_ear_;
    std::unique_ptr<worker::Engine> engine_, successor_;
    std::deque<Bytes> own_, own_sync_;
    std::vector<ConnId> live_;
    ConnId last_conn_ = 0;
    std::uint64_t requests_ = 0, round_ = 0, seq_ = 0;
    RingId ring_;
    std::uint8_t members_ = 1;
    int step_ = -1;
};

}  // namespace motet::fuzz
