#include "tools/motetctl/view/archives.h"

#include <archive.h>
#include <archive_entry.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <clocale>
#include <csignal>
#include <cstring>
#include <ctime>
#include <fstream>
#include <memory>
#include <new>

#include "libs/base/format.h"
#include "tools/motetctl/incidents/reading.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kBlockBytes = 65536;

// Compressors within compressors can keep a single call of libarchive busy for hours, without giving a byte to count.
class TimeLimit {
public:
    TimeLimit() {
        (void)std::signal(SIGPROF, [](int) {
            constexpr std::string_view kText = "motetctl: an archive takes more than 60 s to unpack\n";
            (void)!write(STDERR_FILENO, kText.data(), kText.size());
            _exit(2);
        });
        set(60);
    }
    ~TimeLimit() { set(0); }
    TimeLimit(const TimeLimit&) = delete;
    TimeLimit& operator=(const TimeLimit&) = delete;

private:
    static void set(std::time_t processor_s) {
        const itimerval timer{.it_interval = {}, .it_value = {.tv_sec = processor_s, .tv_usec = 0}};
        setitimer(ITIMER_PROF, &timer, nullptr);
    }
};

// A single header can make libarchive allocate thousands of times its own size, as for the map of a sparse file.
class MemoryLimit {
public:
    MemoryLimit() {
        rlim_t pages = 0;
        std::ifstream("/proc/self/statm") >> pages;
        getrlimit(RLIMIT_AS, &before_);
        const rlim_t most = pages * static_cast<rlim_t>(getpagesize()) + kUnpackingMemoryMax;
        const rlimit lower{std::min(before_.rlim_cur, most), before_.rlim_max};
        setrlimit(RLIMIT_AS, &lower);
    }
    ~MemoryLimit() { setrlimit(RLIMIT_AS, &before_); }
    MemoryLimit(const MemoryLimit&) = delete;
    MemoryLimit& operator=(const MemoryLimit&) = delete;

private:
    rlimit before_{};
};

// libarchive does not check the sum at the end of gzip, so the file is read through zlib, which passes all others on.
class Source {
public:
    explicit Source(int file) : file_(gzdopen(dup(file), "rb"), gzclose) {}

    static la_ssize_t read(archive* to, void* source, const void** block) {
        Source& self = *static_cast<Source*>(source);
        *block = self.block_.data();
        const int size = gzread(self.file_.get(), self.block_.data(), kBlockBytes);
        int problem = Z_ERRNO;
        gzerror(self.file_.get(), &problem);
        if (size >= 0 && problem == Z_OK) return size;
        archive_set_error(to, EIO, "%s", problem == Z_ERRNO ? std::strerror(errno) : "its gzip data are damaged");
        return ARCHIVE_FATAL;
    }

private:
    std::unique_ptr<gzFile_s, decltype(&gzclose)> file_;
    std::array<char, kBlockBytes> block_{};
};

using Archive = std::unique_ptr<archive, decltype(&archive_free)>;

Error failure(const Archive& of) {
    const char* const text = archive_error_string(of.get());
    return Error{text != nullptr && *text != '\0' ? text : "it is damaged"};
}

Error too_much() { return Error{formatted("it holds more than {} GiB", kUnpackedBytesMax >> 30)}; }

// The present member's beginning. `bytes` counts all that is unpacked.
Result<std::string> read_member(const Archive& in, std::size_t most, std::size_t& bytes) {
    std::string text;
    for (std::array<char, kBlockBytes> block{}; text.size() < most;) {
        const la_ssize_t size = archive_read_data(in.get(), block.data(), std::min(block.size(), most - text.size()));
        if (size == 0) break;
        if (size < 0) return failure(in);
        if ((bytes += static_cast<std::size_t>(size)) > kUnpackedBytesMax) return too_much();
        text.append(block.data(), static_cast<std::size_t>(size));
    }
    return text;
}

// A skip would unpack as much, but count nothing.
Status pass_member(const Archive& in, std::size_t& bytes) {
    for (;;) {
        const Result<std::string> block = read_member(in, kBlockBytes, bytes);
        if (!block) return block.error();
        if (block->empty()) return Done{};
    }
}

// The sum lies behind the last member.
Status pass_rest(const Archive& in, Source& source, std::size_t bytes) {
    for (const void* block = nullptr; bytes <= kUnpackedBytesMax;) {
        const la_ssize_t size = Source::read(in.get(), &source, &block);
        if (size == 0) return Done{};
        if (size < 0) return failure(in);
        bytes += static_cast<std::size_t>(size);
    }
    return too_much();
}

