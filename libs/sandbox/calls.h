// What the supervisor has to know of its children's system-call lists.
#pragma once
#include <string>

namespace motet::sandbox {

// A sanitizer's runtime opens, forks and maps as it likes.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kHasFilters = false;
#else
inline constexpr bool kHasFilters = true;
#endif

// "openat" of its number on this machine; "?" if there is none.
std::string call_name(int number);

}  // namespace motet::sandbox
