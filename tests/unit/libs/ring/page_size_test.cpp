// Segments on systems whose pages have 16 or 64 KiB, and on systems that have no page to give. This program's own mmap()
// and madvise() refuse what a kernel with such pages refuses.
#include <dlfcn.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "libs/ring/segment.h"
#include "tests/unit/libs/ring/memory_link.h"

namespace {
std::size_t page_size = 4096;

void* real_mmap(void* at, std::size_t length, int protection, int flags, int fd, off_t offset) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel answers with a number
    return reinterpret_cast<void*>(syscall(SYS_mmap, at, length, protection, flags, fd, offset));
}
}  // namespace

extern "C" int getpagesize() noexcept { return static_cast<int>(page_size); }

extern "C" void* mmap(void* at, std::size_t length, int protection, int flags, int fd, off_t offset) noexcept {
    const bool fixed = (flags & MAP_FIXED) != 0;
    if (static_cast<std::size_t>(offset) % page_size != 0 ||
        (fixed && reinterpret_cast<std::uintptr_t>(at) % page_size != 0)) {
        errno = EINVAL;
        return MAP_FAILED;
    }
    if (fixed || page_size == 4096) return real_mmap(at, length, protection, flags, fd, offset);
    // Such a kernel's mappings begin at such a page. What is cut off here stays reserved until the program ends.
    void* room = real_mmap(nullptr, length + page_size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (room == MAP_FAILED) return room;
    const std::uintptr_t begin = (reinterpret_cast<std::uintptr_t>(room) + page_size - 1) / page_size * page_size;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): an address that was rounded
    return real_mmap(reinterpret_cast<void*>(begin), length, protection, flags | MAP_FIXED, fd, offset);
}

extern "C" int madvise(void* at, std::size_t length, int advice) noexcept {
    if (reinterpret_cast<std::uintptr_t>(at) % page_size != 0) {
        errno = EINVAL;
        return -1;
    }
    return static_cast<int>(syscall(SYS_madvise, at, (length + page_size - 1) / page_size * page_size, advice));
}

