#include "libs/config/default_file.h"

#include <sys/stat.h>

#include <array>
#include <fstream>
#include <string_view>
#include <tuple>

#include "libs/base/sha256.h"
#include "libs/base/text.h"

namespace motet::config {
namespace {

constexpr const char* kOwn = "/motet/motet.yaml";
constexpr const char* kCorosync = "/corosync/corosync.conf";
// Of etc/packaging/one-node.yaml. Machines keep the copy that they were given, so a changed starter file needs a second
// entry.
constexpr std::size_t kStarterSize = 415;
constexpr std::string_view kStarterSha256 = "5857b32a54a8411619556a334a5df8464c38ff4827f0514f779c4a633ffdaa10";

std::optional<struct stat> status_of(const std::string& path) {
    struct stat status{};
    return stat(path.c_str(), &status) == 0 ? std::optional(status) : std::nullopt;
}

bool is_starter(const std::string& path) {
    const auto status = status_of(path);
    if (!status || !S_ISREG(status->st_mode) || status->st_size != kStarterSize) return false;
    std::array<char, kStarterSize> text{};
    if (!std::ifstream(path).read(text.data(), text.size())) return false;
    Sha256 sum;
    sum.add(as_bytes(std::string_view(text.data(), text.size())));
    const Digest digest = sum.finish();
    return hex(as_text(digest)) == kStarterSha256;
}

}  // namespace

std::string default_file(const std::string& etc) {
    const std::string own = etc + kOwn, corosync = etc + kCorosync;
    if (!status_of(corosync)) return status_of(own) ? own : std::string();
    return status_of(own) && !is_starter(own) ? own : corosync;
}

std::optional<IgnoredFile> ignored_file(const std::string& in_use, const std::string& etc) {
    const std::string own = etc + kOwn, corosync = etc + kCorosync;
    if (in_use != own && in_use != corosync) return std::nullopt;
    const std::string& other = in_use == own ? corosync : own;
    const auto used = status_of(in_use), unused = status_of(other);
    if (!unused || is_starter(other)) return std::nullopt;
    if (used && used->st_dev == unused->st_dev && used->st_ino == unused->st_ino)
        return std::nullopt;  // one is a link to the other
    const bool newer =
        !used || is_starter(in_use) ||
        std::tie(unused->st_mtim.tv_sec, unused->st_mtim.tv_nsec) > std::tie(used->st_mtim.tv_sec, used->st_mtim.tv_nsec);
    if (default_file(etc) == other)
        return IgnoredFile{other + " takes the place of " + in_use +
                               " when motet starts. Restart motet to use the new file, or remove that file",
                           newer};
    return IgnoredFile{other + " is ignored, because there is also " + in_use +
                           ". Remove one of the two; pcs, crmsh and Proxmox VE need corosync.conf",
                       newer};
}

}  // namespace motet::config
