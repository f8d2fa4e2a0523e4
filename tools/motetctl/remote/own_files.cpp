#include "tools/motetctl/remote/own_files.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/unused_key.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/pacemaker.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;
using change::File;
using change::kAccessOf;
using change::Settings;

constexpr const char* kPacemakerKey = "/etc/pacemaker/authkey";
constexpr const char* kBooth = "/etc/booth";
constexpr int kEditRounds = 3;  // one edit may change defaults, which the next writes out

bool exists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }
Error failure(const std::string& path) { return Error{formatted("{}: {}", path, std::strerror(errno))}; }

change::Words files_in(const fs::path& folder) {
    change::Words out;
    std::error_code ignored;
    for (const fs::directory_entry& entry : fs::directory_iterator(folder, ignored))
        if (!entry.is_directory(ignored)) out.push_back(entry.path());
    return out;
}

// "USER GROUP MODE", by name, as ids differ between machines. Empty if that is not known.
std::string access_to(const std::string& path) {
    struct stat file{};
    if (stat(path.c_str(), &file) != 0) return {};
    const passwd* user = getpwuid(file.st_uid);
    const group* members = getgrgid(file.st_gid);
    if (user == nullptr || members == nullptr) return {};
    return formatted("{} {} {}", user->pw_name, members->gr_name, file.st_mode & 0666);
}

// Where the user or group is unknown, its program is not installed, and the file stays root's alone.
Status give_access(const std::string& path, const std::string& access) {
    std::string user_name, group_name;
    mode_t mode = 0;
    if (!(std::istringstream(access) >> user_name >> group_name >> mode)) return Done{};
    const passwd* user = getpwnam(user_name.c_str());
    const group* members = getgrnam(group_name.c_str());
    if (user == nullptr || members == nullptr) return Done{};
    if (chown(path.c_str(), user->pw_uid, members->gr_gid) != 0 || chmod(path.c_str(), mode & 0666) != 0)
        return failure(path);
    return Done{};
}

// A node that the list lacks can still read it.
Result<config::Snapshot> read(const std::string& text, const std::string& path, NodeId node,
                              Scrutiny scrutiny = Scrutiny::text) {
    Result<config::Snapshot> snapshot = compile(text, path, node, scrutiny);
    return snapshot || node == 0 ? snapshot : compile(text, path, 0, scrutiny);
}

Result<Edited> without_key(const std::string& text, const std::string& path, const char* key) {
    config::Edits edits;
    edits.keys[key] = std::nullopt;
    return edited(text, path, edits);
}

}  // namespace

File read_configuration(const std::string& text, const std::string& path, NodeId node, bool was_pair) {
    File file;
    file.path = path;
    file.text = text;
    file.removed = change::removed_in(text);
    if (const Result<Edited> same = edited(text, path, {})) file.yaml = same->yaml;
    Result<config::Snapshot> snapshot = read(text, path, node);
    if (!snapshot) file.fault = snapshot.error().text;
    if (const auto mended = snapshot || !was_pair ? Error{""} : without_key(text, path, "quorum.two_node"))
        if (Result<config::Snapshot> again = read(mended->text, path, node);
            again && config::derive(*again).nodes.size() != 2) {
            snapshot = std::move(again);
            file.text = mended->text;
        }
    // A node runs with such a file, so it can be stopped and started. Only writing one is refused, by prepare().
    if (!snapshot && !file.yaml) {
        snapshot = read(text, path, node, Scrutiny::as_start);
        if (snapshot) file.fault.clear();
    }
    if (!snapshot) return file;
    file.settings = Settings::of(*snapshot);
    file.deciding_key = snapshot->get_or(config::kDecidingKey, "");
    const config::TotemSettings totem = config::derive(*snapshot);
    if (const auto place = snapshot->number(config::kLocalPosition); place && *place < totem.nodes.size())
        file.self = totem.nodes[*place].id;
    if (!totem.needs_key()) return file;
    file.inline_key = snapshot->get("totem.key").has_value();
    file.key_path = snapshot->get_or(config::kKeyfile, "");
    if (const auto key = file.inline_key ? std::string(snapshot->value("totem.key"_key)) : read_file(file.key_path))
        file.key = *key;
    if (!file.key.empty())
        file.key_fingerprint = config::key_fingerprint(as_bytes(file.key.substr(0, config::kKeyBytesMax)));
    return file;
}

