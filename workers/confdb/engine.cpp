// Everything is passed to the part it belongs to; nothing is decided here.
#include "workers/confdb/engine.h"

#include <algorithm>
#include <string>
#include <utility>

#include "libs/base/archive.h"
#include "libs/base/log.h"
#include "libs/status/services.h"
#include "libs/wire/service.h"
#include "libs/worker/start.h"
#include "workers/confdb/fill.h"
#include "workers/confdb/targets.h"

namespace motet::confdb {
namespace {

constexpr std::size_t kClientsMax = pools::kConnections.all;
constexpr std::uint8_t kInForce = 0xFF;   // begins what a successor was started with: u8 Compare, configuration. Pages have lower numbers

}  // namespace

Engine::Engine(const worker::Settings& settings, worker::Host& host) : host_(host), settings_(settings), born_with_(settings.config), store_(changes_), grants_(host, store_), live_({host_, settings_, store_, changes_, grants_}) {
    // Before anybody listens: what a new node starts with is no change.
    fill(store_, settings_.config, settings_.self);
    const Shared shared{host_, settings_, store_, changes_, grants_};
    changes_.add(grants_);
    cmap_ = std::make_unique<CmapPart>(shared, pages_, live_);
    control_ = std::make_unique<ControlPart>(shared, settings_, pages_, live_);
    objects_ = std::make_unique<ObjectsPart>(shared, live_);
    parts_ = {cmap_.get(), control_.get(), objects_.get()};
    live_.resume();
}

Part* Engine::serving(std::uint32_t service) const {
    for (const auto& part : parts_)
        if (part->service() == service) return part;
    return nullptr;
}

Part* Engine::numbered(wire::confdb_client::Part number) const {
    for (const auto& part : parts_)
        if (part->number() == number) return part;
    return nullptr;
}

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
    control_->on_verdict(number, failure);
    settle();
}

void Engine::on_connect(ConnId conn, std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
    if (clients_.size() >= kClientsMax) return host_.close(conn, worker::Close::reset);
    clients_[conn] = {pid, uid, gid, std::nullopt};
}

void Engine::on_request(ConnId conn, std::uint16_t type, std::uint64_t request, ByteView payload) {
    const auto client = clients_.find(conn);
    if (client == clients_.end()) return;
    Part* part = numbered(wire::confdb_client::part_of(type));
    if (part == nullptr || (client->second.part && client->second.part != part->number())) return host_.close(conn, worker::Close::violation);
    if (!client->second.part) {
        client->second.part = part->number();
        part->on_connect(conn, client->second.pid, client->second.uid, client->second.gid);
    }
    const Fill before = filled();
    part->on_request(conn, wire::confdb_client::number_of(type), request, payload);
    if (const Fill after = filled(); after != before)
        for (std::size_t i = 0; i < after.size(); ++i) added_[conn].at(i) += after.at(i) - before.at(i);
    settle();
}

void Engine::on_disconnect(ConnId conn) {
    const auto client = clients_.find(conn);
    if (client == clients_.end()) return;
    Part* part = client->second.part ? numbered(*client->second.part) : nullptr;
    clients_.erase(client);
    added_.erase(conn);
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

Engine::Fill Engine::filled() const {
    return {static_cast<std::int64_t>(store_.bytes()), static_cast<std::int64_t>(store_.keys()), static_cast<std::int64_t>(store_.objects())};
}

std::vector<worker::PoolUse> Engine::pools_in_use() const {
    const auto added = [this](std::size_t what) {
        return [this, what](ConnId conn) { return static_cast<std::size_t>(added_.contains(conn) ? std::max<std::int64_t>(added_.at(conn).at(what), 0) : 0); };
    };
    const Limits& most = store_.limits();
    std::vector<worker::PoolUse> pools{{"bytes of keys and objects", store_.bytes(), most.bytes, added(0)},
                                       {"keys", store_.keys(), most.keys, added(1)},
                                       {"objects", store_.objects(), most.objects, added(2)}};
    for (const Part* part : parts_) pools.append_range(part->pools_in_use());
    return pools;
}

bool Engine::is_pure_request(ConnId conn, std::uint16_t type) const {
    const auto client = clients_.find(conn);
    if (client == clients_.end() || client->second.part != wire::confdb_client::part_of(type)) return false;
    return numbered(*client->second.part)->is_pure_request(wire::confdb_client::number_of(type));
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
    if (client == clients_.end() || !client->second.part) return 0;
    return numbered(*client->second.part)->service().value_or(0);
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
        case control::Type::reload: control_->on_reload(); break;
        case control::Type::prepared: control_->on_prepared(message.as<control::Prepared>(), as_text(message.body), configuration ? &*configuration : nullptr); break;
        case control::Type::applied: control_->on_applied(message.as<control::Applied>(), as_text(message.body)); break;
        case control::Type::config:
            if (!configuration) MOTET_LOG(error, "the new configuration cannot be read: %s", configuration.error().text.c_str());
            else if (message.as<control::Config>().by_client == 1) control_->on_own_change(std::move(*configuration));
            else control_->on_configuration(std::move(*configuration));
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
    const cfg::Reload& reload = control_->reload();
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
    return pages_.look(now, cmap_->wants_statistics());
}

void Engine::on_outside(ByteView news) {
    if (news.size() > 2 && news.front() == kInForce) {
        const auto in_force = config::Snapshot::decode(news.subspan(2));
        if (in_force) control_->on_successor(*in_force, static_cast<Compare>(news[1]) == Compare::known);
        return settle();
    }
    live_.pause();
    cmap_->on_outside(news);
    live_.resume();
    settle();
}

bool Engine::snapshot(Bytes& out) const {
    save(*this, out);
    return true;
}

bool Engine::is_valid() const { return clients_.size() <= kClientsMax; }

Status Engine::restore(ByteView state) {
    if (!load(state, *this)) return error("the confdb worker's snapshot is damaged");
    compare_ = Compare::known;
    return Done{};
}

}  // namespace motet::confdb
