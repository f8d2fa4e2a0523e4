#include "libs/rsm/log_file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace motet::rsm {
namespace {

constexpr std::size_t kPageMin = 4096;

// Nothing if the record is missing, damaged or about another log.
std::optional<std::uint64_t> recorded_end(ByteView record, std::uint32_t salt) {
    Reader in(record);
    const bool ours = in.u32() == salt;
    const std::uint64_t end = in.u64();
    return ours && in.u32() == crc32c(record.first(kEndRecord - kSum)) ? std::optional(end) : std::nullopt;
}

// False at a record that no replica writes, or that `take` refuses.
bool read_records(ByteView records, std::optional<Promise>& promise, const std::function<bool(Index, Entry&&)>& take) {
    for (Reader in(records); in.remaining() > 0;) {
        const std::uint8_t record = in.u8();
        if (record == kPromise) {
            const Promise read{in.u64(), in.u64(), in.u64()};
            if (!in.ok() || read.identity == 0) return false;
            promise = read;
            continue;
        }
        const Index index = in.u64();
        Entry entry;
        if (record != kEntry || !get(in, entry) || !take(index, std::move(entry))) return false;
    }
    return true;
}

}  // namespace

ByteView LogFile::bytes_at(std::uint64_t offset, std::size_t size) {
    if (offset < buffer_at_ || offset + size > buffer_at_ + buffer_.size()) {
        buffer_.resize(std::min<std::uint64_t>(std::max(size, page_bytes_), size_ - std::min(size_, offset)));
        buffer_at_ = offset;
        std::size_t have = 0;
        for (ssize_t done = 1; have < buffer_.size() && done != 0 && error_ == 0;) {
            done = pread(file_.get(), &buffer_[have], buffer_.size() - have, static_cast<off_t>(offset + have));
            if (done < 0 && errno != EINTR) error_ = errno;
            have += static_cast<std::size_t>(std::max<ssize_t>(done, 0));
        }
        buffer_.resize(have);
    }
    return ByteView(buffer_).subspan(offset - buffer_at_);
}

// The length may be damaged, so the frame gets its memory only when its sum is right.
std::optional<ByteView> LogFile::records_at(std::uint64_t frame) {
    Reader in(bytes_at(frame, kFrameHeader));
    const std::uint32_t salt = in.u32(), size = in.u32(), written = in.u32();
    if (!in.ok() || salt != salt_ || size == 0) return std::nullopt;
    const std::uint64_t begin = frame + kFrameHeader, end = begin + size;
    std::uint32_t sum = frame_seed(salt_, frame);
    for (std::uint64_t at = begin; at < end;) {
        const std::size_t wanted = std::min<std::uint64_t>(end - at, kBlock);
        const ByteView part = bytes_at(at, wanted);
        if (part.size() < wanted) return std::nullopt;
        sum = crc32c(part.first(wanted), sum);
        at += wanted;
    }
    if (sum != written) return std::nullopt;
    const ByteView records = bytes_at(begin, size);
    return records.size() < size ? std::nullopt : std::optional(records.first(size));
}

bool LogFile::has_frame_behind(std::uint64_t offset) {
    for (++offset;;) {
        const ByteView rest = bytes_at(offset, kFrameHeader);
        if (rest.size() < kFrameHeader) return false;
        const auto* const found = static_cast<const std::uint8_t*>(memmem(rest.data(), rest.size(), &salt_, sizeof salt_));
        offset += found != nullptr ? static_cast<std::size_t>(found - rest.data()) : rest.size() - sizeof salt_ + 1;
        if (found != nullptr && records_at(offset++)) return true;
    }
}

