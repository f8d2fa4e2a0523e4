#include "tools/motetctl/remote/agent.h"

#include <corosync/cfg.h>
#include <corosync/cmap.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "libs/base/unique_fd.h"
#include "libs/config/address.h"
#include "libs/config/changes.h"
#include "libs/config/host.h"
#include "libs/config/key_file.h"
#include "tools/motetctl/config/file_edit.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kRequestMax = 3 * kFileBytesMax;
constexpr unsigned kLifeSeconds = 330;              // longer than any caller waits
constexpr std::chrono::seconds kServiceLimit{280};  // Pacemaker moves its resources before it lets Motet stop

Json refusal(const std::string& why) { return {{"error", why}}; }

// This node as it is now.
struct Here {  // NOLINT(bugprone-exception-escape): moving Json throws nothing
    bool running = false;
    NodeId id = 0;
    Json supervisor, membership, quorum;
    config::Snapshot in_force;
    std::string file, text;  // empty: there is none
};

Result<Here> look_around(const Invocation& invocation) {
    Here here;
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    if (!status && !is_down(invocation.runtime_dir)) return status.error();
    here.running = static_cast<bool>(status);
    if (here.running) {
        here.supervisor = section(*status, "supervisor");
        here.membership = section(*status, "membership");
        here.quorum = section(*status, "quorum");
        here.id = static_cast<NodeId>(number_of(here.supervisor, "node"));
        Result<Answer> answer = ask(invocation.runtime_dir, "configuration", invocation.limit_ms);
        if (!answer)
            return Error{"the motet that runs does not tell its configuration; restart it after an upgrade (" +
                         answer.error().text + ")"};
        const Result<config::Snapshot> snapshot = config::Snapshot::decode(as_bytes((*answer)["snapshot"].body));
        if (!snapshot) return snapshot.error();
        here.in_force = *snapshot;
        here.file = (*answer)["file"].body;
    } else {
        here.file = config_at_rest();
    }
    if (access(here.file.c_str(), F_OK) != 0 && errno == ENOENT) return here;
    const Result<std::string> text = read_file(here.file);
    if (!text) return text.error();
    here.text = *text;
    return here;
}

std::string fingerprint_of(const config::Snapshot& config) {
    if (const auto key = config.get("totem.key")) return config::key_fingerprint(as_bytes(*key));
    const Result<std::string> key = read_file(std::string(config.get_or(config::kKeyfile, "")));
    return key ? config::key_fingerprint(as_bytes(*key)) : "";
}

Json look(const Here& here) {
    Json out{{"running", here.running}, {"node", here.id}, {"file", hex(here.file)}, {"text", hex(here.text)}};
    out["proxmox"] = under_proxmox();
    out["pacemaker"] = access("/usr/sbin/pacemakerd", F_OK) == 0;
    out["ignored_config"] = text_of(here.supervisor, "ignored_config");
    out["in_force"] = hex(as_text(here.in_force.encode()));
    out["key_in_force"] = text_of(here.supervisor, "key_fingerprint");
    out["not_in_force"] = text_of(here.membership, "not_in_force");
    out["quorate"] = flag_of(here.quorum, "quorate", false);
    out["device"] = here.quorum.is_object() && flag_of(here.quorum.value("device", Json()), "votes_for_us", false);
    out["ring"] = Json::array();
    for (const Json& member : list_of(here.membership, "members"))
        if (text_of(member, "state") == "joined") out["ring"].push_back(number_of(member, "id"));
    if (here.text.empty()) return out;
    Result<config::Snapshot> on_disk = compile(here.text, here.file, here.id);
    if (!on_disk) on_disk = compile(here.text, here.file, 0);
    out["key_on_disk"] = fingerprint_of(on_disk ? *on_disk : here.in_force);
    if (on_disk) on_disk->erase("totem.key");
    if (on_disk) out["on_disk"] = hex(as_text(on_disk->encode()));
    return out;
}

