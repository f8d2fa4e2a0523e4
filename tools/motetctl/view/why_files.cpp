#include "tools/motetctl/view/why_files.h"

#include <cerrno>
#include <cstring>
#include <deque>
#include <filesystem>
#include <fstream>

#include "libs/base/format.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kUnpackLimit{60};
constexpr std::size_t kReportBytesMax = std::size_t{256} << 20;  // of all parts that are read
constexpr const char* kNoReport = ": has no events.json; give the archive of motetctl report";

// One byte more than the limit shows that it is passed.
Result<std::string> beginning_of(const fs::path& path, std::size_t most) {
    std::ifstream file(path, std::ios::binary);
    std::string text;
    for (std::array<char, 65536> piece{}; file && text.size() <= most;)
        text.append(piece.data(), static_cast<std::size_t>(file.read(piece.data(), piece.size()).gcount()));
    if (!file && !file.eof()) return Error{formatted("{}: cannot be read: {}", path.string(), std::strerror(errno))};
    return text;
}

Status read_directory(const std::string& path, Reader& reader) {
    std::deque<std::string> texts;
    std::map<std::string, std::string_view> files;
    std::size_t bytes = 0;
    std::error_code failure, ignored;
    for (fs::recursive_directory_iterator at(path, failure), end; at != end; at.increment(failure)) {
        if (at.depth() == 2) at.disable_recursion_pending();
        if (std::ranges::count(kPartNames, at->path().filename().string()) == 0 || !at->is_regular_file(ignored)) continue;
        Result<std::string> text = beginning_of(at->path(), kPartBytesMax);
        if (!text) return text.error();
        if ((bytes += text->size()) > kReportBytesMax)
            return Error{formatted("{}: has more than {} MiB of events", path, kReportBytesMax >> 20)};
        files[at->path()] = texts.emplace_back(std::move(*text));
    }
    if (failure) return Error{formatted("{}: cannot be read: {}", path, failure.message())};
    return reader.add_report(files) ? Status(Done{}) : Error{path + kNoReport};
}

// An archive comes from another machine, so nothing of it is unpacked to the disk. tar runs this command for each regular
// file, and gives it the name only in a variable. It prints what files_in() reads.
std::string printing_command() {
    std::string names;
    for (const std::string_view name : kPartNames) names.append(names.empty() ? "" : "|").append(name);
    return "case ${TAR_FILENAME##*/} in " + names + R"() printf '%s %s\0' "$TAR_SIZE" "$TAR_FILENAME"; head -c )" +
           std::to_string(kPartBytesMax + 1) + ";; esac; exec cat >/dev/null";
}

// `bytes`: all of it, if it has come through a pipe.
Status read_archive(const std::string& path, std::string bytes, Reader& reader) {
    std::error_code ignored;  // tar has another /dev/stdin than this process
    const std::string file = bytes.empty() ? fs::weakly_canonical(path, ignored).string() : "/dev/stdin";
    Program tar{
        {"tar", "--force-local", "--to-command=" + printing_command(), "-xf", file}, std::move(bytes), kReportBytesMax};
    const Outcome done = run_one(std::move(tar), kUnpackLimit);
    if (done.status != 0)
        return Error{formatted("{}: is no archive of tar, or is cut short or too large ({})", path, done.complaint())};
    return reader.add_report(files_in(done.output)) ? Status(Done{}) : Error{path + kNoReport};
}

}  // namespace

Result<bool> read_operand(const std::string& path, Reader& reader) {
    std::error_code ignored;
    Status read = Done{};
    if (fs::is_directory(path, ignored)) {
        read = read_directory(path, reader);
    } else {
        const bool pipe = !fs::is_regular_file(path, ignored);
        Result<std::string> text = beginning_of(path, pipe ? kOutputMax : kPartBytesMax);
        if (!text) return text.error();
        if (text->empty()) return Error{path + ": is empty"};
        if (!is_archive(*text)) return reader.add({path, *text}), false;
        read = read_archive(path, pipe ? std::move(*text) : "", reader);
    }
    return read ? Result<bool>(true) : read.error();
}

}  // namespace motet::ctl
