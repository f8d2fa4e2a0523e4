#include "tools/motetctl/config/needs.h"

#include <cerrno>
#include <cstdio>

#include "libs/base/format.h"
#include "libs/base/unused_key.h"
#include "libs/config/changes.h"
#include "libs/config/default_file.h"
#include "libs/config/key_file.h"
#include "libs/config/meeting.h"
#include "libs/config/roles.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

struct Need {
    int status;
    const char* word;
    std::vector<std::string> reasons;
};
Need restart_for(std::vector<std::string> reasons) { return {11, "restart", std::move(reasons)}; }
Need reload_for(std::vector<std::string> reasons) {
    return {reasons.empty() ? 0 : 10, reasons.empty() ? "nothing" : "reload", std::move(reasons)};
}

Result<config::Snapshot> in_place_of(const std::string& path, const std::string& file, NodeId node) {
    const Result<std::string> text = read_file(file.empty() ? path : file);
    return text ? compile(*text, path, node, Scrutiny::folder) : text.error();
}

Result<Need> compared(const config::Snapshot& running, config::Snapshot fresh, const std::string& key_in_force) {
    if (const auto key = fresh.get(config::kDecidingKey);
        key && config::derive(running).transport == config::Transport::knet) {
        const bool encrypts = config::derive(running).encrypted, would = config::derive(fresh).encrypted;
        if (would && !encrypts) return Error{about_unused_key("the file", *key)};
        if (encrypts && !would) return Error{config::key_file_missing(std::string(*key), ENOENT)};
    }
    const config::Merged merged = config::merge(running, fresh);
    std::vector<std::string> reasons;
    reasons.reserve(merged.findings.size());
    for (const config::Finding& finding : merged.findings)
        reasons.push_back(formatted("{}: {}", finding.key, finding.text));
    if (const std::string keys = config::keys_that_part_at_restart(running, merged.snapshot); !keys.empty())
        reasons.push_back(formatted("{}: all nodes have to stop before the first one starts with this file", keys));
    if (!reasons.empty()) return restart_for(reasons);
    fresh.erase("totem.key");
    // No reload takes that item away while Pacemaker runs; Health says what does.
    const std::string spared = formatted("uidgid.config.uid.{}.", running.get_or(config::kSparedUser, ""));
    for (const config::Change& change : config::changes(running, fresh))
        if (!(change.key + ".").starts_with(spared)) reasons.push_back(config::describe(change));
    if (const auto path = fresh.get(config::kKeyfile)) {
        const Result<std::string> key = read_file(std::string(*path));
        if (!key) return key.error();
        if (config::key_fingerprint(as_bytes(key->substr(0, config::kKeyBytesMax))) != key_in_force)
            reasons.emplace_back("the key has changed");
    }
    if (reasons.empty() && fresh.get(config::kFileDigest) != running.get(config::kFileDigest))
        reasons.emplace_back("the text has changed");
    return reload_for(reasons);
}

Result<Need> need_of(const Invocation& invocation, const std::string& file) {
    if (is_down(invocation.runtime_dir)) {
        const std::string path = config_at_rest();
        const Result<config::Snapshot> fresh = in_place_of(path.empty() ? place_for_config(false) : path, file, 0);
        if (!fresh) return fresh.error();
        return restart_for({"Motet does not run"});
    }
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    Result<Answer> answer = status ? ask(invocation.runtime_dir, "configuration", invocation.limit_ms) : status;
    const auto running = answer ? config::Snapshot::decode(as_bytes((*answer)["snapshot"].body)) : answer.error();
    if (!running) return running.error();
    const Json supervisor = section(*status, "supervisor");
    // A corosync.conf that was put beside the starter file is what the next start reads.
    const std::string in_use = (*answer)["file"].body,
                      next = supervisor.contains("ignored_config") ? config_at_rest() : in_use;
    Result<config::Snapshot> fresh = in_place_of(next, file, 0);
    if (!fresh || !fresh->get("nodelist.local_node_pos") || !node_at_rest().empty())
        fresh = in_place_of(next, file, static_cast<NodeId>(number_of(supervisor, "node")));
    if (!fresh) return fresh.error();
    if (next != in_use) return restart_for({formatted("{} takes the place of {}", next, in_use)});
    return compared(*running, *fresh, text_of(supervisor, "key_fingerprint"));
}

}  // namespace

int tell_needs(const Invocation& invocation, const std::string& file) {
    const Result<Need> need = need_of(invocation, file);
    if (!need) return std::fprintf(stderr, "%s\n", printable_lines(need.error().text).c_str()), 1;
    std::string text = need->word;
    for (const std::string& reason : need->reasons) text += "\n  " + printable(reason);
    std::puts((invocation.json ? dumped({{"schema", kSchema}, {"needs", need->word}, {"reasons", need->reasons}}) : text)
                  .c_str());
    return need->status;
}

}  // namespace motet::ctl
