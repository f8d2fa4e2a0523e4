#include "workers/confdb/fill.h"

#include <array>
#include <charconv>
#include <cstdint>
#include <string_view>

#include "libs/config/schema.h"
#include "libs/config/totem_settings.h"

namespace motet::confdb {
namespace {

// Services in Corosync's order of numbers; mon and wd are told of, as scripts read the list.
constexpr std::array<std::string_view, 8> kServices{"cmap", "cfg", "cpg", "quorum", "pload", "votequorum", "mon", "wd"};

template <class T>
bool parse(std::string_view text, T& out) {
    const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
    return problem == std::errc{} && end == text.data() + text.size();
}

template <class T>
Value number_or_text(Type type, std::string_view text) {
    T number{};
    return parse(text, number) ? Value::number(type, number) : Value::text(text);
}

bool is_published(std::string_view key) {
    return is_flat_name(key) && key != "totem.key" && !key.starts_with("motet.");
}

std::uint32_t ms(Duration duration) { return static_cast<std::uint32_t>(duration.ms()); }

// Corosync shows a switch as a number there.
Value in_force(const config::Snapshot& snapshot, const config::Key& key) {
    using config::setting_of;
    if (is_switch(key)) return Value::u32(snapshot.value(setting_of<bool>(key)) ? 1 : 0);
    if (key.type == config::Type::word) return Value::text(snapshot.value(setting_of<std::string_view>(key)));
    if (key.type == config::Type::i32) return Value::i32(snapshot.value(setting_of<std::int32_t>(key)));
    return Value::u32(snapshot.value(setting_of<std::uint32_t>(key)));
}

}  // namespace

Value typed(std::string_view key, std::string_view text) {
    if (key.starts_with("uidgid.config.") && key.back() >= '0' && key.back() <= '9') return number_or_text<std::uint8_t>(Type::u8, text);
    if (key == config::kLocalPosition) return number_or_text<std::uint32_t>(Type::u32, text);
    const config::Key* known = config::find_key(key);
    if (known == nullptr) return Value::text(text);
    switch (config::cmap_type(*known)) {
        case config::Type::u8: return number_or_text<std::uint8_t>(Type::u8, text);
        case config::Type::u16: return number_or_text<std::uint16_t>(Type::u16, text);
        case config::Type::u32: return number_or_text<std::uint32_t>(Type::u32, text);
        case config::Type::u64: return number_or_text<std::uint64_t>(Type::u64, text);
        case config::Type::i32: return number_or_text<std::int32_t>(Type::i32, text);
        case config::Type::text: case config::Type::word: break;
    }
    return Value::text(text);
}

ValueMap configuration_keys(const config::Snapshot& snapshot) {
    ValueMap keys;
    for (const auto& [key, value] : snapshot.entries())
        if (is_published(key)) keys.emplace(key, typed(key, value));
    return keys;
}

ValueMap derived_keys(const config::Snapshot& snapshot) {
    ValueMap keys;
    const config::TotemSettings totem = config::derive(snapshot);
    const auto effective = [&](const std::string& name, std::uint32_t value) { keys["runtime.config.totem." + name] = Value::u32(value); };
    effective("token", ms(totem.token));
    effective("token_retransmit", ms(totem.token_retransmit));
    effective("hold", ms(totem.hold));
    effective("consensus", ms(totem.consensus));
    for (const config::Key& key : config::keys())
        if (key.has(config::kShownInForce)) keys["runtime.config." + config::setting_of<bool>(key).path()] = in_force(snapshot, key);

    // What the file leaves out and programs look for: Pacemaker reads the nodelist up to the first node without an id.
    const auto complete = [&](const std::string& key, Value value) {
        if (!snapshot.get(key)) keys[key] = std::move(value);
    };
    for (std::size_t i = 0; i < totem.nodes.size(); ++i)
        if (totem.nodes[i].id != 0) complete("nodelist.node." + std::to_string(i) + ".nodeid", Value::u32(totem.nodes[i].id));
    complete("resources.watchdog_timeout", Value::u32("resources.watchdog_timeout"_key.by_default()));
    for (const auto& period : {"resources.system.load_15min.poll_period"_key, "resources.system.memory_used.poll_period"_key})
        complete(period.path(), Value::u64(ms(snapshot.value(period))));
    if (totem.transport == config::Transport::udp) {
        complete("totem.interface.0.mcastaddr", Value::text(totem.link0.group));
        complete("totem.interface.0.mcastport", Value::u16(totem.link0.port));
    }

    const std::uint64_t local = snapshot.number_or(config::kLocalPosition, UINT64_MAX);
    if (local >= totem.nodes.size()) return keys;
    const config::NodeSettings& self = totem.nodes[static_cast<std::size_t>(local)];
    for (std::size_t link = 0; link < self.addresses.size(); ++link) {
        if (self.addresses[link].empty()) continue;
        const std::string base = "totem.interface." + std::to_string(link) + ".";
        keys[base + "bindnetaddr"] = Value::text(self.addresses[link]);
        const config::KnetLinkSettings& knet = totem.knet.links[link];
        if (totem.transport == config::Transport::knet || totem.transport == config::Transport::udps)
            keys["runtime.config.totem.interface." + std::to_string(link) + ".mcastport"] = Value::u16(knet.port);
        effective("interface." + std::to_string(link) + ".knet_ping_interval", ms(knet.ping_interval));
        effective("interface." + std::to_string(link) + ".knet_ping_timeout", ms(knet.ping_timeout));
    }
    return keys;
}

Value member_addresses(const config::NodeSettings& node) {
    std::string text;
    for (std::size_t link = 0; link < node.addresses.size(); ++link)
        if (!node.addresses[link].empty()) text += "r(" + std::to_string(link) + ") ip(" + node.addresses[link] + ") ";
    return Value::text(text);
}

void fill(Store& store, const config::Snapshot& snapshot, NodeId self) {
    for (auto& [key, value] : configuration_keys(snapshot)) store.set(key, value);
    for (auto& [key, value] : derived_keys(snapshot)) store.set(key, value);
    for (std::size_t i = 0; i < kServices.size(); ++i) {
        const std::string base = "internal_configuration.service." + std::to_string(i) + ".";
        store.set(base + "name", Value::text("corosync_" + std::string(kServices[i])));
        store.set(base + "ver", Value::u32(0));
        store.set("runtime.services." + std::string(kServices[i]) + ".service_id", Value::u16(static_cast<std::uint16_t>(i)));
    }
    // The load generator of Corosync's is not here, its counters are read by scripts that sum them up.
    for (const char* counter : {"0.rx", "0.tx", "1.rx", "1.tx"}) store.set(std::string("runtime.services.pload.") + counter, Value::u64(0));
    for (const char* trigger : {"runtime.blackbox.dump_flight_data", "runtime.blackbox.dump_state", "runtime.force_gather"})
        store.set(trigger, Value::text("no"));
    for (const auto& period : {"resources.system.load_15min.poll_period"_key, "resources.system.memory_used.poll_period"_key}) {
        const std::string base = std::string(period.section) + ".";
        store.set(base + "current", period.section.ends_with("load_15min") ? Value::f64(0) : Value::i32(0));
        store.set(base + "last_updated", Value::u64(0));
        store.set(base + "state", Value::text("stopped"));
    }
    // motet-quorum publishes it too, but a moment after the first clients have come, and corosync-quorumtool gives up without it.
    if (snapshot.value("quorum.provider"_key) == "corosync_votequorum") store.set("runtime.votequorum.this_node_id", Value::u32(self));
}

}  // namespace motet::confdb
