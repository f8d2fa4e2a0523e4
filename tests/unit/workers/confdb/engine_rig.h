// The confdb worker's engine without the frame around it: its clients, the supervisor, and a journal that a successor
// repeats.
#pragma once
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstring>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "libs/wire/client_confdb.h"
#include "libs/wire/client_objects.h"
#include "workers/confdb/engine.h"

namespace motet::confdb::test {

using worker::ConnId;

struct Host final : worker::Host {
    struct Event {
        ConnId conn;
        std::uint16_t type;
        Bytes bytes;
    };
    static Bytes joined(std::span<const ByteView> pieces) {
        Bytes all;
        for (const ByteView piece : pieces) all.insert(all.end(), piece.begin(), piece.end());
        return all;
    }
    void submit(ConnId, std::span<const ByteView> pieces, Guarantee, bool, bool) override {
        sent.push_back(joined(pieces));
    }
    void submit_sync(std::uint64_t, std::span<const ByteView>) override {}
    void sync_done(std::uint32_t, std::uint64_t) override {}
    void reply(ConnId, std::uint64_t, std::span<const ByteView> pieces) override { last = joined(pieces); }
    void event(ConnId conn, std::uint16_t type, std::span<const ByteView> pieces) override {
        events.push_back({conn, type, joined(pieces)});
    }
    void operate(std::uint32_t what, std::uint64_t number, std::string_view) override {
        operations.emplace_back(what, number);
    }
    void close(ConnId conn, worker::Close) override { closed.push_back(conn); }
    void tell(const control::Header& header, ByteView body) override {
        told.emplace_back(header, Bytes(body.begin(), body.end()));
    }
    std::uint32_t code() const {
        std::uint32_t error = 0;
        if (last.size() >= sizeof error) std::memcpy(&error, last.data(), sizeof error);
        return error;
    }

    std::deque<Bytes> sent;
    std::vector<Event> events;
    std::vector<std::pair<std::uint32_t, std::uint64_t>> operations;
    std::vector<ConnId> closed;
    std::vector<std::pair<control::Header, Bytes>> told;
    Bytes last;
};

inline config::Snapshot configuration(std::string_view token = "1000", unsigned nodes = 1) {
    config::Snapshot c;
    for (const auto& [key, value] :
         std::initializer_list<std::pair<const char*, const char*>>{{"totem.version", "2"},
                                                                    {"totem.transport", "knet"},
                                                                    {"totem.crypto_cipher", "none"},
                                                                    {"allow_unencrypted", "yes"},
                                                                    {"nodelist.local_node_pos", "0"},
                                                                    {"quorum.provider", "corosync_votequorum"}})
        c.set(key, value);
    c.set("totem.token", std::string(token));
    for (unsigned i = 0; i < nodes; ++i) {
        const std::string node = "nodelist.node." + std::to_string(i) + ".";
        c.set(node + "nodeid", std::to_string(i + 1));
        c.set(node + "ring0_addr", "127.0.0." + std::to_string(i + 1));
    }
    return c;
}

template <class T>
Bytes record(const T& head, std::string_view more = {}) {
    Bytes out(sizeof head);
    std::memcpy(out.data(), &head, sizeof head);
    out.insert(out.end(), more.begin(), more.end());
    return out;
}

// A worker process: inputs go through a journal, as the frame keeps it, and successor() repeats them.
class Process {
public:
    explicit Process(const config::Snapshot& start, std::uint64_t life = 1)
        : engine_(std::make_unique<Engine>(settings(start, life), host)) {
        engine_->snapshot(snapshot_);
    }
    Engine& engine() { return *engine_; }

