// Everything is passed to the part it belongs to; nothing is decided here.
#include "workers/confdb/engine.h"

#include <algorithm>
#include <string>
#include <utility>

#include "libs/base/log.h"
#include "libs/status/services.h"
#include "libs/wire/service.h"
#include "libs/worker/start.h"
#include "workers/confdb/cmap_part.h"
#include "workers/confdb/control_part.h"
#include "workers/confdb/fill.h"
#include "workers/confdb/objects_part.h"
#include "workers/confdb/targets.h"

namespace motet::confdb {
namespace {

constexpr std::uint32_t kSnapshotVersion = 6, kWithoutTrial = 5, kWithoutGrants = 4, kWithoutConfiguration = 2;   // each has at its end what the one before lacks
constexpr std::size_t kClientsMax = pools::kConnections.all;
constexpr std::uint8_t kInForce = 0xFF;   // begins what a successor was started with: u8 Compare, configuration. Pages have lower numbers

}  // namespace

Engine::Engine(const worker::Settings& settings, worker::Host& host) : host_(host), settings_(settings), born_with_(settings.config), store_(changes_), grants_(host, store_), live_({host_, settings_, store_, changes_, grants_}) {
    // Before anybody listens: what a new node starts with is no change.
    fill(store_, settings_.config, settings_.self);
    const Shared shared{host_, settings_, store_, changes_, grants_};
    changes_.add(grants_);
    parts_.push_back(std::make_unique<CmapPart>(shared, pages_, live_));
    parts_.push_back(std::make_unique<ControlPart>(shared, settings_, pages_, live_));
    parts_.push_back(std::make_unique<ObjectsPart>(shared, live_));
    live_.resume();
}

Part* Engine::serving(std::uint32_t service) const {
    for (const auto& part : parts_)
        if (part->service() == service) return part.get();
    return nullptr;
}

Part* Engine::numbered(wire::confdb_client::Part number) const {
    for (const auto& part : parts_)
        if (part->number() == number) return part.get();
    return nullptr;
}

ControlPart& Engine::control() const { return static_cast<ControlPart&>(*numbered(wire::confdb_client::Part::cfg)); }

void Engine::settle() {
    for (const auto& part : parts_) part->settle();
    live_.settle();
    grants_.settle();
}

void Engine::on_sync_started() {
    synchronised_ = false;
    for (const auto& part : parts_) part->on_sync_started();
    settle();
}

void Engine::on_init(const feed::Init& init) {
    // cmap takes part in every synchronisation.
    if (init.service == static_cast<std::uint32_t>(wire::Service::cmap))
        for (const auto& part : parts_) part->on_ring(init);
    if (Part* part = serving(init.service)) part->on_init(init);
    settle();
}

void Engine::on_process(feed::Step step) {
    if (Part* part = serving(step.service)) part->on_process(step);
    else host_.sync_done(step.service, step.round);
    settle();
}

void Engine::on_activate(feed::Step step) {
    if (Part* part = serving(step.service)) part->on_activate(step);
    settle();
}

void Engine::on_abort(feed::Step step) {
    if (Part* part = serving(step.service)) part->on_abort(step);
    settle();
}

void Engine::on_complete(const feed::Complete& complete) {
    synchronised_ = true;
    for (const auto& part : parts_) part->on_complete(complete);
    settle();
}

void Engine::on_message(const feed::Message& message) {
    const auto header = wire::decode_service_header(message.body, message.foreign_order);
    if (!header) return;
    if (Part* part = serving(header->service())) part->on_message(message);
    settle();
}

void Engine::on_verdict(std::uint64_t number, std::string_view failure) {
    control().on_verdict(number, failure);
    settle();
}

void Engine::on_connect(ConnId conn, std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
    if (clients_.size() >= kClientsMax) return host_.close(conn, worker::Close::reset);
    clients_[conn] = {pid, uid, gid, nullptr};
}

void Engine::on_request(ConnId conn, std::uint16_t type, std::uint64_t request, ByteView payload) {
    const auto client = clients_.find(conn);
    if (client == clients_.end()) return;
    Part* part = numbered(wire::confdb_client::part_of(type));
    if (part == nullptr || (client->second.part != nullptr && client->second.part != part)) return host_.close(conn, worker::Close::violation);
    if (client->second.part == nullptr) {
        client->second.part = part;
        part->on_connect(conn, client->second.pid, client->second.uid, client->second.gid);
    }
    part->on_request(conn, wire::confdb_client::number_of(type), request, payload);
    settle();
}

void Engine::on_disconnect(ConnId conn) {
    const auto client = clients_.find(conn);
    if (client == clients_.end()) return;
    Part* part = client->second.part;
    clients_.erase(client);
    if (part != nullptr) part->on_disconnect(conn);
    settle();
}

worker::Target Engine::target_of(std::uint16_t type, ByteView payload) const { return confdb::target_of(store_, type, payload); }

const pools::Pool* Engine::exhausted(const worker::Asker& asker, ConnId conn, std::uint16_t type, ByteView payload) const {
    const Part* part = numbered(wire::confdb_client::part_of(type));
    const std::uint8_t track = part == numbered(wire::confdb_client::Part::cmap) ? static_cast<std::uint8_t>(wire::cmap_client::Request::track)
                                                                                 : static_cast<std::uint8_t>(wire::objects_client::Request::track);
    if (part != nullptr && wire::confdb_client::number_of(type) == track) return part->no_track_for(asker, conn, payload);
    pools::Use use{.all_users = store_.cost()};
    for (const std::string& prefix : asker.rights.cmap_prefixes) use.user += store_.cost(prefix);
    return pools::kStore.has_room(use, payload.size() + pools::kEntryCost) ? nullptr : &pools::kStore;
}

bool Engine::is_pure_request(ConnId conn, std::uint16_t type) const {
    const auto client = clients_.find(conn);
    if (client == clients_.end() || client->second.part == nullptr) return false;
    const Part* part = numbered(wire::confdb_client::part_of(type));
    return part == client->second.part && part->is_pure_request(wire::confdb_client::number_of(type));
}

Instant Engine::deadline() const {
    Instant due = std::min(live_.deadline(), grants_.deadline());
    for (const auto& part : parts_) due = std::min(due, part->deadline());
    return due;
}

void Engine::on_time(Instant now) {
    for (const auto& part : parts_)
        if (part->deadline() <= now) part->on_time(now);
    live_.on_time(now);
    grants_.on_time(now);
    settle();
}

std::uint32_t Engine::service_of(ConnId conn) const {
    const auto client = clients_.find(conn);
    if (client == clients_.end() || client->second.part == nullptr) return 0;
    return client->second.part->service().value_or(0);
}

// Configurations are inputs that a successor repeats; pages are this process's own.
std::optional<Bytes> Engine::contents(const control::Message& message) {
    const bool configuration = message.type() == control::Type::config || message.type() == control::Type::prepared;
    if (!configuration || message.fds.size() != 1) return std::nullopt;
    const auto snapshot = worker::read_config(message.fds[0]);
    if (!snapshot) return Bytes{};
    if (message.type() == control::Type::config && compare_ != Compare::no) {   // newer than what this process was started with
        born_with_ = *snapshot;
        compare_ = Compare::unknown;
    }
    return snapshot->encode();
}

void Engine::on_told(control::Message& message) {
    if (message.type() == control::Type::pages) return pages_.take(message);
    auto configuration = config::Snapshot::decode(message.body);
    switch (message.type()) {
        case control::Type::grants: grants_.on_list(message.as<control::Grants>(), message.body); break;
        case control::Type::reload: control().on_reload(); break;
        case control::Type::prepared: control().on_prepared(message.as<control::Prepared>(), as_text(message.body), configuration ? &*configuration : nullptr); break;
        case control::Type::applied: control().on_applied(message.as<control::Applied>(), as_text(message.body)); break;
        case control::Type::config:
            if (!configuration) MOTET_LOG(error, "the new configuration cannot be read: %s", configuration.error().text.c_str());
            else if (message.as<control::Config>().by_client == 1) control().on_own_change(std::move(*configuration));
            else control().on_configuration(std::move(*configuration));
            break;
        default: break;
    }
    settle();
}

std::string Engine::status_json() {
    status::Confdb page;
    page.synchronised = synchronised_;
    page.clients = clients_.size();
    page.objects = store_.objects();
    page.keys = store_.keys();
    page.bytes = store_.bytes();
    page.changes = store_.version();
    const cfg::Reload& reload = control().reload();
    if (!reload.cut_off().why.empty()) page.cut_off = reload.cut_off().why, page.cut_off_by = reload.cut_off().file;
    if (!reload.untried().empty()) page.untried = reload.untried();
    return status::to_json(page);
}

Instant Engine::outside_due() const { return compare_ != Compare::no ? Instant{} : pages_.due(); }

Bytes Engine::look_outside(Instant now) {
    const config::Snapshot born_with = std::exchange(born_with_, {});
    if (const Compare compare = std::exchange(compare_, Compare::no); compare != Compare::no) {
        Bytes news;
        Writer out(news);
        out.u8(kInForce);
        out.u8(static_cast<std::uint8_t>(compare));
        out.bytes(born_with.encode());
        return news;
    }
    const auto* cmap = static_cast<const CmapPart*>(numbered(wire::confdb_client::Part::cmap));
    return pages_.look(now, cmap->wants_statistics());
}

void Engine::on_outside(ByteView news) {
    if (news.size() > 2 && news.front() == kInForce) {
        const auto in_force = config::Snapshot::decode(news.subspan(2));
        if (in_force) control().on_successor(*in_force, static_cast<Compare>(news[1]) == Compare::known);
        return settle();
    }
    auto* cmap = static_cast<CmapPart*>(numbered(wire::confdb_client::Part::cmap));
    live_.pause();
    cmap->on_outside(news);
    live_.resume();
    settle();
}

bool Engine::snapshot(Bytes& out) const {
    Writer to(out);
    to.u32(kSnapshotVersion);
    to.u8(synchronised_);
    const Bytes store = store_.save();
    to.u32(static_cast<std::uint32_t>(store.size()));
    to.bytes(store);
    to.u32(static_cast<std::uint32_t>(clients_.size()));
    for (const auto& [conn, client] : clients_) {
        to.u64(conn);
        to.i32(client.pid);
        to.u32(client.uid);
        to.u32(client.gid);
        to.u8(client.part != nullptr ? static_cast<std::uint8_t>(client.part->number()) : 0);
    }
    for (const auto& part : parts_) part->save(to);
    live_.save(to);
    control().save_configuration(to);
    control().save_rest(to);
    grants_.save(to);
    control().save_trial(to);
    return true;
}

Status Engine::restore(ByteView state) {
    Reader in(state);
    const std::uint32_t version = in.u32();
    if (version < kWithoutConfiguration || version > kSnapshotVersion) return error("confdb: a snapshot of another version");
    synchronised_ = in.u8() != 0;
    if (!store_.restore(in.bytes(in.u32())) || !in.ok()) return error("confdb: the snapshot's store does not decode");
    const std::uint32_t clients = in.u32();
    if (clients > kClientsMax) return error("confdb: a snapshot with %u clients, at most %zu", clients, kClientsMax);
    for (std::uint32_t i = 0; i < clients && in.ok(); ++i) {
        Client& client = clients_[in.u64()];
        client.pid = in.i32();
        client.uid = in.u32();
        client.gid = in.u32();
        client.part = numbered(static_cast<wire::confdb_client::Part>(in.u8()));
    }
    for (const auto& part : parts_)
        if (!part->restore(in)) return error("confdb: a part of the snapshot does not decode");
    if (!live_.restore(in)) return error("confdb: the keys that clients have changed do not decode");
    if (version > kWithoutConfiguration && !control().restore_configuration(in)) return error("confdb: the configuration of the snapshot does not decode");
    if (version >= kWithoutGrants && !control().restore_rest(in)) return error("confdb: the reload of the snapshot does not decode");
    if (version > kWithoutGrants && !grants_.restore(in)) return error("confdb: the grants of the snapshot do not decode");
    if (version > kWithoutTrial && !control().restore_trial(in)) return error("confdb: the trial of links of the snapshot does not decode");
    if (!in.ok() || in.remaining() != 0) return error("confdb: the snapshot does not end where it should");
    compare_ = version > kWithoutConfiguration ? Compare::known : Compare::unknown;
    return Done{};
}

}  // namespace motet::confdb
