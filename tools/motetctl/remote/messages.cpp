#include "tools/motetctl/remote/messages.h"

#include "libs/base/format.h"
#include "libs/config/changes.h"
#include "tools/motetctl/fields.h"

namespace motet::ctl {
namespace {

using namespace change;

constexpr int kProtocol = 1;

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
        in.plain("failed", fencers.failed);
    }
    void operator()(const char* name, Managed& managed) {
        Fields in{json[name], reading};
        in.plain("activity", managed.activity);
        in.plain("online", managed.online);
        in.plain("standby", managed.standby);
        in.plain("unclean", managed.unclean);
        in.plain("instances", managed.instances);
        in.plain("disabled", managed.disabled);
        in.plain("failed", managed.failed);
        in.plain("stopped", managed.stopped);
        in.plain("starting", managed.starting);
        in.plain("given_up", managed.given_up);
        in.plain("maintenance", managed.maintenance);
        in.plain("fencing_off", managed.fencing_off);
        in.plain("unmanaged", managed.unmanaged);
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
        plain("deciding_key", file.deciding_key);
        plain("self", file.self);
        plain("yaml", file.yaml);
        plain("inline_key", file.inline_key);
        std::string removed;
        for (const Node& node : file.removed) removed += removal_comment(node) + "\n";
        (*this)("removed", removed);
        file.removed = removed_in(removed);
    }
    void seen(Seen& seen) {
        file(seen.disk);
        Fields{json["given"], reading}.file(seen.given);
        for (const auto& [name, text] : {std::pair("release", &seen.release),
                                         {"host", &seen.host_name},
                                         {"boot_id", &seen.boot_id},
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
                                         {"witness_lacks_key", &seen.witness_lacks_key},
                                         {"witness_sees_copy", &seen.witness_sees_copy},
                                         {"file_changed", &seen.file_changed},
                                         {"cib", &seen.has_cib},
                                         {"primary", &seen.has_primary},
                                         {"pacemaker_ends_dlm", &seen.pacemaker_ends_dlm},
                                         {"diskless_sbd", &seen.diskless_sbd},
                                         {"pacemaker_tools", &seen.pacemaker_tools}})
            plain(name, *flag);
        if (!reading) {  // motetctl of 0.8 plans by these three.
            json["knows_witnesses"] = json["tries_links"] = true;
            json["edits_cib"] = seen.pacemaker_tools;
        }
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
        plain("controllers", seen.controllers);
        (*this)("finished", seen.finished);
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
        plain("moves", reply.moves);
        plain("obstacle", reply.obstacle);
        (*this)("files", reply.files);
        seen(reply.seen);
    }
};

// The orders of protocol 1. They all have the same fields, and some of those mean something else in each. Each function
// writes an action, or reads it and says whether the order is of that kind.
struct OrderFields : Fields {
    // `unit`: the field that is true in this kind of several with one name.
    bool is(const char* name, const char* unit = nullptr) {
        if (reading) return text_of(json, "do") == name && (unit == nullptr || flag_of(json, unit, false));
        json["do"] = name;
        if (unit != nullptr) json[unit] = true;
        return true;
    }
    template <class T>
    bool field(const char* name, T& value) {
        return plain(name, value), true;
    }
    template <class T>
    bool coded(const char* name, T& value) {
        return (*this)(name, value), true;
    }
    bool boot(Boot& boot) {
        bool enables = boot == Boot::enabled, disables = boot == Boot::disabled;
        plain("flag", enables), plain("for_now", disables);
        return boot = disables ? Boot::disabled : enables ? Boot::enabled : Boot::as_before, true;
    }

