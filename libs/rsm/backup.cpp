#include "libs/rsm/backup.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "libs/rsm/store.h"

namespace motet::rsm {
namespace {

// The way a newcomer takes a state, so what has arrived is read back and checked.
Result<Done> copy_state(Store& source, const Stored& stored, const std::string& folder, Identity fresh) {
    Store copy;
    Stored nothing;
    bool ok = copy.open(folder, fresh, nothing) == Store::Opened::ok;
    Bytes piece;
    for (std::uint64_t offset = 0; ok && offset < source.snapshot_size(); offset += piece.size()) {
        piece.resize(std::min<std::uint64_t>(kDataMax, source.snapshot_size() - offset));
        ok = source.read_snapshot(offset, piece) && copy.receive(offset, piece);
    }
    ok = ok && (source.snapshot_size() == 0 || (copy.check_received() && copy.keep_received()));
    // A log that was opened before a newer snapshot came may have an earlier term.
    const Term term = std::max(stored.promise.term, stored.log.term_at(stored.log.last()));
    if (ok && copy.rewrite({fresh, term, 0}, stored.log, stored.snapshot.index)) return Done{};
    return Error{copy.error().empty() ? "the snapshot has failed its check while it was copied; check both disks"
                                      : copy.error()};
}

}  // namespace

Result<Done> back_up(const std::string& from, const std::string& to, Identity fresh) {
    const std::string target = to.substr(0, to.find_last_not_of('/') + 1);
    std::error_code ignored;
    if (target.empty() || std::filesystem::exists(std::filesystem::symlink_status(target, ignored)))
        return error("%s: a backup replaces nothing; name a directory that does not exist yet", to.c_str());
    Store source;
    Stored stored;
    const Store::Read read = source.inspect(from, stored);
    if (read == Store::Read::failed) return Error{source.error()};
    if (read == Store::Read::damaged || stored.log.last() == 0)
        return error("%s: %s; take the backup from another replica", from.c_str(),
                     read == Store::Read::damaged ? "its files are damaged" : "it has no state");

    std::string folder = target + ".unfinished-XXXXXX";
    if (mkdtemp(folder.data()) == nullptr) return error("%s: %s", to.c_str(), std::strerror(errno));
    Result<Done> copied = copy_state(source, stored, folder, fresh);
    if (copied && (rename(folder.c_str(), target.c_str()) != 0 ||
                   fsync(UniqueFd(open((target + "/..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get()) != 0))
        copied = error("%s: %s", to.c_str(), std::strerror(errno));
    if (!copied) std::filesystem::remove_all(folder, ignored);
    return copied;
}

}  // namespace motet::rsm
