#include "tools/motetctl/files.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <utility>

#include "libs/base/files.h"
#include "libs/base/format.h"
#include "libs/base/unique_fd.h"
#include "libs/config/default_file.h"
#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/unit_options.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kKeyBytes = 256;

Error failure(const std::string& path) { return Error{formatted("{}: {}", path, std::strerror(errno))}; }

std::string from_environment(const char* name) {
    const char* value = secure_getenv(name);
    return value == nullptr ? "" : value;
}

// What a new file takes over from the one that it replaces. With `nothing`, a link is not followed either.
enum class Keep : std::uint8_t { nothing, owner_of_folder, owner_and_mode };

Status put_file(const std::string& path, std::string_view contents, mode_t mode, Keep keep) {
    const bool secret = keep == Keep::owner_of_folder;
    std::error_code problem;
    fs::path target = fs::absolute(path, problem);
    if (keep != Keep::nothing) target = fs::weakly_canonical(target, problem);
    if (problem) target = path;
    if (mkdir(target.parent_path().c_str(), 0755) != 0 && errno != EEXIST) return failure(target.parent_path());
    // Always the same name, so that an interrupted attempt leaves nothing that the next does not take away.
    const std::string fresh = target.parent_path() / (formatted(".{}.new", target.filename().string()));
    (void)unlink(fresh.c_str());
    const UniqueFd file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    struct stat old{};
    struct stat around{};
    const bool had = keep != Keep::nothing && stat(target.c_str(), &old) == 0 &&
                     (!secret || (stat(target.parent_path().c_str(), &around) == 0 && around.st_uid == old.st_uid));
    if (!file || (had && fchown(file.get(), old.st_uid, secret ? getegid() : old.st_gid) != 0) ||
        fchmod(file.get(), !had ? mode : old.st_mode & (secret ? 0600 : 0777)) != 0 ||
        write(file.get(), contents.data(), contents.size()) != static_cast<ssize_t>(contents.size()) ||
        fsync(file.get()) != 0 || rename(fresh.c_str(), target.c_str()) != 0) {
        const Error why = failure(path);
        (void)unlink(fresh.c_str());
        return why;
    }
    const UniqueFd folder(open(target.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!folder || fsync(folder.get()) != 0) return failure(path);
    return Done{};
}

UnitOptions from_unit(bool also_own = true) {
    std::map<std::string, std::string> variables;
    for (const char* path : {"/etc/sysconfig/corosync", "/etc/default/corosync", "/etc/default/motet"})
        if (const Result<std::string> text = read_file(path)) add_variables(*text, variables);
    return unit_options(variables["COROSYNC_OPTIONS"] + " " + (also_own ? variables["MOTET_OPTIONS"] : ""));
}

std::string named_config() {
    const std::string named = from_environment("MOTET_CONFIG");
    return named.empty() ? from_unit().config : named;
}

Result<std::string> read_with(int flags, const std::string& path, std::size_t most) {
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | flags));
    if (!file && errno == ELOOP && flags == O_NOFOLLOW)
        return Error{path + ": a link, which another user could have placed; put the file itself there"};
    struct stat status{};
    if (!file || fstat(file.get(), &status) != 0) return failure(path);
    if (!S_ISREG(status.st_mode)) return Error{path + ": not a regular file"};
    if (std::cmp_greater(status.st_size, most) && lseek(file.get(), -static_cast<off_t>(most), SEEK_END) < 0)
        return failure(path);
    Result<std::string> text = read_at_most(file.get(), most);
    return text ? text : Error{formatted("{}: {}", path, text.error().text)};
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::size_t most) { return read_with(0, path, most); }

Result<std::string> read_state_file(const std::string& path, std::size_t most) { return read_with(O_NOFOLLOW, path, most); }

Status replace_state_file(const std::string& path, std::string_view contents, mode_t mode) {
    return put_file(path, contents, mode, Keep::nothing);
}

Status replace_file(const std::string& path, std::string_view contents, mode_t mode) {
    return put_file(path, contents, mode, Keep::owner_and_mode);
}

Status write_secret(const std::string& path, std::string_view contents, bool read_only) {
    return put_file(path, contents, read_only ? 0400 : 0600, Keep::owner_of_folder);
}

Result<std::string> new_key() {
    std::string key(kKeyBytes, '\0');
    if (getrandom(key.data(), key.size(), 0) != static_cast<ssize_t>(key.size())) return failure("no random numbers");
    return key;
}

Scratch::Scratch()
    : path_((from_environment("TMPDIR").empty() ? "/tmp" : from_environment("TMPDIR")) + "/motetctl-XXXXXX") {
    if (mkdtemp(path_.data()) == nullptr) path_.clear();
}

Scratch::~Scratch() {
    std::error_code ignored;
    if (!path_.empty()) fs::remove_all(path_, ignored);
}

bool under_proxmox() { return access("/usr/bin/pmxcfs", F_OK) == 0; }

std::string config_at_rest() {
    const std::string named = named_config();
    return named.empty() ? config::default_file() : access(named.c_str(), F_OK) == 0 ? named : "";
}

std::string place_for_config(bool yaml) {
    const std::string named = named_config();
    return !named.empty() ? named
           : yaml         ? MOTET_SYSCONFDIR "/motet/motet.yaml"
                          : MOTET_SYSCONFDIR "/corosync/corosync.conf";
}

std::vector<std::string> fallback_configs() {
    return named_config().empty() ? std::vector{place_for_config(true), place_for_config(false)}
                                  : std::vector<std::string>();
}

std::string config_of_unit(bool for_corosync) { return from_unit(!for_corosync).config; }

std::string node_at_rest() { return from_unit().node; }

std::string state_dir_at_rest() {
    if (std::string named = from_environment("MOTET_STATE_DIR"); !named.empty()) return named;
    if (std::string named = from_unit().state_dir; !named.empty()) return named;
    const Result<std::string> text = read_file(config_at_rest());
    if (!text || text->find("state_dir") == std::string::npos) return MOTET_STATEDIR;
    const Result<config::Snapshot> config = compile(*text, config_at_rest(), 0, Scrutiny::as_start);
    const std::string named(config ? config->value("system.state_dir"_key) : "");
    return !named.empty() && access((named + "/events.log").c_str(), F_OK) == 0 ? named : MOTET_STATEDIR;
}

}  // namespace motet::ctl
