// The cluster's key: opened here with the supervisor's rights, checked, and handed to membership as a sealed copy, so that what a
// restarted membership gets is what the ring uses, whatever has happened to the file. This process has no copy of the key in its memory.
#pragma once
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "libs/base/result.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor {

// Read-only. From the file, unless the configuration has the key itself. An error names the file, the reason and the remedy.
Result<UniqueFd> open_key(const std::string& path, std::string_view inline_key);

// While what it returns lives, the copy is not written to swap. Its bytes are not readable in this process. A failure is a warning.
using KeyLock = std::shared_ptr<void>;
KeyLock lock_key(const UniqueFd& key);

// Empty, or who else can read the key, and what to do about it: in the key file, or as totem.key in the configuration's file.
std::string key_exposure(const std::string& path);

// Whether two keys have the same bytes; two that are not there are the same too.
bool same_key(const UniqueFd& a, const UniqueFd& b);

// config::key_fingerprint(); "" if there is no key.
std::string fingerprint(const UniqueFd& key);

// By which nodes of one ring tell whether they have the same new key: under the running key, which they share and nobody else has, so
// that it tells others nothing. 0: there is no new key.
std::uint32_t key_check(const UniqueFd& running, const UniqueFd& fresh);

}  // namespace motet::supervisor