// A node that is new to the cluster gets the file where its syntax belongs.
std::string target_of(const Here& here, const std::string& text) {
    return !here.text.empty() && is_yaml(here.text) == is_yaml(text) ? here.file
           : here.running && here.text.empty()                       ? here.file
                                                                     : place_for_config(is_yaml(text));
}

Status may_write(const std::string& path) {
    std::filesystem::path folder = std::filesystem::path(path).parent_path();
    if (access(folder.c_str(), F_OK) != 0) folder = folder.parent_path();
    if (access(folder.c_str(), W_OK) == 0) return Done{};
    return Error{path + " cannot be written: " + std::strerror(errno) + "; run motetctl as root"};
}

bool has_address(const config::NodeSettings& node) {
    return std::ranges::any_of(config::this_host().addresses, [&](const std::string& own) {
        return std::ranges::any_of(node.addresses, [&](const std::string& one) {
            return config::parse_address(one) == config::parse_address(own);
        });
    });
}

Json check(const Here& here, const Json& request) {
    const std::string text = bytes_of(request, "text"), file = target_of(here, text);
    const auto node = static_cast<NodeId>(number_of(request, "node"));
    const bool fresh = flag_of(request, "new", false);
    Result<config::Snapshot> config = compile(text, file, node);
    if (!config) return refusal(config.error().text);
    const std::string key(config->get_or(config::kKeyfile, ""));
    // The key that is missing is about to come.
    if (key.empty() || access(key.c_str(), F_OK) == 0) config = compile(text, file, node, Scrutiny::machine);
    if (!config) return refusal(config.error().text);
    for (const std::string& path : {file, key.empty() ? file : key})
        if (const Status good = may_write(path); !good) return refusal(good.error().text);
    if (const auto totem = config::totem_settings(*config, ""); fresh && totem && !has_address(totem->self()))
        return refusal("this machine (" + config::this_host().name + ") does not have the address " +
                       totem->self().addresses.at(0));
    if (fresh && run_one({{"systemctl", "cat", "motet"}}, kServiceLimit).status != 0)
        return refusal("systemd does not know the service motet here; install Motet's package");
    config->erase("totem.key");
    if (here.running && !fresh)
        for (const config::Finding& finding : config::merge(here.in_force, *config).findings)
            if (!finding.warning) return refusal(finding.key + ": " + finding.text);
    return Json::object();
}

Json service(std::initializer_list<std::vector<std::string>> commands) {
    for (const std::vector<std::string>& words : commands)
        if (const Outcome done = run_one({words}, kServiceLimit); done.status != 0)
            return refusal("systemctl " + words[1] + ": " + done.complaint());
    return Json::object();
}

