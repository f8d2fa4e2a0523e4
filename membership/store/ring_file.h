// A ring sequence on disk: <state_dir>/ringid_<nodeid>, 8 bytes in native order, mode 0600, as Corosync keeps it.
// Uniqueness of ring ids over restarts depends on it; node/ring_reserve.h has the rule. A busy disk can take seconds to
// store 8 bytes, so while the ring runs only a thread of its own touches the file.
//
// Beside it, <state_dir>/lease_<nodeid> has the length of the longest lease that the node may have granted: milliseconds,
// in the same form. <state_dir>/stopped_<nodeid> has the sequence that an orderly end has left in the first file, plus that in Corosync's own.
#pragma once
#include <cstdint>
#include <memory>
#include <string>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "membership/node/ring_reserve.h"

namespace motet {

class RingFile {
public:
    // No cluster reaches it: what claims more is not what store() wrote.
    static constexpr std::uint64_t kSequenceMax = std::uint64_t{1} << 62;
    // A longer one is damage, and would hold up every start.
    static constexpr Duration kLeaseMax = seconds(3600);
    static constexpr std::uint64_t kAhead = node::RingReserve::kAhead;
    static constexpr const char* kCorosyncDir = "/var/lib/corosync";  // unless the file names another
    // Opens or creates the file and waits for the disk; `loaded()` is 0 for a new or short one.
    static Result<RingFile> open(const std::string& state_dir, NodeId self, const std::string& corosync_dir = kCorosyncDir);
    RingFile(RingFile&& other) noexcept = default;
    RingFile& operator=(RingFile&&) = delete;
    ~RingFile();

    void start_writer();
    std::uint64_t loaded() const { return reserve_.first(); }
    // The sequence of the node's last ring if its last process has ended in order, or else 0.
    std::uint64_t stopped_in() const { return stopped_in_; }
    std::uint64_t choose(std::uint64_t least) { return reserve().choose(least); }
    // Never waits. False: the disk is too far behind for such a ring.
    bool store(std::uint64_t seq);
    std::uint64_t stored() { return reserve().stored(); }
    // Once, before start_writer(): makes sure that the disk has `length` at least, and waits for it. After an error the
    // writer goes on trying.
    Status open_lease(const std::string& state_dir, NodeId self, Duration length);
    // Never waits.
    void store_lease(Duration length);
    // The disk has no less than this, also while it is written. Zero: it has nothing.
    Duration stored_lease() const;
    // Never waits. Each new number has the length of the lease written once more; true when the disk has taken that.
    bool answers(std::uint64_t probe);
    // The errno of the last write; 0: it has succeeded.
    int failure() const;
    const std::string& path() const { return path_; }

private:
    struct Writer;
    RingFile(std::string path, std::shared_ptr<Writer> writer, std::uint64_t loaded)
        : path_(std::move(path)), writer_(std::move(writer)), reserve_(loaded) {}
    node::RingReserve& reserve();
    std::string path_;
    std::shared_ptr<Writer> writer_;
    node::RingReserve reserve_;
    std::uint64_t stopped_in_ = 0, corosync_seq_ = 0, probe_ = 0;
};

}  // namespace motet