// Empty unless `why` reads this member.
std::string path_of_part(archive_entry* member) {
    const char* const path = archive_entry_pathname(member);
    if (path == nullptr || archive_entry_filetype(member) != AE_IFREG || archive_entry_hardlink(member) != nullptr)
        return {};
    const std::string_view whole = path;
    return std::ranges::contains(kPartNames, whole.substr(whole.rfind('/') + 1)) ? path : "";
}

}  // namespace

Result<Unpacked> unpack(int file) try {
    const TimeLimit time;
    const MemoryLimit memory;
    Source source(file);
    // libarchive drops a name in a zip file that the locale cannot show.
    (void)std::setlocale(LC_CTYPE, "C.UTF-8");
    const Archive in(archive_read_new(), archive_free);
    // A filter that would start another program answers with a warning, and so is refused too.
    for (const auto support :
         {archive_read_support_filter_gzip, archive_read_support_filter_bzip2, archive_read_support_filter_xz,
          archive_read_support_filter_zstd, archive_read_support_format_tar, archive_read_support_format_zip,
          archive_read_support_format_empty, archive_read_support_format_raw})
        if (support(in.get()) != ARCHIVE_OK) return failure(in);
    if (archive_read_open(in.get(), &source, nullptr, Source::read, nullptr) != ARCHIVE_OK) return failure(in);

    Unpacked out;
    std::size_t bytes = 0, kept = 0;
    for (std::size_t members = 0; members <= kMembersMax; ++members) {
        archive_entry* member = nullptr;
        // A warning is about a name that the locale cannot show, or about attributes.
        const int next = archive_read_next_header(in.get(), &member);
        if (next != ARCHIVE_OK && next != ARCHIVE_WARN && next != ARCHIVE_EOF) return failure(in);
        if (archive_format(in.get()) == ARCHIVE_FORMAT_EMPTY) out.plain = "";
        if (next == ARCHIVE_EOF) {
            if (const Status passed = pass_rest(in, source, bytes); !passed) return passed.error();
            return out;
        }

        const bool plain = archive_format(in.get()) == ARCHIVE_FORMAT_RAW;
        const std::string path = path_of_part(member);
        Result<std::string> text = read_member(in, plain || !path.empty() ? kPartBytesMax + 1 : 0, bytes);
        if (!text) return text.error();
        if (plain) return Unpacked{.plain = std::move(*text), .parts = {}};
        if ((kept += path.size() + text->size()) > kReportBytesMax)
            return Error{formatted("it has more than {} MiB of events", kReportBytesMax >> 20)};
        if (!path.empty()) out.parts.emplace(path, std::move(*text));
        if (const Status passed = pass_member(in, bytes); !passed) return passed.error();
    }
    return Error{formatted("it has more than {} members", kMembersMax)};
} catch (const std::bad_alloc&) {
    return Error{"it needs too much memory"};
}

Result<std::string> pack(const FileTexts& files) {
    std::string bytes;
    const auto append = [](archive*, void* to, const void* from, std::size_t size) {
        static_cast<std::string*>(to)->append(static_cast<const char*>(from), size);
        return static_cast<la_ssize_t>(size);
    };
    const Archive out(archive_write_new(), archive_free);
    if (archive_write_add_filter_gzip(out.get()) != ARCHIVE_OK ||
        archive_write_set_format_pax_restricted(out.get()) != ARCHIVE_OK ||
        archive_write_set_bytes_in_last_block(out.get(), 1) != ARCHIVE_OK ||
        archive_write_open(out.get(), &bytes, nullptr, append, nullptr) != ARCHIVE_OK)
        return failure(out);
    for (const auto& [path, text] : files) {
        const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> member(archive_entry_new(), archive_entry_free);
        archive_entry_set_pathname(member.get(), path.c_str());
        archive_entry_set_mode(member.get(), path.ends_with('/') ? AE_IFDIR | 0700 : AE_IFREG | 0600);
        archive_entry_set_size(member.get(), std::ssize(text));
        archive_entry_set_mtime(member.get(), std::time(nullptr), 0);
        if (archive_write_header(out.get(), member.get()) != ARCHIVE_OK ||
            archive_write_data(out.get(), text.data(), text.size()) != std::ssize(text))
            return failure(out);
    }
    if (archive_write_close(out.get()) != ARCHIVE_OK) return failure(out);
    return bytes;
}

}  // namespace motet::ctl
