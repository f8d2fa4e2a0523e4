// The files that log lines are appended to, each opened with its first line. One thread at a time appends, and it may wait
// for the disk; notes() can be called from another one meanwhile.
#pragma once
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/time.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor::logging {

class LogFiles {
public:
    static constexpr Duration kRetry = seconds(10);

    struct Note {
        std::string path;
        int failure;  // why it cannot be opened, as errno; 0: now it could
    };

    // Another `turn` than the last one: first every file is closed, to be opened anew by its name. An empty text only opens
    // the file, an empty path does not even that.
    void append(std::uint64_t turn, const std::string& path, std::string_view text);
    // What has changed since the last call: a file is a failure once, until it can be opened.
    std::vector<Note> notes();

private:
    struct File {
        UniqueFd fd;
        bool failed = false;
        Instant due{};
    };
    void open(const std::string& path, File& file);

    std::map<std::string, File> files_;
    std::uint64_t turn_ = 0;
    std::mutex mutex_;
    std::vector<Note> notes_;
};

}  // namespace motet::supervisor::logging
