#include "admin/destination.h"

#include <sys/stat.h>

#include <thread>
#include <utility>

#include "libs/loop/loop.h"

namespace motet::admin {

void Destination::run() {
    for (;;)
        if (!step()) std::this_thread::sleep_for(std::chrono::seconds(1));
}

bool Destination::step() {
    constexpr Duration kIdleMax = seconds(10);
    if (!prepare()) return false;
    spool::Progress& own = progress();
    const auto read = shared_.spool.read(own.position);
    if (!read) {
        if (own.lost != own.lost_told)
            MOTET_LOG(warning, "%llu lines were lost: %s did not take them, and the buffer of %llu MiB was full",
                      static_cast<unsigned long long>(own.lost - own.lost_told), place_,
                      static_cast<unsigned long long>(spool::kCapacity >> 20U));
        own.lost_told = own.lost;
        shared_.spool.wait(own.position, kIdleMax);
        return true;
    }
    const std::uint64_t number = number_of(read->record);
    if (number > own.next) lose(number - std::exchange(own.next, number));
    if (read->position != own.position) advance(read->position);
    if (!take(read->record) || (read->next == shared_.spool.head() && !caught_up())) return false;
    own.next = number + (counts(read->record) ? 1 : 0);
    advance(read->next);
    return true;
}

std::string Destination::stall(Duration interval) {
    constexpr Duration kStallMax = seconds(5);
    const std::uint64_t position = progress().position;
    const bool stands = std::exchange(seen_at_, position) == position && position != shared_.spool.head();
    stalled_ = stands ? stalled_ + interval : Duration{};
    if (stalled_ < kStallMax) return {};
    return place_ + std::string(" takes nothing. New entries wait in memory; look for a disk or a reader that hangs");
}

bool Destination::is_deleted(int fd) {
    struct stat file{};
    return fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_nlink == 0;
}

void Destination::lose(std::uint64_t records) const {
    progress().lost += records;
    progress().lost_at = loop::monotonic_now();
}

Shared::Answer Destination::open(control::OpenFile::File file, std::string_view subsystem) const {
    control::OpenFile request{file};
    subsystem.copy(request.subsystem.data(), request.subsystem.size());
    return shared_.ask(which_, control::header_of(request));
}

}  // namespace motet::admin
