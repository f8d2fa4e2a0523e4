#include "tools/motetctl/remote/messages.h"

#include <array>

#include "libs/config/changes.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/fixed_words.h"

namespace motet::ctl {
namespace {

using namespace change;

constexpr int kProtocol = 1;
constexpr std::array<std::string_view, 23> kVerbs{
    "look",   "report", "events", "lock",        "try",        "predict",    "fetch",    "propose",
    "mark",   "write",  "join",   "reload-ring", "stop-units", "start",      "restart",  "settle",
    "retire", "forget", "purge",  "commit",      "undo",       "find-links", "try-links"};
static_assert(kVerbs.size() == static_cast<std::size_t>(Verb::try_links) + 1);

// One list of fields for both directions.
struct Fields {
    Json& json;
    bool reading;

    template <class T>
    void plain(const char* name, T& value) {
        if (!reading)
            json[name] = value;
        else if (json.contains(name))
            value = json[name].get<T>();
    }
    void operator()(const char* name, std::string& bytes) {
        std::string digits = hex(bytes);
        plain(name, digits);
        if (reading) bytes = from_hex(digits);
    }
    void operator()(const char* name, Settings& settings) {
        std::string bytes(as_text(settings.snapshot().encode()));
        (*this)(name, bytes);
        if (const auto read = config::Snapshot::decode(as_bytes(bytes)); reading && read) settings = Settings::of(*read);
    }
    template <class T>
    void operator()(const char* name, std::optional<T>& value) {
        if (reading && json.contains(name)) value.emplace();
        if (value) (*this)(name, *value);
    }
    template <class T>
    void operator()(const char* name, std::map<std::string, T>& values) {
        if (!json.contains(name)) json[name] = Json::object();
        for (const auto& item : json[name].items()) values[item.key()];
        for (auto& [key, value] : values) Fields{json[name], reading}(key.c_str(), value);
    }
    void operator()(const char* name, Fencers& fencers) {
        Fields in{json[name], reading};
        in.plain("certain", fencers.certain);
        in.plain("possible", fencers.possible);
    }
    void operator()(const char* name, Managed& managed) {
        Fields in{json[name], reading};
        in.plain("activity", managed.activity);
        in.plain("online", managed.online);
        in.plain("standby", managed.standby);
        in.plain("unclean", managed.unclean);
        in.plain("instances", managed.instances);
        in.plain("disabled", managed.disabled);
        in.plain("starting", managed.starting);
    }
    void operator()(const char* name, Unit& unit) {
        Fields in{json[name], reading};
        in.plain("installed", unit.installed);
        in.plain("enabled", unit.enabled);
        in.plain("active", unit.active);
    }
    void operator()(const char* name, Contents& contents) {
        Fields in{json[name], reading};
        in("text", contents.text);
        in("settings", contents.settings);
        in("key", contents.key);
        in.plain("comments", contents.comments);
        in("old_text", contents.old_text);
    }
    void file(File& file) {
        (*this)("file", file.path);
        (*this)("text", file.text);
        (*this)("on_disk", file.settings);
        (*this)("key_path", file.key_path);
        (*this)("key", file.key);
        plain("key_on_disk", file.key_fingerprint);
        plain("fault", file.fault);
        plain("self", file.self);
        plain("yaml", file.yaml);
        plain("inline_key", file.inline_key);
        std::string removed;
        for (const Node& node : file.removed) removed += removal_comment(node) + "\n";
        (*this)("removed", removed);
        file.removed = removed_in(removed);
    }
    void order(Order& order) {
        plain("flag", order.flag);
        plain("engine", order.units.engine);
        plain("qdevice", order.units.qdevice);
        plain("pacemaker", order.units.pacemaker);
        plain("others", order.units.others);
        plain("node", order.node);
        plain("names", order.names);
        plain("resources", order.resources);
        plain("for_now", order.for_now);
        (*this)("contents", order.contents);
        (*this)("text", order.text);
        (*this)("files", order.files);
    }
    void seen(Seen& seen) {
        file(seen.disk);
        Fields{json["given"], reading}.file(seen.given);
        for (const auto& [name, text] : {std::pair("release", &seen.release),
                                         {"host", &seen.host_name},
                                         {"unfinished", &seen.unfinished},
                                         {"key_in_force", &seen.key_in_force},
                                         {"not_in_force", &seen.not_in_force},
                                         {"held_mounts", &seen.held_mounts},
                                         {"witness_identity", &seen.witness_identity},
                                         {"witness_key", &seen.witness_key},
                                         {"ignored_config", &seen.ignored_config}})
            plain(name, *text);
        for (const auto& [name, flag] : {std::pair("proxmox", &seen.proxmox),
                                         {"running", &seen.running},
                                         {"quorate", &seen.quorate},
                                         {"device", &seen.device_votes},
                                         {"knows_witnesses", &seen.knows_witnesses},
                                         {"tries_links", &seen.tries_links},
                                         {"witness_lacks_key", &seen.witness_lacks_key},
                                         {"witness_sees_copy", &seen.witness_sees_copy},
                                         {"file_changed", &seen.file_changed},
                                         {"cib", &seen.has_cib},
                                         {"edits_cib", &seen.edits_cib},
                                         {"primary", &seen.has_primary},
                                         {"pacemaker_ends_dlm", &seen.pacemaker_ends_dlm},
                                         {"diskless_sbd", &seen.diskless_sbd},
                                         {"pacemaker_tools", &seen.pacemaker_tools}})
            plain(name, *flag);
        for (const auto& [name, words] : {std::pair("addresses", &seen.addresses),
                                          {"waiting", &seen.waiting},
                                          {"troubles", &seen.troubles},
                                          {"trouble_names", &seen.trouble_names},
                                          {"remote_nodes", &seen.remote_nodes},
                                          {"lockspaces", &seen.lockspaces},
                                          {"witness_at", &seen.witness_at},
                                          {"resources", &seen.resources}})
            plain(name, *words);
        plain("node", seen.id);
        plain("ring", seen.ring);
        plain("links", seen.links);
        (*this)("managed", seen.managed);
        plain("health", seen.health);
        plain("cib_nodes", seen.cib_nodes);
        (*this)("in_force", seen.in_force);
        if (reading) seen.loaded = seen.in_force;
        if (!reading || json.contains("loaded")) (*this)("loaded", seen.loaded);
        plain("watchdog_s", seen.watchdog_s);
        plain("device_settings", seen.device);
        (*this)("fencers", seen.fencers);
        (*this)("engine_unit", seen.engine);
        (*this)("pacemaker_unit", seen.pacemaker);
        (*this)("qdevice_unit", seen.qdevice);
        (*this)("sbd_unit", seen.sbd);
    }
    void reply(Reply& reply) {
        if (reading || !reply.error.empty()) plain("error", reply.error);
        plain("names", reply.names);
        plain("going_on", reply.resources);
        plain("obstacle", reply.obstacle);
        (*this)("files", reply.files);
        seen(reply.seen);
    }
};

}  // namespace

std::string line_of(const Order& order) {
    Json json{{"protocol", kProtocol}, {"do", kVerbs.at(static_cast<std::size_t>(order.verb))}};
    Order copy = order;
    Fields{json, false}.order(copy);
    return dumped(json, -1) + "\n";
}

std::string line_of(const Reply& reply) {
    Json json{{"protocol", kProtocol}};
    Reply copy = reply;
    Fields{json, false}.reply(copy);
    return "\n" + dumped(json, -1) + "\n";
}

std::optional<Order> order_in(const std::string& line) try {
    Json json = Json::parse(line);
    const auto* const verb = std::ranges::find(kVerbs, text_of(json, "do"));
    if (number_of(json, "protocol") != kProtocol || verb == kVerbs.end()) return std::nullopt;
    Order order{.verb = static_cast<Verb>(verb - kVerbs.begin())};
    Fields{json, true}.order(order);
    return order;
} catch (const Json::exception&) {
    return std::nullopt;
}

std::optional<Reply> reply_in(const std::string& line) try {
    Json json = Json::parse(line.substr(std::min(line.find("{\""), line.size())));
    if (number_of(json, "protocol") != kProtocol) return std::nullopt;
    Reply reply;
    Fields{json, true}.reply(reply);
    if (!reply.error.empty())
        reply.failure = reply.error == fixed::kUnknownOrder ? Reply::Failure::older : Reply::Failure::refused;
    return reply;
} catch (const Json::exception&) {
    return std::nullopt;
}

}  // namespace motet::ctl
