#include "libs/spool/spool.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <thread>

#include "libs/base/unique_fd.h"
#include "libs/spool/lines.h"

namespace motet::spool {
namespace {

class SpoolTest : public testing::Test {
protected:
    ring::SegmentFds fds = *ring::create_memory(kSpoolSize);
    UniqueFd writable{fds.writable}, read_only{fds.read_only};
    Spool writer = std::move(*Spool::map(fds.writable, true));
    const Spool reader = std::move(*Spool::map(fds.read_only, false));

    static std::string text_of(std::uint64_t number) {
        return std::string(number % 997, static_cast<char>('a' + number % 26));
    }
    void append(std::uint64_t count) {
        for (; count > 0; --count) writer.append({.is = {}, .process = "motet", .text = text_of(writer.records())});
    }
};

TEST_F(SpoolTest, AReaderThatIsOvertakenGetsWholeRecordsInOrder) {
    constexpr std::uint64_t kRecords = 60'000;
    std::thread writing([this] { append(kRecords); });
    std::uint64_t position = 0;
    for (std::uint64_t next = 0; next < kRecords && !HasFailure();) {
        reader.wait(position, seconds(1));
        const auto read = reader.read(position);
        if (!read) continue;
        EXPECT_GE(read->record.is.number, next);
        EXPECT_EQ(read->record.text, text_of(read->record.is.number));
        next = read->record.is.number + 1;
        position = read->next;
    }
    writing.join();
    const auto oldest = reader.read(0);
    EXPECT_TRUE(oldest && oldest->record.is.number > 0 && reader.head() - oldest->position > kCapacity - 2000);
}

TEST_F(SpoolTest, WhatIsDiscardedTakesNoMemory) {
    append(20'000);
    const std::uint64_t kept = writer.head() - 100'000;
    writer.discard(kept);
    struct stat file{};
    ASSERT_EQ(fstat(fds.writable, &file), 0);
    EXPECT_LT(file.st_blocks * 512, 400'000);
    for (auto read = reader.read(0); read; read = reader.read(read->next)) {
        EXPECT_GE(read->position, kept);
        EXPECT_EQ(read->record.text, text_of(read->record.is.number));
    }
}

TEST(SystemLog, ALineThatBeginsWithASubsystemIsCorosyncs) {
    const auto sent = [](const char* text) { return for_system_log({.is = {}, .process = "motet", .text = text}, 0, 7); };
    EXPECT_TRUE(sent("[TOTEM ] A processor failed").ends_with(" corosync[7]:   [TOTEM ] A processor failed"));
    EXPECT_TRUE(sent("[QUORUM] Members[1]: 1").ends_with(" corosync[7]:   [QUORUM] Members[1]: 1"));
    EXPECT_TRUE(sent("[::1] is bound").ends_with(" motet[7]: notice motet: [::1] is bound"));
}

}  // namespace
}  // namespace motet::spool
