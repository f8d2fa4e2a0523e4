// The stored files of each release whose content no program shows. stored.py opens the others.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "membership/store/grant_file.h"
#include "membership/store/ring_file.h"
#include "membership/transport/sealed/incarnation.h"
#include "tests/vectors/load.h"

namespace motet {
namespace {

namespace fs = std::filesystem;

// T of the frozen ring of three: a token of 1000 ms with the coefficient for the third node, and the consensus for that.
constexpr Duration kTimeout = milliseconds(1650 + 1980);

class Stored : public testing::Test {
protected:
    void SetUp() override { ASSERT_NE(::mkdtemp(dir.data()), nullptr); }
    void TearDown() override { fs::remove_all(dir); }

    // Calls `open` with the folder of each release that has the file, while `dir` has a copy of it. Returns how many do.
    int for_each(const fs::path& file, const auto& open) {
        int count = 0;
        for (const fs::path& release : fs::directory_iterator(test::vectors_dir() / "stored")) {
            if (!fs::exists(release / file)) continue;
            SCOPED_TRACE(release / file);
            std::ofstream(dir / file.filename()) << std::ifstream(release / file).rdbuf();
            open(release);
            ++count;
        }
        return count;
    }

    std::string dir = testing::TempDir() + "stored.XXXXXX";
};

TEST_F(Stored, SessionsGoOnFromTheStoredNumberWhateverTheClockSays) {
    for (const std::string name : {"udps_incarnation_1", "rdma_incarnation_1"}) {
        const int count = for_each("node/state/" + name, [&](const fs::path& release) {
            std::uint64_t stored = 0;
            std::ifstream(release / "node/state" / name) >> stored;
            const Result<std::uint64_t> next = transport::sealed::next_incarnation(dir + "/" + name, 0);
            ASSERT_TRUE(next);
            EXPECT_GT(stored, 0U);
            EXPECT_EQ(*next, stored + 1);
        });
        EXPECT_GE(count, 7);
    }
}

TEST_F(Stored, TheLongestLeaseIsKnownAfterABootWithAShorterToken) {
    const int count = for_each("node/state/lease_1", [&](const fs::path&) {
        Result<RingFile> file = RingFile::open(dir, 1);
        ASSERT_TRUE(file && file->open_lease(dir, 1, milliseconds(100)));
        EXPECT_EQ(file->stored_lease().ms(), kTimeout.ms());
    });
    EXPECT_GE(count, 3);
}

// The file was copied while nodes 2 and 3 held leases. It counts only in the boot and by the clock that it names.
TEST_F(Stored, GrantedLeasesAreWaitedOut) {
    const int count = for_each("leases", [&](const fs::path& release) {
        std::fstream(dir + "/leases") << std::ifstream("/proc/sys/kernel/random/boot_id").rdbuf();
        const bool names_clock = std::ifstream(dir + "/leases").seekg(37).get() != 0;
        const Instant copied{nlohmann::json::parse(std::ifstream(release / "said.json")).at("leases_copied_ns")};
        const Result<GrantFile> file = GrantFile::open(dir, copied);
        ASSERT_TRUE(file);
        for (const NodeId holder : {2U, 3U}) {
            // A node of which the file says nothing gets the whole minute.
            const Duration left = file->granted(holder, copied, seconds(60)) - copied;
            if (!names_clock) {
                EXPECT_EQ(left, seconds(60));
                continue;
            }
            EXPECT_GT(left.ms(), kTimeout.ms() / 2);
            EXPECT_LT(left.ms(), (kTimeout + seconds(1)).ms());
        }
    });
    EXPECT_GE(count, 5);
}

}  // namespace
}  // namespace motet