// A log may be older than the snapshot: its entries behind that one count only if they follow the same history.
bool LogFile::replay(ByteView records, std::size_t log_bytes, Stored& stored) {
    std::optional<Promise> promise;
    std::size_t entries = 0;
    const bool sound = read_records(records, promise, [&](Index index, Entry&& entry) {
        const std::size_t before = entries++;
        if (index <= stored.snapshot.index) {
            if (stored.snapshot.index == 0) return false;
            continues_ = index == stored.snapshot.index && entry.term == stored.snapshot.term;
            stored.log = Log(stored.snapshot);
            runs_.clear();
            return true;
        }
        if (!continues_) return true;
        if (index > stored.log.last() + 1) return false;
        const bool full = before == 0 && run_bytes_ >= page_bytes_;
        if (runs_.empty() || index <= stored.log.last() || full) {
            while (!runs_.empty() && runs_.back().first >= index) runs_.pop_back();
            runs_.push_back({index, end_, before});
            run_bytes_ = 0;
        }
        run_bytes_ += entry.cost();
        stored.log.put(index, std::move(entry));
        stored.log.page_out_beyond(log_bytes);
        return true;
    });
    stored.promise = promise.value_or(stored.promise);
    has_promise_ = has_promise_ || promise.has_value();
    return sound;
}

LogFile::Found LogFile::replay_all(ByteView end_record, std::size_t log_bytes, bool may_grow, Stored& stored) {
    const ByteView header = bytes_at(0, kLogHeader);
    Reader in(header);
    const std::uint32_t magic = in.u32(), format = in.u32();
    const Index base = in.u64();
    salt_ = in.u32();
    const std::uint32_t sum = in.u32();
    if (!in.ok() || magic != kLogMagic || sum != crc32c(header.first(kLogHeader - kSum))) return Found::damaged;
    if (format != kFormat) return Found::later_format;
    if (base > stored.snapshot.index) return Found::damaged;
    continues_ = follows_snapshot_ = base == stored.snapshot.index;
    for (std::optional<ByteView> records; (records = records_at(end_));) {
        if (!replay(*records, log_bytes, stored)) return Found::damaged;
        last_frame_ = std::exchange(end_, end_ + kFrameHeader + records->size());
    }
    // A frame is written when those before it are durable, or before the file has its name. So only the last can be torn.
    if (end_ == kLogHeader || end_ < recorded_end(end_record, salt_).value_or(0)) return Found::damaged;
    if (!has_frame_behind(end_)) return Found::whole;
    // Both may have been written during the read. Then the first is whole by now.
    buffer_.clear();
    return may_grow && records_at(end_) ? Found::whole : Found::damaged;
}

LogFile::Found LogFile::load(ByteView end_record, std::size_t log_bytes, bool may_grow, Stored& stored) {
    page_bytes_ = std::clamp(log_bytes, kPageMin, kBlock);
    const Found found = replay_all(end_record, log_bytes, may_grow, stored);
    buffer_ = Bytes();
    last_ = stored.log.last();
    stored.log.page_in_by([self = shared_from_this()](Index index) { return self->page(index); });
    return error_ != 0 ? (errno = error_, Found::failed) : found;
}

Bytes LogFile::last_frame() {
    const std::size_t size = end_ - last_frame_;
    const ByteView bytes = records_at(last_frame_) ? bytes_at(last_frame_, size) : ByteView();
    Bytes frame(std::from_range, bytes.first(bytes.size() < size ? 0 : size));
    buffer_ = Bytes();
    return frame;
}

Log::Page LogFile::page(Index index) {
    const auto next = std::ranges::upper_bound(runs_, index, {}, &Run::first);
    const Run& run = *std::prev(next);
    const std::size_t count = (next != runs_.end() ? next->first : last_ + 1) - run.first;
    Log::Page page{run.first};
    std::size_t seen = 0;
    const auto take = [&](Index at, Entry&& entry) {
        if (seen++ < run.entries_before) return true;
        if (page.entries.size() == count || at != run.first + page.entries.size()) return false;
        page.entries.push_back(std::move(entry));
        return true;
    };
    std::optional<Promise> ignored;
    for (std::uint64_t frame = run.frame; page.entries.size() < count;) {
        const std::optional<ByteView> records = records_at(frame);
        if (!records || !read_records(*records, ignored, take)) break;
        frame += kFrameHeader + records->size();
    }
    buffer_ = Bytes();
    return page;
}

}  // namespace motet::rsm
