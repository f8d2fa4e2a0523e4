// What one supervisor leaves to the next: it comes back whole, or not at all.
#include "supervisor/upgrade/take_over.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <csignal>
#include <string>

#include "supervisor/clients/fdstore.h"
#include "supervisor/children/plan.h"
#include "supervisor/children/state.h"

namespace motet::supervisor {
namespace {

struct Part {
    std::uint64_t number = 0;
    std::string text;
    bool flag = false;
    MOTET_FIELDS(number, text, flag)
};
struct Whole {
    std::vector<Part> parts;
    std::optional<Part> there, absent;
    Instant at{};
    UniqueFd fd;
    MOTET_FIELDS(parts, there, absent, at, fd)
};

Whole sample() {
    Whole w;
    w.parts = {{7, "seven", true}, {8, std::string("nul\0inside", 10), false}};
    w.there = Part{9, "", true};
    w.at = kNever;
    w.fd = UniqueFd(memfd_create("kept", MFD_CLOEXEC));
    return w;
}

struct Written {
    Bytes bytes;
    std::set<int> descriptors;
};

Written written(const auto&... values) {
    Written all;
    HandOver out(all.bytes);
    out(values...);
    all.descriptors = out.descriptors();
    return all;
}

bool read_back(const Written& state, auto&... values) {
    TakeOver in(state.bytes);
    in(values...);
    return in.complete();
}

TEST(TakeOver, EverythingComesBackAndDescriptorsCloseOnExecAgain) {
    Whole before = sample(), after;
    const Written state = written(before);
    const int fd = before.fd.release();   // as exec would hand it over
    EXPECT_EQ(state.descriptors, std::set<int>{fd});
    fcntl(fd, F_SETFD, 0);
    ASSERT_TRUE(read_back(state, after));
    ASSERT_EQ(after.parts.size(), 2u);
    EXPECT_EQ(after.parts[0].text, "seven");
    EXPECT_EQ(after.parts[1].text.size(), 10u);
    ASSERT_TRUE(after.there);
    EXPECT_EQ(after.there->number, 9u);
    EXPECT_FALSE(after.absent);
    EXPECT_EQ(after.at, kNever);
    EXPECT_EQ(after.fd.get(), fd);
    EXPECT_EQ(fcntl(fd, F_GETFD), FD_CLOEXEC);
}

TEST(TakeOver, MoreOrLessThanWasWrittenIsRefused) {
    std::uint64_t one = 1, more = 0;
    EXPECT_FALSE(read_back(written(one), one, more));
    EXPECT_FALSE(read_back(written(one, more), one));
}

TEST(TakeOver, ADescriptorThatIsClosedOrNamedTwiceEndsIt) {
    Whole before = sample(), after;
    const Written state = written(before);
    before.fd.reset();
    EXPECT_FALSE(read_back(state, after));

    UniqueFd one(memfd_create("one", MFD_CLOEXEC)), first, second;
    const Written twice = written(one, one);
    one.release();
    EXPECT_FALSE(read_back(twice, first, second));
    EXPECT_FALSE(second);
}

TEST(TakeOver, OtherInnerFormatsOrRubbishAreRefused) {
    EXPECT_FALSE(state_in(UniqueFd(memfd_create("empty", MFD_CLOEXEC))));
    EXPECT_FALSE(state_in(UniqueFd()));
    Written state = written();
    EXPECT_TRUE(read_back(state));
    ++state.bytes.back();
    EXPECT_FALSE(read_back(state));
}

TEST(TakeOver, TheStateOfChildrenGoesOnWhereItWas) {
    State before(2), after(2);
    Actions actions;
    before.start(Instant{1}, actions);
    before.on_hello(0, Instant{2}, actions);
    before.on_hello(1, Instant{3}, actions);
    before.on_ready(1, Instant{4});
    ASSERT_TRUE(read_back(written(before), after));
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_EQ(after.phase(i), before.phase(i));
        EXPECT_EQ(after.launched_at(i), before.launched_at(i));
        EXPECT_EQ(after.link(i), before.link(i));
    }
    Actions one, other;
    before.on_exit(1, Instant{5}, one, {});
    after.on_exit(1, Instant{5}, other, {});
    EXPECT_EQ(one, other);
    EXPECT_EQ(before.deadline(), after.deadline());
}

TEST(TakeOver, ClientsKeepTheirDescriptorsAndTheirShares) {
    FdStore before, after;
    before.add({.entry = {.id = 5, .pid = 77, .uid = 1000, .gid = 100}, .socket = UniqueFd(dup(1)), .worker_segment = UniqueFd(dup(1)), .client_segment = UniqueFd(dup(1))});
    const Written state = written(before);
    const std::vector<int> fds(std::from_range, state.descriptors);
    ASSERT_EQ(fds.size(), 3u);
    // exec: the new process has them under the same numbers
    ASSERT_TRUE(read_back(state, after));
    EXPECT_EQ(after.size(), 1u);
    EXPECT_EQ(after.of_user(1000), 1u);
    EXPECT_TRUE(after.waiting());
    after.drop(5);
    EXPECT_EQ(fcntl(fds[0], F_GETFD), -1);   // closed with the connection
    for (const int fd : fds) (void)!dup2(1, fd);   // so that `before` closes what is its own
}

TEST(TakeOver, ForeignServicesStayInThePlan) {
    config::Snapshot s;
    s.set("services.0.name", "counter");
    s.set("services.0.program", "/opt/counter");
    s.set("services.0.id", "42");
    Result<Plan> before = Plan::make(s);
    ASSERT_TRUE(before);
    Plan after;
    ASSERT_TRUE(read_back(written(*before), after));
    ASSERT_EQ(after.size(), before->size());
    EXPECT_EQ(std::string(after[after.admin() - 1].path), "/opt/counter");
    EXPECT_EQ(after[after.admin() - 1].services, service_set(42));
}

TEST(TakeOver, AFailedExecLeavesEverythingAsItWas) {
    Whole before = sample();
    const Written state = written(before);
    char* const arguments[] = {nullptr};
    const Error why = become(UniqueFd(open("/", O_PATH | O_CLOEXEC)), arguments, state.bytes, state.descriptors);
    EXPECT_NE(why.text.find("cannot be run"), std::string::npos);
    EXPECT_EQ(fcntl(before.fd.get(), F_GETFD), FD_CLOEXEC);
    EXPECT_EQ(getenv(kTakeOverVariable), nullptr);
}

}  // namespace
}  // namespace motet::supervisor