namespace motet::ring {
namespace {

struct Fds {
    explicit Fds(SegmentFds from) : fds(from) {}
    ~Fds() { close(fds.writable), close(fds.read_only); }
    SegmentFds fds;
};

class PageSize : public ::testing::TestWithParam<std::size_t> {
protected:
    PageSize() { page_size = GetParam(); }
    ~PageSize() override { page_size = 4096; }
};
INSTANTIATE_TEST_SUITE_P(OfLinux, PageSize, ::testing::Values(4096, 16384, 65536));

void exchange(SegmentPage* from, SegmentPage* to, const SegmentPage* from_seen, const SegmentPage* to_seen,
              std::uint64_t capacity) {
    Producer producer(from, to_seen);
    Consumer consumer(to, from_seen, static_cast<std::uint32_t>(capacity), capacity);
    for (std::uint64_t i = 0; i < 20; ++i) {
        const Bytes sent = pattern(capacity / 4, i);
        ASSERT_EQ(push(producer, sent, i), Push::ok);
        producer.publish();
        Record record;
        ASSERT_EQ(consumer.next(record), Pull::record);
        EXPECT_TRUE(same(record.payload, sent));
        consumer.release();
    }
}

TEST_P(PageSize, ALinkHasBothItsRings) {
    const auto membership = create_link_segment(Role::membership, 1, kCapacityMin, 0);
    ASSERT_TRUE(membership) << membership.error().text;
    const auto worker = create_link_segment(Role::worker, 1, kCapacityMin, 2 * kCapacityMin);
    ASSERT_TRUE(worker) << worker.error().text;
    const Fds m(*membership), w(*worker);
    auto own = Segment::map(w.fds.writable, true, std::size_t{64} << 10), seen = Segment::map(w.fds.read_only, false);
    auto peer = Segment::map(m.fds.writable, true), peer_seen = Segment::map(m.fds.read_only, false);
    ASSERT_TRUE(own && seen && peer && peer_seen);
    EXPECT_EQ(own->second_capacity(), 2 * kCapacityMin);
    EXPECT_EQ(own->second()->arm.load(), 1u);
    exchange(own->page(), peer->page(), seen->page(), peer_seen->page(), kCapacityMin);
    exchange(own->second(), peer->second(), seen->second(), peer_seen->second(), 2 * kCapacityMin);
}

// Programs that are linked with an older client library find everything where it was, whatever the size of a page.
TEST_P(PageSize, TheLayoutIsTheSameEverywhere) {
    const auto made = create_segment(Role::worker, 7, kCapacityMin, 8192);
    ASSERT_TRUE(made);
    const Fds fds(*made);
    struct stat st{};
    ASSERT_EQ(fstat(fds.fds.read_only, &st), 0);
    EXPECT_EQ(static_cast<std::uint64_t>(st.st_size), 4096 + kCapacityMin + 8192);
    std::uint64_t words[8] = {};
    ASSERT_EQ(pread(fds.fds.read_only, words, sizeof words, 0), static_cast<ssize_t>(sizeof words));
    EXPECT_EQ(std::memcmp(words, "MTETSEG1", 8), 0);
    EXPECT_EQ(words[1], std::uint64_t{2} << 32 | 1);  // role, version
    EXPECT_EQ(words[2], 7u);
    EXPECT_EQ(words[3], kCapacityMin);
    EXPECT_EQ(words[5], 4096 + kCapacityMin);
    EXPECT_EQ(words[6], 8192u);
}

TEST_P(PageSize, DiscardingGivesWholePagesBackAndNothingElse) {
    constexpr std::uint64_t kSize = 1u << 20, kFrom = 4096 + 100, kLength = 600'000;
    const auto made = create_memory(kSize);
    ASSERT_TRUE(made);
    const Fds fds(*made);
    auto memory = Memory::map(fds.fds.writable, kSize, true);
    ASSERT_TRUE(memory);
    std::memset(memory->data(), 1, kSize);
    memory->discard(kFrom, kLength);
    const std::uint8_t *begin = memory->data(), *from = begin + kFrom, *end = from + kLength;
    EXPECT_EQ(std::count(begin, from, 1), static_cast<std::ptrdiff_t>(kFrom));
    EXPECT_EQ(std::count(end, begin + kSize, 1), static_cast<std::ptrdiff_t>(kSize - kFrom - kLength));
    EXPECT_GT(std::count(from, end, 0), static_cast<std::ptrdiff_t>(kLength - 2 * GetParam()));
}

// A page that cannot be had: what a full machine without overcommitment does at a store, any system does behind the end of
// a file.
TEST(Memory, ARingWithoutMemoryIsFullAndTheProcessLives) {
    constexpr std::size_t kThere = kPage + (std::size_t{32} << 10);
    const int fd = memory_file("short", MFD_CLOEXEC);
    ASSERT_EQ(ftruncate(fd, kThere), 0);
    void* at = mmap(nullptr, kPage + kCapacityMin, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    ASSERT_NE(at, MAP_FAILED);
    auto* own = static_cast<SegmentPage*>(at);
    own->capacity = kCapacityMin;
    MemorySegment peer(kCapacityMin);
    Producer producer(own, peer.page());
    Consumer consumer(peer.page(), own, kCapacityMin, kCapacityMin);
    const Bytes record = pattern(3000, 1);
    std::uint64_t sent = 0;
    while (sent < 100 && push(producer, record, sent) == Push::ok) ++sent;
    EXPECT_EQ(sent, 10u);
    EXPECT_TRUE(producer.starved());
    EXPECT_FALSE(producer.violated());
    ASSERT_EQ(ftruncate(fd, kPage + kCapacityMin), 0);  // there is some again
    for (; sent < 50; ++sent) ASSERT_EQ(push(producer, record, sent), Push::ok);
    EXPECT_FALSE(producer.starved());
    producer.publish();
    Record got;
    for (std::uint64_t i = 0; i < sent; ++i) {
        ASSERT_EQ(consumer.next(got), Pull::record);
        EXPECT_EQ(got.id, i);
        EXPECT_TRUE(same(got.payload, record));
    }
    munmap(at, kPage + kCapacityMin);
    close(fd);
}

// Asking for memory writes, so it must not touch what a predecessor has written and nobody has read yet.
TEST(Memory, ASuccessorLeavesUnreadRecordsAlone) {
    MemoryLink link(kCapacityMin);
    for (std::uint64_t i = 0; i < 200; ++i) {  // more than a lap
        ASSERT_EQ(push(link.producer, pattern(3000, i), i), Push::ok);
        link.producer.publish();
        Record record;
        if (i >= 60) {  // 60 stay unread
            ASSERT_EQ(link.consumer.next(record), Pull::record);
        }
        link.consumer.release();
    }
    Producer successor(link.a.page(), link.b.page());
    std::uint64_t sent = 200;
    while (sent < 300 && push(successor, pattern(3000, sent), sent) == Push::ok) ++sent;
    EXPECT_GT(sent, 210u);
    successor.publish();
    Record record;
    for (std::uint64_t i = 140; i < sent; ++i) {
        ASSERT_EQ(link.consumer.next(record), Pull::record);
        EXPECT_EQ(record.id, i);
        EXPECT_TRUE(same(record.payload, pattern(3000, i)));
    }
}

}  // namespace
}  // namespace motet::ring
