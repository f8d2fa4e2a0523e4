#include "tools/motetctl/files.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "libs/base/unique_fd.h"
#include "libs/config/default_file.h"
#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/config.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kKeyBytes = 256;
constexpr std::chrono::seconds kReaderLimit{30};

Error failure(const std::string& path) { return Error{path + ": " + std::strerror(errno)}; }

std::string from_environment(const char* name) {
    const char* value = secure_getenv(name);
    return value == nullptr ? "" : value;
}

std::string with_folder(std::string text, const std::string& trial, const std::string& real) {
    for (std::size_t at = 0; (at = text.find(trial, at)) != std::string::npos; at += real.size())
        text.replace(at, trial.size(), real);
    return text;
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::size_t most) {
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
    struct stat status {};
    if (!file || fstat(file.get(), &status) != 0) return failure(path);
    if (!S_ISREG(status.st_mode)) return Error{path + ": not a regular file"};
    std::string text(std::min(static_cast<std::size_t>(status.st_size), most), '\0');
    const ssize_t size = pread(file.get(), text.data(), text.size(), status.st_size - static_cast<off_t>(text.size()));
    if (size < 0) return failure(path);
    text.resize(static_cast<std::size_t>(size));
    return text;
}

Status replace_file(const std::string& path, std::string_view contents, mode_t mode) {
    std::error_code problem;
    fs::path target = fs::weakly_canonical(fs::absolute(path, problem), problem);
    if (problem) target = path;
    if (mkdir(target.parent_path().c_str(), 0755) != 0 && errno != EEXIST) return failure(target.parent_path());
    // Always the same name, so that an interrupted attempt leaves nothing that the next does not take away.
    const std::string fresh = target.parent_path() / ("." + target.filename().string() + ".new");
    (void)unlink(fresh.c_str());
    const UniqueFd file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    struct stat old {};
    const bool had = stat(target.c_str(), &old) == 0;
    if (!file || (had && fchown(file.get(), old.st_uid, old.st_gid) != 0) ||
        fchmod(file.get(), had ? old.st_mode & 0777 : mode) != 0 ||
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

Status keep_key(const std::string& path) {
    if (access(path.c_str(), F_OK) != 0) return Done{};
    const Result<std::string> key = read_file(path);
    if (!key) return key.error();
    return replace_file(path + ".old-" + config::key_fingerprint(as_bytes(*key)), *key, 0400);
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

Result<config::Snapshot> compile(std::string_view text, const std::string& path, NodeId node, Scrutiny scrutiny) {
    const Scratch scratch;
    if (scratch.path().empty()) return failure("no folder for temporary files");
    std::error_code ignored;
    const fs::path real = fs::absolute(path, ignored);
    const std::string folder = real.parent_path(), trial = scratch.path() + "/" + real.filename().string();
    for (const char* beside : {"/authkey", "/uidgid.d"})
        fs::create_symlink(folder + beside, scratch.path() + beside, ignored);
    if (const Status written = replace_file(trial, text, 0600); !written) return written.error();

    Program reader{{reader_path(), "--check", "--config", trial}};
    if (node != 0) reader.words.insert(reader.words.end(), {"--node", std::to_string(node)});
    Outcome read =
        scrutiny == Scrutiny::machine ? run_one(reader, kReaderLimit) : Outcome{.status = 0, .output = {}, .errors = {}};
    reader.words.insert(reader.words.end(), {"--snapshot-fd", "1"});
    if (read.status == 0) read = run_one(reader, kReaderLimit);
    if (read.status != 0)
        return Error{with_folder(read.errors.substr(0, read.errors.find_last_not_of('\n') + 1), scratch.path(), folder)};
    Result<config::Snapshot> snapshot = config::Snapshot::decode(as_bytes(read.output));
    if (snapshot && snapshot->get(config::kKeyfile))
        snapshot->set(std::string(config::kKeyfile),
                      with_folder(std::string(snapshot->get_or(config::kKeyfile, "")), scratch.path(), folder));
    return snapshot;
}

bool under_proxmox() { return access("/usr/bin/pmxcfs", F_OK) == 0; }

std::string config_at_rest() {
    const std::string named = from_environment("MOTET_CONFIG");
    return named.empty() ? config::default_file() : access(named.c_str(), F_OK) == 0 ? named : "";
}

std::string place_for_config(bool yaml) {
    const std::string named = from_environment("MOTET_CONFIG");
    return !named.empty() ? named
           : yaml         ? MOTET_SYSCONFDIR "/motet/motet.yaml"
                          : MOTET_SYSCONFDIR "/corosync/corosync.conf";
}

std::string state_dir_at_rest() {
    if (std::string named = from_environment("MOTET_STATE_DIR"); !named.empty()) return named;
    const Result<std::string> text = read_file(config_at_rest());
    if (!text || text->find("state_dir") == std::string::npos) return MOTET_STATEDIR;
    const Result<config::Snapshot> config = compile(*text, config_at_rest(), 0);
    const std::string named(config ? config->get_or("system.state_dir", "") : "");
    return !named.empty() && access((named + "/events.log").c_str(), F_OK) == 0 ? named : MOTET_STATEDIR;
}

}  // namespace motet::ctl
