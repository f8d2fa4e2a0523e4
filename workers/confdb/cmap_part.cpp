#include "workers/confdb/cmap_part.h"

#include <algorithm>
#include <array>
#include <utility>

#include "libs/base/log.h"
#include "libs/config/totem_settings.h"
#include "libs/wire/cmap.h"
#include "workers/confdb/fill.h"

namespace motet::confdb {
namespace {

constexpr std::string_view kVersionKey = wire::cmap::kConfigVersionKey;
constexpr std::string_view kCancelKey = "quorum.cancel_wait_for_all";
constexpr std::string_view kDumpState = "runtime.blackbox.dump_state", kDumpFlightData = "runtime.blackbox.dump_flight_data";

}  // namespace

CmapPart::CmapPart(const Shared& shared, Pages& pages, const Gate& gate)
    : shared_(shared), out_(shared.host, shared.grants), core_(shared.store, pages, out_, &gate), version_(shared.settings.self) {
    shared_.changes.add(core_);
    shared_.changes.add(*this);
}

void CmapPart::on_request(ConnId conn, std::uint8_t number, std::uint64_t request, ByteView payload) {
    wire::cmap_client::SetRequest head;
    std::string key;
    ByteView rest = payload;
    if (static_cast<wire::cmap_client::Request>(number) == wire::cmap_client::Request::set && take(rest, head) &&
        take_text(rest, head.key_length, key) && head.type == static_cast<std::uint32_t>(Type::u8) && rest.size() == 1)
        shared_.grants.on_set(key, Value::u8(rest[0]));
    core_.on_request(conn, static_cast<wire::cmap_client::Request>(number), request, payload);
}

bool CmapPart::is_pure_request(std::uint8_t number) const {
    const auto request = static_cast<wire::cmap_client::Request>(number);
    return request == wire::cmap_client::Request::get || request == wire::cmap_client::Request::next;
}

const pools::Pool* CmapPart::no_track_for(const worker::Asker& asker, ConnId conn, ByteView payload) const {
    if (!pools::kTracks.has_room(asker.use([this](ConnId one) { return core_.tracks(one); }))) return &pools::kTracks;
    if (!core_.asks_for_statistics_prefix(conn, payload)) return nullptr;
    const pools::Use use = asker.use([this](ConnId one) { return core_.statistics_prefixes(one); });
    return pools::kStatisticsPrefixes.has_room(use) ? nullptr : &pools::kStatisticsPrefixes;
}

std::uint64_t CmapPart::own_version() const {
    const Key* key = shared_.store.find(kVersionKey);
    return key != nullptr && key->value.type == Type::u64 ? key->value.integer() : 0;
}

bool CmapPart::outdated_stays() const { return shared_.settings.config.get("totem.outdated_node") == "stay"; }

std::string CmapPart::member(NodeId node, const char* what) const { return "runtime.members." + std::to_string(node) + "." + what; }

void CmapPart::joined(NodeId node) {
    Store& store = shared_.store;
    const config::TotemSettings totem = config::derive(shared_.settings.config);
    const auto known = std::ranges::find(totem.nodes, node, &config::NodeSettings::id);
    const Key* before = store.find(member(node, "join_count"));
    const auto count = before != nullptr ? static_cast<std::uint32_t>(before->value.integer()) : 0;
    store.set(member(node, "ip"), known != totem.nodes.end() ? member_addresses(*known) : Value::text(""));
    store.set(member(node, "join_count"), Value::u32(count + 1));
    store.set(member(node, "status"), Value::text("joined"));
}

void CmapPart::left(NodeId node) { shared_.store.set(member(node, "status"), Value::text("left")); }

void CmapPart::on_init(const feed::Init& init) {
    // Who was here before and did not come along has left, even if it is back already.
    const auto among = [](const std::vector<NodeId>& all, NodeId node) { return std::ranges::find(all, node) != all.end(); };
    for (const NodeId node : members_)
        if (!among(init.continuing, node)) left(node);
    for (const NodeId node : init.members)
        if (!among(init.continuing, node) || !among(members_, node)) joined(node);
    members_ = init.members;
    // Alone a node cannot find itself behind, and it looks only once.
    version_.on_init(init.members.size() > 1 ? init.continuing.size() : 0, own_version());
}

void CmapPart::on_process(feed::Step step) {
    Bytes message;
    version_.encode_sync(message);
    const std::array<ByteView, 1> pieces{message};
    shared_.host.submit_sync(step.round, pieces);
    shared_.host.sync_done(step.service, step.round);
}

void CmapPart::on_message(const feed::Message& message) {
    const auto heard = version_.on_message(message.from, message.body, message.foreign_order);
    if (!heard) return;
    shared_.store.set(member(message.from, "config_version"), Value::u64(heard->version));
    if (!heard->worth_saying) return;
    const bool older = heard->version < version_.mine();
    MOTET_LOG(warning, "node %u has version %llu of the configuration, this node %llu: copy the newer file to %s%s",
              message.from, static_cast<unsigned long long>(heard->version), static_cast<unsigned long long>(version_.mine()),
              older ? "it" : "this node", outdated_stays() ? " with motetctl apply" : ", which stops at a change of the ring");
}

void CmapPart::on_activate(feed::Step) {
    if (!version_.on_activate() || outdated_stays()) return;
    const std::string why = "the configuration of this node is version " + std::to_string(version_.mine()) + ", another node has " +
                            std::to_string(version_.highest()) + ". Copy the newer file here, then start motet again.";
    shared_.host.tell(control::header_of(control::Shutdown{}), as_bytes(why));
}

void CmapPart::on_key(const KeyChange& change) {
    if (change.flat == kVersionKey) version_changed_ = true;
    if (change.flat == kCancelKey) cancel_changed_ = true;
    if (change.after != nullptr && (change.flat == kDumpState || change.flat == kDumpFlightData)) dumps_wanted_.push_back(change.flat == kDumpState ? control::FlightData::kDumpState : control::FlightData::kSave);
}

// What a change causes is done after the input that made it.
void CmapPart::settle() {
    if (version_changed_) {
        version_changed_ = false;
        if (const std::uint64_t mine = own_version(); mine != version_.mine()) {
            Bytes message;
            version_.encode_change(mine, message);
            const std::array<ByteView, 1> pieces{message};
            shared_.host.submit(0, pieces, Guarantee::agreed, true, true);
        }
    }
    if (cancel_changed_) {
        cancel_changed_ = false;
        const Key* now = shared_.store.find(kCancelKey);
        if (now != nullptr && now->value.type == Type::u8 && now->value.integer() >= 1) {
            shared_.host.tell(control::header_of(control::Type::cancel_wait_for_all), {});
            shared_.store.set(std::string(kCancelKey), Value::u8(0));   // done, as Corosync shows it
        }
    }
    for (const std::uint64_t what : std::exchange(dumps_wanted_, {})) shared_.host.tell(control::header_of(control::FlightData{what}), {});
}

void CmapPart::on_outside(ByteView bytes) {
    const auto news = decode_news(bytes);
    if (!news) return;
    for (const PageNews& page : news->pages) {
        // What a page does not say any more is gone.
        std::vector<std::string> gone;
        for (const auto& [key, from] : outside_)
            if (from == page.number && !page.values.contains(key)) gone.push_back(key);
        for (const std::string& key : gone) {
            shared_.store.erase(key);
            outside_.erase(key);
        }
        for (const auto& [key, value] : page.values) {
            if (!is_flat_name(key)) continue;
            shared_.store.set(key, value);
            outside_[key] = page.number;
        }
    }
    if (news->statistics) core_.poll_statistics(*news->statistics);
}

bool CmapPart::is_valid() const {
    return members_.size() <= kNodesMax && std::ranges::all_of(outside_, [](const auto& entry) { return is_flat_name(entry.first); });
}

}  // namespace motet::confdb
