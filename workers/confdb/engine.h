// The confdb worker in the frame all workers share: one store, and parts that serve it to clients and to other nodes.
#pragma once
#include <array>
#include <map>
#include <memory>
#include <optional>

#include "libs/worker/engine.h"
#include "workers/confdb/cmap_part.h"
#include "workers/confdb/control_part.h"
#include "workers/confdb/core/fanout.h"
#include "workers/confdb/core/store.h"
#include "workers/confdb/live_keys.h"
#include "workers/confdb/objects_part.h"
#include "workers/confdb/pages.h"
#include "workers/confdb/part.h"

namespace motet::confdb {

class Engine final : public worker::Engine {
public:
    Engine(const worker::Settings& settings, worker::Host& host);

    void on_sync_started() override;
    void on_init(const feed::Init& init) override;
    void on_process(feed::Step step) override;
    void on_activate(feed::Step step) override;
    void on_abort(feed::Step step) override;
    void on_complete(const feed::Complete& complete) override;
    void on_message(const feed::Message& message) override;
    void on_verdict(std::uint64_t number, std::string_view failure) override;
    void on_connect(ConnId conn, std::int32_t pid, std::uint32_t uid, std::uint32_t gid) override;
    void on_request(ConnId conn, std::uint16_t type, std::uint64_t request, ByteView payload) override;
    void on_disconnect(ConnId conn) override;
    worker::Target target_of(std::uint16_t type, ByteView payload) const override;
    const pools::Pool* exhausted(const worker::Asker& asker, ConnId conn, std::uint16_t type, ByteView payload) const override;
    std::vector<worker::PoolUse> pools_in_use() const override;
    Instant deadline() const override;
    void on_time(Instant now) override;
    bool synchronised() const override { return synchronised_; }
    std::string status_json() override;
    std::uint32_t service_of(ConnId conn) const override;
    std::optional<Bytes> contents(const control::Message& message) override;
    void on_told(control::Message& message) override;
    Instant outside_due() const override;
    Bytes look_outside(Instant now) override;
    void on_outside(ByteView news) override;
    bool snapshot(Bytes& out) const override;
    Status restore(ByteView state) override;
    bool is_pure_request(ConnId conn, std::uint16_t type) const override;

private:
    struct Client {
        std::int32_t pid = 0;
        std::uint32_t uid = 0, gid = 0;
        std::optional<wire::confdb_client::Part> part;   // none before its first request
        MOTET_FIELDS(pid, uid, gid, part)
    };
    using Fill = std::array<std::int64_t, 3>;   // of the store: bytes, keys and objects
    Fill filled() const;
    Part* serving(std::uint32_t service) const;
    Part* numbered(wire::confdb_client::Part number) const;
    void settle();

    worker::Host& host_;
    worker::Settings settings_;
    config::Snapshot born_with_;   // the configuration that this process was started with, until it has been looked at
    Fanout changes_;
    Store store_;
    Grants grants_;
    LiveKeys live_;
    Pages pages_;
    std::unique_ptr<CmapPart> cmap_;
    std::unique_ptr<ControlPart> control_;
    std::unique_ptr<ObjectsPart> objects_;
    std::array<Part*, 3> parts_{};
    std::map<ConnId, Client> clients_;
    std::map<ConnId, Fill> added_;   // by each client, as keys have no owner. It is only shown, so no snapshot has it.
    bool synchronised_ = false;
    // The state was taken up from a process that died: it is compared with what is in force now. `unknown`: a configuration
    // has come since, so the two cannot be compared.
    enum class Compare : std::uint8_t { no, known, unknown } compare_ = Compare::no;

    MOTET_FIELDS(synchronised_, store_, clients_, *cmap_, *control_, *objects_, live_, grants_)
    bool is_valid() const;
};

}  // namespace motet::confdb