Result<Prepared> prepare(const File& own, const change::Contents& contents, NodeId node) {
    Prepared out{own.path, contents.text.value_or(own.text), contents.key, {}};
    const Result<Edited> same = edited(out.text, own.path.empty() ? place_for_config(true) : own.path, {});
    if (!same) return same.error();
    if (own.path.empty() || own.yaml != same->yaml) out.path = place_for_config(same->yaml);
    for (int round = 0;; ++round) {
        Result<config::Snapshot> snapshot = read(out.text, out.path, node);
        if (!snapshot) return snapshot.error();
        out.snapshot = std::move(*snapshot);
        config::Edits edits = change::edits_between(out.snapshot, contents.settings);
        if (const auto key = out.snapshot.get("totem.key"); key && !contents.key.empty() && *key != contents.key)
            edits.keys["totem.key"] = contents.key;
        for (const std::string& comment : contents.comments)
            if (out.text.find(comment) == std::string::npos && std::ranges::count(edits.comments, comment) == 0)
                edits.comments.push_back(comment);
        const Result<Edited> next = edits.empty() ? Edited{out.text, true} : edited(out.text, out.path, edits);
        if (!next) return next.error();
        // No edit takes away a cipher that a key implies, be it one that is there or the one that is about to be written.
        if (const auto key = out.snapshot.get(config::kDecidingKey);
            key && next->text == out.text && contents.settings.get("totem.crypto_cipher").empty() &&
            (out.snapshot.get("totem.crypto_cipher") || contents.settings.needs_key()))
            return Error{about_unused_key(out.path, *key)};
        if (next->text == out.text) return out;
        if (round == kEditRounds)
            return Error{out.path + " does not have the wanted settings after the edit; edit the file by hand"};
        out.text = next->text;
    }
}

change::Files companion_files() {
    change::Words paths = files_in(kCertificates);
    for (const std::string& path : files_in(kBooth))
        if (!path.ends_with(".example")) paths.push_back(path);
    paths.emplace_back(kPacemakerKey);
    change::Files out;
    for (const std::string& path : paths)
        if (const Result<std::string> contents = read_file(path))
            out.insert({{path, *contents}, {kAccessOf + path, access_to(path)}});
    return out;
}

// A file is replaced and not opened, so its own mode does not matter.
Status can_write(const Prepared& files) {
    const std::string key(files.snapshot.get_or(config::kKeyfile, ""));
    for (const auto& [path, contents] : {std::pair(files.path, files.text), {key, files.key}}) {
        if (const auto old = read_file(path); path.empty() || contents.empty() || (old && *old == contents)) continue;
        std::error_code ignored;
        const fs::path target = fs::weakly_canonical(path, ignored);
        for (const fs::path& part : {target, target.parent_path()})
            if (access(part.c_str(), W_OK) != 0 && (errno == EROFS || errno == EPERM))
                return Error{failure(part).text + "; make it writable, and run the command again"};
    }
    return Done{};
}

Status OwnFiles::put(const std::string& path, const std::string& contents, bool secret, bool read_only) {
    const Result<std::string> old = read_file(path);
    if (!old && exists(path)) return old.error();
    const auto write = [path, secret, read_only](const std::string& text) {
        return secret ? write_secret(path, text, read_only) : replace_file(path, text, 0644);
    };
    undo_.emplace_back([=]() -> Status {
        // What has kept it from being written would keep it from being put back.
        if (const auto now = read_file(path); old ? now && *now == *old : !exists(path)) return Done{};
        if (old) return write(*old);
        return unlink(path.c_str()) == 0 || errno == ENOENT ? Status(Done{}) : failure(path);
    });
    return write(contents);
}

Status OwnFiles::move(const std::string& from, const std::string& to) {
    if (rename(from.c_str(), to.c_str()) != 0) return errno == ENOENT ? Status(Done{}) : failure(from);
    undo_.emplace_back([=] { return rename(to.c_str(), from.c_str()) == 0 ? Status(Done{}) : failure(to); });
    return Done{};
}

