#include "tools/motetctl/view/why_files.h"

#include <fcntl.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "libs/base/files.h"
#include "libs/base/format.h"
#include "tools/motetctl/view/archives.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

Error unreadable(const std::string& path, std::string_view why) {
    return Error{formatted("{}: cannot be read: {}", path, why)};
}

Result<Unpacked> read_directory(const std::string& path) {
    Unpacked out;
    std::size_t bytes = 0;
    std::error_code failure, ignored;
    for (fs::recursive_directory_iterator at(path, failure), end; at != end; at.increment(failure)) {
        if (at.depth() == 2) at.disable_recursion_pending();
        if (std::ranges::count(kPartNames, at->path().filename().string()) == 0 || !at->is_regular_file(ignored)) continue;
        const UniqueFd file(open(at->path().c_str(), O_RDONLY | O_CLOEXEC));
        // One byte more than the limit shows that it is passed.
        Result<std::string> text = file ? read_at_most(file.get(), kPartBytesMax + 1) : Error{std::strerror(errno)};
        if (!text) return unreadable(at->path(), text.error().text);
        if ((bytes += text->size()) > kReportBytesMax)
            return Error{formatted("{}: has more than {} MiB of events", path, kReportBytesMax >> 20)};
        out.parts[at->path()] = std::move(*text);
    }
    if (failure) return unreadable(path, failure.message());
    return out;
}

Result<Unpacked> read_file_or_pipe(const std::string& path) {
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY));
    if (!file) return unreadable(path, std::strerror(errno));
    Result<Unpacked> read = unpack(file.get());
    if (!read)
        return Error{
            formatted("{}: is no archive of tar, or is damaged, cut short or too large ({})", path, read.error().text)};
    if (read->plain == "") return Error{path + ": is empty"};
    return read;
}

}  // namespace

Result<bool> read_operand(const std::string& path, Reader& reader) {
    std::error_code ignored;
    const Result<Unpacked> read = fs::is_directory(path, ignored) ? read_directory(path) : read_file_or_pipe(path);
    if (!read) return read.error();
    if (read->plain) return reader.add({path, *read->plain}), false;
    if (reader.add_report({read->parts.begin(), read->parts.end()})) return true;
    return Error{path + ": has no events.json; give the archive of motetctl report"};
}

}  // namespace motet::ctl
