// Two uses of a process group in which nobody sends: to wait for those who came earlier, and to be seen.
#pragma once
#include <functional>
#include <memory>
#include <string>

#include "libs/base/result.h"

namespace motet::ctl::lock {

// Returns when all who were in the group before have left it. This process stays in it while the result lives and its node
// runs.
Result<std::shared_ptr<void>> await_turn(const std::string& runtime_dir, const std::string& group, int seconds_max);

// Stays in the group while `wanted` says so. It is asked several times a second.
Status stay_in(const std::string& runtime_dir, const std::string& group, const std::function<bool()>& wanted);

}  // namespace motet::ctl::lock
