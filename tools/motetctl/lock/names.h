// The process groups of a lock.
#pragma once
#include <string>

#include "libs/base/sha256.h"
#include "libs/base/text.h"
#include "libs/wire/client_cpg.h"

namespace motet::ctl::lock {

inline constexpr std::size_t kNameMax = 255;

// A name that is too long for a group ends with its digest instead. No name that stays as it is has that length.
inline std::string group_of(std::string_view prefix, const std::string& name) {
    constexpr std::size_t kKept = 70, kDigestBytes = 16;
    static_assert(wire::cpg_client::kLockQueues.size() + kKept + 2 * kDigestBytes <= wire::cpg_client::kNameMax);
    if (name.size() < kKept + 2 * kDigestBytes) return std::string(prefix) + name;
    Sha256 sum;
    sum.add(as_bytes(name));
    const Digest digest = sum.finish();
    return std::string(prefix) + name.substr(0, kKept) + hex(as_text(ByteView(digest).first(kDigestBytes)));
}

}  // namespace motet::ctl::lock
