#include "supervisor/configuration/keyfile.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/log.h"
#include "libs/base/sha256.h"
#include "libs/config/key_file.h"
#include "libs/ring/segment.h"

namespace motet::supervisor {
namespace {

constexpr int kSeals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL;

Result<UniqueFd> sealed(UniqueFd memory, const char* what) {
    if (fcntl(memory.get(), F_ADD_SEALS, kSeals) != 0) return error("%s: sealing the copy of the key: %s", what, std::strerror(errno));
    UniqueFd read_only(open(("/proc/self/fd/" + std::to_string(memory.get())).c_str(), O_RDONLY | O_CLOEXEC));
    if (!read_only) return error("%s: opening the copy of the key: %s. Is /proc mounted?", what, std::strerror(errno));
    return read_only;
}

// Mapped, not copied: what is unmapped is gone.
class Mapped {
public:
    explicit Mapped(const UniqueFd& key) {
        struct stat info{};
        if (!key || fstat(key.get(), &info) != 0 || info.st_size <= 0) return;
        void* at = mmap(nullptr, static_cast<std::size_t>(info.st_size), PROT_READ, MAP_SHARED, key.get(), 0);
        if (at != MAP_FAILED) bytes_ = {static_cast<const std::uint8_t*>(at), static_cast<std::size_t>(info.st_size)};
    }
    ~Mapped() {
        if (!bytes_.empty()) munmap(const_cast<std::uint8_t*>(bytes_.data()), bytes_.size());
    }
    Mapped(const Mapped&) = delete;
    Mapped& operator=(const Mapped&) = delete;
    ByteView bytes() const { return bytes_; }

private:
    ByteView bytes_;
};

}  // namespace

Result<UniqueFd> open_key(const std::string& path, std::string_view inline_key) {
    UniqueFd memory(ring::memory_file("motet-key", MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (!memory || fchmod(memory.get(), 0400) != 0) return error("the cluster's key: memfd_create: %s", std::strerror(errno));
    if (!inline_key.empty()) {
        if (write(memory.get(), inline_key.data(), inline_key.size()) != static_cast<ssize_t>(inline_key.size()))
            return error("totem.key: cannot be copied: %s", std::strerror(errno));
        return sealed(std::move(memory), "totem.key");
    }
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
    if (!file) return Error{config::key_file_missing(path, errno)};
    struct stat info{};
    if (fstat(file.get(), &info) != 0) return error("%s: %s", path.c_str(), std::strerror(errno));
    if (std::string fault = config::key_file_fault(path, info); !fault.empty()) return Error{std::move(fault)};
    if (sendfile(memory.get(), file.get(), nullptr, config::kKeyBytesMax) != std::min<off_t>(info.st_size, config::kKeyBytesMax))
        return error("%s: the cluster's key cannot be read in full: %s", path.c_str(), std::strerror(errno));
    return sealed(std::move(memory), path.c_str());
}

KeyLock lock_key(const UniqueFd& key) {
    struct stat info{};
    if (!key || fstat(key.get(), &info) != 0) return {};
    const auto size = static_cast<std::size_t>(info.st_size);
    void* const at = mmap(nullptr, size, PROT_READ, MAP_SHARED, key.get(), 0);
    KeyLock lock;
    if (at != MAP_FAILED) lock.reset(at, [size](void* pages) { munmap(pages, size); });
    if (!lock || mlock(at, size) != 0 || mprotect(at, size, PROT_NONE) != 0 || madvise(at, size, MADV_DONTFORK) != 0 || madvise(at, size, MADV_DONTDUMP) != 0) {
        MOTET_LOG(warning, "the cluster's key cannot be locked in memory and may be written to swap: %s. Raise the limit (LimitMEMLOCK=, ulimit -l)", std::strerror(errno));
        return {};
    }
    return lock;
}

std::string key_exposure(const std::string& path) {
    struct stat file{};
    if (stat(path.c_str(), &file) != 0) return {};
    std::string who;
    if ((file.st_mode & S_IROTH) != 0) who = "every user";
    else if ((file.st_mode & S_IRGRP) != 0 && getxattr(path.c_str(), "system.posix_acl_access", nullptr, 0) > 0) who = "the users of its access control list";
    else if ((file.st_mode & S_IRGRP) != 0 && file.st_gid != 0) who = "group " + std::to_string(file.st_gid);
    else if (file.st_uid != 0 && file.st_uid != geteuid()) who = "user " + std::to_string(file.st_uid);
    if (who.empty()) return {};
    return who + " can read the cluster's key in " + path + "; give the file to root with mode 600, and make a new key if somebody may have read it";
}

bool same_key(const UniqueFd& a, const UniqueFd& b) {
    const Mapped x(a), y(b);
    return (!a && !b) || (!x.bytes().empty() && std::ranges::equal(x.bytes(), y.bytes()));
}

std::string fingerprint(const UniqueFd& key) {
    const Mapped mapped(key);
    return mapped.bytes().empty() ? "" : config::key_fingerprint(mapped.bytes());
}

std::uint32_t key_check(const UniqueFd& running, const UniqueFd& fresh) {
    const Mapped old(running), key(fresh);
    if (key.bytes().empty()) return 0;
    const Digest digest = hmac_sha256(old.bytes(), {as_bytes("motet new key"), key.bytes()});
    std::uint32_t check = 0;
    std::memcpy(&check, digest.data(), sizeof check);
    return std::max(check, 1u);
}

}  // namespace motet::supervisor
