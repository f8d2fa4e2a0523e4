// Whom the kernel ends first when memory runs out: anybody rather than the supervisor and membership, whose death takes the
// node out of its ring; then a worker, which is replaced.
#pragma once

namespace motet::supervisor {

// Takes the best score for this process, unless somebody has chosen one for it. Without the right to, everything stays as
// it is.
void avoid_oom_killer();
// For a child, from the one this process has.
int oom_score(bool membership);
// For this process, from between fork and exec.
void set_oom_score(int score);

}  // namespace motet::supervisor