// The key first: a file that names no key yet is harmless, one whose key is missing stops the next start.
Status OwnFiles::write(const Prepared& files, const std::optional<std::string>& old_text) {
    Status good = Done{};
    if (const std::string path(files.snapshot.get_or(config::kKeyfile, "")); !path.empty() && !files.key.empty())
        good = put(path, files.key, true, true);
    const Result<std::string> old = read_file(files.path);
    if (good && old && (old_text ? !old_text->empty() : *old != files.text))
        good = put(files.path + ".old", old_text.value_or(*old), true);
    if (good && (!old || *old != files.text))
        good = put(files.path, files.text, files.snapshot.get("totem.key").has_value());
    return good;
}

// Pacemaker falls back to the earlier copies of its CIB, so cib.xml, by which a CIB is noticed, goes last.
Status OwnFiles::put_aside(const std::string& own, const std::string& keep, const char* suffix) {
    change::Words cib = files_in(pacemaker::kCibFolder), files = fallback_configs();
    std::ranges::stable_sort(cib, {}, [](const std::string& path) { return path.ends_with("/cib.xml"); });
    std::string folder = std::string(pacemaker::kCibFolder) + ".old-XXXXXX";
    if (!cib.empty() && mkdtemp(folder.data()) == nullptr) return failure(folder);
    Status good = Done{};
    for (const std::string& path : cib)
        if (good) good = move(path, folder / fs::path(path).filename());
    std::erase(files, own);
    files.push_back(own);
    for (const std::string& path : files)
        if (good && !path.empty() && path != keep) good = move(path, path + suffix);
    return good;
}

Status OwnFiles::make_room(const File& own, const Prepared& files, const change::Files& companions) {
    Status good = put_aside(own.path, files.path, ".old");
    const std::string key(files.snapshot.get_or(config::kKeyfile, ""));
    if (const Result<std::string> old = read_file(key); good && old && *old != files.key)
        good = put(key + ".old", *old, true);
    for (const auto& [path, contents] : companions) {
        const fs::path folder = fs::path(path).parent_path();
        const bool known = path == kPacemakerKey || ((folder == kCertificates || folder == kBooth) && !path.ends_with("."));
        std::error_code ignored;
        if (!good || !known) continue;
        fs::create_directories(folder, ignored);
        undo_.emplace_back([file = path, before = access_to(path)] { return give_access(file, before); });
        good = put(path, contents, true);
        if (good && companions.contains(kAccessOf + path)) good = give_access(path, companions.at(kAccessOf + path));
    }
    return good;
}

Status OwnFiles::retire(const File& own) {
    Status good = purge(own);
    if (good) good = put_aside(own.path, "", ".removed");
    if (good && own.inline_key) {
        const Result<Edited> bare = without_key(own.text, own.path, "totem.key");
        good = bare ? write_secret(own.path + ".removed", bare->text) : bare.error();
    }
    if (good && !own.key_path.empty() && unlink(own.key_path.c_str()) != 0 && errno != ENOENT) good = failure(own.key_path);
    return good;
}

Status OwnFiles::undo() {
    for (; !undo_.empty(); undo_.pop_back())
        if (Status good = undo_.back()(); !good) return good;
    return Done{};
}

Status propose(const Prepared& files) {
    const std::string key(files.snapshot.get_or(config::kKeyfile, "")), path = files.path + ".proposed";
    if (Status good = key.empty() || files.key.empty() ? Done{} : write_secret(key + ".proposed", files.key, true); !good)
        return good;
    return files.snapshot.get("totem.key") ? write_secret(path, files.text) : replace_file(path, files.text, 0644);
}

Status purge(const File& own) {
    constexpr std::size_t kFingerprintDigits = 16;
    for (const std::string& original : {own.key_path, own.path}) {
        for (const std::string& path : original.empty() ? change::Words() : files_in(fs::path(original).parent_path())) {
            const std::string suffix = path.starts_with(original) ? path.substr(original.size()) : "";
            if (suffix != ".old" && suffix != ".proposed" && suffix != ".removed" &&
                !(suffix.starts_with(".old-") && suffix.size() == sizeof ".old-" - 1 + kFingerprintDigits))
                continue;
            const Result<std::string> text = read_file(path);
            const bool secret = original == own.key_path || own.inline_key ||
                                (text && read_configuration(*text, own.path, 0, false).inline_key);
            if (secret && unlink(path.c_str()) != 0) return failure(path);
        }
    }
    return Done{};
}

}  // namespace motet::ctl
