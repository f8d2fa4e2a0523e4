// What makes a file unfit to be the cluster's key, told the same by the check and by the start.
#pragma once
#include <sys/stat.h>

#include <string>
#include <string_view>

#include "libs/base/bytes.h"

namespace motet::config {

inline constexpr std::string_view kKeyfile =
    "motet.keyfile";  // path of the cluster's key, when crypto is on and totem.key is not given
// Of a file that is silent about encryption: the path of the key whose existence at a start decides, or "totem.key".
inline constexpr std::string_view kDecidingKey = "motet.deciding_key";
inline constexpr std::size_t kKeyBytesMin = 128, kKeyBytesMax = 4096;  // of a longer file the beginning counts

// "" for a good one. `path` is for the message only. Unless `strict`, others may read it.
std::string key_file_fault(const std::string& path, const struct stat& file, bool strict = false);

// Of a file that cannot be opened for the reason `failure` (an errno).
std::string key_file_missing(const std::string& path, int failure);

// Sixteen digits by which people and programs tell keys apart; they give nothing of the key away.
std::string key_fingerprint(ByteView key);

}  // namespace motet::config
