#include "supervisor/remembered.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "libs/base/result.h"
#include "libs/base/unique_fd.h"
#include "supervisor/writer.h"

namespace motet::supervisor {
namespace {

// Of this process: the file may be behind.
struct Latest {
    std::atomic<std::uint32_t> votes{0};
    std::atomic<bool> waiting{false};   // to be written
};
const auto g_latest = std::make_shared<Latest>();

Status replace_file(const std::string& path, std::uint32_t votes) {
    const std::string fresh = path + ".new";
    const UniqueFd file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
    const bool written = file.get() >= 0 && write(file.get(), &votes, sizeof votes) == sizeof votes && fsync(file.get()) == 0 &&
                         rename(fresh.c_str(), path.c_str()) == 0;
    if (!written) return error("%s: %s. A restart of this node will forget the highest expected votes.", path.c_str(), std::strerror(errno));
    return Done{};
}

}  // namespace

std::uint32_t remembered_votes(const std::string& state_dir) {
    if (const std::uint32_t latest = g_latest->votes; latest != 0) return latest;
    const UniqueFd file(open((state_dir + "/ev_tracking").c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    std::uint32_t votes = 0;
    if (file.get() < 0 || read(file.get(), &votes, sizeof votes) != sizeof votes) return 0;
    return votes;
}

void remember_votes(const std::string& state_dir, std::uint32_t votes) {
    g_latest->votes = votes;
    if (g_latest->waiting.exchange(true)) return;
    writers().disk.insist([latest = g_latest, path = state_dir + "/ev_tracking"] {
        latest->waiting = false;
        if (const Status kept = replace_file(path, latest->votes); !kept) writers().complain(kept.error().text);
    });
}

}  // namespace motet::supervisor