// The key first: a file that names no key yet is harmless, one whose key is missing stops the next start.
Status write_files(const Here& here, const Json& request) {
    const std::string text = bytes_of(request, "text"), key = bytes_of(request, "key"), file = target_of(here, text);
    const Result<config::Snapshot> config = compile(text, file, static_cast<NodeId>(number_of(request, "node")));
    if (!config) return config.error();
    const UniqueFd folder(open(std::filesystem::path(file).parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (folder) (void)flock(folder.get(), LOCK_EX);
    const Result<std::string> found = read_file(file);
    const std::string old = found ? *found : "";
    if (file == here.file && old != text && old != bytes_of(request, "replaces"))
        return Error{file + " has changed since it was looked at; is somebody else at work?"};
    if (const std::string path(config->get_or(config::kKeyfile, "")); !path.empty() && !key.empty()) {
        const Result<std::string> present = read_file(path);
        Status done = present && *present == key ? Status(Done{}) : keep_key(path);
        if (done) done = replace_file(path, key, 0400);
        if (!done) return done;
    }
    if (old == text) return Done{};
    // A file can hold a key, so every one that is replaced stays.
    const bool secret = config->get("totem.key").has_value();
    if (!old.empty()) {
        const Result<config::Snapshot> before = compile(old, file, here.id);
        const bool own_key = before && before->get("totem.key") && before->get("totem.key") != config->get("totem.key");
        if (Status kept = replace_file(file + (own_key ? ".old-" + fingerprint_of(*before) : ".old"), old, 0600); !kept)
            return kept;
        if (secret && !(before && before->get("totem.key"))) (void)chmod(file.c_str(), 0600);
    }
    return replace_file(file, text, secret ? 0600 : 0644);
}

Json put(const Here& here, const Json& request) {
    if (const Status written = write_files(here, request); !written) return refusal(written.error().text);
    if (!flag_of(request, "start", false)) return Json::object();
    // An interrupted command may have started it a moment ago, and others may count on its vote by now.
    const Result<config::Snapshot> wanted =
        compile(bytes_of(request, "text"), here.file, static_cast<NodeId>(number_of(request, "node")));
    const bool right = wanted && here.id == number_of(request, "node") &&
                       config::shared_settings(here.in_force) == config::shared_settings(*wanted) &&
                       text_of(here.supervisor, "key_fingerprint") == fingerprint_of(*wanted);
    return service(
        {{"systemctl", "enable", "motet"}, {"systemctl", here.running && !right ? "restart" : "start", "motet"}});
}

Json reload(const Invocation& invocation) {
    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);
    corosync_cfg_handle_t cfg = 0;
    cs_error_t result = corosync_cfg_initialize(&cfg, nullptr);
    if (result == CS_OK) result = corosync_cfg_reload_config(cfg);
    if (result == CS_OK) return Json::object();
    cmap_handle_t map = 0;
    char* reason = nullptr;
    const bool told = (result == CS_ERR_INVALID_PARAM || result == CS_ERR_FAILED_OPERATION) &&
                      cmap_initialize(&map) == CS_OK &&
                      cmap_get_string(map, "config.reload_error_message", &reason) == CS_OK;
    Json out = refusal(told ? reason : cs_strerror(result));
    std::free(reason);
    return out;
}

// systemd first stops what requires Motet. Without its file, the node cannot be started again by one of those either.
Json stop(const Here& here, const Json& request) {
    Json out = service({{"systemctl", "stop", "motet"}, {"systemctl", "disable", "motet"}});
    if (out.contains("error") || !flag_of(request, "retire", false) || here.text.empty()) return out;
    if (rename(here.file.c_str(), (here.file + ".removed").c_str()) != 0)
        return refusal(here.file + ": " + std::strerror(errno));
    return out;
}

Json serve(const Invocation& invocation, const Json& request) {
    if (number_of(request, "protocol") != kAgentProtocol)
        return refusal("its motetctl is of another release; upgrade all nodes first");
    const std::string what = text_of(request, "do");
    if (what == "reload") return reload(invocation);
    const Result<Here> here = look_around(invocation);
    if (what == "report") return {{"files", collect_report(invocation, here ? here->file : config_at_rest())}};
    if (!here) return refusal(here.error().text);
    if (what == "look") return look(*here);
    if (what == "check") return check(*here, request);
    if (what == "put") return put(*here, request);
    if (what == "stop") return stop(*here, request);
    return refusal("no such request");
}

}  // namespace

std::string bytes_of(const Json& object, const char* key) {
    return object.is_object() && object.contains(key) && object[key].is_string()
               ? from_hex(object[key].get_ref<const std::string&>())
               : "";
}

int run_agent(const Invocation& invocation) {
    if (!invocation.words.empty() || isatty(STDIN_FILENO) != 0)
        return std::fputs("motetctl: agent is run by motetctl on another node, not by hand\n", stderr), 2;
    alarm(kLifeSeconds);
    std::string input;
    for (int c = 0; input.size() < kRequestMax && (c = std::getchar()) != EOF;) input += static_cast<char>(c);
    Json answer = serve(invocation, Json::parse(input, nullptr, false));
    answer["protocol"] = kAgentProtocol;
    return std::puts(dumped(answer, -1).c_str()) < 0 || std::fflush(stdout) != 0 ? 1 : 0;
}

}  // namespace motet::ctl
