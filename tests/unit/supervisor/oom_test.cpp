// Scores in a process of our own: raising them is everybody's right, lowering them back is not.
#include "supervisor/machine/oom.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>

namespace motet::supervisor {
namespace {

int score() {
    std::ifstream in("/proc/self/oom_score_adj");
    int value = 0;
    in >> value;
    return value;
}

// The exit status of `what` in a child.
template <class F>
int in_child(F what) {
    const pid_t pid = fork();
    if (pid == 0) _exit(what());
    int status = -1;
    waitpid(pid, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

TEST(Oom, AScoreThatSomebodyHasChosenStays) {
    EXPECT_EQ(in_child([] {
                  set_oom_score(300);
                  avoid_oom_killer();
                  return score() == 300 && oom_score(true) == 300 && oom_score(false) == 300 ? 0 : 1;
              }),
              0);
}

TEST(Oom, WorkersGoBeforeMembership) {
    EXPECT_EQ(in_child([] {
                  avoid_oom_killer();
                  if (score() != -1000) return 77;  // not permitted here
                  return oom_score(true) == -1000 && oom_score(false) == -500 ? 0 : 1;
              }) % 77,
              0);
}

}  // namespace
}  // namespace motet::supervisor
