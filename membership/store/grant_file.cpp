#include "membership/store/grant_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "libs/base/unique_fd.h"

namespace motet {

struct GrantFile::Page {
    struct Entry {
        std::uint64_t node;
        std::int64_t until_ns;
    };
    std::array<char, 37> boot_id;  // for a directory that is on a disk after all
    std::array<char, 3> clock;     // times of another clock say nothing
    std::array<Entry, kNodesMax> entries;
    std::int64_t made_ns;
};

Result<GrantFile> GrantFile::open(const std::string& runtime_dir, Instant last_grant) {
    const std::string path = runtime_dir + "/leases";
    const UniqueFd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    const int failure = fd ? ::posix_fallocate(fd.get(), 0, sizeof(Page)) : errno;
    // Where no file can be made the next process finds none either, and waits.
    const bool none = !fd && ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
    void* mapped = failure == 0 || none ? ::mmap(nullptr, sizeof(Page), PROT_READ | PROT_WRITE,
                                                 MAP_SHARED | (none ? MAP_ANONYMOUS : 0), fd.get(), 0)
                                        : MAP_FAILED;
    if (mapped == MAP_FAILED)
        return error("%s: cannot be written: %s; make room in that directory, or remove whatever else has the file's name",
                     path.c_str(), std::strerror(failure != 0 ? failure : errno));
    auto* page = static_cast<Page*>(mapped);
    Page fresh{};
    fresh.clock = {'r', 'a', 'w'};
    fresh.made_ns = last_grant.ns;
    std::ifstream("/proc/sys/kernel/random/boot_id").read(fresh.boot_id.data(), fresh.boot_id.size());
    const bool same_boot = page->boot_id == fresh.boot_id;
    if (!same_boot || page->clock != fresh.clock) *page = fresh;
    return GrantFile(page, same_boot);
}

GrantFile::GrantFile(GrantFile&& other) noexcept
    : page_(std::exchange(other.page_, nullptr)), same_boot_(other.same_boot_) {}

GrantFile::~GrantFile() {
    if (page_ != nullptr) ::munmap(page_, sizeof(Page));
}

// What was granted before the file was made has ended one lease later. What is noted counts whole, as the process that
// granted it may have had a longer T.
Instant GrantFile::granted(NodeId node, Instant now, Duration longest) const {
    const auto* found = std::ranges::find(page_->entries, node, &Page::Entry::node);
    if (found == page_->entries.end()) return std::min(Instant{page_->made_ns}, now) + longest;
    return std::min(Instant{found->until_ns}, now + std::max(longest, kLongestNoted));
}

void GrantFile::store(NodeId node, Instant until) {
    auto* entry = std::ranges::find(page_->entries, node, &Page::Entry::node);
    if (entry == page_->entries.end()) entry = std::ranges::find(page_->entries, 0, &Page::Entry::node);
    if (entry == page_->entries.end()) entry = std::ranges::min_element(page_->entries, {}, &Page::Entry::until_ns);
    *entry = {node, until.ns};
}

}  // namespace motet
