#include "admin/output.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>
#include <future>

#include "libs/base/unique_fd.h"

namespace motet::admin {
namespace {

constexpr std::uint64_t kLines = 20'000;

std::string line_of(std::uint64_t number) { return std::to_string(number) + std::string(number % 200, '.') + "\n"; }

std::string all_lines() {
    std::string all;
    for (std::uint64_t number = 0; number < kLines; ++number) all += line_of(number);
    return all;
}

std::string read_to_end(int fd) {
    std::string all;
    std::array<char, 65536> part{};
    for (ssize_t size = 0; (size = read(fd, part.data(), part.size())) > 0;)
        all.append(part.data(), static_cast<std::size_t>(size));
    return all;
}

// Nearly all of a writer's time goes into system calls, so that is where it dies.
void write_while_killed(int fd) {
    const ring::SegmentFds fds = *ring::create_memory(spool::kProgressSize);
    const UniqueFd writable(fds.writable);
    const UniqueFd read_only(fds.read_only);
    const ring::Memory memory = std::move(*ring::Memory::map(fds.writable, spool::kProgressSize, true));
    auto& progress = *reinterpret_cast<spool::Progress*>(memory.data());
    const Staging staging{fds.writable, spool::kPartSize, {memory.data() + spool::kPartSize, spool::kPartSize}};
    for (int lives = 0; progress.position < kLines && lives < 100'000; ++lives) {
        const pid_t writer = fork();
        ASSERT_GE(writer, 0);
        while (writer == 0 && progress.position < kLines &&
               write_once(fd, line_of(progress.position), progress, staging) == 0)
            ++progress.position;
        if (writer == 0) _exit(0);
        usleep(1000);
        kill(writer, SIGKILL);
        waitpid(writer, nullptr, 0);
    }
}

TEST(Output, AFileGetsEachLineOnceWheneverTheWriterIsKilled) {
    const UniqueFd file(memfd_create("log", 0));
    fcntl(file.get(), F_SETFL, O_APPEND);
    write_while_killed(file.get());
    lseek(file.get(), 0, SEEK_SET);
    EXPECT_TRUE(read_to_end(file.get()) == all_lines());
}

TEST(Output, SoDoesAPipe) {
    std::array<int, 2> ends{};
    ASSERT_EQ(pipe(ends.data()), 0);
    const UniqueFd reading(ends[0]);
    auto text = std::async(std::launch::async, read_to_end, ends[0]);
    write_while_killed(ends[1]);
    close(ends[1]);
    EXPECT_TRUE(text.get() == all_lines());
}

}  // namespace
}  // namespace motet::admin
