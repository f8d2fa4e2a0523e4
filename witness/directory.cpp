#include "witness/directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <sstream>

#include "libs/base/files.h"
#include "libs/base/log.h"
#include "libs/base/text.h"
#include "libs/witness/channel.h"

namespace motet::witness {
namespace {

Error failed(const std::filesystem::path& path) { return error("%s: %s", path.c_str(), std::strerror(errno)); }

bool is_name(const std::string& name) {
    constexpr std::size_t kNameMax = 200;
    return !name.empty() && name.size() <= kNameMax &&
           std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; });
}

bool is_key(const std::string& text) {
    return text.size() == kKeyDigits && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

Result<std::string> text_of(const std::filesystem::path& path) {
    const UniqueFd file(path == "-" ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file) return failed(path);
    Result<std::string> text = read_at_most(file.get(), kDatagramMax);
    return text ? text : error("%s: %s", path.c_str(), text.error().text.c_str());
}

Status overwrite(int file, const Bytes& bytes) {
    errno = ENOSPC;  // of a short write
    if (::pwrite(file, bytes.data(), bytes.size(), 0) == std::ssize(bytes) && ::fdatasync(file) == 0) return Done{};
    return Error{std::strerror(errno)};
}

// It may have been pasted into any editor, so byte order marks and the zeros of UTF-16 are dropped.
Result<KeyFile> read_key(const std::filesystem::path& path) {
    Result<std::string> text = text_of(path);
    if (!text) return text.error();
    std::erase_if(*text, [](unsigned char c) { return c == 0 || c > '~'; });
    KeyFile file;
    std::istringstream(*text) >> file.name >> file.key >> file.succeeds;
    if (file.succeeds.find_first_not_of("0123456789abcdef,") != std::string::npos) file.succeeds.clear();
    if (is_name(file.name) && is_key(file.key)) return file;
    return error("%s: is not a name and a key of %zu digits; \"motetctl witness key\" on a node prints that line",
                 path.c_str(), kKeyDigits);
}

}  // namespace

Result<std::vector<KeyFile>> Directory::clusters() const {
    std::vector<KeyFile> found;
    std::error_code why;
    for (std::filesystem::directory_iterator at(path_, why), end; !why && at != end; at.increment(why)) {
        if (at->path().extension() != ".key") continue;
        Result<KeyFile> file = read_key(at->path());
        // Two keys of one cluster would be two witnesses.
        if (file && at->path().stem() != file->name)
            file = error("%s: has to be called %s.key", at->path().c_str(), file->name.c_str());
        if (file)
            found.push_back(*file);
        else
            MOTET_LOG(error, "%s", printable(file.error().text).c_str());
    }
    if (why && why != std::errc::no_such_file_or_directory) return error("%s: %s", path_.c_str(), why.message().c_str());
    if (found.size() > kClustersMax) {
        // Files may have been copied here. Those that have been served go on being served.
        std::ranges::sort(found, {}, &KeyFile::name);
        std::ranges::stable_partition(found, [this](const KeyFile& one) { return record(one.name) != Record(); });
        for (; found.size() > kClustersMax; found.pop_back())
            MOTET_LOG(error, "%s is left out, as a witness serves %zu clusters at most", found.back().name.c_str(),
                      kClustersMax);
    }
    std::ranges::sort(found, {}, &KeyFile::name);
    return found;
}

// Root writes here for the user who owns the directory.
Result<UniqueFd> Directory::create(const std::string& file, int flags) const {
    UniqueFd fd(::open((path_ / file).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | flags, 0600));
    if (!fd) return failed(path_ / file);
    if (struct stat folder{}; ::stat(path_.c_str(), &folder) == 0) (void)!::fchown(fd.get(), folder.st_uid, folder.st_gid);
    return fd;
}

void Directory::sync() const { ::fsync(UniqueFd(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)).get()); }

Status Directory::replace(const std::string& file, const std::string& text) const {
    const std::string fresh = file + ".new";
    ::unlink((path_ / fresh).c_str());
    const Result<UniqueFd> fd = create(fresh, O_EXCL);
    if (!fd) return fd.error();
    if (::write(fd->get(), text.data(), text.size()) != std::ssize(text) || ::fsync(fd->get()) != 0 ||
        ::rename((path_ / fresh).c_str(), (path_ / file).c_str()) != 0)
        return failed(path_ / fresh);
    sync();
    return Done{};
}

