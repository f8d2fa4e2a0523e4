// The archives of reports, through libarchive. They come from other sites, so nothing of them reaches the disk.
#pragma once
#include <map>
#include <optional>
#include <string>

#include "libs/base/result.h"

namespace motet::ctl {

using FileTexts = std::map<std::string, std::string>;  // by their paths

// Beyond any of these a report is refused. docs/reference/incidents.md states them.
inline constexpr std::size_t kReportBytesMax = std::size_t{256} << 20;  // of the parts that are kept, with their names
inline constexpr std::size_t kUnpackedBytesMax = std::size_t{2} << 30, kMembersMax = 65536;
inline constexpr std::size_t kUnpackingMemoryMax = 2 * kReportBytesMax;

// Each text ends one byte behind kPartBytesMax, which shows that the limit is passed.
struct Unpacked {
    std::optional<std::string> plain;  // the text of a file that is no archive
    FileTexts parts;                   // of an archive: the regular files that have one of kPartNames
};

// The file may be tar, zip or neither, and compressed with gzip, bzip2, xz or zstd. It may be a pipe.
Result<Unpacked> unpack(int file);

// The bytes of a .tar.gz that only its owner can read once it is unpacked. A path that ends with a slash is a folder.
Result<std::string> pack(const FileTexts& files);

}  // namespace motet::ctl
