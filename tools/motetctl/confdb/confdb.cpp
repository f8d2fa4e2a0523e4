#include "tools/motetctl/confdb/confdb.h"

#include <corosync/confdb.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <unordered_map>
#include <utility>

#include "libs/base/files.h"
#include "libs/base/format.h"
#include "libs/base/json.h"
#include "libs/base/text.h"
#include "tools/motetctl/confdb/changes.h"
#include "tools/patience.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1;
// Of a watch. The notice of a deletion has no handle, so paths pile up; after so many new ones all are noted afresh.
constexpr std::size_t kNewPathsMax = 1 << 18;
constexpr std::size_t kFileMax = std::size_t{256} << 20;

class Run {
public:
    explicit Run(const Invocation& invocation) : command_(invocation.command.substr(invocation.command.find(' ') + 1)), words_(invocation.given.operands), json_(invocation.json) {}

    int run() {
        if (!connect(command_ == "watch")) return kNothing;
        int result = kOk;
        if (command_ == "dump") result = print(words_.empty() ? "" : words_[0], false);
        else if (command_ == "watch") result = watch();
        else if (command_ != "get") result = change();
        else
            for (std::size_t i = 0; i < words_.size() && result == kOk; ++i) result = print(words_[i], true);
        flush();
        patience_.step();
        confdb_finalize(handle_);
        return std::fflush(stdout) == 0 ? result : kNothing;
    }

private:
    bool connect(bool watches) {
        confdb_callbacks_t callbacks{on_created, on_deleted, on_key, on_reload};
        patience_.step();
        const cs_error_t error = confdb_initialize(&handle_, watches ? &callbacks : nullptr);
        patience_.step();
        if (error == CS_OK) return true;
        std::fprintf(stderr, "motetctl: confdb: %s (%s)\n", error == CS_ERR_LIBRARY ? "no daemon is running" : error == CS_ERR_ACCESS ? "not permitted" :
                     "the node is starting or the service is being replaced; try again", cs_strerror(error));
        return false;
    }

    int fail(const std::string& path, const std::string& why) {
        std::fprintf(stderr, "motetctl: confdb: %s: %s\n", printable(path).c_str(), why.c_str());
        return kNothing;
    }

    void show(const TreeKey& key) {
        patience_.step();
        const std::string path = key.path(), text = key.value ? tree_text::text_of(*key.value) : "";
        const std::string type = key.value ? std::string(tree_text::name_of(key.value->type)) : "object";
        if (!json_) {
            std::printf(key.value ? "%s=%s\n" : "%s\n", printable(path).c_str(), text.c_str());
            if (command_ == "dump" && type != "str") types_ += type_line(type, printable(path));
            has_strings_ = has_strings_ || (command_ == "dump" && type == "str");
            return;
        }
        JsonWriter entry;
        entry.open('{').field("path", path);
        if (key.value) {
            // JSON has no number for inf and nan.
            const bool number = key.value->type < tree_text::Type::text && !text.contains('n');
            entry.field("type", type).key("value");
            number ? entry.literal(text) : entry.value(text);
        }
        entries_ += (entries_.empty() ? "" : ",\n ") + entry.close().str();
    }
    void flush() {
        if (json_ && (command_ == "dump" || command_ == "get")) std::printf("[%s]\n", entries_.c_str());
        std::fputs(types_.c_str(), stdout);
        if (has_strings_) std::puts(kOthersAreStrings);
    }

    int print(const std::string& path, bool key_too) {
        patience_.step();
        hdb_handle_t object = 0;
        if (const auto key = key_too ? tree().find_key(path, object) : std::nullopt) return show(*key), kOk;
        if (!tree().find(path, object)) return fail(path, "there is no such object or key");
        tree().walk(object, path.ends_with('.') ? split_last(path).first : path, [this](const TreeKey& one) { show(one); });
        return tree().has(OBJECT_PARENT_HANDLE) ? kOk : fail(command_, "the service is gone, so the output is incomplete");
    }

    Result<std::string> read_file(const std::string& name) {
        patience_.rest();
        const UniqueFd file(name == "-" ? dup(STDIN_FILENO) : open(name.c_str(), O_RDONLY | O_CLOEXEC));
        Result<std::string> text = file ? read_at_most(file.get(), kFileMax + 1) : Error{std::strerror(errno)};
        if (text && text->size() > kFileMax) text = Error{formatted("more than {} MiB; split it", kFileMax >> 20)};
        return text;
    }

    int change() {
        ConfdbChanges changes(handle_, patience_);
        Status done = Done{};
        if (command_ == "load") {
            const Result<std::string> text = read_file(words_[0]);
            if (!text) return fail(words_[0], text.error().text);
            done = changes.load(words_[0], *text);
        } else {
            for (std::size_t i = 0; i < words_.size() && done; ++i)
                done = command_ == "delete" ? changes.erase(words_[i]) : changes.assign(words_[i], command_ == "create");
        }
        if (!done) done = Error{done.error().text + "; nothing was changed"};
        if (done) done = changes.make();
        if (!done) std::fprintf(stderr, "motetctl: confdb: %s\n", printable(done.error().text).c_str());
        if (done && changes.left_out() != 0)
            std::fprintf(stderr, "motetctl: confdb: %zu of the lines describe the running node, and were left out\n", changes.left_out());
        return done ? kOk : kNothing;
    }

