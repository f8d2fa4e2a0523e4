// The schema for people, and motet-config for everything that has to look at a file: it does so in its sandbox.
#include "tools/motetctl/config/config.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/unused_key.h"
#include "libs/config/explain.h"
#include "libs/config/programs.h"
#include "tools/motetctl/config/needs.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1;

// Becomes motet-config; returns only if that is not possible.
int become_reader(std::vector<std::string> arguments) {
    const std::string program = reader_path();
    arguments.insert(arguments.begin(), program);
    std::vector<char*> argv;
    for (std::string& argument : arguments) argv.push_back(argument.data());
    argv.push_back(nullptr);
    execv(program.c_str(), argv.data());
    std::fprintf(stderr, "motetctl: %s: %s. Install all of Motet, or point MOTET_LIBEXECDIR at the directory of that program.\n", program.c_str(), std::strerror(errno));
    return kNothing;
}

nlohmann::ordered_json as_json(const config::Key& key) {
    nlohmann::ordered_json out;
    out["key"] = config::yaml_name(key);
    out["section"] = key.section;
    out["name"] = key.name;
    out["about"] = key.about;
    out["value"] = config::expectation(key);
    if (key.type != config::Type::word) out["unit"] = key.unit;
    out["default"] = key.fallback.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(key.fallback);
    out["changes"] = config::when(key.reload);
    out["remarks"] = config::remarks(key);
    return out;
}

std::string overview() {
    std::string out;
    for (const config::Section& section : config::sections())
        if (!section.path.empty()) out += std::string(section.in_file) + std::string(section.in_file.size() < 28 ? 28 - section.in_file.size() : 1, ' ') + std::string(section.about) + "\n";
    return out;
}

std::string in_small_letters(std::string text) {
    std::transform(text.begin(), text.end(), text.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
    return text;
}

// In its section; without one, in whichever section has such a key.
std::string nearest(const std::string& section, const std::string& name) {
    const std::string home = in_small_letters(section), key = in_small_letters(name);
    if (config::find_key(home, key) != nullptr) return home.empty() ? key : formatted("{}.{}", home, key);
    std::string near = config::suggestion(home, key);
    if (!near.empty() && !home.empty() && near.find('.') == near.npos) near = formatted("{}.{}", home, near);
    if (!near.empty() || !home.empty()) return near;
    for (const config::Section& other : config::sections()) {
        near = other.path.empty() ? "" : config::suggestion(other.path, key);
        if (!near.empty() && near.find('.') == near.npos) return formatted("{}.{}", other.in_file, near);
    }
    return "";
}

int explain(std::vector<std::string> names, bool json) {
    if (names.empty() && !json) return std::fputs(overview().c_str(), stdout) < 0 ? kNothing : kOk;
    if (names.empty())
        for (const config::Section& section : config::sections())
            if (!section.path.empty()) names.emplace_back(section.path);
    int code = kOk;
    for (const std::string& name : names) {
        const Explained explained = explain_key(name, json);
        std::fputs(explained.text.c_str(), explained.ok ? stdout : stderr);
        if (!explained.ok) code = kNothing;
    }
    return std::fflush(stdout) == 0 ? code : kNothing;
}

// What the machine has arranged around its own file, and no text can carry.
std::string against_conversion(const Invocation& invocation, const std::string& file, bool for_corosync) {
    const auto is_file = [&file](const std::string& other) {
        std::error_code missing;
        return std::filesystem::equivalent(file, other, missing);
    };
    const std::string corosyncs = MOTET_SYSCONFDIR "/corosync/corosync.conf", named = config_of_unit(for_corosync);
    const bool is_own = is_file(named) || is_file(config_at_rest()) || is_file(corosyncs) || is_file(MOTET_SYSCONFDIR "/motet/motet.yaml");
    if (!is_own) return "";
    if (!named.empty() && !(for_corosync && named == corosyncs))
        return formatted("the options in /etc/default/corosync, /etc/sysconfig/corosync or /etc/default/motet name {}, so a start would not read "
                         "the converted file; remove that option, and convert that file", named);
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const std::string key = status ? text_of(section(*status, "supervisor"), "unused_key") : "";
    return key.empty() ? "" : about_unused_key(file, key);
}

int convert(const Invocation& invocation, const std::string& file) {
    const bool for_corosync = invocation.given.has("for-corosync");
    if (const std::string why = against_conversion(invocation, file, for_corosync); !why.empty())
        return std::fprintf(stderr, "motetctl: %s\n", printable(why).c_str()), kNothing;
    // A start reads the uidgid.d beside a link, and not that beside its target.
    std::error_code missing;
    const std::string own = config_at_rest(), name = std::filesystem::equivalent(file, own, missing) ? own : file;
    return become_reader({for_corosync ? "--for-corosync" : "--convert", "--config", name});
}

}  // namespace

std::string reader_path() {
    for (const std::string& place : config::program_folders())
        if (access((place + "/motet-config").c_str(), X_OK) == 0) return place + "/motet-config";
    return config::program_folders().back() + "/motet-config";
}

Explained explain_key(const std::string& name, bool json) {
    const std::vector<const config::Key*> found = config::look_up(name);
    if (found.empty()) {
        const std::size_t dot = name.rfind('.');
        const std::string section = dot == name.npos ? "" : name.substr(0, dot), last = name.substr(dot == name.npos ? 0 : dot + 1);
        std::string near = nearest(section, last);
        return {formatted("motetctl: {}: no such key{}\n", printable(name),
                          near.empty() ? "; \"motetctl config explain\" lists the sections"
                                       : formatted("; did you mean {}?", near)),
                false};
    }
    std::string out;
    if (json) {
        nlohmann::ordered_json all = nlohmann::ordered_json::array();
        for (const config::Key* key : found) all.push_back(as_json(*key));
        return {nlohmann::ordered_json{{"schema", 1}, {"keys", all}}.dump(2) + "\n", true};
    }
    for (std::size_t i = 0; i < found.size(); ++i) out += (i == 0 ? "" : "\n") + config::explain(*found[i]);
    return {out, true};
}

int run_config(const Invocation& invocation) {
    const std::vector<std::string>& words = invocation.given.operands;
    if (invocation.command == "config explain") return explain(words, invocation.json);
    if (invocation.command == "config needs") return tell_needs(invocation, words.empty() ? "" : words[0]);
    if (invocation.command == "config convert") return convert(invocation, words[0]);
    if (invocation.command == "config default") return become_reader({"--print-default"});
    std::vector<std::string> arguments = {"--check"};
    const std::string file = !words.empty() ? words[0] : fallback_configs().empty() ? place_for_config(false) : "";
    const std::string node = invocation.given.has("node") ? invocation.given.value("node") : words.empty() ? node_at_rest() : "";
    if (!words.empty() || !file.empty()) arguments.insert(arguments.end(), {"--config", file});
    if (!node.empty()) arguments.insert(arguments.end(), {"--node", node});
    return become_reader(arguments);
}

}  // namespace motet::ctl
