// Records are copied by system calls and not through the mapping, so that lack of memory is an error and no SIGBUS.
#include "libs/spool/spool.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstring>

namespace motet::spool {
namespace {

constexpr std::array kTexts{&Record::process, &Record::text, &Record::label, &Record::fields, &Record::recorder};

// A successor of another release reads it too.
struct Stored {
    Numbers is;
    std::array<std::uint16_t, kTexts.size()> lengths{};

    std::size_t size() const {
        std::size_t all = sizeof(Stored);
        for (const std::uint16_t length : lengths) all += length;
        return all;
    }
};
static_assert(sizeof(Stored) == 104, "a change needs a new format of the take-over, and a new motet-admin at once");

}  // namespace

Result<Spool> Spool::map(int fd, bool writable) {
    Result<ring::Memory> memory = ring::Memory::map(fd, kSpoolSize, writable);
    if (!memory) return memory.error();
    return Spool(fd, std::move(*memory));
}

bool Spool::copy(std::uint64_t position, void* bytes, std::size_t size, bool in) const {
    for (auto* at = static_cast<char*>(bytes); size > 0;) {
        const std::size_t part = std::min<std::size_t>(size, kCapacity - position % kCapacity);
        const auto offset = static_cast<off_t>(kPartSize + position % kCapacity);
        if ((in ? pwrite(fd_, at, part, offset) : pread(fd_, at, part, offset)) != static_cast<ssize_t>(part)) return false;
        at += part;
        position += part;
        size -= part;
    }
    return true;
}

void Spool::drop_before(std::uint64_t position) {
    std::uint64_t kept = tail();
    for (Stored oldest; kept < std::min(position, head());)
        kept = copy(kept, &oldest, sizeof oldest, false) ? kept + oldest.size() : head();
    ends().tail = kept;
    std::atomic_thread_fence(std::memory_order_release);
}

void Spool::append(Record record) {
    record.is.number = ends().records++;
    record.is.audits_before = ends().audits;
    ends().audits += record.is.kind == Kind::audit ? 1 : 0;
    Stored stored{record.is};
    std::string bytes(sizeof stored, '\0');
    for (std::size_t i = 0; i < kTexts.size(); ++i) {
        const std::string& text = record.*kTexts.at(i);
        stored.lengths.at(i) = static_cast<std::uint16_t>(std::min(text.size(), kTextMax));
        bytes.append(text, 0, kTextMax);
    }
    std::memcpy(bytes.data(), &stored, sizeof stored);
    const std::uint64_t end = head() + bytes.size();
    if (end > kCapacity) drop_before(end - kCapacity);
    if (!copy(head(), bytes.data(), bytes.size(), true)) return;
    ends().head = end;
    ++ends().changes;
    wake();
}

void Spool::discard(std::uint64_t position) {
    const std::uint64_t before = tail();
    drop_before(position);
    for (std::uint64_t part = before / kPartSize * kPartSize; part + kPartSize <= tail(); part += kPartSize)
        if (part + kCapacity >= head()) memory_.discard(kPartSize + part % kCapacity, kPartSize);
}

// The tail moves before a record is overwritten, so a copy is good if the tail has not passed it afterwards.
std::optional<Spool::Read> Spool::read(std::uint64_t position) const {
    while ((position = std::max(position, tail())) < head()) {
        Stored stored;
        if (!copy(position, &stored, sizeof stored, false)) break;
        std::string bytes(stored.size() - sizeof stored, '\0');
        if (!copy(position + sizeof stored, bytes.data(), bytes.size(), false)) break;
        std::atomic_thread_fence(std::memory_order_acquire);
        if (tail() > position) continue;
        Read found{{stored.is}, position, position + stored.size()};
        for (std::size_t i = 0, at = 0; i < kTexts.size(); at += stored.lengths.at(i++))
            found.record.*kTexts.at(i) = bytes.substr(at, stored.lengths.at(i));
        return found;
    }
    return std::nullopt;
}

void Spool::wait(std::uint64_t position, Duration most) const {
    const std::uint32_t seen = ends().changes;
    const timespec limit{.tv_sec = most.ns / 1'000'000'000, .tv_nsec = most.ns % 1'000'000'000};
    if (head() <= position) syscall(SYS_futex, &ends().changes, FUTEX_WAIT, seen, &limit, nullptr, 0);
}

void Spool::wake() const { syscall(SYS_futex, &ends().changes, FUTEX_WAKE, INT_MAX, nullptr, nullptr, 0); }

}  // namespace motet::spool