Result<Directory::Added> Directory::add(const std::string& file) const {
    const Result<KeyFile> given = read_key(file);
    if (!given) return given.error();
    if (::mkdir(path_.c_str(), 0700) != 0 && errno != EEXIST) return failed(path_);
    // Several clusters may be added at once.
    const UniqueFd lock(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    (void)::flock(lock.get(), LOCK_EX);
    const Result<std::vector<KeyFile>> all = clusters();
    if (!all) return all.error();
    const std::string& name = given->name;
    const auto present = std::ranges::find(*all, name, &KeyFile::name);
    if (present == all->end() && all->size() == kClustersMax)
        return error(
            "this witness serves %zu clusters, which is the most; remove one with --remove, or use another witness",
            kClustersMax);

    std::vector<std::string> keys = present == all->end() ? std::vector<std::string>() : earlier_keys(name);
    if (present != all->end()) keys.push_back(present->key);
    const auto is_own = [&](const std::string& key) {
        return key == given->key || given->succeeds.find(fingerprint(key)) != std::string::npos;
    };
    if (!keys.empty() && !given->succeeds.empty() && std::ranges::none_of(keys, is_own))
        return error(
            "%s is served with a key that this cluster has not used, and may be another cluster; give this one another "
            "quorum.witness.id, or if it is the same, run --remove %s first",
            name.c_str(), name.c_str());
    std::erase(keys, given->key);
    // The oldest is the last one that was in use for certain.
    if (keys.size() > kEarlierKeysMax) keys.erase(keys.begin() + 1, keys.end() - (kEarlierKeysMax - 1));
    std::string earlier;
    for (const std::string& key : keys) earlier += key + "\n";

    const Result<Identity> own = identity();
    Status good = own ? Status(Done{}) : own.error();
    if (keys.empty()) ::unlink((path_ / (name + ".old")).c_str());
    if (good && !keys.empty()) good = replace(name + ".old", earlier);
    if (good) good = replace(name + ".key", name + " " + given->key + "\n");
    if (!good) return good.error();
    return Added{name, present != all->end()};
}

Status Directory::remove(const std::string& name) const {
    if (!is_name(name)) return error("that is no name of a cluster; --list shows them");
    if (::unlink((path_ / (name + ".key")).c_str()) != 0) return failed(path_ / (name + ".key"));
    for (const char* ending : {".old", ".ring"}) ::unlink((path_ / (name + ending)).c_str());
    return Done{};
}

Result<Identity> Directory::identity() const {
    const std::filesystem::path path = path_ / "identity";
    const Result<std::string> text = text_of(path);
    if (!text && ::access(path.c_str(), F_OK) == 0) return text.error();
    Identity identity = 0;
    if (text) std::istringstream(*text) >> std::hex >> identity;
    if (identity > kAnonymous) return identity;
    identity = random_number();
    const Status stored = replace("identity", in_digits(identity) + "\n");
    return stored ? Result<Identity>(identity) : stored.error();
}

std::vector<std::string> Directory::earlier_keys(const std::string& name) const {
    const Result<std::string> text = text_of(path_ / (name + ".old"));
    std::vector<std::string> keys;
    std::istringstream lines(text ? *text : "");
    for (std::string key; keys.size() < kEarlierKeysMax && lines >> key && is_key(key);) keys.push_back(key);
    return keys;
}

UniqueFd Directory::open_earlier_keys(const std::string& name) const {
    return UniqueFd(::open((path_ / (name + ".old")).c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
}

// A confined process can delete no file.
Status Directory::erase_keys(int file) { return overwrite(file, Bytes(kEarlierKeysMax * (kKeyDigits + 1), '\n')); }

Record Directory::record(const std::string& name) const {
    const Result<std::string> bytes = text_of(path_ / (name + ".ring"));
    return bytes ? decode_record(as_bytes(*bytes)).value_or(Record()) : Record();
}

Result<UniqueFd> Directory::open_record(const std::string& name) const {
    const bool is_new = ::access((path_ / (name + ".ring")).c_str(), F_OK) != 0;
    Result<UniqueFd> fd = create(name + ".ring", 0);
    if (is_new) sync();
    return fd;
}

// In place, as a confined process cannot rename. A write that is torn leaves no record, which lets nobody start alone.
Status Directory::store(int file, const Record& record) { return overwrite(file, encode(record)); }

}  // namespace motet::witness
