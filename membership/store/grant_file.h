// Until when this node has granted a lease to each other node: <runtime_dir>/leases, so that its next process waits them
// out too. The file is mapped, and the directory is in memory, so a grant costs one store. It lasts until the machine
// boots, and so do its times.
#pragma once
#include <string>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/base/time.h"

namespace motet {

class GrantFile {
public:
    // No content of the file holds the node up for longer.
    static constexpr Duration kLongestNoted = seconds(3600);

    // Opens or creates the file. A new one takes all nodes to have got a lease at `last_grant`.
    static Result<GrantFile> open(const std::string& runtime_dir, Instant last_grant);
    GrantFile(GrantFile&& other) noexcept;
    GrantFile& operator=(GrantFile&&) = delete;
    ~GrantFile();

    // Whether an earlier process has left the file since the machine booted.
    bool same_boot() const { return same_boot_; }
    // What earlier processes have granted to this node. `longest`: of any lease that they may have granted.
    Instant granted(NodeId node, Instant now, Duration longest) const;
    // With all places taken, the one that ends first is used again.
    void store(NodeId node, Instant until);

private:
    struct Page;
    GrantFile(Page* page, bool same_boot) : page_(page), same_boot_(same_boot) {}
    Page* page_;
    bool same_boot_;
};

}  // namespace motet
