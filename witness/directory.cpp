#include "witness/directory.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <iostream>
#include <sstream>

#include "libs/base/log.h"
#include "libs/witness/channel.h"

namespace motet::witness {
namespace {

Error failed(const std::filesystem::path& path) { return error("%s: %s", path.c_str(), std::strerror(errno)); }

bool is_name(const std::string& name) {
    constexpr std::size_t kNameMax = 200;
    return !name.empty() && name.size() <= kNameMax &&
           std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; });
}

Result<std::string> beginning_of(const std::filesystem::path& path) {
    std::ifstream named(path);
    std::istream& file = path == "-" ? std::cin : named;
    if (!file) return failed(path);
    std::string text(kDatagramMax, '\0');
    text.resize(static_cast<std::size_t>(file.read(text.data(), kDatagramMax).gcount()));
    return text;
}

// It may have been pasted into any editor, so byte order marks and the zeros of UTF-16 are dropped.
Result<KeyFile> read_key(const std::filesystem::path& path) {
    Result<std::string> text = beginning_of(path);
    if (!text) return text.error();
    std::erase_if(*text, [](unsigned char c) { return c == 0 || c > '~'; });
    KeyFile file;
    std::istringstream(*text) >> file.name >> file.key;
    if (is_name(file.name) && file.key.size() == kKeyDigits &&
        file.key.find_first_not_of("0123456789abcdef") == std::string::npos)
        return file;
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
        if (file && found.size() == kClustersMax)
            file = error("%s: is left out, as a witness serves %zu clusters at most", at->path().c_str(), kClustersMax);
        if (file)
            found.push_back(*file);
        else
            MOTET_LOG(error, "%s", file.error().text.c_str());
    }
    if (why && why != std::errc::no_such_file_or_directory) return error("%s: %s", path_.c_str(), why.message().c_str());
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

Result<std::string> Directory::add(const std::string& file) const {
    const Result<KeyFile> given = read_key(file);
    if (!given) return given.error();
    if (::mkdir(path_.c_str(), 0700) != 0 && errno != EEXIST) return failed(path_);
    const std::string line = given->name + " " + given->key + "\n", fresh = given->name + ".new";
    ::unlink((path_ / fresh).c_str());
    const Result<UniqueFd> fd = create(fresh, O_EXCL);
    if (!fd) return fd.error();
    if (::write(fd->get(), line.data(), line.size()) != std::ssize(line) || ::fsync(fd->get()) != 0 ||
        ::rename((path_ / fresh).c_str(), (path_ / (given->name + ".key")).c_str()) != 0)
        return failed(path_ / fresh);
    sync();
    return given->name;
}

Status Directory::remove(const std::string& name) const {
    if (!is_name(name)) return error("that is no name of a cluster; --list shows them");
    if (::unlink((path_ / (name + ".key")).c_str()) != 0) return failed(path_ / (name + ".key"));
    ::unlink((path_ / (name + ".ring")).c_str());
    return Done{};
}

Record Directory::record(const std::string& name) const {
    const Result<std::string> bytes = beginning_of(path_ / (name + ".ring"));
    return bytes ? decode_record(as_bytes(*bytes)).value_or(Record()) : Record();
}

Result<UniqueFd> Directory::open_record(const std::string& name) const {
    Result<UniqueFd> fd = create(name + ".ring", 0);
    sync();
    return fd;
}

// In place, as a confined process cannot rename. A write that is torn leaves no record, which lets nobody start alone.
Status Directory::store(int file, const Record& record) {
    const Bytes bytes = encode(record);
    if (::pwrite(file, bytes.data(), bytes.size(), 0) == std::ssize(bytes) && ::fdatasync(file) == 0) return Done{};
    return Error{std::strerror(errno)};
}

}  // namespace motet::witness