    bool code(act::Look& a) {
        return is("look") && field("flag", a.secrets) && coded("text", a.given) && field("names", a.fenced);
    }
    bool code(act::CollectReport&) { return is("report"); }
    bool code(act::CollectEvents&) { return is("events"); }
    bool code(act::Lock& a) {
        return is("lock") && coded("text", a.holder) && field("names", a.credentials) && field("flag", a.in_turn);
    }
    bool code(act::Check& a) {
        return is("try") && field("node", a.node) && coded("contents", a.contents) && field("flag", a.starts);
    }
    bool code(act::PredictShutdown& a) { return is("predict", "pacemaker") && field("names", a.nodes); }
    bool code(act::PredictMove& a) { return is("predict") && field("names", a.nodes) && field("flag", a.they_return); }
    bool code(act::FindLinks& a) { return is("find-links") && field("node", a.node) && coded("contents", a.contents); }
    bool code(act::TryLinks&) { return is("try-links"); }
    bool code(act::Propose& a) { return is("propose") && coded("contents", a.contents); }
    bool code(act::Mark& a) { return is("mark") && coded("text", a.text); }
    bool code(act::Reload& a) { return is("reload-ring") && field("flag", a.untried); }
    bool code(act::Commit&) { return is("commit"); }
    bool code(act::Undo& a) { return is("undo") && field("node", a.node) && coded("contents", a.contents); }
    bool code(act::Fetch&) { return is("fetch"); }
    bool code(act::Write& a) { return is("write") && field("node", a.node) && coded("contents", a.contents); }
    bool code(act::Join& a) {
        return is("join") && field("node", a.node) && coded("contents", a.contents) && coded("files", a.fetched);
    }
    bool code(act::StopEngine& a) { return is("stop-units", "engine") && field("flag", a.disables); }
    bool code(act::StartEngine& a) { return is("start", "engine") && field("qdevice", a.with_device) && boot(a.boot); }
    bool code(act::RestartEngine&) { return is("restart"); }
    bool code(act::StartDevice&) { return is("start", "qdevice"); }
    bool code(act::StopDevice& a) {
        bool for_now = !a.disables && !reading;
        return is("stop-units", "qdevice") && field("for_now", for_now) && (a.disables = !for_now, true);
    }
    bool code(act::StopPacemaker& a) {
        return is("stop-units", "pacemaker") && field("names", a.together) && field("for_now", a.even_if_it_hangs) &&
               field("hands_over", a.hands_over);
    }
    bool code(act::StartPacemaker& a) { return is("start", "pacemaker") && boot(a.boot); }
    bool code(act::StartDependents&) { return is("start", "others"); }
    bool code(act::RunCommand& a) { return is("run") && coded("text", a.text); }
    bool code(act::Reboot&) { return is("reboot"); }
    bool code(act::Finish& a) { return is("finish") && coded("text", a.night); }
    bool code(act::Settle& a) { return is("settle") && field("flag", a.idle); }
    bool code(act::Forget& a) { return is("forget") && field("names", a.nodes) && field("flag", a.in_stored_cib); }
    bool code(act::Retire&) { return is("retire"); }
    bool code(act::Purge&) { return is("purge"); }

    // The first kind that fits, in the order of the variant.
    template <std::size_t kIndex = 0>
    std::optional<Action> read() {
        if (std::variant_alternative_t<kIndex, Action> action{}; code(action)) return action;
        if constexpr (kIndex + 1 < std::variant_size_v<Action>) return read<kIndex + 1>();
        return std::nullopt;
    }
};

}  // namespace

std::string line_of(Action action) {
    Json json{{"protocol", kProtocol}};
    std::visit([&](auto& one) { OrderFields{{json, false}}.code(one); }, action);
    return dumped(json, -1) + "\n";
}

std::string line_of(const Reply& reply) {
    Json json{{"protocol", kProtocol}};
    Reply copy = reply;
    Fields{json, false}.reply(copy);
    return formatted("\n{}\n", dumped(json, -1));
}

std::optional<Action> action_in(const std::string& line) try {
    Json json = Json::parse(line);
    return number_of(json, "protocol") == kProtocol ? OrderFields{{json, true}}.read() : std::nullopt;
} catch (const Json::exception&) {
    return std::nullopt;
}

std::optional<Reply> reply_in(const std::string& line) try {
    Json json = Json::parse(line.substr(std::min(line.find("{\""), line.size())));
    if (number_of(json, "protocol") != kProtocol) return std::nullopt;
    Reply reply;
    Fields{json, true}.reply(reply);
    if (!reply.error.empty()) reply.failure = Reply::Failure::refused;
    return reply;
} catch (const Json::exception&) {
    return std::nullopt;
}

}  // namespace motet::ctl