    void input(const std::function<void(Engine&)>& one) {
        journal_.push_back(one);
        one(*engine_);
    }
    void synchronise() {
        begin_ring({1}, 1);
        end_ring(1);
    }
    void begin_ring(const std::vector<NodeId>& members, std::uint64_t round) {
        input([](Engine& e) { e.on_sync_started(); });
        for (const std::uint32_t service : {0u, 1u})
            input([=](Engine& e) {
                feed::Init init;
                init.service = service, init.round = round, init.ring = {members.front(), 4 * round},
                init.members = members, init.continuing = {1};
                e.on_init(init);
            });
    }
    void end_ring(std::uint64_t round) {
        for (const std::uint32_t service : {0u, 1u}) input([=](Engine& e) { e.on_activate({service, round}); });
        input([=](Engine& e) { e.on_complete({{1, 4 * round}, true}); });
    }
    void connect(ConnId conn) {
        input([conn](Engine& e) { e.on_connect(conn, 100, 1000, 1000); });
    }
    std::uint32_t ask(ConnId conn, std::uint16_t type, const Bytes& payload) {
        const std::uint64_t number = ++requests_;
        input([=](Engine& e) { e.on_request(conn, type, number, payload); });
        return host.code();
    }
    // A control message, as the frame passes it on.
    void tell(control::Type type, std::uint64_t a = 0, std::uint64_t b = 0, std::uint64_t c = 0,
              const config::Snapshot* file = nullptr) {
        control::Header header;
        header.type = static_cast<std::uint32_t>(type), header.words[0] = a, header.words[1] = b, header.words[2] = c;
        Bytes body;
        if (file != nullptr) {
            const Bytes bytes = file->encode();
            const int fd = memfd_create("configuration", MFD_CLOEXEC);
            ASSERT_EQ(write(fd, bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
            const std::optional<Bytes> contents = engine_->contents({header, {}, {fd}});
            close(fd);
            ASSERT_TRUE(contents.has_value()) << "a successor would not hear of it";
            body = *contents;
        }
        input([header, body](Engine& e) {
            control::Message message{header, body, {}};
            e.on_told(message);
        });
    }
    // Looks around as the frame does, until nothing is due.
    void look() {
        for (int i = 0; i < 100 && engine_->outside_due() <= now_; ++i) {
            const Bytes news = engine_->look_outside(now_);
            if (!news.empty()) input([news](Engine& e) { e.on_outside(news); });
        }
    }
    void deliver() {
        while (!host.sent.empty()) {
            const Bytes body = std::move(host.sent.front());
            host.sent.pop_front();
            input([body](Engine& e) {
                e.on_message({.from = 1, .foreign_order = false, .of_predecessor = false, .body = body});
            });
        }
    }
    void pass(Duration time) {
        now_ = now_ + time;
        const Instant now = now_;
        input([now](Engine& e) { e.on_time(now); });
    }
    // What this process has kept, as its successor gets it. `start`: the configuration in force by then.
    std::unique_ptr<Process> successor(const config::Snapshot& start) const {
        auto next = std::make_unique<Process>(start, 2);
        const Status restored = next->engine_->restore(snapshot_);
        EXPECT_TRUE(restored) << (restored ? "" : restored.error().text);
        for (const auto& one : journal_) one(*next->engine_);
        next->now_ = now_;
        next->requests_ = requests_;
        next->open_ = open_;
        next->host.sent = host.sent;  // repeated submissions are compared with what was sent, not sent again
        next->host.operations.clear();
        next->settle();
        return next;
    }
    void settle() {
        snapshot_.clear();
        journal_.clear();
        engine_->snapshot(snapshot_);
    }

    // Through cmap, on a connection of its own.
    std::string shown(std::string_view key) {
        open_cmap();
        if (ask(kReader, wire::cmap_client::type_of(wire::cmap_client::Request::get),
                record(wire::cmap_client::GetRequest{1}, key)) != 1)
            return "(none)";
        wire::cmap_client::ValueReply head;
        std::memcpy(&head, host.last.data(), sizeof head);
        const Value value{static_cast<Type>(head.reply.info),
                          std::string(host.last.begin() + sizeof head, host.last.end())};
        return is_integer(value.type) ? std::to_string(value.integer()) : value.bytes.c_str();
    }
    std::uint32_t set(std::string_view key, const Value& value) {
        open_cmap();
        const wire::cmap_client::SetRequest head{static_cast<std::uint32_t>(key.size()),
                                                 static_cast<std::uint32_t>(value.type)};
        return ask(kReader, wire::cmap_client::type_of(wire::cmap_client::Request::set),
                   record(head, std::string(key) + value.bytes));
    }

    Host host;

private:
    static constexpr ConnId kReader = 900;
    static worker::Settings settings(const config::Snapshot& start, std::uint64_t life) {
        worker::Settings out;
        out.self = 1, out.incarnation = life, out.services = service_set(0) | service_set(1), out.config = start;
        return out;
    }
    void open_cmap() {
        if (std::exchange(open_, true)) return;
        connect(kReader);
        ask(kReader, wire::cmap_client::type_of(wire::cmap_client::Request::open), record(std::uint32_t{0}));
    }

    std::unique_ptr<Engine> engine_;
    Bytes snapshot_;
    std::vector<std::function<void(Engine&)>> journal_;
    Instant now_{1'000'000'000};
    std::uint64_t requests_ = 0;
    bool open_ = false;
};

}  // namespace motet::confdb::test