    int watch() {
        watching = this;
        note_paths();
        for (std::size_t i = 0; i < words_.size(); ++i) {
            hdb_handle_t object = 0;
            if (!tree().find(words_[i], object)) return fail(words_[i], "there is no such object");
            if (const cs_error_t error = confdb_track_changes(handle_, object, CONFDB_TRACK_DEPTH_RECURSIVE); error != CS_OK) return fail(words_[i], cs_strerror(error));
        }
        note_paths();   // of objects that were made just before the tracks
        patience_.rest();
        int fd = -1;
        confdb_fd_get(handle_, &fd);
        if (!json_) std::puts("Type \"q\" to finish");
        std::fflush(stdout);
        for (;;) {
            pollfd waiting[2] = {{fd, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
            if (poll(waiting, 2, -1) < 0 && errno != EINTR) return kNothing;
            char byte = 0;
            if (waiting[1].revents != 0) {
                const ssize_t got = read(STDIN_FILENO, &byte, 1);
                if (got == 0 || byte == 'q') return kOk;
            }
            if (waiting[0].revents != 0 && confdb_dispatch(handle_, CS_DISPATCH_ALL) != CS_OK) return fail("watch", "the service is gone");
            if (paths_.size() < paths_noted_ + kNewPathsMax) continue;
            earlier_paths_ = std::exchange(paths_, {});   // notices of objects that are gone may still be queued
            note_paths();
            patience_.rest();
        }
    }

    // A notice names its object by handle, and the object may be gone when the notice is read. So paths are noted beforehand.
    void note_paths() {
        std::vector<std::pair<hdb_handle_t, std::string>> open;
        for (std::size_t i = 0; i < words_.size(); ++i) {
            hdb_handle_t top = 0, parent = 0;
            if (!tree().find(words_[i], top)) continue;
            open.emplace_back(top, path_of(top));
            if (confdb_object_parent_get(handle_, top, &parent) == CS_OK) paths_[parent] = path_of(parent);
        }
        while (!open.empty()) {
            patience_.step();
            const auto [object, path] = open.back();
            open.pop_back();
            paths_[object] = path;
            for (const auto& [child, name] : tree().children(object)) open.emplace_back(child, join(path, name));
        }
        paths_noted_ = paths_.size();
    }
    std::string path_of(hdb_handle_t object) const {
        for (const auto* paths : {&paths_, &earlier_paths_})
            if (const auto noted = paths->find(object); noted != paths->end()) return noted->second;
        return tree().path_of(object);
    }

    void notice(const char* what, const char* json_what, const std::string& path, const std::string& value, bool has_value) {
        JsonWriter line;
        line.open('{').field("event", json_what).field("path", path);
        if (has_value) line.field("value", value);
        if (json_)
            std::puts(line.close().str().c_str());
        else
            std::printf("%s%s%s%s\n", what, printable(path).c_str(), has_value ? "=" : "", printable(value).c_str());
        std::fflush(stdout);
    }
    static void on_key(confdb_handle_t, confdb_change_type_t type, hdb_handle_t object, hdb_handle_t, const void*, size_t, const void* key, size_t key_len,
                       const void* value, size_t value_len) {
        static const char* const kinds[] = {"created", "replaced", "deleted"};
        const std::string what = formatted("key_{}> ", kinds[type]), name(static_cast<const char*>(key), key_len);
        const bool has_value = type != OBJECT_KEY_DELETED;
        const std::string text = has_value ? watching->tree().text_of(object, name, std::string(static_cast<const char*>(value), value_len)) : "";
        watching->notice(what.c_str(), (std::string("key_") + kinds[type]).c_str(), join_name(watching->path_of(object), name), text, has_value);
    }
    static void on_created(confdb_handle_t, hdb_handle_t object, hdb_handle_t parent, const void* name, size_t length) {
        const std::string path = join_name(watching->path_of(parent), {static_cast<const char*>(name), length});
        watching->paths_[object] = path;
        watching->notice("object_created> ", "object_created", path, "", false);
    }
    static void on_deleted(confdb_handle_t, hdb_handle_t parent, const void* name, size_t length) {
        watching->notice("object_deleted> ", "object_deleted", join_name(watching->path_of(parent), {static_cast<const char*>(name), length}), "", false);
    }
    static void on_reload(confdb_handle_t, confdb_reload_type_t) {}

    ConfdbTree tree() const { return ConfdbTree(handle_); }

    static inline Run* watching = nullptr;
    const std::string command_;
    const std::vector<std::string> words_;
    const bool json_;
    std::string entries_, types_;
    bool has_strings_ = false;
    std::unordered_map<hdb_handle_t, std::string> paths_, earlier_paths_;
    std::size_t paths_noted_ = 0;
    Patience patience_{"motetctl", tools::Limit::kBrief_ms};
    confdb_handle_t handle_ = 0;
};

}  // namespace

int run_confdb(const Invocation& invocation) {
    // The library looks there for the daemon.
    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);
    return Run(invocation).run();
}

}  // namespace motet::ctl
